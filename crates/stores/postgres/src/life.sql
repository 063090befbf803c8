-- Sessions, and how they survive a crash of the server. Running this again is safe.
--
-- A *life* of the server is a time during which it forgets nothing. A crash empties the UNLOGGED
-- tables and so ends a life. The next life begins with a quarantine, which is as long as the
-- longest lease that the crash may have forgotten. During the quarantine nothing new is granted,
-- and sessions put their holds back (leasehold.reclaim). Leases longer than a minute would make the
-- quarantine too long. Therefore their sessions are *kept*: these sessions and their holds are also
-- written to the disk.

-- The name of a service on which all holds must be on the disk, or NULL. Aurora keeps UNLOGGED
-- tables through a crash, so nothing would show that it has lost the last commits. Neon empties
-- them whenever it has been idle, so each first client would meet a quarantine.
CREATE OR REPLACE FUNCTION leasehold.service() RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN CASE
        WHEN current_setting('neon.timeline_id', true) <> ''
            OR current_setting('neon.tenant_id', true) <> '' THEN 'Neon'
        WHEN EXISTS (SELECT FROM pg_proc WHERE proname = 'aurora_version') THEN 'Aurora'
    END;
END $$;

-- Whether a commit that waits for synchronous standbys would hang: too few of the standbys of
-- synchronous_standby_names are connected, or a commit of this kind has waited for more than a
-- second. The client gives up after about a second, but PostgreSQL keeps the connection and the row
-- locks of such a commit until a standby answers.
CREATE OR REPLACE FUNCTION leasehold.lacks_standby() RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    wanted text := lower(current_setting('synchronous_standby_names'));
    -- The number and the list of `[FIRST | ANY] number (list)`. A list alone means one of them.
    parts text[];
    names text[];
BEGIN
    IF wanted = '' OR current_setting('max_wal_senders') = '0' THEN
        RETURN false;
    END IF;
    parts := regexp_match(wanted, '^[^"(0-9]*([0-9]+)[[:space:]]*[(](.*)[)][[:space:]]*$');
    names := ARRAY(SELECT coalesce(replace(m[1], '""', '"'), m[2]) FROM regexp_matches(
        coalesce(parts[2], wanted), '"((?:[^"]|"")*)"|([^[:space:],"]+)', 'g') m);
    -- Most roles see only the name of a standby, and NULL in the other columns.
    RETURN (SELECT count(*) FROM pg_stat_replication WHERE coalesce(
            sync_state <> 'async' AND state IN ('streaming', 'stopping'),
            names && ARRAY[lower(application_name), '*'])) < coalesce(parts[1]::integer, 1)
        OR EXISTS (SELECT FROM pg_stat_activity
            WHERE wait_event = 'SyncRep' AND query_start < clock_timestamp() - interval '1 second'
                AND application_name = current_setting('application_name'));
END $$;

-- Whether the tables get the changes of a publisher at this moment, by logical replication.
CREATE OR REPLACE FUNCTION leasehold.is_subscriber() RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN EXISTS (SELECT FROM pg_subscription_rel r JOIN pg_stat_subscription s
        ON s.subid = r.srsubid
        WHERE r.srrelid = 'leasehold.state'::regclass AND s.received_lsn IS NOT NULL);
END $$;

-- The facts that a crash and a new start leave alone: the cluster, its timeline, its address
-- and the file of a table. A promotion changes the timeline, a copy has another address, and
-- TRUNCATE or a dump makes another file. NULL if the server does not say all of this.
CREATE OR REPLACE FUNCTION leasehold.this_server() RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN concat_ws(' ',
        (pg_control_system()).system_identifier,
        substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8),
        inet_server_addr(), current_setting('port'),
        pg_relation_filenode('leasehold.life_began'));
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;

-- A time at which the last life had ended, if its own server crashed. Otherwise NULL: another
-- server may have granted leases until now.
--
-- Only a recovery leaves the same file without a page. The start of the server is not enough,
-- because a server recovers without a new start if one of its processes was killed. But each
-- recovery resets the statistics, and a reset by hand only makes this time later.
CREATE OR REPLACE FUNCTION leasehold.recovered() RETURNS timestamptz
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN (SELECT greatest(b.stats_reset, pg_postmaster_start_time())
        FROM leasehold.state s, pg_stat_bgwriter b
        WHERE s.server = leasehold.this_server() AND b.stats_reset > s.began
            AND pg_relation_size('leasehold.life_began') = 0);
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;

-- Makes the commit of this transaction wait for the disk, and for synchronous standbys. Grants do
-- not need this, because of the quarantine. Records need it, because they do not end with a lease.
-- If no standby answers, the transaction fails, so that it does not hang with its locks.
CREATE OR REPLACE FUNCTION leasehold.durable() RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    -- As in leasehold.enter.
    unused text;
BEGIN
    IF current_setting('synchronous_commit') <> 'on' THEN
        IF leasehold.lacks_standby() THEN
            RAISE EXCEPTION USING ERRCODE = '55000', MESSAGE =
                'no synchronous standby answers, and a failover must not forget this request';
        END IF;
        unused := set_config('synchronous_commit', 'on', true);
    END IF;
END $$;

-- Checks and sets what every transaction needs that looks at a line. Functions that only other
-- functions call, like this one, have no search_path of their own. They run under the search_path
-- of their caller, because setting it again would cost more than their work.
CREATE OR REPLACE FUNCTION leasehold.ready() RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    -- These functions are revision 7. A client reads this line, and replaces earlier functions.
    --
    -- In other isolation levels the whole transaction has one snapshot. This snapshot would be
    -- older than the wait for the lock of the key, and would miss the claims that were granted
    -- meanwhile.
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION USING ERRCODE = '25001', MESSAGE =
            'the isolation level must be READ COMMITTED: reset default_transaction_isolation';
    END IF;
    -- After a switchover, a connection may stay at the old primary, and a pooler may lead to a
    -- standby. Even a read must fail there, so that the client looks for the new primary.
    IF current_setting('transaction_read_only') = 'on' THEN
        RAISE EXCEPTION USING ERRCODE = '25006', MESSAGE = 'the server is read-only';
    END IF;
    -- ALTER DATABASE and ALTER ROLE change only new connections. Those go to another server, so the
    -- open ones must not go on here. The most specific setting counts, unless the client has one.
    -- The first query takes much less time to set up.
    PERFORM FROM pg_db_role_setting WHERE setconfig::text LIKE '%default_transaction_read_only=%';
    IF FOUND THEN
        IF (SELECT split_part(setting, '=', 2)::boolean
            FROM pg_db_role_setting s, unnest(s.setconfig) AS setting
            WHERE s.setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
                AND s.setrole IN (0, quote_ident(session_user)::regrole::oid)
                AND starts_with(setting, 'default_transaction_read_only=')
            ORDER BY s.setrole = 0, s.setdatabase = 0 LIMIT 1)
        THEN
            IF (SELECT source NOT IN ('client', 'session') FROM pg_settings
                WHERE name = 'default_transaction_read_only')
            THEN
                RAISE EXCEPTION USING ERRCODE = '25006', MESSAGE = 'new connections are read-only';
            END IF;
        END IF;
    END IF;
    -- A backend behind a pooler does not have the settings of this store. These settings last until
    -- the end of the transaction.
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        -- Only the first call in a transaction sets them, because leasehold.durable may follow it.
        IF current_setting('lock_timeout') <> '200ms' THEN
            PERFORM set_config('lock_timeout', '200ms', true);
            PERFORM set_config('synchronous_commit', 'off', true);
        END IF;
        -- A pooler keeps the client's connection through a crash of the server, so this request may
        -- be the first one of a life. Without it the kept sessions would be missing.
        PERFORM leasehold.begin_life();
    END IF;
END $$;

-- Raises the fences to the clock if they are behind it. They can fall back after a restore, after a
-- failover that lost the last commits, or if somebody resets the sequence. Differences below 100 ms
-- are ignored. Otherwise every new session would have to wait for the session before it.
CREATE OR REPLACE FUNCTION leasehold.raise_fences() RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    micros bigint := extract(epoch FROM clock_timestamp()) * 1000000;
    counted bigint := (SELECT last_value FROM leasehold.fences);
BEGIN
    UPDATE leasehold.state SET fence_base = greatest(fence_base, micros - counted)
        WHERE fence_base + counted < micros - 100000;
END $$;

-- When the quarantine of the present life ends. NULL if there is no life: the tables are empty,
-- come from a dump, or belong to a subscriber that has taken over from its publisher.
CREATE OR REPLACE FUNCTION leasehold.life_grants_from() RETURNS timestamptz
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN (SELECT l.grants_from FROM leasehold.life l, leasehold.life_began b, leasehold.state s
        WHERE l.born = l.xmin::text::bigint AND b.began = s.began
            AND (NOT b.subscribed OR leasehold.is_subscriber()));
END $$;

-- Notes that the present life begins now, on this server.
CREATE OR REPLACE FUNCTION leasehold.note_beginning() RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    UPDATE leasehold.state SET began = clock_timestamp(), server = leasehold.this_server();
    DELETE FROM leasehold.life_began;
    INSERT INTO leasehold.life_began (began, subscribed)
        SELECT began, leasehold.is_subscriber() FROM leasehold.state;
END $$;

-- Begins a life if there is none. Every path to a grant calls this first, because without a life
-- there are no sessions and no rows to lock.
--
-- The name is not `begin`. When psql restores a dump and reads CREATE FUNCTION with this word
-- outside of quotes, it waits for an END and loses all tables that follow.
CREATE OR REPLACE FUNCTION leasehold.begin_life() RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    pause interval;
    from_then timestamptz;
    micros bigint;
    counted bigint;
BEGIN
    IF leasehold.life_grants_from() <= (SELECT clock_timestamp() + longest FROM leasehold.state)
    THEN
        RETURN;
    END IF;
    -- Only one transaction at a time gets this row lock. The next one then sees the life that this
    -- one began.
    SELECT longest INTO pause FROM leasehold.state FOR UPDATE;
    IF NOT FOUND THEN
        -- The table is new, or somebody emptied it. Without a drawn fence there was never a hold.
        -- Otherwise there may be holds of up to a minute.
        INSERT INTO leasehold.state (version, fence_base, longest)
            SELECT 6, 0, CASE WHEN is_called THEN interval '1 minute' ELSE interval '0' END
            FROM leasehold.fences ON CONFLICT (one) DO NOTHING;
        PERFORM leasehold.raise_fences();
        SELECT longest INTO pause FROM leasehold.state FOR UPDATE;
    END IF;
    from_then := clock_timestamp() + pause;
    IF leasehold.life_grants_from() IS NOT NULL THEN
        -- The end of the quarantine is too far away only if the clock was set back. How much of the
        -- quarantine is left is not known then, so it begins again.
        UPDATE leasehold.life SET born = txid_current() & 4294967295, grants_from = from_then
            WHERE grants_from > from_then;
        RETURN;
    END IF;
    -- The forgotten leases have been running out since the crash, also without a client.
    from_then := greatest(least(from_then, leasehold.recovered() + pause), from_then - pause);
    PERFORM leasehold.note_beginning();
    -- If these tables have rows, the rows are of an earlier life.
    DELETE FROM leasehold.life;
    DELETE FROM leasehold.sessions;
    DELETE FROM leasehold.claims;
    DELETE FROM leasehold.ended;
    DELETE FROM leasehold.locks;
    -- A crash may take back the last numbers of the sequence. So the new fences begin at the time
    -- at which the quarantine ends. In case the clock was set back, they also begin above the old
    -- fences by the length of the pause.
    micros := extract(epoch FROM from_then) * 1000000;
    SELECT last_value INTO counted FROM leasehold.fences;
    UPDATE leasehold.state SET fence_base =
        greatest(fence_base + (extract(epoch FROM pause) * 1000000)::bigint, micros - counted);
    DELETE FROM leasehold.kept_sessions WHERE dead OR expires <= clock_timestamp();
    INSERT INTO leasehold.sessions (id, owner, channel, ttl, expires, grants_from, kept)
        SELECT id, owner, channel, ttl, expires, from_then, true FROM leasehold.kept_sessions;
    INSERT INTO leasehold.claims SELECT * FROM leasehold.kept_claims;
    -- Vacant locks let the first claims take the fast path (enter.sql).
    INSERT INTO leasehold.locks (id, vacant) SELECT n, n >= 0 AND NOT EXISTS
        (SELECT FROM leasehold.claims WHERE leasehold.lock_of(key) = n)
        FROM generate_series(-1, 4095) n;
    INSERT INTO leasehold.life (born, grants_from)
        VALUES (txid_current() & 4294967295, from_then);
END $$;

-- Locks a row of leasehold.locks until the end of the transaction, and moves its hold into the
-- line. Only a role with rights on this table can block it. Every role may take an advisory lock,
-- and could block all locks with it.
CREATE OR REPLACE FUNCTION leasehold.take(the_lock integer) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    alone record;
BEGIN
    FOR attempt IN 1..2 LOOP
        UPDATE leasehold.locks
            SET vacant = false, session = CASE WHEN NOT vacant THEN session END
            WHERE id = the_lock RETURNING * INTO alone;
        EXIT WHEN FOUND;
        IF attempt = 2 THEN
            RAISE EXCEPTION USING ERRCODE = 'XX001', MESSAGE =
                'the table leasehold.locks lacks rows: DELETE FROM leasehold.life makes them again';
        END IF;
        PERFORM leasehold.begin_life();
    END LOOP;
    IF alone.session IS NOT NULL THEN
        -- Without its session the hold has ended, and nobody would delete it from the line.
        INSERT INTO leasehold.claims SELECT
            alone.session, alone.claim, alone.key, extract(epoch FROM alone.since) * 1000000,
            alone.units, alone.key_limit, alone.note, alone.since, alone.fence, alone.since, false
            WHERE EXISTS (SELECT FROM leasehold.sessions WHERE id = alone.session);
        UPDATE leasehold.locks SET session = NULL WHERE id = the_lock;
    END IF;
END $$;

-- Writes a hold of a kept session to the disk, or deletes it there if the claim does not hold any
-- more.
CREATE OR REPLACE FUNCTION leasehold.keep(the_session uuid, the_claim uuid) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    PERFORM leasehold.durable();
    -- A claim may be granted while its session is closed. The claim then ends with the session. The
    -- session is locked before its claims, as in leasehold.close.
    PERFORM FROM leasehold.kept_sessions WHERE id = the_session FOR KEY SHARE;
    DELETE FROM leasehold.kept_claims WHERE session = the_session AND id = the_claim;
    INSERT INTO leasehold.kept_claims
        SELECT c.* FROM leasehold.claims c JOIN leasehold.kept_sessions s ON s.id = c.session
        WHERE c.session = the_session AND c.id = the_claim AND c.fence IS NOT NULL;
END $$;

-- Notes the end of a session or a claim during a quarantine, so that a late request does not put it
-- back.
CREATE OR REPLACE FUNCTION leasehold.note_end(the_id uuid) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    INSERT INTO leasehold.ended
        SELECT the_id FROM leasehold.life WHERE grants_from > clock_timestamp()
        ON CONFLICT DO NOTHING;
END $$;

-- Sends a message to the process of a session, if it listens. If the queue of the server were full,
-- the commit would fail, and nobody could release a lock. Without the message, the process asks
-- again after some seconds.
CREATE OR REPLACE FUNCTION leasehold.tell(channel text, message text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF channel <> '' AND pg_notification_queue_usage() < 0.9 THEN
        PERFORM pg_notify(channel, message);
    END IF;
END $$;

-- Deletes a few sessions that expired a while ago, and their claims on keys that nobody uses. There
-- is no index on `expires`, and a server may have 100,000 sessions. So each call looks only at the
-- first sessions, and at those after a random id. Never waits for a lock: another transaction will
-- delete the rows that it has locked.
--
-- Also deletes claims without a session. A claim may enter while its session is closed, and perhaps
-- nobody uses its key again. As long as it is there, its lock is not vacant. Each call looks at the
-- claims of one random lock.
CREATE OR REPLACE FUNCTION leasehold.reap(random_id uuid) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    lapsed uuid;
BEGIN
    FOR lapsed IN
        SELECT id FROM leasehold.sessions WHERE id = ANY (ARRAY(
                (SELECT id FROM leasehold.sessions ORDER BY id LIMIT 64) UNION ALL
                (SELECT id FROM leasehold.sessions WHERE id > random_id ORDER BY id LIMIT 64)))
            AND expires < clock_timestamp() - interval '1 minute'
        LIMIT 16 FOR UPDATE SKIP LOCKED
    LOOP
        UPDATE leasehold.sessions SET dead = true WHERE id = lapsed AND NOT dead;
        -- The ctid leads to each row at once. With `id IN` and without statistics, PostgreSQL
        -- compares all claims of the session with each of these, which takes seconds for thousands.
        DELETE FROM leasehold.claims WHERE ctid = ANY (ARRAY(
            SELECT ctid FROM leasehold.claims WHERE session = lapsed LIMIT 4096
                FOR UPDATE SKIP LOCKED));
        DELETE FROM leasehold.kept_sessions WHERE id IN
            (SELECT id FROM leasehold.kept_sessions WHERE id = lapsed FOR UPDATE SKIP LOCKED);
        DELETE FROM leasehold.sessions WHERE id = lapsed
            AND NOT EXISTS (SELECT FROM leasehold.claims WHERE session = lapsed)
            AND NOT EXISTS (SELECT FROM leasehold.kept_sessions WHERE id = lapsed);
    END LOOP;
    -- OFFSET 0, as in leasehold.renew. Otherwise this may read all sessions.
    DELETE FROM leasehold.claims WHERE ctid = ANY (ARRAY(
        SELECT c.ctid FROM leasehold.claims c
            WHERE leasehold.lock_of(c.key) = leasehold.lock_of(random_id::text) AND NOT EXISTS
                (SELECT FROM leasehold.sessions s WHERE s.id = c.session OFFSET 0)
            LIMIT 16 FOR UPDATE SKIP LOCKED));
    DELETE FROM leasehold.ended
        WHERE EXISTS (SELECT FROM leasehold.life WHERE grants_from <= clock_timestamp());
END $$;

-- Writes a new session. `lasting`: a crash must not forget it.
CREATE OR REPLACE FUNCTION leasehold.add_session(
    the_session uuid, the_ttl bigint, the_owner text, the_channel text, lasting boolean
) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    span interval := the_ttl * interval '1 microsecond';
BEGIN
    WITH added AS (
        INSERT INTO leasehold.sessions (id, owner, channel, ttl, expires, grants_from, kept)
        SELECT the_session, the_owner, the_channel, span, clock_timestamp() + span, grants_from,
            lasting
        FROM leasehold.life RETURNING *
    )
    INSERT INTO leasehold.kept_sessions SELECT * FROM added WHERE kept;
END $$;

-- Opens a session. `lasting`: a crash must not forget the session. Returns whether a crash forgets
-- it.
CREATE OR REPLACE FUNCTION leasehold.open(
    the_session uuid, the_ttl bigint, the_owner text, the_channel text, lasting boolean
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    span interval := the_ttl * interval '1 microsecond';
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.begin_life();
    PERFORM leasehold.raise_fences();
    PERFORM leasehold.reap(the_session);
    -- Some services make logged tables although UNLOGGED tables were requested. Such tables are not
    -- empty after a crash, so the crash would not be noticed.
    IF leasehold.service() IS NOT NULL OR EXISTS (SELECT FROM pg_class
        WHERE oid = 'leasehold.life'::regclass AND relpersistence <> 'u')
    THEN
        lasting := true;
        -- Clients of version 1 opened other sessions here. After them, a crash needs no quarantine.
        UPDATE leasehold.state SET longest = '0' WHERE longest > '0'
            AND leasehold.life_grants_from() <= clock_timestamp()
            AND NOT EXISTS (SELECT FROM leasehold.sessions
                WHERE NOT kept AND expires > clock_timestamp());
    END IF;
    lasting := lasting OR span > interval '1 minute';
    IF NOT lasting THEN
        -- This must be on the disk before the first lease of that length is granted.
        UPDATE leasehold.state SET longest = span WHERE longest < span;
        IF FOUND THEN
            PERFORM leasehold.durable();
        END IF;
    END IF;
    PERFORM leasehold.add_session(the_session, the_ttl, the_owner, the_channel, lasting);
    IF lasting THEN
        -- This need not wait for a standby. The commit of the first hold waits, and a standby that
        -- has this commit also has all earlier ones.
        PERFORM set_config('synchronous_commit', 'local', true);
    END IF;
    PERFORM leasehold.sweep(64);
    RETURN NOT lasting;
END $$;

-- Puts back a session that the server forgot in a crash, and its holds. Each array has one element
-- for each hold. During the quarantine no other claim was granted, so the holds cannot collide with
-- new holds.
CREATE OR REPLACE FUNCTION leasehold.reclaim(
    the_session uuid, the_ttl bigint, the_owner text, the_channel text, the_claims uuid[],
    the_keys text[], the_units bigint[], the_limits bigint[], the_notes text[], the_fences bigint[]
) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    span interval := the_ttl * interval '1 microsecond';
    from_then timestamptz;
    at timestamptz;
    earlier record;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.lock_keys(the_keys);
    at := clock_timestamp();
    SELECT grants_from INTO from_then FROM leasehold.life;
    IF from_then <= at OR EXISTS (SELECT FROM leasehold.ended WHERE id = the_session) THEN
        RETURN;
    END IF;
    INSERT INTO leasehold.sessions (id, owner, channel, ttl, expires, grants_from)
        VALUES (the_session, the_owner, the_channel, span, at + span, from_then)
        ON CONFLICT DO NOTHING;
    -- The holds get tickets in the order of their fences, ahead of all claims that came after the
    -- crash.
    INSERT INTO leasehold.claims
        SELECT the_session, c.id, c.key, c.fence - 4611686018427387904, c.units, c.key_limit, c.note, at,
            c.fence, at, false
        FROM unnest(the_claims, the_keys, the_units, the_limits, the_notes, the_fences)
            AS c(id, key, units, key_limit, note, fence)
        WHERE NOT EXISTS (SELECT FROM leasehold.ended e WHERE e.id = c.id)
        ON CONFLICT DO NOTHING;
    -- Of two holds that exclude each other, the earlier one had ended before the later one began.
    -- It is here if its owner had not heard of the end and put it back, or if the data on the disk
    -- is old. So the later hold stays, whichever came back first.
    --
    -- Other holds stay, even if there is no room for all of them. Some may have ended, but nobody
    -- knows which holds these are. leasehold.settle grants nothing new until there is room.
    FOR earlier IN
        DELETE FROM leasehold.claims c USING (
            SELECT f.session, f.id, f.units, f.key_limit,
                max(f.units) OVER later AS most, min(f.key_limit) OVER later AS lowest
            FROM leasehold.claims f WHERE f.key = ANY (the_keys) AND f.fence IS NOT NULL
            WINDOW later AS (PARTITION BY f.key ORDER BY f.fence DESC
                ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
        ) f WHERE c.session = f.session AND c.id = f.id
            AND f.units + f.most > least(f.key_limit, f.lowest)
        RETURNING c.session, c.id, c.kept
    LOOP
        DELETE FROM leasehold.kept_claims k
            WHERE earlier.kept AND k.session = earlier.session AND k.id = earlier.id;
        PERFORM leasehold.note_end(earlier.id);
        PERFORM leasehold.tell(s.channel, 'revoked ' || earlier.id || ' ' || s.id)
            FROM leasehold.sessions s WHERE s.id = earlier.session;
    END LOOP;
END $$;

-- Renews a session by one UPDATE. If leasehold.condemn is marking the session as dead, the UPDATE
-- waits for it and then finds the mark.
--
-- A claim may wait on in another process. So the messages for the session go to the process that
-- renewed it last. If `the_channel` is NULL, they go where they went before.
CREATE OR REPLACE FUNCTION leasehold.renew(
    the_session uuid, roll uuid[], keys text[], the_channel text,
    OUT alive boolean, OUT lost uuid[]
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    until timestamptz;
    lasting boolean;
BEGIN
    PERFORM leasehold.ready();
    UPDATE leasehold.sessions
        SET expires = clock_timestamp() + ttl, channel = coalesce(the_channel, channel)
        WHERE id = the_session AND NOT dead AND expires > clock_timestamp()
        RETURNING expires, kept INTO until, lasting;
    alive := FOUND;
    IF lasting THEN
        PERFORM leasehold.durable();
        UPDATE leasehold.kept_sessions
            SET expires = until, channel = coalesce(the_channel, channel) WHERE id = the_session;
    END IF;
    -- A hold that no other claim waits for is not in the line. Another transaction may move it
    -- there at any time, so one query looks at both places.
    --
    -- OFFSET 0 keeps both subqueries apart, so that an index finds each hold. Without it and
    -- without statistics, PostgreSQL compares each hold with all others, which takes seconds for
    -- thousands.
    lost := ARRAY(SELECT r.id FROM unnest(roll, keys) WITH ORDINALITY AS r(id, key, at)
        WHERE NOT EXISTS (SELECT FROM leasehold.claims c
                WHERE c.session = the_session AND c.id = r.id OFFSET 0)
            AND NOT EXISTS (SELECT FROM leasehold.locks l
                WHERE l.id = leasehold.lock_of(r.key) AND NOT l.vacant
                    AND l.session = the_session AND l.claim = r.id OFFSET 0)
        ORDER BY r.at);
END $$;

-- Ends a session. Returns true if it still has claims. They are dead from now on, and
-- leasehold.clear removes them.
CREATE OR REPLACE FUNCTION leasehold.close(the_session uuid) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM leasehold.ready();
    PERFORM FROM leasehold.kept_sessions WHERE id = the_session FOR UPDATE;
    -- A session without a hold may come back after a crash, because it blocks nobody.
    IF EXISTS (SELECT FROM leasehold.kept_claims WHERE session = the_session) THEN
        PERFORM leasehold.durable();
    END IF;
    DELETE FROM leasehold.kept_sessions WHERE id = the_session;
    PERFORM leasehold.note_end(the_session);
    IF EXISTS (SELECT FROM leasehold.claims WHERE session = the_session) THEN
        UPDATE leasehold.sessions SET dead = true WHERE id = the_session;
        RETURN true;
    END IF;
    -- A tombstone stays until leasehold.reap deletes it.
    DELETE FROM leasehold.sessions WHERE id = the_session AND ttl > '0';
    RETURN false;
END $$;

-- Removes claims of a closed session from their lines. At most 256 keys at once, because other
-- transactions wait for their locks until the commit. Returns true if more claims are left.
CREATE OR REPLACE FUNCTION leasehold.clear(the_session uuid) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    ids uuid[];
    keys text[];
    the_claim uuid;
    the_key text;
BEGIN
    PERFORM leasehold.ready();
    SELECT coalesce(array_agg(c.id), '{}'), coalesce(array_agg(DISTINCT c.key), '{}') INTO ids, keys
        FROM (SELECT id, key FROM leasehold.claims WHERE session = the_session LIMIT 256) c;
    PERFORM leasehold.lock_keys(keys);
    -- One by one, so that an index finds each claim. With an array and without statistics,
    -- PostgreSQL reads all claims of the session each time.
    FOREACH the_claim IN ARRAY ids LOOP
        DELETE FROM leasehold.claims WHERE session = the_session AND id = the_claim;
    END LOOP;
    FOREACH the_key IN ARRAY keys LOOP
        PERFORM leasehold.settle(the_key, NULL);
    END LOOP;
    IF EXISTS (SELECT FROM leasehold.claims WHERE session = the_session) THEN
        RETURN true;
    END IF;
    DELETE FROM leasehold.sessions WHERE id = the_session AND dead;
    RETURN false;
END $$;

-- Shortens a session that lasts longer than its TTL, because the clock was set back. Otherwise the
-- locks of a dead client would stay for as long as the clock went back.
CREATE OR REPLACE FUNCTION leasehold.shorten(the_session uuid) RETURNS timestamptz
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    ends timestamptz;
BEGIN
    -- Only one transaction at a time changes other sessions, as in leasehold.condemn.
    PERFORM FROM leasehold.locks WHERE id = -1 FOR UPDATE;
    UPDATE leasehold.sessions SET expires = least(expires, clock_timestamp() + ttl)
        WHERE id = the_session RETURNING expires INTO ends;
    RETURN ends;
END $$;
