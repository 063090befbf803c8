-- leasehold: a resource refuses a writer whose fence is smaller than the greatest it has seen.
-- For the program `mysql` or `mariadb`. Safe to run again. Then allow the writers to use it:
--
--   GRANT EXECUTE ON PROCEDURE leasehold_fence TO app;
--
-- In the transaction of the write, first:
--   CALL leasehold_fence('jobs/42', 34);
-- A stale fence fails with SQLSTATE LHF01. The transaction stays open then: roll it back. An
-- accepted transaction keeps the row of the resource locked until it ends, so the transactions on
-- one resource run one after the other. A transaction that rolls back leaves no fence.

CREATE TABLE IF NOT EXISTS leasehold_fences (
    -- A collation would take `Job`, `job` and `job ` for one resource.
    resource VARBINARY(767) NOT NULL PRIMARY KEY,
    fence BIGINT NOT NULL
) ENGINE = InnoDB;

DELIMITER $$
-- The arguments are wider than the columns, because some values of sql_mode cut them in silence.
CREATE PROCEDURE IF NOT EXISTS leasehold_fence(name TEXT CHARACTER SET utf8mb4, token DECIMAL(65))
MODIFIES SQL DATA
BEGIN
    DECLARE bytes BLOB DEFAULT CAST(name AS BINARY);
    DECLARE seen BIGINT;
    DECLARE said VARCHAR(128);
    IF (LENGTH(bytes) <= 767 AND token BETWEEN 0 AND 9223372036854775807) IS NOT TRUE THEN
        SIGNAL SQLSTATE 'LHF02'
            SET MESSAGE_TEXT = 'leasehold: no fence, or no resource of up to 767 bytes';
    END IF;
    -- Both statements lock the row. So they see the latest fence, and begin no snapshot.
    INSERT INTO leasehold_fences (resource, fence) VALUES (bytes, token)
        ON DUPLICATE KEY UPDATE fence = GREATEST(fence, token);
    SELECT fence INTO seen FROM leasehold_fences WHERE resource = bytes FOR UPDATE;
    IF seen > token THEN
        SET said = CONCAT('leasehold: stale fence ', token, ', greatest ', seen);
        SIGNAL SQLSTATE 'LHF01' SET MESSAGE_TEXT = said;
    END IF;
END$$
DELIMITER ;
