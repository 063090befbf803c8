CREATE TABLE IF NOT EXISTS leasehold_locks (
    name VARBINARY(512) NOT NULL PRIMARY KEY,
    version BINARY(16) NOT NULL,
    value MEDIUMBLOB NOT NULL,
    written BIGINT NOT NULL,
    needed_until BIGINT NOT NULL,
    KEY (needed_until)
) ENGINE = InnoDB
