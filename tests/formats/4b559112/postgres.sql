--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: leasehold; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA leasehold;


--
-- Name: add_session(uuid, bigint, text, text, boolean); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.add_session(the_session uuid, the_ttl bigint, the_owner text, the_channel text, lasting boolean) RETURNS void
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: amend(uuid, uuid, text, bigint, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.amend(the_session uuid, the_claim uuid, the_key text, the_units bigint, the_note text) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    lasting boolean;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.lock_key(the_key);
    IF NOT leasehold.holds(the_session, the_claim, the_key) THEN
        RETURN false;
    END IF;
    UPDATE leasehold.claims SET note = the_note, units = least(units, the_units)
        WHERE session = the_session AND id = the_claim RETURNING kept INTO lasting;
    IF lasting THEN
        PERFORM leasehold.keep(the_session, the_claim);
    END IF;
    PERFORM leasehold.settle(the_key, NULL);
    RETURN true;
END $$;


--
-- Name: await_turn(uuid, uuid, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.await_turn(the_session uuid, the_claim uuid, the_key text) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
DECLARE
    drawn bigint;
    ahead uuid;
    own_bell bigint := leasehold.bell(the_claim);
    bell_before text := current_setting('lh.bell', true);
BEGIN
    SELECT c.fence, (SELECT a.id FROM leasehold.claims a
            WHERE c.fence IS NULL AND a.key = the_key COLLATE "C" AND a.ticket < c.ticket
            ORDER BY a.ticket DESC LIMIT 1)
        INTO drawn, ahead
        FROM leasehold.claims c WHERE c.session = the_session AND c.id = the_claim;
    IF ahead IS NULL THEN
        RETURN drawn;
    END IF;
    -- The claim may have no bell yet.
    IF bell_before IS DISTINCT FROM own_bell::text THEN
        BEGIN
            PERFORM pg_advisory_unlock(nullif(current_setting('lh.bell', true), '')::bigint),
                set_config('lh.bell', CASE WHEN pg_try_advisory_lock(own_bell)
                    THEN own_bell::text ELSE '' END, false);
        EXCEPTION WHEN insufficient_privilege OR out_of_memory THEN
            NULL;
        END;
    END IF;
    -- An error gives up the locks of this block.
    BEGIN
        IF pg_try_advisory_xact_lock(leasehold.ear(the_claim))
            AND pg_advisory_xact_lock_shared(leasehold.bell(ahead)) IS NOT NULL
        THEN
            SELECT fence INTO drawn FROM leasehold.claims
                WHERE session = the_session AND id = the_claim;
        END IF;
        IF drawn IS NOT NULL THEN
            RETURN drawn;
        END IF;
        RAISE lock_not_available;
    EXCEPTION WHEN lock_not_available OR deadlock_detected OR insufficient_privilege
        OR out_of_memory
    THEN
        -- A release may have seen the ear, and not have committed yet.
        BEGIN
            PERFORM FROM leasehold.locks WHERE id = leasehold.lock_of(the_key) FOR SHARE;
        EXCEPTION WHEN lock_not_available THEN
            -- The error takes lh.bell back, and nobody would give a new bell up.
            IF nullif(current_setting('lh.bell', true), bell_before) = own_bell::text THEN
                PERFORM pg_advisory_unlock(own_bell);
            END IF;
            RAISE;
        END;
    END;
    RETURN (SELECT fence FROM leasehold.claims WHERE session = the_session AND id = the_claim);
END $$;


--
-- Name: begin_life(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.begin_life() RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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
    INSERT INTO leasehold.locks (id) SELECT generate_series(-1, 4095);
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
    INSERT INTO leasehold.life (born, grants_from)
        VALUES (txid_current() & 4294967295, from_then);
END $$;


--
-- Name: bell(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.bell(the_claim uuid) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$ SELECT uuid_hash_extended(the_claim, 1) $$;


--
-- Name: clear(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.clear(the_session uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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


--
-- Name: close(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.close(the_session uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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


--
-- Name: condemn(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.condemn(the_session uuid) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM FROM leasehold.locks WHERE id = -1 FOR UPDATE;
    UPDATE leasehold.sessions SET dead = true
        WHERE id = the_session AND NOT dead AND expires <= clock_timestamp();
    IF FOUND THEN
        RETURN true;
    END IF;
    RETURN NOT EXISTS (SELECT FROM leasehold.sessions WHERE id = the_session AND NOT dead);
END $$;


--
-- Name: durable(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.durable() RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF current_setting('synchronous_commit') <> 'on' THEN
        IF leasehold.lacks_standby() THEN
            RAISE EXCEPTION USING ERRCODE = '55000', MESSAGE =
                'no synchronous standby answers, and a failover must not forget this request';
        END IF;
        PERFORM set_config('synchronous_commit', 'on', true);
    END IF;
END $$;


--
-- Name: ear(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.ear(the_claim uuid) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$ SELECT uuid_hash_extended(the_claim, 2) $$;


--
-- Name: enter(uuid, uuid, text, bigint, bigint, text, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.enter(the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint, the_note text, how text, OUT outcome text, OUT held bigint, OUT rank bigint, OUT lapses bigint, OUT holder json, OUT pause bigint, OUT key_limit bigint) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_column
DECLARE
    at timestamptz;
    lasting boolean;
BEGIN
    -- Connections without a pooler have the settings of ready() from their start.
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        PERFORM leasehold.ready();
    END IF;
    IF how <> 'stay'
        AND NOT EXISTS (SELECT FROM leasehold.claims WHERE key = the_key COLLATE "C")
    THEN
        PERFORM leasehold.lock_key(the_key);
        -- The clock is read under the lock, because the transaction may have waited for it.
        at := clock_timestamp();
        INSERT INTO leasehold.claims AS c SELECT
                the_session, the_claim, the_key, extract(epoch FROM at) * 1000000, the_units,
                the_limit, the_note, at,
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state), at, s.kept
            FROM leasehold.sessions s
            WHERE s.id = the_session AND NOT s.dead AND s.expires > at AND s.grants_from <= at
                AND NOT EXISTS (SELECT FROM leasehold.claims WHERE key = the_key COLLATE "C")
            RETURNING c.fence, c.kept INTO held, lasting;
        IF FOUND THEN
            IF lasting THEN
                PERFORM leasehold.keep(the_session, the_claim);
            END IF;
            outcome := 'held';
            RETURN;
        END IF;
    END IF;
    SELECT j.* INTO outcome, held, rank, lapses, holder, pause, key_limit
        FROM leasehold.join_line(the_session, the_claim, the_key, the_units, the_limit, the_note,
            how) j;
END $$;


--
-- Name: enter_all(uuid, uuid[], text[], bigint[], bigint[], text[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.enter_all(the_session uuid, the_claims uuid[], the_keys text[], the_units bigint[], the_limits bigint[], the_notes text[], OUT outcome text, OUT held bigint[], OUT rank bigint, OUT which bigint, OUT holder json, OUT pause bigint, OUT key_limit bigint) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_column
DECLARE
    known uuid[];
    fresh bigint;
    the_claim uuid;
BEGIN
    PERFORM leasehold.ready();
    -- All locks are taken before anything else, because each enter() may have to call
    -- leasehold.condemn, whose lock comes after the locks of keys.
    PERFORM leasehold.lock_keys(the_keys);
    -- OFFSET 0, as in leasehold.renew. Otherwise this may read all claims of the session.
    known := ARRAY(SELECT r.id FROM unnest(the_claims) AS r(id) WHERE EXISTS (
        SELECT FROM leasehold.claims c WHERE c.session = the_session AND c.id = r.id OFFSET 0));
    FOR n IN 1 .. cardinality(the_claims) LOOP
        SELECT e.outcome, e.held, e.rank, e.holder, e.pause, e.key_limit
            INTO outcome, fresh, rank, holder, pause, key_limit
            FROM leasehold.enter(the_session, the_claims[n], the_keys[n], the_units[n],
                the_limits[n], the_notes[n], 'try') e;
        IF outcome <> 'held' THEN
            -- No claim stands behind the new grants, because their keys were locked all the time.
            FOREACH the_claim IN ARRAY the_claims[1:n] LOOP
                CONTINUE WHEN the_claim = ANY (known);
                DELETE FROM leasehold.claims WHERE session = the_session AND id = the_claim;
                DELETE FROM leasehold.kept_claims WHERE session = the_session AND id = the_claim;
            END LOOP;
            which := n - 1;
            RETURN;
        END IF;
        held := held || fresh;
    END LOOP;
END $$;


--
-- Name: enter_each(uuid[], uuid[], text[], bigint[], bigint[], text[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.enter_each(the_sessions uuid[], the_claims uuid[], the_keys text[], the_units bigint[], the_limits bigint[], the_notes text[], OUT served bigint[], OUT drawn bigint) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    many integer[] := ARRAY[cardinality(the_keys)];
BEGIN
    SELECT g.served, coalesce(g.drawn, 1) INTO served, drawn FROM leasehold.enter_group(
        the_sessions, the_claims, the_keys, the_units, the_limits, the_notes,
        array_fill(false, many) || true, array_fill(0::bigint, many), '{}', '', false) g;
END $$;


--
-- Name: enter_group(uuid[], uuid[], text[], bigint[], bigint[], text[], boolean[], bigint[], text[], text, boolean); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.enter_group(the_sessions uuid[], the_claims uuid[], the_keys text[], the_units bigint[], the_limits bigint[], the_notes text[], heeds boolean[], the_ttls bigint[], the_owners text[], the_channel text, is_raised boolean, OUT served bigint[], OUT drawn bigint, OUT known bigint[], OUT contents bytea[], OUT versions bigint[]) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET jit TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    AS $$
DECLARE
    -- Numbers of claims: with the lock of their key, with a kept session, and with a new session.
    locked bigint[];
    lasting bigint[];
    sole bigint[];
    from_then timestamptz;
    at timestamptz;
BEGIN
    PERFORM leasehold.ready();
    served := '{}';
    -- A key that is in use is not locked, because its line would stand still during the flush.
    locked := ARRAY(
        SELECT c.n FROM (
            SELECT k.key, k.n FROM unnest(the_keys) WITH ORDINALITY AS k(key, n)
            WHERE array_position(the_keys, k.key) = k.n AND NOT EXISTS
                (SELECT FROM leasehold.claims o WHERE o.key = k.key COLLATE "C" OFFSET 0)
            OFFSET 0
        ) c, LATERAL (
            SELECT FROM leasehold.locks l
            WHERE l.id = leasehold.lock_of(c.key) AND (l.vacant OR l.session IS NULL)
            FOR UPDATE SKIP LOCKED
        ) free);
    IF true = ANY (heeds[:cardinality(the_keys)]) THEN
        SELECT array_agg(c.n), array_agg(r.value), array_agg(r.version)
            INTO known, contents, versions
            FROM unnest(the_keys) WITH ORDINALITY AS c(key, n), LATERAL (
                SELECT value, version FROM leasehold.records WHERE key = c.key COLLATE "C"
                    AND kept_until > clock_timestamp() AND value <> '' OFFSET 0
            ) r WHERE heeds[c.n];
        FOR i IN 1 .. coalesce(cardinality(known), 0) LOOP
            locked := array_remove(locked, known[i]);
        END LOOP;
    END IF;
    IF locked = '{}' THEN
        RETURN;
    END IF;
    IF 0 < ANY (the_ttls) THEN
        from_then := leasehold.life_grants_from();
        IF NOT is_raised AND (
            SELECT fence_base + last_value < extract(epoch FROM clock_timestamp()) * 1000000 - 100000
            FROM leasehold.state, leasehold.fences)
        THEN
            PERFORM leasehold.raise_fences();
            IF current_setting('synchronous_standby_names') <> '' THEN
                served := NULL;
                RETURN;
            END IF;
        END IF;
    END IF;
    at := clock_timestamp();
    SELECT fence_base + nextval('leasehold.fences') INTO drawn FROM leasehold.state;
    -- A hold that a crash may forget goes into the row of its lock, as in enter.sql. Such a lock
    -- must have no other claim, because the release makes it vacant.
    IF true = ANY (heeds) AND 0 = ANY (the_ttls) THEN
        WITH alone AS (
            UPDATE leasehold.locks l SET vacant = false, session = the_sessions[n],
                claim = the_claims[n], key = the_keys[n], units = the_units[n],
                key_limit = the_limits[n], note = the_notes[n], since = at, fence = drawn
            FROM unnest(locked) n, LATERAL (
                SELECT leasehold.lock_of(the_keys[n]) AS id FROM leasehold.sessions s
                WHERE s.id = the_sessions[n] AND NOT s.dead AND NOT s.kept AND s.expires > at
                    AND s.grants_from <= at OFFSET 0
            ) free
            WHERE l.id = free.id AND coalesce(l.fence, 0) < drawn AND (l.vacant OR NOT EXISTS
                (SELECT FROM leasehold.claims o WHERE leasehold.lock_of(o.key) = l.id OFFSET 0))
            RETURNING n
        )
        SELECT ARRAY(SELECT n FROM alone) INTO served;
        IF cardinality(served) = cardinality(locked) THEN
            RETURN;
        END IF;
    END IF;
    -- Each session is looked at once. It is locked before its claims, as in leasehold.keep.
    SELECT array_agg(n), array_agg(n) FILTER (WHERE the_ttls[n] > 0) INTO lasting, sole
        FROM unnest(locked) n
        WHERE CASE WHEN the_ttls[n] > 0 THEN from_then <= at ELSE the_sessions[n] = ANY (ARRAY(
                SELECT k.id FROM leasehold.kept_sessions k WHERE k.id = ANY (the_sessions)
                    AND EXISTS (SELECT FROM leasehold.sessions s WHERE s.id = k.id AND s.kept
                        AND NOT s.dead AND s.expires > at AND s.grants_from <= at OFFSET 0)
                FOR KEY SHARE SKIP LOCKED)) END
            AND leasehold.lock_of(the_keys[n])
                <> ALL (ARRAY(SELECT leasehold.lock_of(the_keys[m]) FROM unnest(served) m))
            AND NOT EXISTS
                (SELECT FROM leasehold.claims o WHERE o.key = the_keys[n] COLLATE "C" OFFSET 0);
    IF lasting IS NULL THEN
        RETURN;
    END IF;
    PERFORM leasehold.durable();
    IF sole IS NOT NULL THEN
        -- This fails for a session with a tombstone. Each claim then goes alone.
        WITH added AS (
            INSERT INTO leasehold.sessions (id, owner, channel, ttl, expires, grants_from, kept)
            SELECT the_sessions[n], the_owners[n], the_channel,
                the_ttls[n] * interval '1 microsecond', at + the_ttls[n] * interval '1 microsecond',
                from_then, true
            FROM unnest(sole) n RETURNING *
        )
        INSERT INTO leasehold.kept_sessions SELECT * FROM added;
    END IF;
    UPDATE leasehold.locks SET vacant = false, session = NULL WHERE vacant
        AND id = ANY (ARRAY(SELECT leasehold.lock_of(the_keys[n]) FROM unnest(lasting) n));
    WITH added AS (
        INSERT INTO leasehold.claims SELECT the_sessions[n], the_claims[n], the_keys[n],
            (SELECT (extract(epoch FROM at) * 1000000)::bigint), the_units[n], the_limits[n],
            the_notes[n], at, drawn, at, true
        FROM unnest(lasting) n RETURNING *
    )
    INSERT INTO leasehold.kept_claims SELECT * FROM added;
    served := served || lasting;
    -- One of 64 new sessions looks for remains. If there are many, it deletes up to 128 sessions.
    IF random() * 64 < cardinality(sole) THEN
        FOR i IN 1..8 LOOP
            PERFORM leasehold.reap(the_sessions[sole[1]]);
            EXIT WHEN NOT EXISTS (
                SELECT FROM (SELECT expires FROM leasehold.sessions ORDER BY id LIMIT 64) s
                WHERE s.expires < at - interval '1 minute');
        END LOOP;
        PERFORM leasehold.sweep(64);
    END IF;
END $$;


--
-- Name: enter_sole(uuid, uuid, text, bigint, bigint, text, text, bigint, text, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.enter_sole(the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint, the_note text, how text, the_ttl bigint, the_owner text, the_channel text) RETURNS text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    told record;
BEGIN
    IF current_setting('synchronous_standby_names') <> '' THEN
        PERFORM leasehold.open(the_session, the_ttl, the_owner, the_channel, true);
        RETURN NULL;
    END IF;
    PERFORM leasehold.ready(), leasehold.begin_life(),
        leasehold.add_session(the_session, the_ttl, the_owner, the_channel, true);
    -- Every new session needs the row of leasehold.state, which leasehold.raise_fences keeps until
    -- the commit. So all steps that may wait come before it.
    IF (SELECT fence_base + last_value < extract(epoch FROM clock_timestamp()) * 1000000 - 100000
        FROM leasehold.state, leasehold.fences)
    THEN
        PERFORM leasehold.lock_key(the_key), leasehold.settle(the_key, NULL),
            leasehold.raise_fences();
    END IF;
    told := leasehold.enter(the_session, the_claim, the_key, the_units, the_limit, the_note, how);
    IF told.outcome NOT IN ('held', 'waiting') THEN
        PERFORM leasehold.close(the_session);
    END IF;
    -- Each of these calls deletes the remains of more than eight sessions.
    IF random() < 0.125 THEN
        PERFORM leasehold.reap(the_session), leasehold.sweep(64);
    END IF;
    RETURN to_json(told);
END $$;


--
-- Name: follow(uuid, uuid, text, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.follow(the_session uuid, the_claim uuid, the_key text, the_note text) RETURNS text
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    AS $_$
DECLARE
    at timestamptz := clock_timestamp();
    told text;
    ahead uuid;
    last_ticket bigint;
    own_bell bigint := leasehold.bell(the_claim);
    rings boolean := false;
    unlocked boolean;
    bell_now text;
BEGIN
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        RETURN NULL;
    END IF;
    SELECT format('"outcome":"waiting","rank":%s,"lapses":%s,"holder":{"remaining":%2$s,"age":%s,'
                '"fence":%s,"id":"%s","owner":%s,"note":%s,"units":1,"key_limit":1}',
            cardinality(ARRAY(SELECT c.ticket FROM leasehold.claims c
                WHERE c.key = the_key COLLATE "C" AND c.ticket > h.ticket
                ORDER BY c.ticket LIMIT 1000)),
            leasehold.micros(s.expires - at), leasehold.micros(at - h.granted), h.fence, h.id,
            to_json(s.owner), to_json(h.note))
        INTO told
        FROM (SELECT id, session, ticket, note, fence, granted, key_limit FROM leasehold.claims
            WHERE key = the_key COLLATE "C" AND fence IS NOT NULL ORDER BY ticket DESC LIMIT 1) h
        JOIN leasehold.sessions s ON s.id = h.session
        WHERE h.key_limit = 1 AND NOT s.dead AND s.expires > at AND s.expires <= at + s.ttl
            AND NOT EXISTS
                (SELECT FROM leasehold.claims WHERE session = the_session AND id = the_claim);
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM FROM leasehold.locks WHERE id = leasehold.lock_of(the_key) FOR UPDATE;
    -- Behind a mutex, each claim waits.
    SELECT CASE WHEN key_limit = 1 THEN id END, ticket INTO ahead, last_ticket FROM leasehold.claims
        WHERE key = the_key COLLATE "C" ORDER BY ticket DESC LIMIT 1;
    -- An upgraded table has no default for `kept` (upgrade.sql).
    INSERT INTO leasehold.claims SELECT the_session, the_claim, the_key,
            greatest((date_part('epoch', at) * 1000000)::bigint, last_ticket + 1), 1, 1, the_note,
            at, NULL, NULL, false
        FROM leasehold.sessions s
        WHERE ahead IS NOT NULL AND s.id = the_session AND NOT s.dead AND NOT s.kept
            AND s.expires > at AND s.grants_from <= at
        ON CONFLICT (session, id) DO NOTHING;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    BEGIN
        -- The release will not come over the connection for statements that wait long.
        IF current_setting('lh.patient', true) IS DISTINCT FROM 'true' THEN
            unlocked := pg_advisory_unlock(nullif(current_setting('lh.bell', true), '')::bigint);
            bell_now := set_config('lh.bell',
                CASE WHEN pg_try_advisory_lock(own_bell) THEN own_bell::text ELSE '' END, false);
            rings := NOT pg_try_advisory_xact_lock_shared(leasehold.bell(ahead));
        END IF;
    EXCEPTION WHEN insufficient_privilege OR out_of_memory THEN
        rings := false;
    END;
    RETURN format('{%s,"rings":%s}', told, rings::text);
END $_$;


--
-- Name: hand_over(uuid, uuid, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.hand_over(the_session uuid, the_claim uuid, the_key text) RETURNS text
    LANGUAGE plpgsql
    AS $$
DECLARE
    at timestamptz;
    next record;
    earlier timestamptz;
    own_bell bigint := leasehold.bell(the_claim);
    has_ear boolean;
    unlocked boolean;
    bell_now text;
BEGIN
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        RETURN NULL;
    END IF;
    PERFORM FROM leasehold.locks WHERE id = leasehold.lock_of(the_key) FOR UPDATE;
    at := clock_timestamp();
    -- The grant comes first, because it checks both claims. Others see it only together with the
    -- release. `|| ''`, as in leasehold.must_wait.
    UPDATE leasehold.claims n SET granted = at,
            fence = (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state)
        WHERE n.ctid = (SELECT o.ctid FROM leasehold.claims o
                WHERE o.key = the_key COLLATE "C" AND o.ticket > (
                    SELECT c.ticket FROM leasehold.claims c, leasehold.sessions own
                    WHERE c.session = the_session AND c.id = the_claim
                        AND c.key || '' = the_key COLLATE "C"
                        AND c.fence IS NOT NULL AND c.key_limit = 1 AND NOT c.kept
                        AND own.id = the_session AND NOT own.dead AND own.expires > at
                        AND own.grants_from <= at)
                ORDER BY o.ticket LIMIT 1)
            AND n.fence IS NULL AND n.key_limit = 1 AND NOT n.kept
            AND (SELECT NOT s.dead AND s.expires > at AND s.expires <= at + s.ttl
                AND s.grants_from <= at FROM leasehold.sessions s WHERE s.id = n.session)
        RETURNING n.session, n.id, n.ticket, n.fence INTO next;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    DELETE FROM leasehold.claims WHERE session = the_session AND id = the_claim
        RETURNING granted INTO earlier;
    BEGIN
        -- The bell becomes a lock of this transaction, and so rings with the commit.
        has_ear := pg_try_advisory_xact_lock(own_bell)
            AND NOT pg_try_advisory_xact_lock_shared(leasehold.ear(next.id));
        IF current_setting('lh.bell', true) = own_bell::text THEN
            unlocked := pg_advisory_unlock(own_bell);
            bell_now := set_config('lh.bell', '', false);
        END IF;
    EXCEPTION WHEN insufficient_privilege OR out_of_memory THEN
        has_ear := false;
    END;
    IF has_ear THEN
        RETURN 'released';
    END IF;
    PERFORM leasehold.tell(channel, 'granted ' || next.id || ' ' || next.fence)
        FROM leasehold.sessions WHERE id = next.session;
    IF earlier > at - interval '50 ms' THEN
        -- The line moves fast. Further messages in this commit wake no more backends.
        PERFORM leasehold.tell(s.channel, 'soon ' || c.id)
            FROM (SELECT id, session, key_limit, kept FROM leasehold.claims
                WHERE key = the_key COLLATE "C" AND ticket > next.ticket ORDER BY ticket LIMIT 32) c
            JOIN leasehold.sessions s ON s.id = c.session WHERE c.key_limit = 1 AND NOT c.kept;
    END IF;
    RETURN 'released';
END $$;


--
-- Name: holds(uuid, uuid, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.holds(the_session uuid, the_claim uuid, the_key text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
    -- The holders are the first claims of the line, so this checks the session of each holder.
    PERFORM leasehold.settle(the_key, NULL);
    -- `|| ''`, as in leasehold.must_wait.
    RETURN EXISTS (SELECT FROM leasehold.claims WHERE session = the_session AND id = the_claim
        AND key || '' = the_key COLLATE "C" AND fence IS NOT NULL);
END $$;


--
-- Name: inspect(text, bigint); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.inspect(the_key text, most bigint DEFAULT NULL::bigint, OUT holders bigint, OUT waiters bigint, OUT parties json) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    at timestamptz;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.lock_key(the_key);
    PERFORM leasehold.settle(the_key, NULL);
    at := clock_timestamp();
    SELECT count(c.fence), count(*) - count(c.fence) INTO holders, waiters
        FROM leasehold.claims c WHERE c.key = the_key COLLATE "C";
    SELECT json_agg(p) INTO parties FROM (
        (SELECT l.* FROM leasehold.line(the_key, at) l WHERE l.fence IS NOT NULL
            LIMIT least(most, holders))
        UNION ALL
        (SELECT l.* FROM leasehold.line(the_key, at) l WHERE l.fence IS NULL
            LIMIT least(most, waiters))
    ) p;
END $$;


--
-- Name: is_subscriber(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.is_subscriber() RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN EXISTS (SELECT FROM pg_subscription_rel r JOIN pg_stat_subscription s
        ON s.subid = r.srsubid
        WHERE r.srrelid = 'leasehold.state'::regclass AND s.received_lsn IS NOT NULL);
END $$;


--
-- Name: join_line(uuid, uuid, text, bigint, bigint, text, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.join_line(the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint, the_note text, how text, OUT outcome text, OUT held bigint, OUT rank bigint, OUT lapses bigint, OUT holder json, OUT pause bigint, OUT key_limit bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_column
DECLARE
    quick record;
    line record;
    head record;
    own record;
    mine record;
    place bigint;
    lapse timestamptz;
    fits boolean;
    at timestamptz;
    -- A cursor, as in leasehold.settle. With LIMIT, the server may read and sort the whole line.
    ahead CURSOR FOR
        SELECT c.ticket FROM leasehold.claims c
        WHERE c.key = the_key COLLATE "C" AND c.ticket < place AND c.fence IS NULL
        ORDER BY c.ticket;
BEGIN
    PERFORM leasehold.ready();
    quick := leasehold.must_wait(the_session, the_claim, the_key, the_units, the_limit, how);
    IF quick.so THEN
        at := clock_timestamp();
        place := quick.place;
        lapse := quick.lapse;
    ELSE
        PERFORM leasehold.lock_key(the_key);
        -- The clock is read under the lock, because the transaction may have waited for it.
        at := clock_timestamp();
        -- Ticket numbers of a key are never used again. While an old snapshot is open, PostgreSQL
        -- keeps the index entries of deleted rows, and a new row with the same ticket would make
        -- each search pass them.
        place := extract(epoch FROM at) * 1000000;
        SELECT grants_from, kept INTO own FROM leasehold.sessions
            WHERE id = the_session AND NOT dead AND expires > at;
        IF NOT FOUND THEN
            outcome := 'ended';
            RETURN;
        END IF;
        line := leasehold.settle(the_key, the_claim);
        lapse := line.lapse;
        -- `|| ''`, as in leasehold.must_wait.
        SELECT c.fence, c.ticket INTO mine FROM leasehold.claims c
            WHERE c.session = the_session AND c.id = the_claim
                AND c.key || '' = the_key COLLATE "C";
        IF FOUND THEN
            place := mine.ticket;
            held := mine.fence;
            IF held IS NULL AND how = 'try' THEN
                DELETE FROM leasehold.claims WHERE session = the_session AND id = the_claim;
                PERFORM leasehold.settle(the_key, NULL);
            END IF;
        ELSIF how = 'stay' THEN
            -- The claim has ended. If it joined again, nobody would release it.
            outcome := 'gone';
            RETURN;
        ELSE
            -- All claims of a line agree on the limit, because a claim that disagrees may not
            -- enter. So the first claims answer for those behind them. Equal limits agree, and so
            -- do a mutex (1) and readers or writers (4294967295).
            IF (line.taken > 0 OR line.full_up) AND line.lowest <> the_limit
                AND (least(line.lowest, the_limit) <> 1
                    OR greatest(line.lowest, the_limit) <> 4294967295)
            THEN
                outcome := 'disagrees';
                key_limit := line.lowest;
                RETURN;
            END IF;
            place := greatest(place, (SELECT c.ticket + 1 FROM leasehold.claims c
                WHERE c.key = the_key COLLATE "C" ORDER BY c.ticket DESC LIMIT 1));
            fits := NOT line.full_up AND line.taken + the_units <= least(line.lowest, the_limit)
                AND own.grants_from <= at;
        END IF;
        IF own.grants_from > at THEN
            PERFORM leasehold.begin_life();
            UPDATE leasehold.sessions s SET grants_from = least(s.grants_from, l.grants_from)
                FROM leasehold.life l WHERE s.id = the_session;
            lapse := least(lapse, own.grants_from);
            pause := extract(epoch FROM own.grants_from - at) * 1000000;
        END IF;
        -- `fits` is NULL if the claim already stands in line.
        IF fits THEN
            INSERT INTO leasehold.claims VALUES (
                the_session, the_claim, the_key, place, the_units, the_limit, the_note, at,
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state), at, own.kept
            ) RETURNING claims.fence INTO held;
            IF own.kept THEN
                PERFORM leasehold.keep(the_session, the_claim);
            END IF;
        ELSIF NOT fits AND how = 'wait' THEN
            INSERT INTO leasehold.claims VALUES (
                the_session, the_claim, the_key, place, the_units, the_limit, the_note, at,
                NULL, NULL, own.kept);
        END IF;
        IF held IS NOT NULL THEN
            outcome := 'held';
            RETURN;
        END IF;
    END IF;
    outcome := CASE WHEN how = 'try' THEN 'refused' ELSE 'waiting' END;
    lapses := greatest(0, extract(epoch FROM lapse - at) * 1000000);
    -- Waiting claims ask again and again, so the count stops at 1,000.
    OPEN ahead;
    MOVE FORWARD 1000 FROM ahead;
    GET DIAGNOSTICS rank = ROW_COUNT;
    CLOSE ahead;
    -- After leasehold.settle, the first claim in line is alive and holds. During a quarantine it
    -- may be waiting, or the holders may leave room. Then only `pause` is in the way.
    IF pause IS NOT NULL THEN
        IF line.taken + the_units <= least(line.lowest, the_limit) THEN
            RETURN;
        END IF;
    END IF;
    SELECT v.* INTO head FROM leasehold.line(the_key, at) v LIMIT 1;
    IF head.fence IS NOT NULL THEN
        holder := to_json(head);
    END IF;
END $$;


--
-- Name: keep(uuid, uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.keep(the_session uuid, the_claim uuid) RETURNS void
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: keys(text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.keys(beginning text) RETURNS SETOF text
    LANGUAGE sql STABLE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
    SELECT leasehold.ready();
    -- The index can use the lower bound, but not starts_with().
    SELECT DISTINCT c.key FROM leasehold.lines c JOIN leasehold.sessions s ON s.id = c.session
    WHERE c.key >= beginning COLLATE "C" AND starts_with(c.key, beginning)
        AND NOT s.dead AND s.expires > clock_timestamp() ORDER BY c.key
$$;


--
-- Name: lacks_standby(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.lacks_standby() RETURNS boolean
    LANGUAGE plpgsql
    AS $_$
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
END $_$;


--
-- Name: leave(uuid, uuid, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.leave(the_session uuid, the_claim uuid, the_key text) RETURNS text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    held boolean;
    lasting boolean;
    -- Whether the quarantine is over. NULL if the session has expired.
    settled boolean;
    wanted boolean;
BEGIN
    -- Connections without a pooler have the settings of ready() from their start.
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        PERFORM leasehold.ready();
    END IF;
    PERFORM leasehold.lock_key(the_key);
    -- `|| ''`, as in leasehold.must_wait.
    DELETE FROM leasehold.claims c
        WHERE c.session = the_session AND c.id = the_claim AND c.key || '' = the_key COLLATE "C"
        RETURNING c.fence IS NOT NULL, c.kept,
            (SELECT s.grants_from <= clock_timestamp() FROM leasehold.sessions s
                WHERE s.id = the_session AND NOT s.dead AND s.expires > clock_timestamp()),
            EXISTS (SELECT FROM leasehold.claims o WHERE o.key = the_key COLLATE "C"
                AND (o.session, o.id) <> (the_session, the_claim))
        INTO held, lasting, settled, wanted;
    IF NOT FOUND THEN
        PERFORM leasehold.note_end(the_claim);
        RETURN 'gone';
    END IF;
    IF NOT settled THEN
        PERFORM leasehold.note_end(the_claim);
    END IF;
    IF lasting AND held THEN
        PERFORM leasehold.keep(the_session, the_claim);
    ELSIF lasting THEN
        -- The disk is enough for a claim that waited. A crash could revive it only if the service
        -- logs this table.
        PERFORM set_config('synchronous_commit', 'local', true);
    END IF;
    IF wanted THEN
        PERFORM leasehold.settle(the_key, NULL);
    ELSIF NOT lasting THEN
        UPDATE leasehold.locks SET vacant = true, fence =
            (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state)
            WHERE id = leasehold.lock_of(the_key) AND NOT EXISTS
                (SELECT FROM leasehold.claims WHERE leasehold.lock_of(key) = leasehold.lock_of(the_key));
    END IF;
    -- The session had expired, so the claim did not hold any more, even if nobody noticed it.
    IF settled IS NULL THEN
        RETURN 'gone';
    END IF;
    RETURN CASE WHEN held THEN 'released' ELSE 'withdrawn' END;
END $$;


--
-- Name: leave_each(uuid[], uuid[], text[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.leave_each(the_sessions uuid[], the_claims uuid[], the_keys text[], OUT served bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    many integer[] := ARRAY[cardinality(the_keys)];
BEGIN
    served := leasehold.leave_group(the_sessions, the_claims, the_keys, array_fill(false, many),
        '{}', array_fill(0::bigint, many));
END $$;


--
-- Name: leave_group(uuid[], uuid[], text[], boolean[], bytea[], bigint[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.leave_group(the_sessions uuid[], the_claims uuid[], the_keys text[], is_sole boolean[], contents bytea[], keeps bigint[], OUT served bigint[]) RETURNS bigint[]
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET jit TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    AS $$
DECLARE
    -- The numbers of the claims that may hold in a line.
    in_line bigint[];
    vacated integer[];
    ending uuid[];
    is_lasting boolean;
    at timestamptz;
BEGIN
    PERFORM leasehold.ready();
    SELECT coalesce(array_agg(c.n) FILTER (WHERE own.is_alone), '{}'),
            array_agg(own.id) FILTER (WHERE own.is_alone),
            array_agg(c.n) FILTER (WHERE NOT own.is_alone)
        INTO served, vacated, in_line
        FROM unnest(the_keys) WITH ORDINALITY AS c(key, n), LATERAL (
            SELECT l.id, l.session IS NOT NULL AS is_alone FROM leasehold.locks l
            WHERE l.id = leasehold.lock_of(c.key) AND NOT l.vacant AND (l.session IS NULL
                OR l.session = the_sessions[c.n] AND l.claim = the_claims[c.n]
                    AND l.key = c.key COLLATE "C")
            FOR UPDATE SKIP LOCKED
        ) own
        WHERE array_position(the_keys, c.key) = c.n
            AND EXISTS (SELECT FROM leasehold.sessions s WHERE s.id = the_sessions[c.n]
                AND NOT s.dead AND s.expires > clock_timestamp()
                AND s.grants_from <= clock_timestamp() OFFSET 0)
            AND (keeps[c.n] = 0 OR NOT EXISTS
                (SELECT FROM leasehold.records r WHERE r.key = c.key COLLATE "C" OFFSET 0));
    IF vacated IS NOT NULL THEN
        UPDATE leasehold.locks SET vacant = true WHERE id = ANY (vacated);
    END IF;
    IF in_line IS NOT NULL THEN
        IF true = ANY (is_sole) THEN
            ending := ARRAY(SELECT the_sessions[n] FROM unnest(in_line) n,
                LATERAL (SELECT FROM leasehold.kept_sessions WHERE id = the_sessions[n]
                    FOR UPDATE SKIP LOCKED) k,
                LATERAL (SELECT FROM leasehold.sessions WHERE id = the_sessions[n]
                    FOR UPDATE SKIP LOCKED) s
                WHERE is_sole[n]);
        END IF;
        -- The holders are the first claims of a line. So nobody waits if the last claim holds.
        WITH gone AS (
            DELETE FROM leasehold.claims c USING unnest(in_line) n, LATERAL (
                SELECT ctid AS place, session, id, fence, kept FROM leasehold.claims
                WHERE key = the_keys[n] COLLATE "C" ORDER BY ticket DESC LIMIT 1
            ) last
            WHERE c.ctid = last.place AND last.session = the_sessions[n] AND last.id = the_claims[n]
                AND last.fence IS NOT NULL AND CASE
                    WHEN is_sole[n] THEN last.session = ANY (ending) AND NOT EXISTS (
                        SELECT FROM leasehold.claims o
                        WHERE o.session = last.session AND o.id <> last.id OFFSET 0)
                    ELSE NOT last.kept OR last.session = ANY (ARRAY(
                        SELECT id FROM leasehold.kept_sessions WHERE id = ANY (the_sessions)
                        FOR KEY SHARE SKIP LOCKED)) END
            RETURNING n, c.session, c.id, c.kept
        ), copies AS (
            DELETE FROM leasehold.kept_claims WHERE ctid = ANY (ARRAY(
                SELECT (SELECT ctid FROM leasehold.kept_claims k
                    WHERE k.session = g.session AND k.id = g.id)
                FROM gone g WHERE NOT is_sole[g.n]))
        )
        SELECT served || array_agg(n), array_agg(session) FILTER (WHERE is_sole[n]),
                bool_or(kept OR is_sole[n])
            INTO served, ending, is_lasting FROM gone;
        IF ending IS NOT NULL THEN
            DELETE FROM leasehold.kept_sessions WHERE id = ANY (ending);
            DELETE FROM leasehold.sessions WHERE id = ANY (ending);
        END IF;
    END IF;
    IF served = '{}' OR (is_lasting IS NOT TRUE AND 0 = ALL (keeps)) THEN
        RETURN;
    END IF;
    PERFORM leasehold.durable();
    IF 0 < ANY (keeps) THEN
        at := clock_timestamp();
        INSERT INTO leasehold.records SELECT the_keys[n], contents[n],
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state),
                at + keeps[n] * interval '1 microsecond', at + keeps[n] * interval '1 microsecond'
            FROM unnest(served) n WHERE keeps[n] > 0;
        -- On average, up to four old records go for each new one, as in leasehold.write.
        IF random() * 16 < cardinality(served) THEN
            PERFORM leasehold.sweep(4 * greatest(16, cardinality(served)));
        END IF;
    END IF;
END $$;


--
-- Name: life_grants_from(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.life_grants_from() RETURNS timestamp with time zone
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN (SELECT l.grants_from FROM leasehold.life l, leasehold.life_began b, leasehold.state s
        WHERE l.born = l.xmin::text::bigint AND b.began = s.began
            AND (NOT b.subscribed OR leasehold.is_subscriber()));
END $$;


--
-- Name: line(text, timestamp with time zone); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.line(the_key text, at timestamp with time zone) RETURNS TABLE(id uuid, owner text, note text, fence bigint, age bigint, remaining bigint, units bigint, key_limit bigint)
    LANGUAGE sql STABLE
    AS $$
    SELECT c.id, s.owner, c.note, c.fence,
        greatest(0, extract(epoch FROM at - coalesce(c.granted, c.entered)) * 1000000)::bigint,
        greatest(0, extract(epoch FROM s.expires - at) * 1000000)::bigint,
        c.units, c.key_limit
    FROM leasehold.claims c CROSS JOIN LATERAL (
        SELECT * FROM leasehold.sessions s
        WHERE s.id = c.session AND NOT s.dead AND s.expires > at OFFSET 0
    ) s
    WHERE c.key = the_key COLLATE "C"
    ORDER BY c.ticket
$$;


--
-- Name: lock_key(text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.lock_key(the_key text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM leasehold.take(leasehold.lock_of(the_key));
END $$;


--
-- Name: lock_keys(text[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.lock_keys(keys text[]) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    next_lock integer;
BEGIN
    FOR next_lock IN
        SELECT DISTINCT leasehold.lock_of(k.key) AS id FROM unnest(keys) AS k(key) ORDER BY id
    LOOP
        PERFORM leasehold.take(next_lock);
    END LOOP;
END $$;


--
-- Name: lock_of(text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.lock_of(the_key text) RETURNS integer
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT (hashtextextended(the_key COLLATE "C", 0) & 4095)::integer
$$;


--
-- Name: micros(interval); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.micros(span interval) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$ SELECT greatest(0, date_part('epoch', span) * 1000000)::bigint $$;


--
-- Name: must_wait(uuid, uuid, text, bigint, bigint, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.must_wait(the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint, how text, OUT so boolean, OUT place bigint, OUT lapse timestamp with time zone) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    -- A cursor, as in leasehold.settle.
    line CURSOR FOR
        SELECT l.units, l.key_limit, l.fence, s.expires, s.ttl, s.dead
        FROM leasehold.claims l JOIN leasehold.sessions s ON s.id = l.session
        WHERE l.key = the_key COLLATE "C" ORDER BY l.ticket;
    at timestamptz := clock_timestamp();
    grants timestamptz;
    taken bigint := 0;
BEGIN
    so := false;
    FOR c IN line LOOP
        IF c.dead OR c.expires <= at OR c.expires > at + c.ttl OR c.key_limit <> the_limit
            OR (taken = 0 AND c.fence IS NULL)
        THEN
            RETURN;
        END IF;
        taken := taken + c.units;
        lapse := least(lapse, c.expires);
        EXIT WHEN c.fence IS NULL;
    END LOOP;
    -- A claim that stands in line is the first waiting claim, or is behind it.
    IF taken > the_limit OR (how = 'try' AND taken + the_units > the_limit) THEN
        -- `|| ''` keeps the server from the index on the key. If it expects only one claim in the
        -- line, it may read the whole line to find the claim with this id.
        SELECT s.grants_from, coalesce(own.ticket, 9223372036854775807) INTO grants, place
            FROM leasehold.sessions s LEFT JOIN leasehold.claims own
                ON own.session = s.id AND own.id = the_claim AND own.key || '' = the_key COLLATE "C"
            WHERE s.id = the_session AND NOT s.dead AND s.expires > at
                AND (own.id IS NOT NULL) = (how <> 'try') AND own.fence IS NULL;
        so := FOUND;
        lapse := least(lapse, CASE WHEN grants > at THEN grants END);
    END IF;
END $$;


--
-- Name: note_beginning(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.note_beginning() RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE leasehold.state SET began = clock_timestamp(), server = leasehold.this_server();
    DELETE FROM leasehold.life_began;
    INSERT INTO leasehold.life_began (began, subscribed)
        SELECT began, leasehold.is_subscriber() FROM leasehold.state;
END $$;


--
-- Name: note_end(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.note_end(the_id uuid) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO leasehold.ended
        SELECT the_id FROM leasehold.life WHERE grants_from > clock_timestamp()
        ON CONFLICT DO NOTHING;
END $$;


--
-- Name: open(uuid, bigint, text, text, boolean); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.open(the_session uuid, the_ttl bigint, the_owner text, the_channel text, lasting boolean) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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


--
-- Name: raise_fences(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.raise_fences() RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    micros bigint := extract(epoch FROM clock_timestamp()) * 1000000;
    counted bigint := (SELECT last_value FROM leasehold.fences);
BEGIN
    UPDATE leasehold.state SET fence_base = greatest(fence_base, micros - counted)
        WHERE fence_base + counted < micros - 100000;
END $$;


--
-- Name: read(text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.read(the_key text, OUT at bigint, OUT value bytea, OUT version bigint) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    kept record;
    now timestamptz;
BEGIN
    PERFORM leasehold.ready();
    SELECT r.value, r.version, r.kept_until INTO kept FROM leasehold.records r
        WHERE r.key = the_key COLLATE "C";
    -- The clock is read last, so that this time is not before the time that the last writer read.
    now := clock_timestamp();
    at := extract(epoch FROM now) * 1000000;
    IF kept.kept_until > now THEN
        value := kept.value;
        version := kept.version;
    END IF;
END $$;


--
-- Name: ready(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.ready() RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    -- These functions are revision 6. A client reads this line, and replaces earlier functions.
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


--
-- Name: reap(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.reap(random_id uuid) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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


--
-- Name: reclaim(uuid, bigint, text, text, uuid[], text[], bigint[], bigint[], text[], bigint[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.reclaim(the_session uuid, the_ttl bigint, the_owner text, the_channel text, the_claims uuid[], the_keys text[], the_units bigint[], the_limits bigint[], the_notes text[], the_fences bigint[]) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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


--
-- Name: recovered(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.recovered() RETURNS timestamp with time zone
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN (SELECT greatest(b.stats_reset, pg_postmaster_start_time())
        FROM leasehold.state s, pg_stat_bgwriter b
        WHERE s.server = leasehold.this_server() AND b.stats_reset > s.began
            AND pg_relation_size('leasehold.life_began') = 0);
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;


--
-- Name: renew(uuid, uuid[], text[], text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.renew(the_session uuid, roll uuid[], keys text[], the_channel text, OUT alive boolean, OUT lost uuid[]) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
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


--
-- Name: reserve(uuid, uuid, text, bigint); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.reserve(the_session uuid, the_claim uuid, the_key text, INOUT many bigint, OUT lowest bigint) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    -- Each draw but the first adds eight numbers.
    draws bigint := many / 8 + 2;
    highest bigint;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.lock_key(the_key);
    IF NOT leasehold.holds(the_session, the_claim, the_key) THEN
        RETURN;
    END IF;
    -- Without a quarantine, fences go on after a crash from the last one on the disk. So this
    -- commit has to wait for the disk, which it does because keep() writes to a logged table.
    IF EXISTS (SELECT FROM leasehold.claims WHERE session = the_session AND id = the_claim AND kept)
    THEN
        PERFORM leasehold.keep(the_session, the_claim);
    END IF;
    -- After a loss of data, fences go on from the clock. So only a few may be ahead of it, however
    -- many keys are passed on at the same time. A tenth of a second does no harm.
    IF (SELECT fence_base + last_value > extract(epoch FROM clock_timestamp()) * 1000000 + 100000
        FROM leasehold.state, leasehold.fences)
    THEN
        draws := 2;
    END IF;
    SELECT min(f.drawn), max(f.drawn) INTO lowest, highest
        FROM (SELECT nextval('leasehold.fences') AS drawn FROM generate_series(1, draws)) f;
    many := least(many, highest - lowest);
    lowest := lowest + (SELECT fence_base FROM leasehold.state);
END $$;


--
-- Name: revoke(text, uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.revoke(the_key text, the_claim uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    whose uuid;
    lasting boolean;
    told text;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.lock_key(the_key);
    PERFORM leasehold.settle(the_key, NULL);
    DELETE FROM leasehold.claims WHERE key = the_key COLLATE "C" AND id = the_claim
        RETURNING session, kept INTO whose, lasting;
    IF lasting THEN
        PERFORM leasehold.keep(whose, the_claim);
    END IF;
    PERFORM leasehold.note_end(the_claim);
    PERFORM leasehold.settle(the_key, NULL);
    SELECT channel INTO told FROM leasehold.sessions
        WHERE id = whose AND NOT dead AND expires > clock_timestamp();
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    PERFORM leasehold.tell(told, 'revoked ' || the_claim || ' ' || whose);
    RETURN true;
END $$;


--
-- Name: service(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.service() RETURNS text
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN CASE
        WHEN current_setting('neon.timeline_id', true) <> ''
            OR current_setting('neon.tenant_id', true) <> '' THEN 'Neon'
        WHEN EXISTS (SELECT FROM pg_proc WHERE proname = 'aurora_version') THEN 'Aurora'
    END;
END $$;


--
-- Name: settle(text, uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.settle(the_key text, me uuid, OUT taken bigint, OUT lowest bigint, OUT lapse timestamp with time zone, OUT full_up boolean) RETURNS record
    LANGUAGE plpgsql
    AS $$
DECLARE
    -- For a cursor, the server chooses the plan that finds the first rows soonest. Otherwise it may
    -- read and sort the whole line.
    line CURSOR FOR
        SELECT l.session, l.id, l.units, l.key_limit, l.fence, l.kept,
            s.dead, s.expires, s.ttl, s.channel, s.grants_from
        FROM leasehold.claims l LEFT JOIN leasehold.sessions s ON s.id = l.session
        WHERE l.key = the_key COLLATE "C" ORDER BY l.ticket;
    drawn bigint;
BEGIN
    taken := 0;
    lowest := 4294967295;
    full_up := false;
    FOR c IN line LOOP
        -- Without a row in leasehold.sessions, the session was closed.
        IF c.dead IS DISTINCT FROM false
            OR (c.expires <= clock_timestamp() AND leasehold.condemn(c.session))
        THEN
            DELETE FROM leasehold.claims WHERE session = c.session AND id = c.id;
            DELETE FROM leasehold.kept_claims WHERE c.kept AND session = c.session AND id = c.id;
            CONTINUE;
        END IF;
        IF c.expires > clock_timestamp() + c.ttl THEN
            c.expires := leasehold.shorten(c.session);
        END IF;
        IF taken + c.units > least(lowest, c.key_limit) THEN
            -- The end of this lease may let in a smaller claim, and nobody is told of it.
            full_up := true;
            lapse := least(lapse, c.expires);
            EXIT;
        END IF;
        -- If nobody holds, this is the limit of the first waiting claim.
        lowest := least(lowest, c.key_limit);
        IF c.fence IS NULL AND c.grants_from > clock_timestamp() THEN
            -- During the quarantine another client may have a hold that the server forgot.
            full_up := true;
            lapse := least(lapse, c.grants_from);
            EXIT;
        END IF;
        IF c.fence IS NULL AND c.kept AND c.id IS DISTINCT FROM me AND leasehold.lacks_standby()
        THEN
            -- This grant would fail (leasehold.durable), and the request of another claim with it.
            -- The client of the claim asks again by itself.
            full_up := true;
            lapse := least(lapse, c.expires);
            EXIT;
        END IF;
        taken := taken + c.units;
        lapse := least(lapse, c.expires);
        IF c.fence IS NULL THEN
            UPDATE leasehold.claims SET granted = clock_timestamp(), fence =
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state)
                WHERE session = c.session AND id = c.id RETURNING fence INTO drawn;
            IF c.kept THEN
                PERFORM leasehold.keep(c.session, c.id);
            END IF;
            IF c.id IS DISTINCT FROM me THEN
                PERFORM leasehold.tell(c.channel, 'granted ' || c.id || ' ' || drawn);
            END IF;
        END IF;
    END LOOP;
END $$;


--
-- Name: shorten(uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.shorten(the_session uuid) RETURNS timestamp with time zone
    LANGUAGE plpgsql
    AS $$
DECLARE
    ends timestamptz;
BEGIN
    -- Only one transaction at a time changes other sessions, as in leasehold.condemn.
    PERFORM FROM leasehold.locks WHERE id = -1 FOR UPDATE;
    UPDATE leasehold.sessions SET expires = least(expires, clock_timestamp() + ttl)
        WHERE id = the_session RETURNING expires INTO ends;
    RETURN ends;
END $$;


--
-- Name: sweep(integer); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.sweep(few integer) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    at timestamptz := clock_timestamp();
BEGIN
    DELETE FROM leasehold.records WHERE key = ANY (ARRAY(
        SELECT key FROM leasehold.records WHERE sweep_at <= at AND kept_until <= at
        ORDER BY sweep_at LIMIT few FOR UPDATE SKIP LOCKED));
END $$;


--
-- Name: take(integer); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.take(the_lock integer) RETURNS void
    LANGUAGE plpgsql
    AS $$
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


--
-- Name: take_permits(text, bytea, bigint, bigint, bigint, bigint, bigint, bigint[]); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.take_permits(the_key text, head bytea, burst bigint, per_us bigint, each bigint, each_rest bigint, most bigint, offers bigint[], OUT taken bigint, OUT at_us bigint, OUT owed_us bigint, OUT rest bigint, OUT before bigint) RETURNS record
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    cost numeric := each::numeric * per_us + each_rest;
    debt numeric;
    available bigint;
    last record;
    numbers text[];
    micros bigint;
    set_back boolean;
    body text;
    i integer;
BEGIN
    -- Most requests are refused, so the first look takes no lock. leasehold.write takes the lock of
    -- the key, and writes only if the record still has the version that was read. If the version
    -- has changed, the next turn reads again, still under this lock.
    FOR look IN 1..3 LOOP
        SELECT r.value, r.version INTO last FROM leasehold.records r
            WHERE r.key = the_key COLLATE "C" AND r.kept_until > clock_timestamp();
        micros := extract(epoch FROM clock_timestamp()) * 1000000;
        at_us := micros;
        debt := 0;
        set_back := false;
        before := NULL;
        taken := NULL;
        IF octet_length(last.value) > 0 THEN
            IF substr(last.value, 1, octet_length(head)) <> head THEN
                RETURN;
            END IF;
            numbers := regexp_match(encode(substr(last.value, octet_length(head) + 1), 'escape'),
                '^"burst":([0-9]{1,10}),"at_us":([0-9]{1,16}),"owed_us":([0-9]{1,15}),"rest":([0-9]{1,13})}$');
            IF numbers IS NULL OR numbers[3]::bigint > most OR numbers[4]::bigint >= per_us THEN
                RETURN;
            END IF;
            before := numbers[1]::bigint;
            at_us := numbers[2]::bigint;
            -- A clock that goes back by more than a second was set back.
            set_back := micros + 1000000 < at_us;
            IF set_back THEN
                at_us := micros;
            END IF;
            debt := numbers[3]::numeric * per_us + numbers[4]::numeric;
            debt := greatest(0, debt - greatest(0, micros - at_us)::numeric * per_us);
            at_us := greatest(at_us, micros);
        END IF;
        available := div(greatest(0, burst * cost - debt), cost);
        taken := 0;
        FOR i IN REVERSE coalesce(array_length(offers, 1), 0) - 4..1 BY 5 LOOP
            IF offers[i + 2] <= available THEN
                taken := offers[i]
                    + least((available - offers[i + 2]) / offers[i + 3], offers[i + 4]) * offers[i + 1];
                EXIT;
            END IF;
        END LOOP;
        debt := debt + taken * cost;
        owed_us := div(debt, per_us);
        rest := debt - owed_us::numeric * per_us;
        IF taken = 0 AND NOT set_back THEN
            RETURN;
        END IF;
        body := format('"burst":%s,"at_us":%s,"owed_us":%s,"rest":%s}', burst, at_us, owed_us, rest);
        -- Keeps the record for longer than the debt takes to be paid off, in case one clock runs
        -- faster than the other.
        IF leasehold.write(the_key, head || convert_to(body, 'UTF8'),
            (owed_us + 1) * 11 / 10 + 1000001, last.version, NULL, NULL)
        THEN
            RETURN;
        END IF;
    END LOOP;
    taken := NULL;
END $_$;


--
-- Name: tell(text, text); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.tell(channel text, message text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF channel <> '' AND pg_notification_queue_usage() < 0.9 THEN
        PERFORM pg_notify(channel, message);
    END IF;
END $$;


--
-- Name: this_server(); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.this_server() RETURNS text
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN concat_ws(' ',
        (pg_control_system()).system_identifier,
        substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8),
        inet_server_addr(), current_setting('port'),
        pg_relation_filenode('leasehold.life_began'));
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;


--
-- Name: write(text, bytea, bigint, bigint, uuid, uuid); Type: FUNCTION; Schema: leasehold; Owner: -
--

CREATE FUNCTION leasehold.write(the_key text, the_value bytea, keep bigint, expected bigint, the_session uuid, the_claim uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    -- A quarter of the time, so that frequent writes seldom change sweep_at.
    coarse bigint := greatest(60000000, keep / 4);
    at timestamptz;
    last record;
    is_new boolean;
    until timestamptz;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.durable();
    PERFORM leasehold.lock_key(the_key);
    -- The clock and the record are read under the lock, so that the last write is seen.
    at := clock_timestamp();
    SELECT r.version, r.kept_until > at AS stands INTO last FROM leasehold.records r
        WHERE r.key = the_key COLLATE "C";
    is_new := NOT FOUND;
    IF the_claim IS NOT NULL THEN
        IF NOT leasehold.holds(the_session, the_claim, the_key) THEN
            RETURN false;
        END IF;
    ELSIF (CASE WHEN last.stands THEN last.version END) IS DISTINCT FROM expected THEN
        RETURN false;
    END IF;
    until := clock_timestamp() + keep * interval '1 microsecond';
    INSERT INTO leasehold.records AS r VALUES (
        the_key, the_value,
        (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state), until,
        to_timestamp(ceil(extract(epoch FROM until) * 1000000 / coarse) * coarse / 1000000)
    ) ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version,
        kept_until = excluded.kept_until, sweep_at = excluded.sweep_at;
    IF is_new THEN
        -- A new record deletes up to four old ones, so that the table does not grow without limit.
        PERFORM leasehold.sweep(4);
    END IF;
    RETURN true;
END $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: claims; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE UNLOGGED TABLE leasehold.claims (
    session uuid NOT NULL,
    id uuid NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C",
    ticket bigint NOT NULL,
    units bigint NOT NULL,
    key_limit bigint NOT NULL,
    note text NOT NULL,
    entered timestamp with time zone NOT NULL,
    fence bigint,
    granted timestamp with time zone,
    kept boolean DEFAULT false NOT NULL
)
WITH (fillfactor='70', autovacuum_vacuum_scale_factor='0.0', autovacuum_vacuum_threshold='1000', autovacuum_vacuum_insert_scale_factor='0.0', autovacuum_vacuum_insert_threshold='10000', autovacuum_analyze_scale_factor='0.0', autovacuum_analyze_threshold='5000', autovacuum_vacuum_cost_delay='0');


--
-- Name: ended; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE UNLOGGED TABLE leasehold.ended (
    id uuid NOT NULL
);


--
-- Name: fences; Type: SEQUENCE; Schema: leasehold; Owner: -
--

CREATE SEQUENCE leasehold.fences
    START WITH 1
    INCREMENT BY 8
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: kept_claims; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE TABLE leasehold.kept_claims (
    session uuid NOT NULL,
    id uuid NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C",
    ticket bigint NOT NULL,
    units bigint NOT NULL,
    key_limit bigint NOT NULL,
    note text NOT NULL,
    entered timestamp with time zone NOT NULL,
    fence bigint,
    granted timestamp with time zone,
    kept boolean NOT NULL
)
WITH (fillfactor='70');


--
-- Name: kept_sessions; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE TABLE leasehold.kept_sessions (
    id uuid NOT NULL,
    owner text NOT NULL,
    channel text NOT NULL,
    ttl interval NOT NULL,
    expires timestamp with time zone NOT NULL,
    dead boolean NOT NULL,
    grants_from timestamp with time zone NOT NULL,
    kept boolean NOT NULL
)
WITH (fillfactor='50');


--
-- Name: life; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE UNLOGGED TABLE leasehold.life (
    one boolean DEFAULT true NOT NULL,
    born bigint NOT NULL,
    grants_from timestamp with time zone NOT NULL,
    CONSTRAINT life_one_check CHECK (one)
);


--
-- Name: life_began; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE UNLOGGED TABLE leasehold.life_began (
    one boolean DEFAULT true NOT NULL,
    began timestamp with time zone NOT NULL,
    subscribed boolean NOT NULL,
    CONSTRAINT life_began_one_check CHECK (one)
)
WITH (vacuum_truncate='false');


--
-- Name: locks; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE UNLOGGED TABLE leasehold.locks (
    id integer NOT NULL,
    vacant boolean DEFAULT false NOT NULL,
    session uuid,
    claim uuid,
    key text COLLATE pg_catalog."C",
    units bigint,
    key_limit bigint,
    note text,
    since timestamp with time zone,
    fence bigint
)
WITH (fillfactor='25');


--
-- Name: lines; Type: VIEW; Schema: leasehold; Owner: -
--

CREATE VIEW leasehold.lines AS
 SELECT claims.session,
    claims.id,
    claims.key,
    claims.ticket,
    claims.units,
    claims.key_limit,
    claims.note,
    claims.entered,
    claims.fence,
    claims.granted,
    claims.kept
   FROM leasehold.claims
UNION ALL
 SELECT locks.session,
    locks.claim AS id,
    locks.key,
    0 AS ticket,
    locks.units,
    locks.key_limit,
    locks.note,
    locks.since AS entered,
    locks.fence,
    locks.since AS granted,
    false AS kept
   FROM leasehold.locks
  WHERE ((locks.session IS NOT NULL) AND (NOT locks.vacant));


--
-- Name: records; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE TABLE leasehold.records (
    key text NOT NULL COLLATE pg_catalog."C",
    value bytea NOT NULL,
    version bigint NOT NULL,
    kept_until timestamp with time zone NOT NULL,
    sweep_at timestamp with time zone NOT NULL
)
WITH (fillfactor='50', autovacuum_vacuum_scale_factor='0.0', autovacuum_vacuum_threshold='1000', autovacuum_vacuum_cost_delay='0', toast.autovacuum_vacuum_scale_factor='0.0', toast.autovacuum_vacuum_threshold='5000', toast.autovacuum_vacuum_cost_delay='0');


--
-- Name: sessions; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE UNLOGGED TABLE leasehold.sessions (
    id uuid NOT NULL,
    owner text NOT NULL,
    channel text NOT NULL,
    ttl interval NOT NULL,
    expires timestamp with time zone NOT NULL,
    dead boolean DEFAULT false NOT NULL,
    grants_from timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
    kept boolean DEFAULT false NOT NULL
)
WITH (fillfactor='50', autovacuum_vacuum_scale_factor='0.0', autovacuum_vacuum_threshold='500', autovacuum_vacuum_cost_delay='0');


--
-- Name: state; Type: TABLE; Schema: leasehold; Owner: -
--

CREATE TABLE leasehold.state (
    one boolean DEFAULT true NOT NULL,
    version integer NOT NULL,
    fence_base bigint NOT NULL,
    longest interval NOT NULL,
    began timestamp with time zone,
    server text,
    CONSTRAINT state_one_check CHECK (one)
)
WITH (fillfactor='10');


--
-- Data for Name: claims; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.claims VALUES ('7e7950bd-48eb-72b1-ef88-2a57d6b3c8c5', 'eaec9be7-323f-e0aa-67d6-86318651b22c', 'frozen', 1798936804245827, 1, 1, 'frozen: audit', '2027-01-03 00:40:04.245827+00', 1798936804211903, '2027-01-03 00:40:04.245827+00', true);
INSERT INTO leasehold.claims VALUES ('4738977f-4bdb-ab51-dd2f-65a5ac87677e', '88ddd41a-bbee-97b3-8ad5-86ddc64fd743', 'queued', 1798936804501876, 1, 1, 'acquire for process 11878', '2027-01-03 00:40:04.501876+00', 1798936804428292, '2027-01-03 00:40:04.501876+00', true);
INSERT INTO leasehold.claims VALUES ('25c6cde9-7c5d-cd47-3126-abab1e1881e8', 'd44e97a7-0543-7d85-f0b4-7e025bd1d64a', 'queued', 1798936804543960, 1, 1, '', '2027-01-03 00:40:04.54396+00', NULL, NULL, true);
INSERT INTO leasehold.claims VALUES ('bebbf576-53d6-0545-932d-a72bec567ea0', '396ccd44-fbee-2bed-7e8a-7d5b6e6659da', 'held', 1798936806639299, 1, 1, 'nightly', '2027-01-03 00:40:06.639299+00', 1798936806624001, '2027-01-03 00:40:06.639299+00', true);


--
-- Data for Name: ended; Type: TABLE DATA; Schema: leasehold; Owner: -
--



--
-- Data for Name: kept_claims; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.kept_claims VALUES ('7e7950bd-48eb-72b1-ef88-2a57d6b3c8c5', 'eaec9be7-323f-e0aa-67d6-86318651b22c', 'frozen', 1798936804245827, 1, 1, 'frozen: audit', '2027-01-03 00:40:04.245827+00', 1798936804211903, '2027-01-03 00:40:04.245827+00', true);
INSERT INTO leasehold.kept_claims VALUES ('4738977f-4bdb-ab51-dd2f-65a5ac87677e', '88ddd41a-bbee-97b3-8ad5-86ddc64fd743', 'queued', 1798936804501876, 1, 1, 'acquire for process 11878', '2027-01-03 00:40:04.501876+00', 1798936804428292, '2027-01-03 00:40:04.501876+00', true);
INSERT INTO leasehold.kept_claims VALUES ('bebbf576-53d6-0545-932d-a72bec567ea0', '396ccd44-fbee-2bed-7e8a-7d5b6e6659da', 'held', 1798936806639299, 1, 1, 'nightly', '2027-01-03 00:40:06.639299+00', 1798936806624001, '2027-01-03 00:40:06.639299+00', true);


--
-- Data for Name: kept_sessions; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.kept_sessions VALUES ('fd2e1976-e53c-0827-1764-234bd95e20fc', 'writer:13091', 'leasehold_149aa73ab4914856fd53bb98124ea71a', '00:00:30', '2027-01-03 00:40:32.37645+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('7e7950bd-48eb-72b1-ef88-2a57d6b3c8c5', 'a freeze by user 0 at writer:13349', 'leasehold_4ab9d02f2026842a774d8774d4060d3f', '8784:00:00', '2028-01-04 00:40:04.239615+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('4738977f-4bdb-ab51-dd2f-65a5ac87677e', 'writer:13356', 'leasehold_15d221dc45a1e8f9848d95df28a1827f', '00:00:50', '2027-01-03 00:40:54.494737+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('25c6cde9-7c5d-cd47-3126-abab1e1881e8', '127.0.0.1', 'leasehold_d198eddff9426513761ba0b9a7b9d9e8', '00:00:50', '2027-01-03 00:40:24.55332+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('bebbf576-53d6-0545-932d-a72bec567ea0', 'writer:13374', 'leasehold_868d4e34d1e46f40f97c99f774a42619', '00:00:50', '2027-01-03 00:40:56.634658+00', false, '2027-01-03 00:40:00.070298+00', true);


--
-- Data for Name: life; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.life VALUES (true, 727, '2027-01-03 00:40:00.070298+00');


--
-- Data for Name: life_began; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.life_began VALUES (true, '2027-01-03 00:40:00.071245+00', false);


--
-- Data for Name: locks; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.locks VALUES (-1, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (0, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (5, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (6, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (7, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (8, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (9, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (10, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (11, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (12, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (13, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (14, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (15, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (16, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (17, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (18, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (19, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (20, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (21, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (22, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (23, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (24, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (25, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (26, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (27, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (28, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (29, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (30, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (31, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (32, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (33, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (34, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (35, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (36, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (37, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (38, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (39, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (40, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (41, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (42, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (43, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (44, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (45, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (46, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (47, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (48, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (49, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (50, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (51, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (52, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (53, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (54, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (55, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (56, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (57, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (58, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (59, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (60, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (61, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (62, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (63, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (64, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (65, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (66, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (67, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (68, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (69, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (70, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (71, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (72, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (73, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (74, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (75, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (76, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (77, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (78, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (79, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (80, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (81, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (82, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (83, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (84, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (85, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (86, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (87, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (88, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (89, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (90, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (91, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (92, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (93, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (94, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (95, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (96, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (97, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (98, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (99, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (100, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (101, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (102, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (103, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (104, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (105, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (106, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (107, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (108, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (109, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (110, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (111, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (112, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (113, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (114, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (115, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (116, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (117, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (118, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (119, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (120, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (121, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (122, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (123, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (124, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (125, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (126, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (127, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (128, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (129, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (130, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (131, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (132, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (133, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (134, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (135, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (136, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (137, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (138, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (139, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (140, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (141, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (142, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (143, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (144, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (145, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (146, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (147, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (148, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (149, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (150, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (151, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (152, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (153, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (154, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (155, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (156, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (157, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (158, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (159, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (160, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (161, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (162, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (163, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (164, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (165, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (166, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (167, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (168, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (169, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (170, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (171, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (172, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (173, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (174, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (175, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (176, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (177, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (178, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (179, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (180, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (181, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (182, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (183, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (184, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (185, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (186, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (187, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (188, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (189, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (190, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (191, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (192, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (193, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (194, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (195, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (196, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (197, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (198, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (199, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (200, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (201, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (202, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (203, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (204, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (205, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (206, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (207, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (208, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (209, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (210, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (211, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (212, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (213, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (214, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (215, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (216, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (217, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (218, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (219, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (221, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (222, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (223, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (224, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (225, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (226, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (227, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (228, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (220, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936800617502);
INSERT INTO leasehold.locks VALUES (229, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (230, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (231, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (232, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (233, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (234, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (235, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (236, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (237, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (238, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (239, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (240, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (241, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (242, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (243, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (244, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (245, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (246, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (247, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (248, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (249, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (250, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (251, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (252, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (253, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (254, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (255, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (256, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (257, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (258, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (259, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (260, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (261, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (262, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (263, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (264, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (265, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (266, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (267, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (268, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (269, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (270, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (271, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (272, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (273, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (274, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (275, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (276, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (277, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (278, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (279, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (280, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (281, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (282, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (283, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (284, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (285, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (286, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (287, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (288, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (289, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (290, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (291, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (292, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (293, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (294, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (295, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (296, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (297, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (298, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (299, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (300, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (301, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (302, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (303, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (304, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (305, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (306, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (307, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (308, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (309, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (310, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (311, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (312, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (313, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (314, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (315, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (316, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (317, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (318, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (319, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (320, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (321, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (322, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (323, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (324, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (325, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (326, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (327, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (328, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (329, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (330, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (331, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (332, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (333, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (334, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (335, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (336, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (337, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (338, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (339, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (340, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (341, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (342, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (343, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (344, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (345, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (346, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (347, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (348, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (349, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (350, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (351, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (352, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (353, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (354, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (355, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (356, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (357, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (358, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (359, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (360, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (361, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (362, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (363, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (364, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (365, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (366, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (367, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (368, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (369, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (370, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (371, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (372, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (373, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (374, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (375, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (376, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (377, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (378, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (379, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (380, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (381, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (382, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (383, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (384, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (385, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (386, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (387, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (388, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (389, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (390, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (391, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (392, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (393, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (394, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (395, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (396, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (397, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (398, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (399, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (400, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (401, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (402, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (403, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (404, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (405, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (406, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (407, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (408, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (409, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (410, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (411, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (412, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (413, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (414, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (415, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (416, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (417, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (418, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (419, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (420, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (421, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (422, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (423, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (424, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (425, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (426, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (427, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (428, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (429, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (430, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (431, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (432, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (433, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (434, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (435, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (436, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (437, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (438, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (439, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (440, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (441, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (442, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (443, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (444, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (445, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (446, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (447, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (448, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (449, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (450, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (451, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (452, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (453, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (454, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (455, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (456, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (457, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (458, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (459, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (460, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (461, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (462, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (463, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (464, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (465, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (466, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (467, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (468, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (469, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (470, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (471, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (472, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (473, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (474, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (475, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (476, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (477, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (478, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (479, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (480, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (481, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (482, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (483, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (484, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (485, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (486, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (487, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (488, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (489, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (490, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (491, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (492, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (493, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (494, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (495, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (496, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (497, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (498, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (499, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (500, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (501, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (502, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (503, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (504, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (505, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (506, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (507, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (508, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (509, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (510, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (511, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (512, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (513, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (514, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (515, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (516, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (517, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (518, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (519, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (520, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (521, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (522, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (523, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (524, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (525, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (526, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (527, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (528, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (529, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (530, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (531, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (532, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (533, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (534, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (535, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (536, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (537, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (538, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (539, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (540, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (541, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (542, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (543, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (544, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (545, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (547, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (548, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (549, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (550, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (546, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (551, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (552, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (553, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (554, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (555, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (556, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (557, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (558, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (559, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (560, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (561, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (562, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (563, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (564, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (565, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (566, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (567, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (568, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (569, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (570, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (571, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (572, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (573, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (574, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (575, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (576, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (577, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (578, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (579, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (580, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (581, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (582, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (583, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (584, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (585, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (586, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (587, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (588, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (589, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (590, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (591, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (592, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (593, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (594, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (595, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (596, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (597, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (598, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (599, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (600, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (601, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (602, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (603, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (604, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (605, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (606, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (607, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (608, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (609, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (610, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (611, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (612, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (613, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (614, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (615, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (616, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (617, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (618, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (619, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (620, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (621, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (622, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (623, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (624, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (625, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (626, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (627, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (628, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (629, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (630, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (631, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (632, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (633, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (634, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (635, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (636, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (637, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (638, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (640, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (641, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (642, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (639, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (643, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (644, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (645, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (646, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (647, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (648, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (649, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (650, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (651, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (652, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (653, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (654, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (655, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (656, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (657, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (658, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (659, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (660, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (661, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (662, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (663, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (664, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (665, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (666, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (667, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (668, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (669, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (670, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (671, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (673, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (674, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (675, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (676, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (677, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (678, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (679, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (680, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (681, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (682, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (683, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (684, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (685, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (686, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (687, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (688, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (672, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (689, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (690, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (691, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (692, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (693, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (694, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (695, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (696, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (697, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (698, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (699, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (700, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (701, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (702, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (703, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (704, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (705, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (706, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (707, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (708, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (709, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (710, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (711, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (712, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (713, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (714, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (715, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (716, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (717, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (718, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (719, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (720, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (721, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (722, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (723, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (724, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (725, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (726, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (727, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (728, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (729, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (730, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (731, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (732, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (733, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (734, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (735, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (736, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (737, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (738, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (739, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (740, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (741, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (742, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (743, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (744, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (745, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (746, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (747, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (748, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (749, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (750, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (752, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (753, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (754, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (755, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (756, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (757, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (758, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (759, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (760, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (761, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (762, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (763, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (764, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (765, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (766, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (767, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (768, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (769, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (770, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (771, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (772, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (773, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (774, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (775, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (776, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (777, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (778, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (779, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (780, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (751, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (781, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (782, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (783, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (784, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (785, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (786, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (787, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (788, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (789, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (790, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (791, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (792, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (793, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (794, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (795, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (796, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (797, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (798, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (799, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (800, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (801, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (802, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (803, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (804, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (805, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (806, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (807, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (808, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (809, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (810, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (811, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (812, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (813, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (814, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (815, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (816, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (817, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (818, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (819, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (820, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (821, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (822, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (823, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (824, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (825, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (826, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (827, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (828, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (829, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (830, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (831, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (832, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (833, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (834, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (835, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (836, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (837, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (838, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (839, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (840, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (841, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (842, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (843, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (844, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (845, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (846, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (847, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (848, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (849, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (850, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (851, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (852, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (853, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (854, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (855, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (856, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (857, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (858, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (859, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (860, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (861, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (862, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (863, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (864, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (865, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (866, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (867, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (868, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (869, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (870, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (871, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (872, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (873, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (874, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (875, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (876, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (877, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (878, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (879, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (880, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (881, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (882, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (883, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (884, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (885, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (886, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (887, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (888, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (889, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (890, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (891, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (892, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (893, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (894, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (895, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (896, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (897, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (898, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (899, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (900, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (901, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (902, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (903, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (904, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (905, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (906, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (907, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (908, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (909, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (910, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (911, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (912, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (913, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (914, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (915, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (916, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (917, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (918, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (919, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (920, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (921, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (922, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (923, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (924, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (925, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (926, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (927, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (928, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (929, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (930, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (931, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (932, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (933, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (934, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (935, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (936, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (937, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (938, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (939, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (940, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (941, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (942, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (943, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (944, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (945, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (946, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (947, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (948, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (949, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (950, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (951, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (952, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (953, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (954, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (955, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (956, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (957, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (958, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (959, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (960, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (961, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (962, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (963, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (964, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (965, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (966, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (967, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (968, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (969, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (970, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (971, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (972, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (973, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (974, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (975, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (976, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (977, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (978, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (979, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (980, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (981, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (982, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (983, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (984, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (985, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (986, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (987, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (988, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (989, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (990, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (991, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (992, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (993, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (994, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (995, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (996, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (997, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (998, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (999, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1000, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1001, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1002, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1003, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1004, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1005, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1006, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1007, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1008, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1009, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1010, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1011, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1012, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1013, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1014, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1015, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1016, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1017, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1018, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1019, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1020, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1021, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1022, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1023, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1024, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1025, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1026, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1027, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1028, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1029, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1030, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1031, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1032, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1033, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1034, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1035, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1036, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1037, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1038, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1039, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1040, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1041, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1042, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1043, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1044, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1045, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1046, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1047, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1048, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1049, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1050, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1051, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1052, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1053, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1054, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1055, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1056, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1057, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1058, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1059, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1060, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1061, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1062, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1063, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1064, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1065, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1067, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1068, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1069, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1070, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1071, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1072, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1073, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1074, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1075, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1076, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1077, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1078, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1079, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1080, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1082, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1083, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1084, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1085, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1086, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1087, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1088, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1089, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1090, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1091, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1092, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1093, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1094, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1095, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1096, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1097, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1098, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1099, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1100, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1101, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1102, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1081, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1066, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1103, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1104, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1105, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1106, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1107, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1108, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1109, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1110, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1111, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1112, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1113, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1114, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1115, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1116, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1117, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1118, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1119, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1120, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1121, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1122, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1123, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1124, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1125, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1126, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1127, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1128, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1129, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1130, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1131, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1132, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1133, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1134, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1135, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1136, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1137, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1138, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1139, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1140, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1141, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1142, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1143, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1144, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1145, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1146, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1147, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1148, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1149, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1150, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1151, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1152, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1153, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1154, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1155, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1156, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1157, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1158, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1159, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1160, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1161, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1162, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1163, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1164, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1165, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1166, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1167, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1168, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1169, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1170, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1171, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1172, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1173, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1174, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1175, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1176, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1177, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1178, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1179, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1180, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1181, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1182, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1183, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1184, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1185, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1186, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1187, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1188, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1189, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1190, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1191, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1192, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1193, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1194, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1195, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1196, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1197, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1198, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1199, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1200, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1201, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1202, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1203, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1204, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1205, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1206, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1207, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1208, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1209, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1210, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1211, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1212, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1213, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1214, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1215, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1216, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1217, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1218, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1219, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1220, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1221, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1222, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1223, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1224, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1225, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1226, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1227, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1228, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1229, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1230, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1231, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1232, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1233, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1234, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1235, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1236, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1237, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1238, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1239, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1240, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1241, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1242, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1243, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1244, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1245, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1246, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1247, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1248, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1249, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1250, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1251, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1252, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1253, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1254, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1255, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1256, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1257, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1258, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1259, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1260, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1261, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1262, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1263, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1264, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1265, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1266, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1267, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1268, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1269, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1270, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1271, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1272, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1273, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1274, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1275, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1276, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1277, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1278, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1279, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1280, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1281, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1282, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1283, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1284, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1285, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1286, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1287, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1288, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1289, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1290, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1291, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1292, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1293, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1294, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1295, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1296, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1297, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1298, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1299, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1300, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1301, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1302, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1303, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1304, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1305, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1306, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1307, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1308, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1309, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1310, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1311, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1312, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1313, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1314, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1315, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1316, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1317, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1318, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1319, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1320, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1321, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1322, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1323, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1324, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1325, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1326, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1327, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1328, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1329, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1330, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1331, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1332, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1333, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1334, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1335, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1336, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1337, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1338, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1339, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1340, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1341, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1342, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1343, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1344, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1345, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1346, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1347, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1348, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1349, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1350, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1351, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1352, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1353, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1354, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1355, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1356, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1357, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1358, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1359, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1361, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1362, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1363, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1364, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1365, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1366, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1367, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1368, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1369, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1370, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1371, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1372, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1373, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1374, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1375, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1376, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1377, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1378, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1360, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1379, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1380, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1381, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1382, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1383, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1384, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1385, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1386, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1387, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1388, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1389, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1390, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1391, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1392, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1393, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1394, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1395, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1396, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1397, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1398, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1399, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1400, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1401, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1402, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1403, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1404, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1405, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1406, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1407, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1408, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1409, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1410, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1411, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1412, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1413, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1414, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1415, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1416, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1417, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1418, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1419, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1420, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1421, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1422, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1423, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1424, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1426, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1427, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1428, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1429, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1430, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1431, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1432, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1433, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1434, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1435, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1436, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1437, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1438, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1439, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1440, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1441, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1442, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1443, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1444, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1445, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1446, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1447, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1448, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1449, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1450, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1451, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1452, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1453, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1454, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1455, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1456, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1457, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1458, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1459, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1460, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1461, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1462, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1463, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1464, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1465, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1466, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1467, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1468, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1469, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1470, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1425, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1471, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1472, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1473, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1474, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1475, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1476, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1477, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1478, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1479, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1480, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1481, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1482, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1483, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1484, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1485, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1486, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1487, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1488, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1489, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1490, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1491, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1492, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1493, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1494, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1495, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1496, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1497, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1498, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1499, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1500, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1501, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1502, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1503, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1504, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1505, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1506, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1507, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1508, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1509, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1510, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1511, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1512, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1513, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1514, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1515, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1516, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1517, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1518, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1519, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1520, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1521, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1522, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1523, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1524, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1525, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1526, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1527, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1528, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1529, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1530, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1531, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1532, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1533, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1534, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1535, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1536, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1537, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1538, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1539, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1540, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1541, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1542, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1543, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1544, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1545, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1546, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1547, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1548, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1549, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1550, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1551, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1552, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1553, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1554, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1555, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1556, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1557, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1558, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1559, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1560, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1561, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1562, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1563, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1564, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1565, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1566, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1567, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1568, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1569, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1570, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1571, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1573, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1574, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1575, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1576, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1577, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1578, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1579, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1580, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1581, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1582, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1583, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1584, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1585, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1586, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1587, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1588, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1589, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1590, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1591, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1592, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1593, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1594, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1595, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1596, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1597, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1598, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1599, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1600, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1601, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1602, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1603, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1604, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1605, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1606, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1607, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1608, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1572, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936801789893);
INSERT INTO leasehold.locks VALUES (1609, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1610, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1611, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1612, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1613, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1614, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1615, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1616, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1617, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1618, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1620, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1621, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1622, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1623, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1624, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1625, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1626, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1627, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1628, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1629, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1630, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1631, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1632, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1633, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1634, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1635, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1636, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1638, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1640, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1641, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1642, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1643, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1644, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1645, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1646, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1647, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1648, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1649, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1650, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1651, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1652, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1653, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1654, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1639, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1619, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1637, true, '9b6c5f6a-9214-ecc6-36be-0621b76f6a4c', 'bf869c6b-2549-e037-b7dc-9884235664d7', 'id/plain', 1, 1, '', '2027-01-03 00:40:03.787022+00', 1798936803770845);
INSERT INTO leasehold.locks VALUES (1655, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1656, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1657, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1658, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1659, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1660, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1661, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1662, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1663, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1664, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1665, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1666, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1667, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1668, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1669, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1670, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1671, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1672, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1673, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1674, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1675, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1676, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1677, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1678, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1679, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1680, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1681, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1682, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1683, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1684, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1685, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1686, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1687, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1688, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1689, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1690, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1691, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1692, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1693, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1694, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1695, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1696, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1697, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1698, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1699, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1700, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1701, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1702, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1703, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1704, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1705, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1706, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1707, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1708, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1709, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1710, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1711, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1712, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1713, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1714, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1715, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1716, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1717, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1718, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1719, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1720, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1721, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1722, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1723, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1724, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1725, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1726, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1727, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1728, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1729, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1730, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1731, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1732, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1733, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1734, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1735, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1736, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1737, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1738, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1739, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1740, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1741, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1742, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1743, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1744, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1745, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1746, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1747, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1748, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1749, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1750, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1751, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1752, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1753, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1754, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1755, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1756, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1757, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1758, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1759, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1760, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1761, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1762, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1763, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1764, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1766, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1767, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1768, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1769, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1770, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1771, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1772, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1773, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1774, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1775, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1776, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1777, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1778, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1779, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1780, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1781, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1782, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1783, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1784, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1785, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1786, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1787, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1788, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1789, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1790, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1791, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1792, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1765, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1793, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1794, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1795, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1796, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1797, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1798, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1799, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1800, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1801, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1802, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1803, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1804, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1805, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1806, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1807, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1808, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1809, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1810, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1811, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1812, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1813, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1814, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1815, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1816, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1817, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1818, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1819, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1820, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1821, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1822, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1823, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1824, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1825, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1826, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1827, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1828, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1829, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1830, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1831, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1832, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1834, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1835, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1836, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1837, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1838, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1833, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1839, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1840, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1841, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1842, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1843, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1844, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1845, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1846, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1847, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1848, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1849, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1850, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1851, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1852, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1853, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1854, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1855, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1856, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1857, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1858, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1859, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1860, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1862, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1863, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1864, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1865, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1866, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1867, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1868, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1869, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1870, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1871, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1872, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1873, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1874, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1875, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1876, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1877, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1878, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1879, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1880, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1881, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1882, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1883, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1884, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1861, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1885, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1886, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1887, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1888, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1889, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1890, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1891, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1892, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1893, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1894, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1895, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1896, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1897, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1898, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1899, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1900, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1901, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1902, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1903, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1904, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1905, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1906, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1907, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1908, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1909, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1910, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1911, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1912, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1913, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1914, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1915, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1916, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1917, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1918, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1919, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1920, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1921, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1922, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1923, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1924, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1925, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1926, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1927, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1928, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1929, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1930, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1931, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1932, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1933, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1934, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1935, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1936, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1937, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1938, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1939, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1940, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1941, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1942, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1943, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1944, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1945, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1946, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1947, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1948, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1949, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1950, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1951, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1952, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1953, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1954, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1955, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1956, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1957, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1958, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1959, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1960, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1961, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1962, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1963, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1964, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1965, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1966, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1967, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1969, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1970, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1971, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1972, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1973, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1974, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1975, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1976, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1968, true, '7f19b421-2ac8-295b-7dfc-1209460ec934', '51fe2610-9714-49a3-c8a9-4bf4a0010058', 'id/paid', 1, 1, 'payload e4432baa90819aaef51d2a7f8e148bf7e679610f3173752fabb4dcb2d0f418d3', '2027-01-03 00:40:03.665583+00', 1798936803645241);
INSERT INTO leasehold.locks VALUES (1977, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1978, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1979, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1980, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1981, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1982, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1983, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1984, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1985, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1986, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1987, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1988, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1989, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1990, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1991, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1992, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1993, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1994, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1995, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1996, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1997, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1998, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1999, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2000, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2001, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2002, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2003, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2004, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2005, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2006, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2007, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2008, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2010, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2011, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2012, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2013, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2014, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2015, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2016, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2017, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2018, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2019, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2020, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2021, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2022, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2009, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2023, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2024, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2025, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2026, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2027, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2028, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2029, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2030, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2031, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2032, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2033, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2034, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2035, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2036, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2037, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2038, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2040, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2041, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2042, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2043, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2044, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2045, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2046, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2047, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2048, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2049, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2050, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2051, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2052, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2053, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2054, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2055, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2056, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2057, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2058, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2059, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2060, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2062, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2063, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2064, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2065, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2066, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2067, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2068, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2061, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936800232903);
INSERT INTO leasehold.locks VALUES (2039, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936804071065);
INSERT INTO leasehold.locks VALUES (2069, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2070, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2071, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2072, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2073, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2074, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2075, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2076, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2077, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2078, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2079, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2080, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2081, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2082, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2083, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2084, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2085, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2086, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2087, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2088, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2089, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2090, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2091, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2092, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2093, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2094, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2095, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2096, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2097, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2098, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2099, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2100, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2101, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2102, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2103, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2104, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2105, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2106, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2107, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2108, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2109, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2110, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2111, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2112, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2113, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2114, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2115, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2116, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2117, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2118, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2119, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2120, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2121, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2122, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2123, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2124, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2125, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2126, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2127, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2128, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2129, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2130, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2131, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2132, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2133, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2134, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2135, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2136, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2137, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2138, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2139, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2140, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2141, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2142, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2143, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2144, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2145, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2146, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2147, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2148, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2149, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2150, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2151, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2152, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2153, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2154, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2155, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2156, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2157, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2158, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2159, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2160, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2161, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2162, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2163, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2164, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2165, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2166, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2167, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2168, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2169, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2170, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2171, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2172, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2173, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2174, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2175, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2176, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2177, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2178, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2179, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2180, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2181, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2182, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2183, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2184, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2185, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2186, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2187, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2188, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2189, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2190, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2191, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2192, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2193, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2194, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2195, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2196, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2197, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2198, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2199, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2200, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2201, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2202, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2203, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2204, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2205, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2206, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2207, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2208, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2209, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2210, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2211, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2212, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2213, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2214, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2215, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2216, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2217, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2218, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2219, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2220, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2221, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2222, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2223, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2224, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2225, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2227, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2228, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2229, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2230, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2231, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2232, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2233, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2234, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2235, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2236, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2237, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2238, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2239, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2240, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2241, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2242, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2243, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2245, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2246, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2247, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2248, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2249, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2250, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2251, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2252, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2226, true, '46dc5b54-cdd2-cdb2-d35f-97998cf8f5c3', '1df4e193-a00c-bcbe-3eb4-11c89acd0f0f', 'id/failed', 1, 1, '', '2027-01-03 00:40:03.953616+00', 1798936803926795);
INSERT INTO leasehold.locks VALUES (2244, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936800489087);
INSERT INTO leasehold.locks VALUES (2253, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2254, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2255, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2256, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2257, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2258, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2259, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2260, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2261, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2262, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2263, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2264, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2265, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2266, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2267, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2268, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2269, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2270, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2271, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2272, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2273, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2274, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2275, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2276, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2277, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2278, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2279, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2280, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2281, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2282, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2283, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2284, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2285, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2286, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2287, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2288, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2289, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2290, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2291, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2292, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2293, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2294, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2295, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2296, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2297, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2298, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2299, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2300, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2301, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2302, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2303, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2304, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2305, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2306, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2307, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2308, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2309, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2310, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2311, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2312, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2313, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2314, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2315, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2316, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2317, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2318, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2319, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2320, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2321, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2322, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2323, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2324, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2325, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2326, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2327, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2328, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2329, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2330, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2331, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2332, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2333, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2334, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2335, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2336, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2337, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2338, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2339, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2340, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2341, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2342, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2343, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2344, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2345, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2346, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2347, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2348, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2349, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2350, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2351, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2352, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2353, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2354, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2355, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2356, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2357, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2358, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2359, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2360, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2361, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2362, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2363, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2364, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2365, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2366, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2367, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2368, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2369, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2370, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2371, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2372, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2373, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2374, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2375, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2376, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2377, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2378, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2379, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2380, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2381, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2382, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2383, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2384, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2385, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2386, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2387, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2388, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2389, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2390, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2391, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2392, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2393, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2394, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2395, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2396, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2397, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2398, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2399, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2400, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2401, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2402, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2403, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2404, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2405, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2406, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2407, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2408, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2409, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2410, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2411, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2412, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2413, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2414, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2415, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2416, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2417, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2418, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2419, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2420, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2421, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2422, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2423, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2424, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2425, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2426, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2427, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2428, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2429, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2430, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2431, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2432, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2433, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2434, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2435, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2436, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2437, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2438, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2439, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2440, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2441, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2442, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2443, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2444, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2445, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2446, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2447, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2448, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2449, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2450, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2451, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2452, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2453, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2454, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2455, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2456, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2457, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2458, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2459, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2460, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2461, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2462, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2463, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2464, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2465, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2466, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2467, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2468, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2469, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2470, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2471, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2472, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2473, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2474, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2475, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2476, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2477, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2478, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2479, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2480, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2481, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2482, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2483, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2484, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2485, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2486, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2487, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2488, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2489, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2490, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2491, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2492, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2493, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2494, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2495, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2496, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2497, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2498, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2499, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2500, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2501, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2502, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2503, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2504, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2505, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2506, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2507, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2508, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2509, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2510, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2511, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2512, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2513, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2514, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2515, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2516, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2517, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2518, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2519, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2520, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2521, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2522, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2523, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2524, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2525, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2526, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2527, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2528, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2529, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2530, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2531, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2532, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2533, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2534, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2535, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2536, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2537, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2538, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2539, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2540, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2541, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2542, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2543, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2544, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2545, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2546, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2547, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2548, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2549, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2550, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2551, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2552, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2553, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2554, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2555, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2556, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2557, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2558, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2559, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2560, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2561, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2562, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2563, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2564, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2565, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2566, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2567, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2568, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2569, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2570, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2571, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2572, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2573, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2574, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2575, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2576, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2577, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2578, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2579, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2580, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2581, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2582, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2583, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2584, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2585, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2586, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2587, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2588, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2589, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2590, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2591, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2592, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2593, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2594, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2595, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2596, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2597, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2598, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2599, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2600, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2601, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2602, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2603, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2604, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2605, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2606, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2607, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2608, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2609, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2610, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2611, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2612, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2613, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2614, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2615, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2616, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2617, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2618, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2619, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2620, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2621, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2622, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2623, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2624, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2625, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2626, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2627, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2628, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2629, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2630, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2631, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2632, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2633, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2634, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2635, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2636, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2637, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2638, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2639, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2640, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2641, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2642, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2643, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2644, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2645, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2646, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2647, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2648, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2649, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2650, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2651, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2652, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2653, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2654, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2655, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2656, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2657, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2658, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2659, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2660, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2661, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2662, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2663, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2664, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2665, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2666, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2667, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2668, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2669, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2670, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2671, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2672, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2673, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2674, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2676, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2677, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2678, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2679, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2680, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2681, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2682, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2683, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2684, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2685, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2686, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2687, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2688, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2689, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2690, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2691, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2692, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2693, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2694, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2695, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2696, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2697, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2698, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2699, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2700, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2701, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2702, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2703, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2704, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2705, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2706, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2707, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2708, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2709, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2710, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2711, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2712, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2675, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2713, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2714, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2715, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2716, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2717, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2718, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2719, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2720, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2721, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2722, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2723, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2724, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2725, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2726, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2727, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2728, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2729, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2730, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2731, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2732, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2733, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2734, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2735, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2736, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2737, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2738, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2739, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2740, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2741, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2742, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2743, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2744, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2745, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2746, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2747, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2748, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2749, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2750, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2751, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2752, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2753, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2754, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2755, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2756, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2757, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2758, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2759, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2760, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2761, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2762, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2763, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2764, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2765, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2766, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2767, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2768, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2769, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2770, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2771, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2772, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2773, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2774, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2775, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2776, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2777, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2778, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2779, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2780, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2781, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2782, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2783, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2784, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2785, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2786, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2787, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2788, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2789, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2790, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2791, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2792, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2793, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2794, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2795, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2796, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2797, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2798, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2799, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2800, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2801, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2802, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2803, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2804, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2805, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2806, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2807, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2808, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2809, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2810, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2811, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2812, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2813, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2814, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2815, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2816, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2818, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2819, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2820, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2821, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2822, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2823, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2824, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2825, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2826, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2827, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2828, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2829, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2830, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2831, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2832, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2833, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2834, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2835, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2836, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2837, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2838, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2839, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2840, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2841, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2842, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2843, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2844, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2845, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2846, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2847, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2848, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2849, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2850, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2817, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2851, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2852, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2853, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2854, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2855, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2856, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2857, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2858, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2859, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2860, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2861, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2862, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2863, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2864, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2865, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2866, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2867, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2868, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2869, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2870, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2871, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2872, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2873, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2874, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2875, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2876, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2877, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2878, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2879, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2880, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2881, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2882, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2883, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2884, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2885, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2886, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2887, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2888, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2889, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2890, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2891, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2892, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2893, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2894, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2895, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2896, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2897, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2898, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2899, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2900, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2901, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2902, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2903, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2904, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2905, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2906, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2907, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2908, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2909, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2910, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2911, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2912, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2913, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2914, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2915, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2916, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2917, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2918, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2919, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2920, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2921, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2922, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2923, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2924, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2925, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2926, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2927, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2928, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2929, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2930, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2931, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2932, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2933, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2934, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2935, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2936, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2937, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2938, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2939, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2940, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2941, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2942, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2943, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2944, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2945, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2946, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2947, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2948, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2949, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2950, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2951, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2952, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2953, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2954, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2955, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2956, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2957, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2958, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2959, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2960, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2961, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2962, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2963, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2964, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2965, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2966, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2967, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2968, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2969, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2970, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2971, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2972, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2973, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2974, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2975, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2976, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2977, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2978, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2979, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2980, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2981, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2982, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2983, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2984, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2985, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2986, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2987, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2988, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2989, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2990, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2991, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2992, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2993, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2994, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2995, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2996, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2997, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2998, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2999, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3000, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3001, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3002, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3003, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3004, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3005, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3006, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3007, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3008, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3009, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3010, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3011, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3012, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3013, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3014, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3015, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3016, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3017, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3018, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3019, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3020, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3021, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3022, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3023, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3024, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3025, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3026, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3027, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3028, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3029, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3030, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3031, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3032, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3033, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3034, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3035, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3036, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3037, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3038, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3039, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3040, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3041, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3042, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3043, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3044, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3045, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3046, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3047, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3048, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3049, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3050, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3051, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3052, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3053, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3054, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3055, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3056, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3057, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3058, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3059, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3060, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3061, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3062, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3063, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3064, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3065, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3066, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3067, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3068, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3069, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3070, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3071, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3072, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3073, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3074, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3075, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3077, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3078, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3079, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3080, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3076, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936801499283);
INSERT INTO leasehold.locks VALUES (3081, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3082, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3083, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3084, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3085, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3086, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3087, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3088, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3089, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3090, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3091, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3092, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3093, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3094, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3095, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3096, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3097, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3098, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3099, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3100, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3101, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3102, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3103, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3104, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3105, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3106, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3107, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3108, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3109, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3110, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3111, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3112, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3113, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3114, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3115, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3116, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3117, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3118, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3119, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3120, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3121, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3122, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3124, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3125, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3126, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3123, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3127, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3128, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3129, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3130, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3131, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3132, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3133, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3134, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3135, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3136, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3137, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3138, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3139, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3140, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3141, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3142, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3143, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3144, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3145, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3146, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3147, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3148, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3149, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3150, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3151, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3152, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3153, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3154, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3155, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3156, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3157, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3158, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3159, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3160, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3161, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3162, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3163, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3164, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3165, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3166, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3167, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3168, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3169, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3170, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3171, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3172, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3173, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3174, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3175, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3176, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3177, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3178, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3179, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3180, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3181, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3182, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3183, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3184, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3185, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3186, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3187, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3188, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3189, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3190, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3191, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3192, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3193, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3194, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3195, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3196, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3197, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3198, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3199, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3200, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3201, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3202, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3203, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3204, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3205, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3206, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3207, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3208, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3209, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3210, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3211, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3212, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3213, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3214, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3215, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3216, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3217, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3218, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3219, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3220, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3221, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3222, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3223, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3224, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3225, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3226, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3227, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3228, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3229, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3230, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3231, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3232, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3233, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3234, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3235, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3236, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3237, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3238, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3239, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3240, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3241, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3242, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3243, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3244, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3245, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3246, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3247, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3248, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3249, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3250, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3251, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3252, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3253, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3254, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3255, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3256, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3257, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3258, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3259, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3260, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3261, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3262, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3263, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3264, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3265, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3266, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3267, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3268, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3269, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3270, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3271, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3272, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3273, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3274, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3275, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3276, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3277, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3278, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3279, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3280, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3281, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3282, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3283, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3284, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3285, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3286, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3287, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3288, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3289, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3291, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3292, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3293, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3294, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3295, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3296, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3297, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3298, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3299, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3300, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3301, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3302, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3303, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3304, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3305, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3306, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3307, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3308, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3309, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3310, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3290, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3311, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3312, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3313, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3314, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3315, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3316, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3317, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3318, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3319, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3320, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3321, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3322, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3323, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3324, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3325, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3326, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3327, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3328, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3329, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3330, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3331, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3332, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3333, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3334, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3335, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3336, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3337, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3338, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3339, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3340, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3341, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3342, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3343, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3344, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3345, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3346, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3347, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3348, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3349, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3350, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3351, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3352, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3353, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3354, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3355, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3356, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3357, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3358, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3359, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3360, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3361, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3362, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3363, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3364, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3365, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3366, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3367, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3368, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3369, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3370, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3371, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3372, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3373, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3374, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3375, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3376, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3377, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3378, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3379, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3380, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3381, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3382, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3383, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3384, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3385, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3386, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3387, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3388, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3389, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3390, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3391, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3392, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3393, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3394, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3395, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3396, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3397, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3398, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3399, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3400, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3401, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3402, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3403, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3404, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3405, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3406, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3407, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3408, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3409, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3410, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3411, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3412, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3413, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3414, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3415, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3416, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3417, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3418, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3419, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3420, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3421, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3422, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3423, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3424, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3425, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3426, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3427, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3428, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3429, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3430, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3431, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3432, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3433, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3434, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3435, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3436, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3437, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3438, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3439, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3440, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3441, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3442, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3443, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3444, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3445, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3446, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3447, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3448, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3449, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3450, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3451, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3452, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3453, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3454, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3455, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3456, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3457, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3458, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3459, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3460, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3461, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3462, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3463, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3464, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3465, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3466, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3467, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3468, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3469, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3471, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3472, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3473, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3474, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3475, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3476, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3477, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3478, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3479, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3480, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3481, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3482, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3483, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3484, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3485, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3486, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3487, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3488, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3489, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3490, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3491, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3492, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3493, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3494, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3470, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936800343428);
INSERT INTO leasehold.locks VALUES (3495, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3496, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3497, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3498, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3499, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3500, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3501, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3502, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3503, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3504, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3505, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3506, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3507, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3508, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3509, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3510, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3511, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3512, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3513, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3514, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3515, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3516, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3517, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3518, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3519, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3520, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3521, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3522, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3523, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3524, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3525, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3526, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3527, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3528, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3529, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3530, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3531, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3532, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3533, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3534, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3535, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3536, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3537, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3538, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3539, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3540, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3541, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3542, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3543, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3544, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3545, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3546, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3547, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3548, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3549, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3550, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3551, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3552, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3553, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3554, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3555, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3556, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3557, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3558, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3559, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3560, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3562, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3563, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3564, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3565, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3567, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3568, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3569, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3570, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3571, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3572, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3573, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3574, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3575, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3576, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3577, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3578, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3579, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3580, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3581, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3582, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3583, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3584, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3585, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3586, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3561, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3566, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3587, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3588, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3589, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3590, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3591, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3592, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3593, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3594, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3595, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3596, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3597, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3598, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3599, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3600, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3601, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3602, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3603, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3604, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3605, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3606, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3607, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3608, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3609, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3610, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3611, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3612, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3613, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3614, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3615, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3616, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3617, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3619, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3620, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3621, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3622, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3623, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3624, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3625, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3626, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3627, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3628, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3629, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3630, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3631, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3632, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3618, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3633, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3634, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3635, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3636, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3637, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3638, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3639, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3640, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3641, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3642, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3643, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3644, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3645, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3646, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3647, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3648, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3649, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3650, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3651, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3652, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3653, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3654, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3655, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3656, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3657, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3658, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3659, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3660, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3661, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3662, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3663, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3664, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3665, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3666, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3667, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3668, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3669, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3670, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3671, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3672, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3673, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3674, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3675, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3676, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3677, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3678, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3679, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3680, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3681, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3682, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3683, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3684, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3685, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3686, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3687, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3688, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3689, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3690, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3691, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3692, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3693, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3694, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3695, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3696, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3697, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3698, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3699, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3700, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3701, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3702, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3703, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3704, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3705, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3706, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3707, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3708, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3709, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3710, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3711, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3712, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3713, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3714, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3715, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3716, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3717, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3718, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3720, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3721, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3722, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3723, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3724, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3719, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3725, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3726, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3727, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3728, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3729, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3730, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3731, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3732, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3733, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3734, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3735, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3736, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3737, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3738, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3739, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3740, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3741, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3742, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3743, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3744, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3745, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3746, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3747, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3748, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3749, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3750, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3751, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3752, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3753, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3754, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3755, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3756, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3757, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3758, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3760, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3761, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3762, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3763, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3764, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3765, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3766, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3767, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3768, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3769, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3770, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3759, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3771, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3772, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3773, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3774, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3775, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3776, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3777, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3778, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3779, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3780, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3781, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3782, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3783, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3784, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3785, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3786, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3787, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3788, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3789, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3790, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3791, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3792, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3793, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3794, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3795, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3796, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3797, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3798, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3799, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3800, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3801, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3802, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3803, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3804, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3805, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3806, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3807, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3808, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3809, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3810, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3811, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3812, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3813, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3814, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3815, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3816, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3817, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3818, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3819, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3820, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3821, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3822, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3823, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3824, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3825, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3826, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3827, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3828, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3829, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3830, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3831, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3832, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3833, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3834, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3835, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3836, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3837, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3838, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3839, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3840, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3841, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3842, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3843, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3844, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3845, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3846, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3847, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3848, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3849, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3850, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3851, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3852, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3853, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3854, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3855, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3856, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3857, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3858, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3859, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3860, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3861, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3862, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3863, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3864, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3865, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3866, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3867, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3868, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3869, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3870, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3871, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3872, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3873, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3874, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3875, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3876, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3877, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3878, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3879, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3880, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3881, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3882, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3883, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3884, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3885, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3886, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3887, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3888, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3889, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3890, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3891, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3892, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3893, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3894, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3895, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3896, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3897, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3898, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3899, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3900, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3901, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3902, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3903, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3904, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3905, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3906, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3907, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3908, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3909, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3910, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3912, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3913, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3914, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3915, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3916, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3917, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3918, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3919, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3920, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3921, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3922, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3923, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3924, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3925, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3926, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3927, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3928, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3929, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3930, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3931, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3932, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3933, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3934, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3935, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3936, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3937, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3938, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3939, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3940, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3941, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3942, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3943, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3944, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3945, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3946, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3947, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3948, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3949, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3950, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3951, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3952, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3953, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3954, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3911, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3955, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3956, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3957, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3958, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3959, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3960, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3961, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3962, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3963, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3964, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3965, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3966, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3967, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3968, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3969, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3970, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3971, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3972, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3973, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3974, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3975, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3976, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3977, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3978, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3979, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3980, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3981, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3982, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3983, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3984, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3985, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3986, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3987, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3988, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3989, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3990, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3991, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3992, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3993, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3994, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3995, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3996, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3997, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3998, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3999, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4000, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4001, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4002, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4003, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4004, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4005, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4006, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4007, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4008, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4009, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4010, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4011, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4012, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4013, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4014, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4015, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4016, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4017, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4018, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4019, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4020, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4021, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4022, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4023, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4024, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4025, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4026, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4027, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4028, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4029, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4030, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4032, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4033, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4034, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4036, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4037, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4038, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4039, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4040, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4041, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4042, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4043, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4044, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4045, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4046, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4035, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4031, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1798936800070306);
INSERT INTO leasehold.locks VALUES (4047, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4048, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4049, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4050, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4051, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4052, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4053, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4054, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4055, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4056, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4057, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4058, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4059, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4060, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4061, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4062, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4063, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4064, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4065, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4066, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4067, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4068, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4069, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4070, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4071, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4072, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4073, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4074, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4075, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4076, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4077, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4078, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4079, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4080, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4081, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4082, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4083, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4084, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4085, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4086, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4087, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4088, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4089, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4090, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4091, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4092, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4093, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4094, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4095, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);


--
-- Data for Name: records; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.records VALUES ('leasehold:history:fenced', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3131343131313430323234383333322c2266656e6365223a313739383933363830303037303239382c226f776e6572223a227772697465723a3132383637222c22626567616e223a313739383933363830303131332c22776169746564223a3135322c22756e74696c223a313739383933363830303131382c227374617465223a2272656c6561736564227d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830313131397d', 1798936800070314, '2027-01-11 00:40:00.123411+00', '2027-01-12 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:budget', '\x7b226c65617365686f6c64223a226275646765742f31222c2273696e6365223a313739383933363830303131392c2274696768745f756e74696c223a302c2266756c6c5f756e74696c223a302c2273616d706c6573223a5b5d7d', 1798936800070322, '2037-01-03 00:40:00.153949+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:offices', '\x7b226c65617365686f6c64223a226f6666696365732f31222c226b657973223a5b226f6666696365225d7d', 1798936800232887, '2037-01-03 00:40:00.256479+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('office', '\x7b226c65617365686f6c64223a22656c656374696f6e2f31222c226c617374223a322c226368616e676573223a5b7b227465726d223a313739383933363830303233323837312c226f776e6572223a227772697465723a3132383734222c226e6f7465223a226e6f64652d613a38303830227d2c7b227465726d223a313739383933363830303233323837312c226f776e6572223a227772697465723a3132383734222c226e6f7465223a226e6f64652d613a38303830222c2272657369676e6564223a747275657d5d7d', 1798936800232895, '2037-01-03 00:40:00.26164+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:office', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3137313835343134353631353431312c2266656e6365223a313739383933363830303233323837312c226f776e6572223a227772697465723a3132383734222c226e6f7465223a226e6f64652d613a38303830222c22626567616e223a313739383933363830303234392c22776169746564223a34392c22756e74696c223a313739383933363830303236342c227374617465223a2272656c6561736564227d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830313236347d', 1798936800232911, '2027-01-11 00:40:00.267257+00', '2027-01-12 00:00:00+00');
INSERT INTO leasehold.records VALUES ('job/version', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3132383830222c2266656e6365223a313739383933363830303334333339362c2273746172746564223a313739383933363830303336342c22656e646564223a313739383933363830303337362c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1798936800343420, '2037-01-03 00:40:00.379258+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/version', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a31313131373439393830313939342c2266656e6365223a313739383933363830303334333339362c226f776e6572223a227772697465723a3132383830222c22626567616e223a313739383933363830303336332c22776169746564223a31312c22756e74696c223a313739383933363830303338302c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3132383830222c2266656e6365223a313739383933363830303334333339362c22626567616e223a313739383933363830303336342c22656e646564223a313739383933363830303337362c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830313338307d', 1798936800343436, '2027-02-02 00:40:00.384444+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('job/cron', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a2231373938373631363030303030222c22706572696f645f626567696e73223a313739383736313630303030302c226f776e6572223a227772697465723a3132383836222c2266656e6365223a313739383933363830303438393035352c2273746172746564223a313739383933363830303531342c22656e646564223a313739383933363830303532352c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c226e657874223a313833303239373630303030302c227472696573223a312c22706c616e223a7b2263726f6e223a5b2230203020312031202a222c22555443225d2c226c617465223a31383434363734343037333730393535313631352c2272657472696573223a307d2c226166746572223a307d', 1798936800489079, '2037-01-03 00:40:00.527744+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/cron', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a32353835383736353638373130342c2266656e6365223a313739383933363830303438393035352c226f776e6572223a227772697465723a3132383836222c22626567616e223a313739383933363830303531312c22776169746564223a31332c22756e74696c223a313739383933363830303532392c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b22706572696f64223a313739383736313630303030302c226f776e6572223a227772697465723a3132383836222c2266656e6365223a313739383933363830303438393035352c22626567616e223a313739383933363830303531342c22656e646564223a313739383933363830303532352c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830313532397d', 1798936800489095, '2027-02-02 00:40:00.533258+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:pause:job/paused-for', '\x7b226c65617365686f6c64223a2270617573652f31222c226279223a22757365722030206174207772697465723a3133303230222c22726561736f6e223a2272657061697273222c2273696e6365223a313739383933363830313936302c22756e74696c223a323131343239363830313936302c2270726576696f75735f656e64223a307d', 1798936801953798, '2037-01-03 00:40:01.962485+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:jobs', '\x7b226c65617365686f6c64223a226a6f62732f31222c226b657973223a5b226a6f622f63726f6e222c226a6f622f6661696c6564222c226a6f622f706175736564222c226a6f622f7061757365642d666f72222c226a6f622f726561736f6e222c226a6f622f76657273696f6e225d7d', 1798936801953806, '2037-01-03 00:40:01.965503+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('job/failed', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3132383932222c2266656e6365223a313739383933363830303631373437302c2273746172746564223a313739383933363830303633372c22656e646564223a313739383933363830303635302c226f6b223a66616c73652c22636f6465223a312c226661696c75726573223a312c22646561746873223a302c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1798936800617494, '2037-01-03 00:40:00.652403+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/failed', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3232353336303631393138383039302c2266656e6365223a313739383933363830303631373437302c226f776e6572223a227772697465723a3132383932222c22626567616e223a313739383933363830303633372c22776169746564223a31302c22756e74696c223a313739383933363830303635342c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3132383932222c2266656e6365223a313739383933363830303631373437302c22626567616e223a313739383933363830303633372c22656e646564223a313739383933363830303635302c226f6b223a66616c73652c22636f6465223a312c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830313635357d', 1798936800617510, '2027-02-02 00:40:00.657344+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('job/reason', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a223132372e302e302e31222c2266656e6365223a313739383933363830303836383138332c2273746172746564223a313739383933363830303931322c22656e646564223a313739383933363830303932342c226f6b223a66616c73652c226661696c75726573223a312c22646561746873223a302c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c22726561736f6e223a2256616c75654572726f723a206e6f207461626c65205c22636166c3a95c22222c226166746572223a307d', 1798936800868199, '2037-01-03 00:40:00.928619+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/reason', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3136383839383536333537393733302c2266656e6365223a313739383933363830303836383138332c226f776e6572223a223132372e302e302e31222c22626567616e223a313739383933363830303931312c22776169746564223a382c22756e74696c223a313739383933363830303933342c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a223132372e302e302e31222c2266656e6365223a313739383933363830303836383138332c22626567616e223a313739383933363830303931322c22656e646564223a313739383933363830303932342c226f6b223a66616c73652c227472696573223a312c22726561736f6e223a2256616c75654572726f723a206e6f207461626c65205c22636166c3a95c22222c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830313933377d', 1798936800868215, '2027-02-02 00:40:00.937902+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('api', '\x7b226c65617365686f6c64223a226c696d697465722f31222c227065726d697473223a332c22706572696f645f6e73223a38363430303030303030303030302c226275727374223a332c2261745f7573223a313739383933363830313234323635332c226f7765645f7573223a35373630303030303030302c2272657374223a307d', 1798936801234454, '2027-01-03 18:16:02.247059+00', '2027-01-03 20:41:13+00');
INSERT INTO leasehold.records VALUES ('pool', '\x7b226c65617365686f6c64223a22736c6f74732f31222c22736c6f7473223a357d', 1798936801339397, '2037-01-03 00:40:01.350999+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('job/paused', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3132393438222c2266656e6365223a313739383933363830313439393234332c2273746172746564223a313739383933363830313532342c22656e646564223a313739383933363830313538332c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1798936801499275, '2037-01-03 00:40:01.58845+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/paused', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3137363830303537333034343034382c2266656e6365223a313739383933363830313439393234332c226f776e6572223a227772697465723a3132393438222c22626567616e223a313739383933363830313532342c22776169746564223a31362c22756e74696c223a313739383933363830313538382c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3132393438222c2266656e6365223a313739383933363830313439393234332c22626567616e223a313739383933363830313532342c22656e646564223a313739383933363830313538332c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830333537367d', 1798936801499291, '2027-02-02 00:40:01.593116+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:pause:job/paused', '\x7b226c65617365686f6c64223a2270617573652f31222c226279223a22757365722030206174207772697465723a3132393930222c22726561736f6e223a2272657061697273222c2273696e6365223a313739383933363830313639342c22756e74696c223a6e756c6c2c2270726576696f75735f656e64223a307d', 1798936801687729, '2037-01-03 00:40:01.697096+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('job/paused-for', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3132393935222c2266656e6365223a313739383933363830313738393835332c2273746172746564223a313739383933363830313831312c22656e646564223a313739383933363830313836372c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1798936801789885, '2037-01-03 00:40:01.874175+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/paused-for', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a34373135303837353836363535382c2266656e6365223a313739383933363830313738393835332c226f776e6572223a227772697465723a3132393935222c22626567616e223a313739383933363830313831302c22776169746564223a31312c22756e74696c223a313739383933363830313837352c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3132393935222c2266656e6365223a313739383933363830313738393835332c22626567616e223a313739383933363830313831312c22656e646564223a313739383933363830313836372c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830333836317d', 1798936801789901, '2027-02-02 00:40:01.878823+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents', '\x7b226c65617365686f6c64223a22696e636964656e74732f31222c22696e636964656e7473223a5b7b226964223a3231313833373230313135343532342c226b696e64223a226661696c6564222c226b6579223a226a6f622f6661696c6564222c226174223a313739383933363830303635302c226f776e6572223a227772697465723a3132383932222c22636f6465223a317d2c7b226964223a3132343638393938363832313038352c226b696e64223a226661696c6564222c226b6579223a226a6f622f726561736f6e222c226174223a313739383933363830303932342c226f776e6572223a223132372e302e302e31222c22726561736f6e223a2256616c75654572726f723a206e6f207461626c65205c22636166c3a95c22227d2c7b226964223a313732323731383830343737313135362c226b696e64223a2262726f6b656e222c226b6579223a2262726f6b656e222c226174223a313739383933363830323533392c226f776e6572223a227772697465723a3133303931222c226279223a22757365722030206174207772697465723a3133313233222c22726561736f6e223a2268616e6773227d5d2c22637574223a307d', 1798936802516976, '2027-02-02 00:40:02.550007+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:broken', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3133353034333032343135353935332c2266656e6365223a313739383933363830323335383337332c226f776e6572223a227772697465723a3133303931222c226e6f7465223a226163717569726520666f722070726f63657373203131383738222c22626567616e223a313739383933363830323339322c22776169746564223a38362c22756e74696c223a313739383933363830323533392c227374617465223a2262726f6b656e222c226279223a22757365722030206174207772697465723a3133313233222c22726561736f6e223a2268616e6773227d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830343339337d', 1798936802516968, '2027-01-11 00:40:02.547283+00', '2027-01-12 00:00:00+00');
INSERT INTO leasehold.records VALUES ('id/paid', '\x7b226c65617365686f6c64223a226964656d706f74656e63792f31222c2266656e6365223a313739383933363830333634353234312c2266696e6765727072696e74223a2265343433326261613930383139616165663531643261376638653134386266376536373936313066333137333735326661626234646362326430663431386433222c22726573756c74223a22636861726765645c6e227d', 1798936803645241, '2036-12-31 00:40:03.678019+00', '2036-12-31 00:40:03.678019+00');
INSERT INTO leasehold.records VALUES ('id/plain', '\x7b226c65617365686f6c64223a226964656d706f74656e63792f31222c2266656e6365223a313739383933363830333737303834352c22726573756c74223a22227d', 1798936803770845, '2036-12-31 00:40:03.801071+00', '2036-12-31 00:40:03.801071+00');
INSERT INTO leasehold.records VALUES ('leasehold:newest:deploy', '\x7b226c65617365686f6c64223a226e65776573742f31222c22616e6e6f756e636564223a7b226964223a35343035313332313832333438362c2273657175656e6365223a31322c226f776e6572223a227772697465723a3133333334222c226e6f7465223a22227d2c2273746172746564223a7b226964223a35343035313332313832333438362c2273657175656e6365223a31322c226f776e6572223a227772697465723a3133333334222c226e6f7465223a22227d7d', 1798936804071057, '2037-01-03 00:40:04.10076+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:deploy', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a37313134353030313032333032352c2266656e6365223a313739383933363830343037313034392c226f776e6572223a227772697465723a3133333334222c22626567616e223a313739383933363830343039352c22776169746564223a31322c22756e74696c223a313739383933363830343130362c227374617465223a2272656c6561736564227d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830353130387d', 1798936804071073, '2027-01-11 00:40:04.111574+00', '2027-01-12 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:queued', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3133393638383630393939343034332c2266656e6365223a313739383933363830343432383239322c226f776e6572223a227772697465723a3133333536222c226e6f7465223a226163717569726520666f722070726f63657373203131383738222c22626567616e223a313739383933363830343530362c22776169746564223a38352c22756e74696c223a313739383933363830343530362c2274746c223a35303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830353530377d', 1798936804428300, '2027-02-02 00:40:04.509272+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:watched:3', '\x7b226c65617365686f6c64223a22776174636865642f31222c226b657973223a5b5b2262726f6b656e222c313739383933363830323430335d2c5b22717565756564222c313739383933363830343531315d5d2c2263726f776465645f756e74696c223a302c2270616964223a313739383933363830353531317d', 1798936804428308, '2027-02-02 00:40:04.513741+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:held', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a313635383535343831313430322c2266656e6365223a313739383933363830363632343030312c226f776e6572223a227772697465723a3133333734222c226e6f7465223a226e696768746c79222c22626567616e223a313739383933363830363634322c22776169746564223a34342c22756e74696c223a313739383933363830363634322c2274746c223a35303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739383933363830373634337d', 1798936806624009, '2027-02-02 00:40:06.644453+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:watched:0', '\x7b226c65617365686f6c64223a22776174636865642f31222c226b657973223a5b5b2268656c64222c313739383933363830363634365d5d2c2263726f776465645f756e74696c223a302c2270616964223a313739383933363830373634367d', 1798936806624017, '2027-02-02 00:40:06.64722+00', '2027-02-08 12:00:00+00');


--
-- Data for Name: sessions; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.sessions VALUES ('fd2e1976-e53c-0827-1764-234bd95e20fc', 'writer:13091', 'leasehold_149aa73ab4914856fd53bb98124ea71a', '00:00:30', '2027-01-03 00:40:32.37645+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.sessions VALUES ('7e7950bd-48eb-72b1-ef88-2a57d6b3c8c5', 'a freeze by user 0 at writer:13349', 'leasehold_4ab9d02f2026842a774d8774d4060d3f', '8784:00:00', '2028-01-04 00:40:04.239615+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.sessions VALUES ('4738977f-4bdb-ab51-dd2f-65a5ac87677e', 'writer:13356', 'leasehold_15d221dc45a1e8f9848d95df28a1827f', '00:00:50', '2027-01-03 00:40:54.494737+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.sessions VALUES ('25c6cde9-7c5d-cd47-3126-abab1e1881e8', '127.0.0.1', 'leasehold_d198eddff9426513761ba0b9a7b9d9e8', '00:00:50', '2027-01-03 00:40:24.55332+00', false, '2027-01-03 00:40:00.070298+00', true);
INSERT INTO leasehold.sessions VALUES ('bebbf576-53d6-0545-932d-a72bec567ea0', 'writer:13374', 'leasehold_868d4e34d1e46f40f97c99f774a42619', '00:00:50', '2027-01-03 00:40:56.634658+00', false, '2027-01-03 00:40:00.070298+00', true);


--
-- Data for Name: state; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.state VALUES (true, 6, 1798936806623424, '00:00:30', '2027-01-03 00:40:00.071245+00', '7726374673636454036 00000001 127.0.0.1 45237 16401');


--
-- Name: fences; Type: SEQUENCE SET; Schema: leasehold; Owner: -
--

SELECT pg_catalog.setval('leasehold.fences', 593, true);


--
-- Name: claims claims_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.claims
    ADD CONSTRAINT claims_pkey PRIMARY KEY (session, id);


--
-- Name: ended ended_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.ended
    ADD CONSTRAINT ended_pkey PRIMARY KEY (id);


--
-- Name: kept_claims kept_claims_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.kept_claims
    ADD CONSTRAINT kept_claims_pkey PRIMARY KEY (session, id);


--
-- Name: kept_sessions kept_sessions_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.kept_sessions
    ADD CONSTRAINT kept_sessions_pkey PRIMARY KEY (id);


--
-- Name: life_began life_began_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.life_began
    ADD CONSTRAINT life_began_pkey PRIMARY KEY (one);


--
-- Name: life life_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.life
    ADD CONSTRAINT life_pkey PRIMARY KEY (one);


--
-- Name: locks locks_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.locks
    ADD CONSTRAINT locks_pkey PRIMARY KEY (id);


--
-- Name: records records_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.records
    ADD CONSTRAINT records_pkey PRIMARY KEY (key);


--
-- Name: sessions sessions_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);


--
-- Name: state state_pkey; Type: CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.state
    ADD CONSTRAINT state_pkey PRIMARY KEY (one);


--
-- Name: claims_line; Type: INDEX; Schema: leasehold; Owner: -
--

CREATE UNIQUE INDEX claims_line ON leasehold.claims USING btree (key, ticket);


--
-- Name: claims_lock; Type: INDEX; Schema: leasehold; Owner: -
--

CREATE INDEX claims_lock ON leasehold.claims USING btree (leasehold.lock_of(key));


--
-- Name: records_sweep; Type: INDEX; Schema: leasehold; Owner: -
--

CREATE INDEX records_sweep ON leasehold.records USING btree (sweep_at);


--
-- Name: kept_claims kept_claims_session_fkey; Type: FK CONSTRAINT; Schema: leasehold; Owner: -
--

ALTER TABLE ONLY leasehold.kept_claims
    ADD CONSTRAINT kept_claims_session_fkey FOREIGN KEY (session) REFERENCES leasehold.kept_sessions(id) ON DELETE CASCADE;


--
-- PostgreSQL database dump complete
--


