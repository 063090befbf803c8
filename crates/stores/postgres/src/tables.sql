-- The tables and functions of the lock service, version 6. Running this again is safe: it keeps the
-- rows of the tables and the rights on them.
--
-- Run it as the role that will own the tables and functions, in the database of the URL. Then grant
-- the rights to each role that locks:
--
--   GRANT USAGE ON SCHEMA leasehold TO app;
--   GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA leasehold TO app;
--   GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA leasehold TO app;
--   GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA leasehold TO app;
--
-- Every function takes its locks in this order, so that no two functions wait for each other: first
-- keys (ascending by leasehold.lock_of), then the lock of leasehold.condemn, then the row of a
-- session, then the row of a record. No function waits for a key while it has the row of `state`.

DO $$
BEGIN
    -- IF NOT EXISTS would need the right to make schemas, which the owner of a schema may lack.
    IF to_regnamespace('leasehold') IS NULL THEN
        CREATE SCHEMA leasehold;
    END IF;
    -- The functions of this version do not fit the tables of another version.
    IF to_regclass('leasehold.state') IS NOT NULL THEN
        PERFORM FROM leasehold.state WHERE version <> 6;
        IF FOUND THEN
            RAISE EXCEPTION 'the tables in the schema leasehold are of another version';
        END IF;
    END IF;
END $$;

-- Most tables are UNLOGGED, so that no lock waits for the disk. But PostgreSQL empties UNLOGGED
-- tables after a crash, on a standby that is promoted, and in a copy of the files that was made
-- while the server ran. An orderly restart keeps them. After the server may have forgotten leases,
-- it grants nothing new until each of these leases has ended (life.sql).

-- One row. A fence is fence_base + nextval(fences). Both numbers only grow. So one session can draw
-- a fence while another session raises fence_base, and neither needs a lock. `longest` is the
-- longest TTL of all leases that a crash may forget. `began` and `server` say when and where the
-- last life began.
CREATE TABLE IF NOT EXISTS leasehold.state (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    version integer NOT NULL,
    fence_base bigint NOT NULL,
    longest interval NOT NULL,
    began timestamptz,
    server text
) WITH (fillfactor = 10);

-- One row, or no row after a crash. `born` is the transaction that wrote the row. If another
-- transaction wrote it, the row comes from a dump.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.life (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    born bigint NOT NULL,
    grants_from timestamptz NOT NULL
);

-- One row, or no row after a crash. Logical replication sends `state`, and no UNLOGGED table. So if
-- `state` has another `began`, another server has granted leases since. `subscribed`: the life
-- began while a publisher sent its changes here. Clients of version 1 take each change of the table
-- `life` for a crash, so these columns are not there. The file keeps its size, for
-- leasehold.recovered.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.life_began (
    one boolean PRIMARY KEY DEFAULT true CHECK (one),
    began timestamptz NOT NULL,
    subscribed boolean NOT NULL
) WITH (vacuum_truncate = false);

-- CACHE 1, because a backend that reserved several numbers would grant them out of order. Each draw
-- steps over seven numbers, so that leasehold.reserve gets many fences from few draws.
--
-- A new fence of a key is greater than all earlier fences of the key:
-- - Grants and reservations draw while they have the lock of the key, and use no number above their
--   last draw. So each fence is at most fence_base + last_value, and the next draw is greater.
-- - A crash, a promotion or a backup may take back the last draws. Then leasehold.begin_life and
--   leasehold.raise_fences go on from the clock in microseconds. So the fences must not run ahead
--   of the clock. Grants would have to draw 125,000 times a second for that, and leasehold.reserve
--   takes only a few numbers that are ahead of the clock. This also keeps the fences below 2^53
--   until the year 2255, for clients that have only doubles.
CREATE SEQUENCE IF NOT EXISTS leasehold.fences AS bigint INCREMENT BY 8 CACHE 1 NO CYCLE;

-- A renewal updates the row in place. There is no index on `expires`, so that a renewal is a
-- heap-only update: it needs no vacuum, because the next visit of the page cleans up. `grants_from`
-- is copied from the table `life`. `kept`: a crash does not forget the session. A dead row with the
-- `ttl` 0 is a tombstone: a request that arrives late cannot begin a session with this id.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.sessions (
    id uuid PRIMARY KEY,
    owner text NOT NULL,
    channel text NOT NULL,
    ttl interval NOT NULL,
    expires timestamptz NOT NULL,
    dead boolean NOT NULL DEFAULT false,
    grants_from timestamptz NOT NULL DEFAULT '-infinity',
    kept boolean NOT NULL DEFAULT false
) WITH (
    fillfactor = 50,
    autovacuum_vacuum_scale_factor = 0.0, autovacuum_vacuum_threshold = 500,
    autovacuum_vacuum_cost_delay = 0
);

-- A line is the claims of one key, ordered by ticket. Claims with a fence hold. They are always the
-- first claims of the line.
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
    -- PostgreSQL 12 lacks these settings. Only a new table gets them, and it has no index yet.
    IF current_setting('server_version_num')::integer >= 130000
        AND to_regclass('leasehold.claims_line') IS NULL
    THEN
        ALTER TABLE leasehold.claims SET (
            autovacuum_vacuum_insert_scale_factor = 0.0, autovacuum_vacuum_insert_threshold = 10000);
    END IF;
END $$;
CREATE UNIQUE INDEX IF NOT EXISTS claims_line ON leasehold.claims (key, ticket);

-- The data that a crash must not forget: the kept sessions and their holds, in the same form as in
-- the tables above.
CREATE TABLE IF NOT EXISTS leasehold.kept_sessions (
    LIKE leasehold.sessions, PRIMARY KEY (id)
) WITH (fillfactor = 50);
CREATE TABLE IF NOT EXISTS leasehold.kept_claims (
    LIKE leasehold.claims, PRIMARY KEY (session, id),
    FOREIGN KEY (session) REFERENCES leasehold.kept_sessions ON DELETE CASCADE
) WITH (fillfactor = 70);

-- Sessions and claims that ended during a quarantine, so that a late request does not put them
-- back.
CREATE UNLOGGED TABLE IF NOT EXISTS leasehold.ended (id uuid PRIMARY KEY);

-- A few bytes for each key. From kept_until on, they count as deleted. Some records are written
-- many times a second. So kept_until has no index, and most updates are heap-only, like those of
-- the sessions. The index is on sweep_at, which is never earlier than kept_until and seldom
-- changes. Versions are drawn from the fences, which never fall back.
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

-- A transaction locks one of these rows instead of a key. A hash of the key chooses the row.
-- leasehold.begin_life() makes the rows.
--
-- The row -1 is the lock of leasehold.condemn. It is never changed, because one transaction may
-- judge ten thousand sessions. Each version of the row would slow down the next search for it.
--
-- A lock is `vacant` if no key of it has a claim. The next claim is then written into this row, in
-- place and without an index, and its release makes the lock vacant again (enter.sql, leave.sql,
-- batches.sql). Every other step on a key calls leasehold.take, which moves this hold into the line
-- and ends `vacant`. A row with a session that is not vacant has such a hold. `fence` is the last
-- one, or a greater number.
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

-- The claims of all keys, for people who look on.
CREATE OR REPLACE VIEW leasehold.lines AS
    SELECT session, id, key, ticket, units, key_limit, note, entered, fence, granted, kept
        FROM leasehold.claims
    UNION ALL SELECT session, claim, key, 0, units, key_limit, note, since, fence, since, false
        FROM leasehold.locks WHERE session IS NOT NULL AND NOT vacant;
