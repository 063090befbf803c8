-- The first step of an upgrade: changes the tables of an older version, so that the files after
-- this one fit them. carry.sql is the last step. All steps are one transaction.
--
-- Releases have written the versions 3 and 1, in this order. The numbers up to 6 are used up.
DO $$
DECLARE
    older integer;
BEGIN
    IF to_regclass('leasehold.state') IS NULL THEN
        RETURN;
    END IF;
    -- One upgrade at a time. This lock stops no client.
    LOCK TABLE leasehold.state IN SHARE UPDATE EXCLUSIVE MODE;
    SELECT version INTO older FROM leasehold.state;
    IF NOT FOUND THEN
        -- Somebody emptied the table. Only version 3 has no table `life`.
        older := CASE WHEN to_regclass('leasehold.life') IS NULL THEN 3 ELSE 1 END;
    END IF;
    -- tables.sql refuses all other numbers but its own.
    IF older NOT IN (1, 3) THEN
        RETURN;
    END IF;
    -- An older snapshot would miss the holds that were granted during the wait for the locks.
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION USING ERRCODE = '25001', MESSAGE =
            'an upgrade must run in a transaction at the isolation level READ COMMITTED';
    END IF;
    PERFORM set_config('lh.upgrades', older::text, true);
    -- If one role owns all, it also owns the new tables and functions. A superuser acts as this
    -- role until carry.sql.
    PERFORM set_config('lh.role', current_setting('role'), true);
    PERFORM set_config('role', pg_get_userbyid(min(o.owner)), true) FROM (
            SELECT relowner FROM pg_class WHERE relnamespace = 'leasehold'::regnamespace
            UNION SELECT proowner FROM pg_proc WHERE pronamespace = 'leasehold'::regnamespace
        ) AS o(owner)
        HAVING count(*) = 1 AND has_schema_privilege(min(o.owner),
            'leasehold'::regnamespace::oid, 'CREATE');
    IF older = 3 THEN
        LOCK TABLE leasehold.sessions, leasehold.claims, leasehold.records, leasehold.state;
        ALTER TABLE leasehold.state ADD IF NOT EXISTS longest interval NOT NULL DEFAULT '0';
        ALTER TABLE leasehold.sessions SET UNLOGGED,
            ADD IF NOT EXISTS grants_from timestamptz NOT NULL DEFAULT '-infinity',
            ADD IF NOT EXISTS kept boolean NOT NULL DEFAULT false;
        ALTER TABLE leasehold.claims SET UNLOGGED,
            ADD IF NOT EXISTS kept boolean NOT NULL DEFAULT false;
        -- A function of version 3 that waits for these tables goes on after the commit. It knows
        -- nothing of the table `locks`, and could grant a key that is held there. Without the
        -- default, its INSERT fails. A subscriber needs the default for the rows of its publisher.
        IF NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = 'leasehold.claims'::regclass)
        THEN
            ALTER TABLE leasehold.claims ALTER kept DROP DEFAULT;
        END IF;
        ALTER SEQUENCE leasehold.fences INCREMENT BY 8;
        -- A client that misses a function connects again, and then finds a newer version.
        DROP FUNCTION IF EXISTS
            leasehold.open(uuid, bigint, text, text),
            leasehold.enter(uuid, uuid, text, bigint, bigint, text, boolean),
            leasehold.enter_all(uuid, uuid[], text[], bigint[], bigint[], text[]),
            leasehold.inspect(text), leasehold.other_limit(text, bigint), leasehold.reap();
    END IF;
    ALTER TABLE leasehold.state ADD IF NOT EXISTS began timestamptz, ADD IF NOT EXISTS server text;
    UPDATE leasehold.state SET version = 6;
END $$;
