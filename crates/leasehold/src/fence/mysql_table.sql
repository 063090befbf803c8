
-- Checks every INSERT and UPDATE of :table by the column :column. A DELETE is not checked, because
-- MySQL has no variables of a transaction: call leasehold_fence in its transaction. An UPDATE that
-- does not change the column is accepted.
DELIMITER $$
CREATE TRIGGER IF NOT EXISTS :insert_trigger AFTER INSERT ON :table FOR EACH ROW
    CALL leasehold_fence(:new_resource, NEW.:column)$$
CREATE TRIGGER IF NOT EXISTS :update_trigger AFTER UPDATE ON :table FOR EACH ROW
BEGIN
    -- An UPDATE that changes the identity of a row writes two resources.
    CALL leasehold_fence(:old_resource, NEW.:column);
    CALL leasehold_fence(:new_resource, NEW.:column);
END$$
DELIMITER ;
