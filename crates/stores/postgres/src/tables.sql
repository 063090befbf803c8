-- The tables and functions for version 8. Safe to run again: existing rows and privileges are kept.
--
-- Run this in the database from the store URL, as the role that will own the tables and functions.
-- Then grant these privileges to each role that uses locks:
--
--   GRANT USAGE ON SCHEMA leasehold TO app;
--   GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA leasehold TO app;
--   GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA leasehold TO app;
--   GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA leasehold TO app;
--
-- To avoid deadlocks, every function locks in this order: keys (ascending by leasehold.lock_of),
-- the leasehold.condemn lock, a session row, a record row. No function waits for a key while it has
-- locked the `state` row.

DO $$
BEGIN
    -- IF NOT EXISTS would need the privilege to create schemas, which a schema owner may lack.
    IF to_regnamespace('leasehold') IS NULL THEN
        CREATE SCHEMA leasehold;
    END IF;
    -- These functions do not work with tables from another version.
    IF to_regclass('leasehold.state') IS NOT NULL THEN
        PERFORM FROM leasehold.state WHERE version <> 8;
        IF FOUND THEN
            RAISE EXCEPTION 'the tables in the schema leasehold are of another version';
        END IF;
    END IF;
END $$;

-- Most tables are UNLOGGED, so that locks do not wait for the disk. They survive a clean restart,
-- but are empty after a crash, on a promoted standby, and in a file copy of a running server. If
-- the server may have lost leases, it grants nothing new until they have all expired (life.sql).

-- One row. A fencing token is fence_base + nextval(fences). Both only increase, so one session can
-- draw a token while another raises fence_base, without locking. `longest` is the longest TTL that
-- a crash may lose. `began` and `server` record when and where the latest life started. `server`
-- ends with " promoted" if that life started with a failover.
CREATE TABLE IF NOT EXISTS leasehold.state (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    version integer NOT NULL,
    fence_base bigint NOT NULL,
    longest interval NOT NULL,
    began timestamptz,
    server text
) WITH (fillfactor = 10);

-- One row, or none after a crash. `born` is the transaction that wrote the row. If it differs from
-- xmin, the row was restored from a dump.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.life (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    born bigint NOT NULL,
    grants_from timestamptz NOT NULL
);

-- One row, or none after a crash. Logical replication copies `state` but no UNLOGGED tables, so a
-- different `began` in `state` means that another server has granted leases since. `subscribed`
-- means that the life started while this was a subscriber. These columns are not in `life`, because
-- version 1 clients treat any change to that table as a crash. The file is never truncated, which
-- leasehold.recovered relies on.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.life_began (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    began timestamptz NOT NULL,
    subscribed boolean NOT NULL
) WITH (vacuum_truncate = false);

-- CACHE 1, because a backend that cached several numbers would grant them out of order. The
-- increment of 8 lets leasehold.reserve get many tokens from few draws.
--
-- Each new fencing token for a key exceeds all earlier ones:
-- - Grants and reservations draw while the key is locked, and use no number above their last draw.
--   Every token is therefore at most fence_base + last_value, and the next draw is greater.
-- - A crash, promotion or restore may roll back the last draws. leasehold.begin_life and
--   leasehold.raise_fences then continue from the clock in microseconds, so tokens must not outrun
--   the clock. That would take 125,000 grants a second, and leasehold.reserve only takes a few
--   numbers ahead of the clock.
-- This also keeps tokens below 2^53 until the year 2255, for clients that only have doubles.
CREATE SEQUENCE IF NOT EXISTS leasehold.fences AS bigint INCREMENT BY 8 CACHE 1 NO CYCLE;

-- `expires` has no index, so that a renewal is a heap-only update and needs no vacuum.
-- `grants_from` is copied from `life`. A dead row with a `ttl` of 0 is a tombstone, which stops a
-- late request from starting a session with this id.
--
-- Do not rename `durable` to `kept`, its name before version 8 (upgrade.sql).
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.sessions (
    id uuid PRIMARY KEY,
    owner text NOT NULL,
    channel text NOT NULL,
    ttl interval NOT NULL,
    expires timestamptz NOT NULL,
    dead boolean NOT NULL DEFAULT false,
    grants_from timestamptz NOT NULL DEFAULT '-infinity',
    durable boolean NOT NULL DEFAULT false
) WITH (
    fillfactor = 50,
    autovacuum_vacuum_scale_factor = 0.0, autovacuum_vacuum_threshold = 500,
    autovacuum_vacuum_cost_delay = 0
);

-- The claims for one key, ordered by ticket, are its queue. Holders have a fence, and always come
-- first.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.claims (
    session uuid NOT NULL,
    id uuid NOT NULL,
    key text COLLATE "C" NOT NULL,
    ticket bigint NOT NULL,
    units bigint NOT NULL,
    key_limit bigint NOT NULL,
    note text NOT NULL,
    entered timestamptz NOT NULL,
    fence bigint,
    granted timestamptz,
    kept boolean NOT NULL DEFAULT false,
    PRIMARY KEY (session, id)
) WITH (
    fillfactor = 70,
    autovacuum_vacuum_scale_factor = 0.0, autovacuum_vacuum_threshold = 1000,
    autovacuum_analyze_scale_factor = 0.0, autovacuum_analyze_threshold = 5000,
    autovacuum_vacuum_cost_delay = 0
);
DO $$
BEGIN
    -- PostgreSQL 12 lacks these settings. Only apply them to a new table, which has no index yet.
    IF current_setting('server_version_num')::integer >= 130000
        AND to_regclass('leasehold.claims_line') IS NULL
    THEN
        ALTER TABLE leasehold.claims SET (
            autovacuum_vacuum_insert_scale_factor = 0.0, autovacuum_vacuum_insert_threshold = 10000);
    END IF;
END $$;
CREATE UNIQUE INDEX IF NOT EXISTS claims_line ON leasehold.claims (key, ticket);

-- Logged copies of the durable sessions, their holds and queued freezes, which must survive a crash.
CREATE TABLE IF NOT EXISTS leasehold.kept_sessions (
    id uuid PRIMARY KEY,
    owner text NOT NULL,
    channel text NOT NULL,
    ttl interval NOT NULL,
    expires timestamptz NOT NULL,
    dead boolean NOT NULL,
    grants_from timestamptz NOT NULL,
    kept boolean NOT NULL
) WITH (fillfactor = 50);
CREATE TABLE IF NOT EXISTS leasehold.kept_claims (
    LIKE leasehold.claims, PRIMARY KEY (session, id),
    FOREIGN KEY (session) REFERENCES leasehold.kept_sessions ON DELETE CASCADE
) WITH (fillfactor = 70);

-- Sessions and claims that ended during a quarantine, which late requests must not restore.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.ended (id uuid PRIMARY KEY);

-- A small value per key, treated as deleted from kept_until on. Some records are written many times
-- a second, so kept_until has no index and most updates are heap-only. The index is on sweep_at,
-- which is never earlier and rarely changes. Versions come from the fencing tokens, which never
-- decrease.
CREATE TABLE IF NOT EXISTS leasehold.records (
    key text COLLATE "C" PRIMARY KEY,
    value bytea NOT NULL,
    version bigint NOT NULL,
    kept_until timestamptz NOT NULL,
    sweep_at timestamptz NOT NULL
) WITH (
    fillfactor = 50,
    autovacuum_vacuum_scale_factor = 0.0, autovacuum_vacuum_threshold = 1000,
    autovacuum_vacuum_cost_delay = 0,
    toast.autovacuum_vacuum_scale_factor = 0.0, toast.autovacuum_vacuum_threshold = 5000,
    toast.autovacuum_vacuum_cost_delay = 0
);
CREATE INDEX IF NOT EXISTS records_sweep ON leasehold.records (sweep_at);

-- To lock a key, a transaction locks the row that the key hashes to. leasehold.begin_life() creates
-- the rows.
--
-- Row -1 is the lock for leasehold.condemn. It is never updated, because one transaction may check
-- ten thousand sessions, and each row version would slow down the next lookup.
--
-- A row is `vacant` if none of its keys has a claim. The next claim is then stored in the row
-- itself, with no index update, and its release makes the row vacant again (enter.sql, leave.sql,
-- batches.sql). Every other operation calls leasehold.take, which moves that hold into the queue
-- and clears `vacant`. A row stores a hold if it has a session and is not vacant. `fence` is at
-- least the last token.
--
-- For a durable hold, `key` is NULL, and `session` and `claim` point to its copy in kept_claims. The
-- hold has ended if that copy is gone. A statement that finds a hold by `key` therefore cannot
-- release a durable one and leave its copy behind.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.locks (
    id integer PRIMARY KEY,
    vacant boolean NOT NULL DEFAULT false,
    session uuid,
    claim uuid,
    key text COLLATE "C",
    units bigint,
    key_limit bigint,
    note text,
    since timestamptz,
    fence bigint
) WITH (fillfactor = 25);

-- All holders and waiters, for inspection.
CREATE OR REPLACE VIEW leasehold.lines AS
    SELECT session, id, key, ticket, units, key_limit, note, entered, fence, granted, kept
        FROM leasehold.claims
    UNION ALL SELECT session, claim, key, 0, units, key_limit, note, since, fence, since, false
        FROM leasehold.locks WHERE session IS NOT NULL AND NOT vacant AND key IS NOT NULL
    UNION ALL SELECT k.* FROM leasehold.locks l, LATERAL (
            SELECT * FROM leasehold.kept_claims WHERE session = l.session AND id = l.claim OFFSET 0
        ) k WHERE l.session IS NOT NULL AND NOT l.vacant AND l.key IS NULL;
