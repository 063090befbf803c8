-- The first step of an upgrade, which alters older tables to match the files that follow. carry.sql
-- is the last step, and all steps run in one transaction.
--
-- Releases have used versions 3, 1 and 6, in that order. Numbers up to 8 are taken, and
-- version 7 has the same tables as 6. Running this again only repairs the functions.
DO $$
DECLARE
    older integer;
BEGIN
    IF to_regclass('leasehold.state') IS NULL THEN
        RETURN;
    END IF;
    -- Serializes upgrades without blocking clients.
    LOCK TABLE leasehold.state IN SHARE UPDATE EXCLUSIVE MODE;
    SELECT version INTO older FROM leasehold.state;
    IF NOT FOUND THEN
        -- The table was emptied, so the other tables must show the version.
        older := CASE WHEN to_regclass('leasehold.life') IS NULL THEN 3
            WHEN to_regclass('leasehold.life_began') IS NULL THEN 1 ELSE 6 END;
    END IF;
    -- tables.sql rejects any other version.
    IF older NOT IN (3, 1, 6, 7, 8) THEN
        RETURN;
    END IF;
    -- An older snapshot would miss holds granted while waiting for the table locks.
    IF older IN (3, 1) AND current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION USING ERRCODE = '25001', MESSAGE =
            'an upgrade must run in a transaction at the isolation level READ COMMITTED';
    END IF;
    PERFORM set_config('lh.upgrades', older::text, true);
    -- If one role owns everything, it should also own the new tables and functions. A superuser
    -- acts as that role until carry.sql.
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
            ADD IF NOT EXISTS durable boolean NOT NULL DEFAULT false;
        ALTER TABLE leasehold.claims SET UNLOGGED,
            ADD IF NOT EXISTS kept boolean NOT NULL DEFAULT false;
        -- A version 3 function that is waiting for these tables resumes after the commit. It
        -- ignores `locks`, and could grant a key that is held there. Dropping the default makes its
        -- INSERT fail. A subscriber needs the default for rows from its publisher.
        IF NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = 'leasehold.claims'::regclass)
        THEN
            ALTER TABLE leasehold.claims ALTER kept DROP DEFAULT;
        END IF;
        ALTER SEQUENCE leasehold.fences INCREMENT BY 8;
        -- A client that finds a function missing reconnects, and then sees the newer version.
        DROP FUNCTION IF EXISTS
            leasehold.open(uuid, bigint, text, text),
            leasehold.enter(uuid, uuid, text, bigint, bigint, text, boolean),
            leasehold.enter_all(uuid, uuid[], text[], bigint[], bigint[], text[]),
            leasehold.inspect(text), leasehold.other_limit(text, bigint), leasehold.reap();
    END IF;
    IF older IN (3, 1) THEN
        ALTER TABLE leasehold.state
            ADD IF NOT EXISTS began timestamptz, ADD IF NOT EXISTS server text;
    END IF;
    -- A connected client of version 6 or 7 has a statement that shortens a waiter's session unless it
    -- has a hold in the queue. It would miss a durable hold in a lock row, and end it early. The new
    -- name makes that statement fail, while such a client can still renew, write records and release.
    IF EXISTS (SELECT FROM pg_attribute
        WHERE attrelid = to_regclass('leasehold.sessions') AND attname = 'kept')
    THEN
        ALTER TABLE leasehold.sessions RENAME kept TO durable;
    END IF;
    DROP FUNCTION IF EXISTS leasehold.renew(uuid, uuid[]),
        leasehold.enter_each(uuid[], uuid[], text[], bigint[], bigint[], text[]),
        leasehold.leave_each(uuid[], uuid[], text[]);
    -- Check the function itself, because a subscriber gets its version from the publisher.
    IF EXISTS (SELECT FROM pg_proc
        WHERE oid = to_regproc('leasehold.condemn') AND proargnames = '{the_session}')
    THEN
        DROP FUNCTION leasehold.condemn;
    END IF;
    -- These functions keep their privileges, and carry.sql sets them for the others.
    PERFORM set_config('lh.functions',
        ARRAY(SELECT oid FROM pg_proc WHERE pronamespace = 'leasehold'::regnamespace)::text, true);
    UPDATE leasehold.state SET version = 8 WHERE version <> 8;
END $$;
