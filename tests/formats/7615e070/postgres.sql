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
    -- An error releases the locks taken in this block.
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
        -- A release may have seen the ear but not committed yet.
        BEGIN
            PERFORM FROM leasehold.locks WHERE id = leasehold.lock_of(the_key) FOR SHARE;
        EXCEPTION WHEN lock_not_available THEN
            -- The error rolls back lh.bell, so nothing else would unlock a new bell.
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
    -- The row lock serializes callers, so the next one sees the life that this one starts.
    SELECT longest INTO pause FROM leasehold.state FOR UPDATE;
    IF NOT FOUND THEN
        -- The table is new or was emptied. If no token was ever drawn, there was never a hold.
        -- Otherwise there may be holds of up to a minute.
        INSERT INTO leasehold.state (version, fence_base, longest)
            SELECT 6, 0, CASE WHEN is_called THEN interval '1 minute' ELSE interval '0' END
            FROM leasehold.fences ON CONFLICT (one) DO NOTHING;
        PERFORM leasehold.raise_fences();
        SELECT longest INTO pause FROM leasehold.state FOR UPDATE;
    END IF;
    from_then := clock_timestamp() + pause;
    IF leasehold.life_grants_from() IS NOT NULL THEN
        -- The quarantine can only end this late if the clock was set back. The remaining time is
        -- then unknown, so restart it.
        UPDATE leasehold.life SET born = txid_current() & 4294967295, grants_from = from_then
            WHERE grants_from > from_then;
        RETURN;
    END IF;
    -- The lost leases have been expiring since the crash, even with no client connected.
    from_then := greatest(least(from_then, leasehold.recovered() + pause), from_then - pause);
    PERFORM leasehold.note_beginning();
    -- Any rows here are from an earlier life.
    DELETE FROM leasehold.life;
    DELETE FROM leasehold.sessions;
    DELETE FROM leasehold.claims;
    DELETE FROM leasehold.ended;
    DELETE FROM leasehold.locks;
    -- A crash may roll back the sequence, so new tokens start at the end of the quarantine. In case
    -- the clock was set back, they also exceed the old tokens by its length.
    micros := extract(epoch FROM from_then) * 1000000;
    SELECT last_value INTO counted FROM leasehold.fences;
    UPDATE leasehold.state SET fence_base =
        greatest(fence_base + (extract(epoch FROM pause) * 1000000)::bigint, micros - counted);
    DELETE FROM leasehold.kept_sessions WHERE dead OR expires <= clock_timestamp();
    INSERT INTO leasehold.sessions (id, owner, channel, ttl, expires, grants_from, kept)
        SELECT id, owner, channel, ttl, expires, from_then, true FROM leasehold.kept_sessions;
    INSERT INTO leasehold.claims SELECT * FROM leasehold.kept_claims;
    -- Vacant rows let the first claims take the fast path (enter.sql).
    INSERT INTO leasehold.locks (id, vacant) SELECT n, n >= 0 AND NOT EXISTS
        (SELECT FROM leasehold.claims WHERE leasehold.lock_of(key) = n)
        FROM generate_series(-1, 4095) n;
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
    -- Delete individually, so that each claim is found by index. With an array and no statistics,
    -- PostgreSQL reads all claims in the session each time.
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
    -- A crash may revive a session with no holds, because it blocks nobody.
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
    added leasehold.claims;
    -- Assigning a result is cheaper than PERFORM, which runs a query.
    unused text;
BEGIN
    -- Connections without a pooler already have the settings from ready().
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        unused := leasehold.ready();
    END IF;
    -- Inlines leasehold.take for a row that stores no hold.
    UPDATE leasehold.locks SET vacant = false, session = NULL
        WHERE id = leasehold.lock_of(the_key) AND (vacant OR session IS NULL) AND how <> 'stay'
            AND NOT EXISTS (SELECT FROM leasehold.claims WHERE key = the_key COLLATE "C");
    IF FOUND THEN
        -- Read the clock after locking, which may have blocked.
        at := clock_timestamp();
        INSERT INTO leasehold.claims AS c SELECT
                the_session, the_claim, the_key, extract(epoch FROM at) * 1000000, the_units,
                the_limit, the_note, at,
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state), at, s.kept
            FROM leasehold.sessions s
            WHERE s.id = the_session AND NOT s.dead AND s.expires > at AND s.grants_from <= at
                AND NOT EXISTS (SELECT FROM leasehold.claims WHERE key = the_key COLLATE "C")
            RETURNING c.* INTO added;
        IF FOUND THEN
            IF added.kept THEN
                -- Inlines leasehold.keep for a claim that has no copy yet.
                unused := leasehold.durable();
                INSERT INTO leasehold.kept_claims SELECT added.* FROM leasehold.kept_sessions
                    WHERE id = the_session FOR KEY SHARE;
            END IF;
            held := added.fence;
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
    -- Lock all keys first, because each enter() may call leasehold.condemn, whose lock must be
    -- taken after the keys.
    PERFORM leasehold.lock_keys(the_keys);
    -- OFFSET 0 avoids reading all claims in the session (see leasehold.renew).
    known := ARRAY(SELECT r.id FROM unnest(the_claims) AS r(id) WHERE EXISTS (
        SELECT FROM leasehold.claims c WHERE c.session = the_session AND c.id = r.id OFFSET 0));
    FOR n IN 1 .. cardinality(the_claims) LOOP
        SELECT e.outcome, e.held, e.rank, e.holder, e.pause, e.key_limit
            INTO outcome, fresh, rank, holder, pause, key_limit
            FROM leasehold.enter(the_session, the_claims[n], the_keys[n], the_units[n],
                the_limits[n], the_notes[n], 'try') e;
        IF outcome <> 'held' THEN
            -- Nothing is queued behind the new grants, because their keys stayed locked.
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
    -- Indexes of the claims with a locked key, a durable session, and a new session.
    locked bigint[];
    lasting bigint[];
    sole bigint[];
    from_then timestamptz;
    at timestamptz;
BEGIN
    PERFORM leasehold.ready();
    served := '{}';
    -- Do not lock a key that is in use, because its queue would stall during the flush.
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
    -- A non-durable hold goes into the lock row, as in enter.sql. The row must have no other
    -- claims, because the release marks it vacant.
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
    -- Check each session once, and lock it before its claims, as in leasehold.keep.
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
        -- This fails if a session has a tombstone. The claims are then retried individually.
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
    -- One in 64 new sessions runs a cleanup, which deletes up to 128 sessions.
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
    -- Every new session needs the leasehold.state row, which leasehold.raise_fences locks until
    -- commit. All steps that may block therefore come first.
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
    -- Each cleanup can delete more than eight expired sessions.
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
    -- Every claim behind a mutex has to wait.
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
        -- The release will not use the connection that is reserved for long waits.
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
    -- Grant first, because this checks both claims. The grant and release commit together. For
    -- `|| ''`, see leasehold.must_wait.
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
        -- Convert the bell to a transaction-level lock, so that the commit releases it.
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
        -- The queue is moving fast. More messages in this commit wake no additional backends.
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
    -- Holders come first in the queue, so this checks all of their sessions.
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
    -- A cursor, as in leasehold.settle. With LIMIT, the server may sort the whole queue.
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
        -- Read the clock after locking, which may have blocked.
        at := clock_timestamp();
        -- Tickets are never reused for a key. While an old snapshot is open, deleted rows stay in
        -- the index, and every search for a reused ticket would have to skip them.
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
            -- The claim no longer exists. If it rejoined, nobody would release it.
            outcome := 'gone';
            RETURN;
        ELSE
            -- Incompatible claims are never queued, so checking the first claims is enough. Equal
            -- limits are compatible, as are a mutex (1) and readers or writers (4294967295).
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
        -- `fits` is NULL if the claim is already queued.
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
    -- Waiters poll repeatedly, so stop counting at 1,000.
    OPEN ahead;
    MOVE FORWARD 1000 FROM ahead;
    GET DIAGNOSTICS rank = ROW_COUNT;
    CLOSE ahead;
    -- After leasehold.settle, the first claim is a live holder. During a quarantine it may be a
    -- waiter, or the holders may leave room, in which case only `pause` blocks this claim.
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
    -- A claim may be granted while its session is being closed, and then ends with it. Lock the
    -- session before its claims, as in leasehold.close.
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
    -- The number and list in `[FIRST | ANY] number (list)`. The number defaults to 1.
    parts text[];
    names text[];
BEGIN
    IF wanted = '' OR current_setting('max_wal_senders') = '0' THEN
        RETURN false;
    END IF;
    parts := regexp_match(wanted, '^[^"(0-9]*([0-9]+)[[:space:]]*[(](.*)[)][[:space:]]*$');
    names := ARRAY(SELECT coalesce(replace(m[1], '""', '"'), m[2]) FROM regexp_matches(
        coalesce(parts[2], wanted), '"((?:[^"]|"")*)"|([^[:space:],"]+)', 'g') m);
    -- Most roles can only see the name of a standby. The other columns are NULL.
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
    -- As in leasehold.enter.
    unused text;
BEGIN
    -- Connections without a pooler already have the settings from ready().
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        unused := leasehold.ready();
    END IF;
    unused := leasehold.take(leasehold.lock_of(the_key));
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
        -- Inlines leasehold.keep for a deleted claim.
        unused := leasehold.durable();
        DELETE FROM leasehold.kept_claims WHERE session = the_session AND id = the_claim
            AND EXISTS (SELECT FROM leasehold.kept_sessions WHERE id = the_session FOR KEY SHARE);
    ELSIF lasting THEN
        -- A local flush is enough for a waiter. A crash could only revive it on a service that logs
        -- this table.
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
    -- The session had expired, so the hold was already lost, even if nobody noticed.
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
    -- Indexes of the claims that may be holders in a queue.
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
        -- Holders come first in a queue, so there are no waiters if the last claim holds.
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
        -- Delete up to four expired records per new one on average, as in leasehold.write.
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
    -- A queued claim is either the first waiter or behind it.
    IF taken > the_limit OR (how = 'try' AND taken + the_units > the_limit) THEN
        -- `|| ''` prevents use of the key index. If the server expects a queue of one, it may
        -- otherwise scan the whole queue for this id.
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
    -- Some services create logged tables even if UNLOGGED is requested. A crash does not empty
    -- those, so it would go unnoticed.
    IF leasehold.service() IS NOT NULL OR EXISTS (SELECT FROM pg_class
        WHERE oid = 'leasehold.life'::regclass AND relpersistence <> 'u')
    THEN
        lasting := true;
        -- Version 1 clients opened non-durable sessions here. Once those are gone, a crash needs no
        -- quarantine.
        UPDATE leasehold.state SET longest = '0' WHERE longest > '0'
            AND leasehold.life_grants_from() <= clock_timestamp()
            AND NOT EXISTS (SELECT FROM leasehold.sessions
                WHERE NOT kept AND expires > clock_timestamp());
    END IF;
    lasting := lasting OR span > interval '1 minute';
    IF NOT lasting THEN
        -- This must be on disk before the first lease of that length is granted.
        UPDATE leasehold.state SET longest = span WHERE longest < span;
        IF FOUND THEN
            PERFORM leasehold.durable();
        END IF;
    END IF;
    PERFORM leasehold.add_session(the_session, the_ttl, the_owner, the_channel, lasting);
    IF lasting THEN
        -- No need to wait for a standby. The commit of the first hold waits, and a standby that has
        -- that commit also has all earlier ones.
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
    -- Read the clock last, so that it is not earlier than the time that the last writer saw.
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
    -- These functions are revision 7. A client reads this line, and replaces earlier functions.
    --
    -- In other isolation levels the whole transaction has one snapshot. This snapshot would be
    -- older than the wait for the lock of the key, and would miss the claims that were granted
    -- meanwhile.
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION USING ERRCODE = '25001', MESSAGE =
            'the isolation level must be READ COMMITTED: reset default_transaction_isolation';
    END IF;
    -- After a switchover, a connection may remain on the old primary, and a pooler may route to a
    -- standby. Even reads must fail there, so that the client finds the new primary.
    IF current_setting('transaction_read_only') = 'on' THEN
        RAISE EXCEPTION USING ERRCODE = '25006', MESSAGE = 'the server is read-only';
    END IF;
    -- ALTER DATABASE and ALTER ROLE only affect new connections, which then move to another server,
    -- so open ones must stop too. The most specific setting applies, unless the client overrides
    -- it. The first query is a much cheaper precheck.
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
    -- A backend behind a pooler lacks our settings, so apply them to this transaction.
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        -- Only set them once per transaction, so that a later call does not undo leasehold.durable.
        IF current_setting('lock_timeout') <> '200ms' THEN
            PERFORM set_config('lock_timeout', '200ms', true);
            PERFORM set_config('synchronous_commit', 'off', true);
        END IF;
        -- A pooler keeps client connections open through a server crash, so this may be the first
        -- request of a new life, which has to restore the durable sessions.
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
        -- Delete by ctid. With `id IN` and no statistics, PostgreSQL compares each of these with
        -- every claim in the session, which takes seconds for thousands.
        DELETE FROM leasehold.claims WHERE ctid = ANY (ARRAY(
            SELECT ctid FROM leasehold.claims WHERE session = lapsed LIMIT 4096
                FOR UPDATE SKIP LOCKED));
        DELETE FROM leasehold.kept_sessions WHERE id IN
            (SELECT id FROM leasehold.kept_sessions WHERE id = lapsed FOR UPDATE SKIP LOCKED);
        DELETE FROM leasehold.sessions WHERE id = lapsed
            AND NOT EXISTS (SELECT FROM leasehold.claims WHERE session = lapsed)
            AND NOT EXISTS (SELECT FROM leasehold.kept_sessions WHERE id = lapsed);
    END LOOP;
    -- OFFSET 0 avoids reading all sessions (see leasehold.renew).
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
    -- Tickets follow token order, ahead of all claims that arrived after the crash.
    INSERT INTO leasehold.claims
        SELECT the_session, c.id, c.key, c.fence - 4611686018427387904, c.units, c.key_limit, c.note, at,
            c.fence, at, false
        FROM unnest(the_claims, the_keys, the_units, the_limits, the_notes, the_fences)
            AS c(id, key, units, key_limit, note, fence)
        WHERE NOT EXISTS (SELECT FROM leasehold.ended e WHERE e.id = c.id)
        ON CONFLICT DO NOTHING;
    -- If two holds conflict, the earlier one ended before the later one began. It is only here
    -- because its owner restored it without knowing that, or because the data on disk is stale. The
    -- later hold therefore wins, whichever was restored first.
    --
    -- All other holds are kept, even above the limit, because there is no way to tell which ones
    -- ended. leasehold.settle grants nothing new until there is room.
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
    -- An uncontended hold is in its lock row, and another transaction may move it into the queue at
    -- any time, so one query checks both.
    --
    -- OFFSET 0 keeps the subqueries separate, so that each hold is found by index. Without it and
    -- without statistics, PostgreSQL compares every pair of holds, which takes seconds for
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
    -- Each draw after the first adds eight numbers.
    draws bigint := many / 8 + 2;
    highest bigint;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.lock_key(the_key);
    IF NOT leasehold.holds(the_session, the_claim, the_key) THEN
        RETURN;
    END IF;
    -- If no quarantine follows a crash, tokens continue from the last one on disk. This commit must
    -- therefore be flushed, which keep() forces by writing to a logged table.
    IF EXISTS (SELECT FROM leasehold.claims WHERE session = the_session AND id = the_claim AND kept)
    THEN
        PERFORM leasehold.keep(the_session, the_claim);
    END IF;
    -- After data loss, tokens continue from the clock, so they must not run far ahead of it,
    -- however many keys reserve them at once. 100 ms is harmless.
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
    -- A cursor gets the plan that returns the first rows fastest. Otherwise the server may read and
    -- sort the whole queue.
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
        -- A session with no row in leasehold.sessions was closed.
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
            -- When this lease expires, a smaller claim may fit, and nothing will notify it.
            full_up := true;
            lapse := least(lapse, c.expires);
            EXIT;
        END IF;
        -- If there are no holders, this is the limit of the first waiter.
        lowest := least(lowest, c.key_limit);
        IF c.fence IS NULL AND c.grants_from > clock_timestamp() THEN
            -- During the quarantine, another client may have a hold that the server lost.
            full_up := true;
            lapse := least(lapse, c.grants_from);
            EXIT;
        END IF;
        IF c.fence IS NULL AND c.kept AND c.id IS DISTINCT FROM me AND leasehold.lacks_standby()
        THEN
            -- This grant would fail in leasehold.durable, and abort the request of another claim.
            -- The waiting client retries on its own.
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
    -- Only one transaction at a time may change other sessions, as in leasehold.condemn.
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
        -- Drop a hold whose session is gone, because nothing would remove it from the queue.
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
    -- Most requests are rejected, so the first read takes no lock. leasehold.write locks the key
    -- and only writes if the version is unchanged. Otherwise the next iteration rereads under that
    -- lock.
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
            -- Treat a backward jump of more than a second as a clock reset.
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
        -- Keep the record past the time when the debt is paid off, in case the clocks drift.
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
    -- Round to a quarter of the retention, so that frequent writes rarely change sweep_at.
    coarse bigint := greatest(60000000, keep / 4);
    at timestamptz;
    last record;
    is_new boolean;
    until timestamptz;
BEGIN
    PERFORM leasehold.ready();
    PERFORM leasehold.durable();
    PERFORM leasehold.lock_key(the_key);
    -- Read the clock and the record after locking, to see the latest write.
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
        -- Each new record deletes up to four expired ones, which bounds the table size.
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
WITH (fillfactor='70', autovacuum_vacuum_scale_factor='0.0', autovacuum_vacuum_threshold='1000', autovacuum_analyze_scale_factor='0.0', autovacuum_analyze_threshold='5000', autovacuum_vacuum_cost_delay='0', autovacuum_vacuum_insert_scale_factor='0.0', autovacuum_vacuum_insert_threshold='10000');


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

INSERT INTO leasehold.claims VALUES ('141f2802-f6cb-76a6-5630-9a31f88a38d0', '9f18e23c-9f60-1783-64d7-b7b3d49b1557', 'long/mutex', 1799152561292505, 1, 1, 'backup', '2027-01-05 12:36:01.292505+00', 1799152561278830, '2027-01-05 12:36:01.292505+00', true);
INSERT INTO leasehold.claims VALUES ('80657830-4974-af2e-0faf-c581d62cbade', '21e2bc58-7032-1ede-fb81-0eca4fb85a07', 'long/shared', 1799152561363088, 1, 4294967295, 'backup', '2027-01-05 12:36:01.363088+00', 1799152561278854, '2027-01-05 12:36:01.363088+00', true);
INSERT INTO leasehold.claims VALUES ('d37f8745-e82d-30db-9e54-d53cf2c6fbbd', '182e1516-35f8-1a4f-6fd1-665bac0ec272', 'long/slots', 1799152561439614, 2, 3, 'backup', '2027-01-05 12:36:01.439614+00', 1799152561428910, '2027-01-05 12:36:01.439614+00', true);
INSERT INTO leasehold.claims VALUES ('d26ee0a4-fffa-d1d6-70ac-2ca77aa748bf', '92909fdb-8f9a-c844-1c77-cfba57051522', 'long/frozen', 1799152561553481, 1, 1, 'backup', '2027-01-05 12:36:01.553481+00', 1799152561542139, '2027-01-05 12:36:01.553481+00', true);
INSERT INTO leasehold.claims VALUES ('d658775a-100e-658d-339a-d0aa7acd0237', 'f12b19e1-8ebc-2b49-b13a-0c64da921485', 'long/frozen', 1799152561705706, 1, 1, 'frozen: holidays', '2027-01-05 12:36:01.705706+00', NULL, NULL, true);
INSERT INTO leasehold.claims VALUES ('44961148-2700-aee8-06a2-f1d2483f9876', 'e091b03d-ac8c-cc36-0359-ae26423a74f8', 'frozen', 1799152567893707, 1, 1, 'frozen: audit', '2027-01-05 12:36:07.893707+00', 1799152567871909, '2027-01-05 12:36:07.893707+00', true);
INSERT INTO leasehold.claims VALUES ('c2abc779-b6c3-9154-c59b-92a65b42288f', 'a324200f-1954-3d79-cf5f-a018c143c9be', 'queued', 1799152568044902, 1, 1, 'acquire for process 14509', '2027-01-05 12:36:08.044902+00', 1799152568021075, '2027-01-05 12:36:08.044902+00', true);
INSERT INTO leasehold.claims VALUES ('b66268dc-eeee-e000-abfb-d68a71a44222', 'b36812c2-487b-f55e-f790-24ed26c46c64', 'queued', 1799152568104570, 1, 1, '', '2027-01-05 12:36:08.10457+00', NULL, NULL, true);
INSERT INTO leasehold.claims VALUES ('1ffe796d-ff49-9af4-acf9-e568edc40524', '8e04e562-1135-ad96-4c63-cc638bd6e2d5', 'held', 1799152570224370, 1, 1, 'nightly', '2027-01-05 12:36:10.22437+00', 1799152570196843, '2027-01-05 12:36:10.22437+00', true);


--
-- Data for Name: ended; Type: TABLE DATA; Schema: leasehold; Owner: -
--



--
-- Data for Name: kept_claims; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.kept_claims VALUES ('141f2802-f6cb-76a6-5630-9a31f88a38d0', '9f18e23c-9f60-1783-64d7-b7b3d49b1557', 'long/mutex', 1799152561292505, 1, 1, 'backup', '2027-01-05 12:36:01.292505+00', 1799152561278830, '2027-01-05 12:36:01.292505+00', true);
INSERT INTO leasehold.kept_claims VALUES ('80657830-4974-af2e-0faf-c581d62cbade', '21e2bc58-7032-1ede-fb81-0eca4fb85a07', 'long/shared', 1799152561363088, 1, 4294967295, 'backup', '2027-01-05 12:36:01.363088+00', 1799152561278854, '2027-01-05 12:36:01.363088+00', true);
INSERT INTO leasehold.kept_claims VALUES ('d37f8745-e82d-30db-9e54-d53cf2c6fbbd', '182e1516-35f8-1a4f-6fd1-665bac0ec272', 'long/slots', 1799152561439614, 2, 3, 'backup', '2027-01-05 12:36:01.439614+00', 1799152561428910, '2027-01-05 12:36:01.439614+00', true);
INSERT INTO leasehold.kept_claims VALUES ('d26ee0a4-fffa-d1d6-70ac-2ca77aa748bf', '92909fdb-8f9a-c844-1c77-cfba57051522', 'long/frozen', 1799152561553481, 1, 1, 'backup', '2027-01-05 12:36:01.553481+00', 1799152561542139, '2027-01-05 12:36:01.553481+00', true);
INSERT INTO leasehold.kept_claims VALUES ('44961148-2700-aee8-06a2-f1d2483f9876', 'e091b03d-ac8c-cc36-0359-ae26423a74f8', 'frozen', 1799152567893707, 1, 1, 'frozen: audit', '2027-01-05 12:36:07.893707+00', 1799152567871909, '2027-01-05 12:36:07.893707+00', true);
INSERT INTO leasehold.kept_claims VALUES ('c2abc779-b6c3-9154-c59b-92a65b42288f', 'a324200f-1954-3d79-cf5f-a018c143c9be', 'queued', 1799152568044902, 1, 1, 'acquire for process 14509', '2027-01-05 12:36:08.044902+00', 1799152568021075, '2027-01-05 12:36:08.044902+00', true);
INSERT INTO leasehold.kept_claims VALUES ('1ffe796d-ff49-9af4-acf9-e568edc40524', '8e04e562-1135-ad96-4c63-cc638bd6e2d5', 'held', 1799152570224370, 1, 1, 'nightly', '2027-01-05 12:36:10.22437+00', 1799152570196843, '2027-01-05 12:36:10.22437+00', true);


--
-- Data for Name: kept_sessions; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.kept_sessions VALUES ('141f2802-f6cb-76a6-5630-9a31f88a38d0', 'writer:16483', 'leasehold_0320ab37d6313b447e3f24e85bda7c25', '24:00:00', '2027-01-06 12:36:01.287997+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('80657830-4974-af2e-0faf-c581d62cbade', 'writer:16496', 'leasehold_91ffe37b9527cb5baebdfabea6e28b3c', '24:00:00', '2027-01-06 12:36:01.359548+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('d37f8745-e82d-30db-9e54-d53cf2c6fbbd', 'writer:16505', 'leasehold_e9f515b21b33ff19a4e98f9b8cfb08e0', '24:00:00', '2027-01-06 12:36:01.436749+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('d26ee0a4-fffa-d1d6-70ac-2ca77aa748bf', 'writer:16516', 'leasehold_bd166e3df9ba9711bcd4aa022dbbd2ee', '24:00:00', '2027-01-06 12:36:01.547223+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('d658775a-100e-658d-339a-d0aa7acd0237', 'a freeze by user 0 at writer:16533', 'leasehold_8345561ca34b2694111af9f51ac5ab18', '240:00:00', '2027-01-15 12:36:01.697182+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('c53678f0-1502-ad59-698f-d2c22823c213', 'a freeze by user 0 at writer:16602', 'leasehold_551e82bbb6a521d8fca543a7a1af2d45', '8784:00:00', '2028-01-06 12:36:02.155564+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('dc215484-9151-c243-abfc-cf3fa827a541', 'writer:17030', 'leasehold_0d0b1398213307d0340e227a4f04b14e', '00:00:30', '2027-01-05 12:36:36.111874+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('44961148-2700-aee8-06a2-f1d2483f9876', 'a freeze by user 0 at writer:17195', 'leasehold_0bddb5679043fd0ec665dbd30210e5e8', '8784:00:00', '2028-01-06 12:36:07.891236+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('c2abc779-b6c3-9154-c59b-92a65b42288f', 'writer:17212', 'leasehold_df5206275e51852e479dd17197c5319e', '00:00:50', '2027-01-05 12:36:58.039056+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('b66268dc-eeee-e000-abfb-d68a71a44222', '127.0.0.1', 'leasehold_2f9d9b23ed6f54e8133b6bb72b7efc8b', '00:00:50', '2027-01-05 12:36:28.112155+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.kept_sessions VALUES ('1ffe796d-ff49-9af4-acf9-e568edc40524', 'writer:17277', 'leasehold_8729f7c7267811f27c5a89668b9cf780', '00:00:50', '2027-01-05 12:37:00.211427+00', false, '2027-01-05 12:36:00.926724+00', true);


--
-- Data for Name: life; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.life VALUES (true, 727, '2027-01-05 12:36:00.926724+00');


--
-- Data for Name: life_began; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.life_began VALUES (true, '2027-01-05 12:36:00.92723+00', false);


--
-- Data for Name: locks; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.locks VALUES (-1, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (0, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (5, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (6, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (7, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (8, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (9, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (10, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (11, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (12, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (13, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (14, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (15, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (16, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (17, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (18, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (19, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (20, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (21, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (22, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (23, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (24, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (25, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (26, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (27, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (28, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (29, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (30, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (31, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (32, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (33, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (34, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (35, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (36, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (37, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (38, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (39, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (40, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (41, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (42, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (43, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (44, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (45, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (46, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (47, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (48, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (49, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (50, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (51, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (52, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (53, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (54, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (55, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (56, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (57, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (58, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (59, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (60, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (61, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (62, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (63, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (64, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (65, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (66, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (67, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (68, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (69, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (70, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (71, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (72, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (73, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (74, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (75, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (76, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (77, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (78, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (79, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (80, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (81, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (82, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (83, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (84, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (85, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (86, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (87, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (88, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (89, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (90, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (91, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (92, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (93, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (94, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (95, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (96, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (97, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (98, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (99, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (100, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (101, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (102, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (103, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (104, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (105, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (106, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (107, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (108, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (109, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (110, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (111, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (112, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (113, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (114, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (115, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (116, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (117, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (118, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (119, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (120, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (121, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (122, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (123, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (124, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (125, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (126, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (127, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (128, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (129, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (130, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (131, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (132, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (133, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (134, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (135, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (136, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (137, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (138, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (139, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (140, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (141, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (142, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (143, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (144, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (145, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (146, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (147, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (148, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (149, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (150, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (151, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (152, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (153, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (154, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (155, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (156, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (157, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (158, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (159, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (160, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (161, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (162, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (163, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (164, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (165, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (166, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (167, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (168, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (169, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (170, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (171, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (172, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (173, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (174, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (175, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (176, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (177, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (178, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (179, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (180, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (181, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (182, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (183, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (184, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (185, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (186, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (187, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (188, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (189, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (190, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (191, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (192, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (193, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (194, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (195, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (196, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (197, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (198, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (199, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (200, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (201, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (202, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (203, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (204, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (205, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (206, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (207, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (208, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (209, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (210, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (211, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (212, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (213, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (214, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (215, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (216, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (217, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (218, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (219, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (221, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (222, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (223, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (224, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (225, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (226, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (227, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (228, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (220, false, NULL, '84f2f43e-d500-b878-b022-b9229c1b860c', 'job/failed', 1, 1, '', '2027-01-05 12:36:04.275129+00', 1799152564237090);
INSERT INTO leasehold.locks VALUES (229, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (230, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (231, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (232, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (233, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (234, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (235, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (236, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (237, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (238, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (239, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (240, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (241, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (242, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (243, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (244, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (245, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (246, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (247, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (248, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (249, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (250, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (251, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (252, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (253, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (254, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (255, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (256, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (257, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (258, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (259, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (261, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (262, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (263, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (264, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (265, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (266, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (267, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (268, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (269, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (270, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (271, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (272, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (273, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (274, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (260, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (275, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (276, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (277, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (278, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (279, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (280, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (281, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (282, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (283, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (284, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (285, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (286, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (287, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (288, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (289, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (290, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (291, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (292, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (293, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (294, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (295, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (296, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (297, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (298, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (299, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (300, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (301, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (302, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (303, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (304, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (305, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (306, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (307, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (308, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (309, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (310, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (311, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (312, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (313, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (314, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (315, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (316, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (317, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (318, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (319, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (320, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (321, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (322, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (323, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (324, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (325, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (326, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (327, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (328, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (329, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (330, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (331, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (332, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (333, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (334, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (335, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (336, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (337, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (338, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (339, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (340, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (341, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (342, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (343, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (344, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (345, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (346, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (347, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (348, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (349, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (350, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (351, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (352, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (353, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (354, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (355, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (356, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (358, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (359, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (360, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (361, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (362, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (363, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (364, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (365, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (366, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (357, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (367, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (368, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (369, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (370, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (371, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (372, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (373, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (374, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (375, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (376, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (377, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (378, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (379, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (380, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (381, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (382, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (383, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (384, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (385, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (386, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (387, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (388, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (389, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (390, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (391, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (392, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (393, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (394, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (395, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (396, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (397, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (398, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (399, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (400, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (401, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (402, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (403, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (404, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (405, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (406, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (407, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (408, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (409, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (410, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (411, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (412, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (413, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (414, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (415, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (416, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (417, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (418, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (419, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (420, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (421, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (422, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (423, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (424, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (425, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (426, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (427, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (428, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (429, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (430, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (431, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (432, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (433, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (434, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (435, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (436, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (437, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (438, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (439, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (440, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (441, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (442, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (443, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (444, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (445, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (446, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (447, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (448, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (449, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (450, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (451, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (452, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (453, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (454, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (455, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (456, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (457, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (458, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (459, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (460, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (461, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (462, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (463, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (464, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (465, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (466, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (467, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (468, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (469, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (470, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (471, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (472, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (473, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (474, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (475, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (476, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (477, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (478, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (479, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (480, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (481, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (482, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (483, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (484, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (485, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (486, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (487, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (488, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (489, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (490, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (491, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (492, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (493, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (494, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (495, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (496, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (497, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (498, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (499, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (500, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (501, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (502, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (503, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (504, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (505, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (506, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (507, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (508, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (509, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (510, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (511, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (512, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (513, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (514, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (515, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (516, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (517, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (518, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (519, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (520, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (521, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (522, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (523, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (524, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (525, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (526, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (527, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (528, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (529, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (530, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (531, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (532, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (533, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (534, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (535, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (536, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (537, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (538, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (539, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (540, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (541, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (542, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (543, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (544, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (545, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (547, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (548, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (549, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (550, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (546, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (551, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (552, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (553, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (554, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (555, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (556, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (557, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (558, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (559, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (560, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (561, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (562, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (563, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (564, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (565, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (566, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (567, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (568, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (569, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (570, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (571, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (572, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (573, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (574, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (575, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (576, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (577, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (578, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (579, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (580, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (581, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (582, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (583, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (584, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (585, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (586, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (587, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (588, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (589, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (590, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (591, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (592, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (593, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (594, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (595, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (596, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (598, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (599, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (600, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (601, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (602, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (603, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (604, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (605, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (606, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (607, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (608, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (609, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (610, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (611, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (612, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (613, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (614, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (615, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (616, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (617, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (618, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (619, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (620, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (621, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (622, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (623, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (624, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (625, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (626, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (627, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (628, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (629, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (630, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (631, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (632, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (633, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (634, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (635, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (636, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (637, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (638, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (640, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (641, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (642, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (639, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (597, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (643, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (644, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (645, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (646, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (647, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (648, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (649, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (650, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (651, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (652, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (653, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (654, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (655, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (656, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (657, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (658, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (659, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (660, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (661, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (662, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (663, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (664, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (665, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (666, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (667, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (668, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (669, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (670, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (671, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (673, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (674, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (675, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (676, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (677, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (678, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (679, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (680, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (681, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (682, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (683, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (684, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (685, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (686, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (687, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (688, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (672, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (689, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (690, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (691, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (692, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (693, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (694, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (695, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (696, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (697, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (698, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (699, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (700, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (701, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (702, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (703, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (704, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (705, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (706, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (707, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (708, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (709, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (710, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (711, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (712, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (713, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (714, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (715, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (716, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (717, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (718, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (719, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (720, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (721, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (722, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (723, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (724, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (725, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (726, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (727, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (728, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (729, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (730, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (731, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (732, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (733, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (734, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (735, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (736, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (737, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (738, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (739, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (740, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (741, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (742, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (743, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (744, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (745, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (746, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (747, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (748, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (749, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (750, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (752, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (753, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (754, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (755, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (756, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (757, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (758, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (759, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (760, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (761, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (762, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (763, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (764, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (765, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (766, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (768, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (769, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (770, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (771, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (772, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (773, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (774, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (775, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (776, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (777, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (778, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (779, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (780, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (767, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (751, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (781, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (782, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (783, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (784, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (785, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (786, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (787, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (788, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (789, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (790, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (791, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (792, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (793, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (794, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (795, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (796, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (797, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (798, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (799, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (800, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (801, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (802, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (803, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (804, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (805, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (806, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (807, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (808, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (809, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (810, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (811, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (812, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (813, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (814, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (815, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (816, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (817, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (818, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (819, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (820, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (821, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (822, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (823, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (824, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (825, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (826, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (827, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (828, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (829, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (830, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (831, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (832, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (833, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (834, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (835, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (836, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (837, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (838, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (839, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (840, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (841, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (842, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (843, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (844, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (845, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (846, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (847, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (848, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (849, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (850, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (851, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (852, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (853, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (854, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (855, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (856, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (857, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (858, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (859, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (860, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (861, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (862, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (863, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (864, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (865, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (866, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (867, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (868, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (869, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (870, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (871, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (872, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (873, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (874, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (875, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (876, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (877, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (878, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (879, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (880, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (881, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (882, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (883, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (884, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (885, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (886, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (887, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (888, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (889, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (890, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (891, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (892, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (893, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (894, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (895, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (896, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (897, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (898, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (899, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (900, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (901, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (902, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (903, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (904, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (905, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (906, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (907, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (908, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (909, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (910, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (911, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (912, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (913, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (914, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (915, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (916, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (917, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (918, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (919, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (920, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (921, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (922, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (923, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (924, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (925, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (926, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (927, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (928, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (929, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (930, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (931, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (932, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (933, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (934, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (935, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (936, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (937, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (938, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (939, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (940, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (941, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (942, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (943, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (944, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (945, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (946, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (947, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (948, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (949, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (951, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (952, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (953, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (954, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (955, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (956, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (957, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (958, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (959, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (960, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (961, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (962, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (963, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (964, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (950, true, NULL, 'edf50b53-96a5-df12-a338-b794bdc47ad1', 'ops/resumed', 1, 1, '', '2027-01-05 12:36:02.696391+00', 1799152562664246);
INSERT INTO leasehold.locks VALUES (965, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (966, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (967, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (968, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (969, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (970, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (971, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (972, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (973, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (974, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (975, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (976, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (977, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (978, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (979, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (980, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (981, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (982, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (983, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (984, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (985, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (986, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (987, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (988, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (989, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (990, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (991, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (992, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (993, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (995, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (996, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (997, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (998, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (999, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1000, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1001, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1002, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1003, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1004, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1005, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1006, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1007, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1008, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1009, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1010, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (994, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1011, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1012, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1013, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1014, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1015, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1016, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1017, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1018, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1019, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1020, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1021, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1022, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1023, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1024, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1025, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1026, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1027, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1028, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1029, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1030, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1031, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1032, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1033, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1034, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1035, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1036, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1037, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1038, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1039, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1040, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1041, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1042, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1043, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1044, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1045, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1046, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1047, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1048, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1049, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1050, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1051, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1052, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1053, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1054, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1055, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1056, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1057, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1058, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1059, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1060, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1061, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1062, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1063, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1064, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1065, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1067, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1068, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1069, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1070, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1071, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1072, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1073, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1074, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1075, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1076, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1077, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1078, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1079, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1080, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1082, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1083, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1084, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1085, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1086, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1087, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1088, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1089, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1090, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1091, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1092, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1093, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1094, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1095, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1096, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1097, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1098, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1099, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1100, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1101, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1102, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1081, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1066, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1103, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1104, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1105, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1106, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1107, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1108, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1109, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1110, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1111, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1112, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1113, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1114, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1115, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1116, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1117, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1118, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1119, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1120, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1121, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1122, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1123, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1124, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1125, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1126, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1127, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1128, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1129, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1130, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1131, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1132, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1133, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1134, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1135, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1136, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1137, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1138, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1139, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1140, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1141, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1142, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1143, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1144, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1145, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1146, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1147, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1148, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1149, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1150, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1151, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1152, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1153, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1154, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1155, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1156, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1157, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1158, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1159, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1160, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1161, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1162, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1163, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1164, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1165, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1166, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1167, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1168, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1169, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1170, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1171, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1172, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1173, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1174, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1175, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1176, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1177, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1178, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1179, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1180, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1181, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1182, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1183, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1184, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1185, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1186, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1187, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1188, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1189, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1190, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1191, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1192, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1193, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1194, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1195, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1196, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1197, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1198, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1199, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1200, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1201, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1202, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1203, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1204, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1205, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1206, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1207, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1208, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1209, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1210, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1211, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1212, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1213, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1214, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1215, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1216, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1217, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1218, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1219, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1220, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1221, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1222, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1223, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1224, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1225, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1226, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1227, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1228, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1229, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1230, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1231, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1232, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1233, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1234, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1235, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1236, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1237, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1238, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1239, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1240, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1241, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1242, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1243, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1244, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1245, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1246, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1247, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1248, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1249, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1250, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1251, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1252, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1253, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1254, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1255, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1256, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1257, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1258, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1259, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1260, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1261, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1262, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1263, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1265, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1266, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1267, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1268, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1269, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1270, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1271, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1272, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1273, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1274, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1275, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1276, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1277, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1278, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1279, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1280, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1281, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1282, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1283, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1284, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1285, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1286, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1264, false, NULL, '8ded4f58-908c-0127-0711-569b630334ed', 'ops/forgotten', 1, 1, '', '2027-01-05 12:36:03.241293+00', 1799152563208926);
INSERT INTO leasehold.locks VALUES (1287, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1288, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1289, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1290, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1291, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1292, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1293, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1294, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1295, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1296, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1297, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1298, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1299, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1300, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1301, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1302, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1303, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1304, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1305, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1306, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1307, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1308, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1309, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1310, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1311, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1312, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1313, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1314, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1315, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1316, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1317, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1318, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1319, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1320, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1321, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1322, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1323, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1324, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1325, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1326, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1327, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1328, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1329, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1330, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1331, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1332, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1333, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1334, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1335, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1336, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1337, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1338, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1339, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1340, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1341, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1342, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1343, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1344, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1345, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1346, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1347, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1348, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1349, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1350, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1351, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1352, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1353, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1354, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1355, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1356, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1357, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1358, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1359, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1361, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1362, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1363, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1364, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1365, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1366, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1367, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1368, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1369, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1370, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1371, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1372, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1373, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1374, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1375, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1376, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1377, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1378, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1360, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1379, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1380, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1381, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1382, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1383, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1384, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1385, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1386, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1387, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1388, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1389, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1390, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1391, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1392, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1393, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1394, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1395, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1396, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1397, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1398, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1399, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1400, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1401, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1402, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1403, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1404, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1405, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1406, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1407, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1408, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1409, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1410, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1411, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1412, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1413, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1414, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1415, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1416, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1417, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1418, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1419, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1420, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1421, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1422, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1423, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1424, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1426, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1427, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1428, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1429, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1430, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1431, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1432, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1433, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1434, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1435, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1436, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1437, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1438, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1439, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1440, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1441, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1442, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1443, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1444, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1445, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1446, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1447, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1448, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1449, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1450, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1451, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1452, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1453, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1454, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1455, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1456, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1457, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1458, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1459, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1460, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1461, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1462, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1463, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1464, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1465, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1466, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1467, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1468, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1469, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1470, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1425, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1471, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1472, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1473, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1474, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1475, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1476, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1477, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1478, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1479, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1480, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1481, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1482, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1483, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1484, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1485, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1486, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1487, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1488, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1489, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1490, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1491, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1492, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1493, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1494, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1495, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1496, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1497, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1498, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1499, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1500, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1501, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1502, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1503, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1504, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1505, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1506, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1507, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1508, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1509, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1510, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1511, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1512, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1513, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1514, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1515, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1516, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1517, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1518, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1519, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1520, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1521, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1522, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1523, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1524, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1525, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1526, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1527, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1528, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1529, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1530, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1531, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1532, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1533, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1534, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1535, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1536, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1537, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1538, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1539, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1540, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1541, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1542, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1543, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1544, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1545, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1546, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1547, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1548, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1549, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1550, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1551, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1552, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1553, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1554, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1555, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1556, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1557, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1558, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1559, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1560, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1561, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1562, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1563, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1564, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1565, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1566, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1567, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1568, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1569, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1570, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1571, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1573, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1574, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1575, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1576, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1577, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1578, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1579, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1580, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1581, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1582, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1583, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1584, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1585, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1586, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1587, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1588, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1589, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1590, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1591, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1592, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1593, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1594, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1595, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1596, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1597, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1598, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1599, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1600, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1601, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1602, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1603, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1604, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1605, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1606, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1607, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1608, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1572, true, NULL, 'b00c9c63-6e32-a249-dc7e-583b89da7fbb', 'job/paused-for', 1, 1, '', '2027-01-05 12:36:05.618971+00', 1799152565610026);
INSERT INTO leasehold.locks VALUES (1609, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1610, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1611, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1612, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1613, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1614, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1615, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1616, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1617, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1618, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1620, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1621, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1622, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1623, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1624, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1625, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1626, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1627, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1628, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1629, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1630, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1631, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1632, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1633, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1634, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1635, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1636, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1638, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1640, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1641, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1642, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1643, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1644, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1645, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1646, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1647, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1648, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1649, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1650, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1651, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1652, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1653, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1654, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1639, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1619, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1637, true, 'e32e97c3-0b55-535b-9b9d-2b1454bdbd3a', '1d94af1a-1c93-c2c0-b820-e0f9dd03b475', 'id/plain', 1, 1, '', '2027-01-05 12:36:07.545004+00', 1799152567528382);
INSERT INTO leasehold.locks VALUES (1655, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1656, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1657, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1658, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1659, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1660, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1661, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1662, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1663, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1664, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1665, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1666, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1667, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1668, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1669, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1670, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1671, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1672, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1673, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1674, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1675, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1676, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1677, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1678, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1679, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1680, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1681, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1682, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1683, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1684, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1685, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1686, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1687, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1688, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1689, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1690, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1691, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1692, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1693, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1694, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1695, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1696, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1697, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1698, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1699, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1700, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1701, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1702, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1703, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1704, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1705, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1706, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1707, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1708, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1709, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1710, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1711, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1712, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1713, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1714, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1715, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1716, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1717, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1718, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1719, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1720, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1722, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1723, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1724, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1725, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1726, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1727, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1728, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1729, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1730, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1731, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1732, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1733, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1734, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1735, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1736, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1737, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1738, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1739, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1740, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1741, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1742, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1743, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1744, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1745, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1746, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1721, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1747, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1748, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1749, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1750, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1751, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1752, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1753, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1754, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1755, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1756, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1757, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1758, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1759, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1760, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1761, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1762, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1763, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1764, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1766, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1767, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1768, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1769, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1770, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1771, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1772, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1773, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1774, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1775, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1776, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1777, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1778, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1779, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1780, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1781, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1782, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1783, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1784, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1785, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1786, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1787, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1788, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1789, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1790, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1791, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1792, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1765, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1793, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1794, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1795, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1796, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1797, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1798, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1799, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1800, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1801, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1802, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1803, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1804, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1805, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1806, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1807, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1808, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1809, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1810, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1811, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1812, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1813, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1814, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1815, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1816, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1817, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1818, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1819, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1820, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1821, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1822, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1823, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1824, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1825, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1826, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1827, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1828, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1829, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1830, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1831, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1832, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1834, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1835, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1836, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1837, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1838, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1833, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1839, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1840, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1841, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1842, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1843, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1844, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1845, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1846, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1847, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1848, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1849, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1850, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1851, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1852, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1853, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1854, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1855, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1856, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1857, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1858, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1859, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1860, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1862, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1863, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1864, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1865, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1866, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1867, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1868, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1869, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1870, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1871, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1872, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1873, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1874, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1875, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1876, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1877, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1878, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1879, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1880, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1881, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1882, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1883, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1884, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1861, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1885, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1886, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1887, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1888, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1889, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1890, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1891, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1892, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1893, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1894, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1895, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1896, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1897, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1898, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1899, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1900, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1901, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1902, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1903, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1904, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1905, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1906, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1907, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1908, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1909, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1910, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1911, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1912, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1913, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1914, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1915, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1916, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1917, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1918, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1919, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1920, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1921, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1922, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1923, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1924, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1925, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1926, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1927, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1928, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1929, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1930, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1931, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1932, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1933, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1934, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1935, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1936, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1937, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1938, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1939, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1940, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1941, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1942, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1943, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1944, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1945, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1946, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1947, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1948, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1949, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1950, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1951, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1952, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1953, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1954, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1955, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1956, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1957, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1958, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1959, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1960, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1961, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1962, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1963, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1964, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1965, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1966, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1967, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1969, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1970, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1971, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1972, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1973, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1974, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1975, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1976, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1968, true, '33b94b99-93e8-7d23-fb57-1bcfb717c1e4', '1685b307-5c86-d6ed-7f84-db2ef109837b', 'id/paid', 1, 1, 'payload e4432baa90819aaef51d2a7f8e148bf7e679610f3173752fabb4dcb2d0f418d3', '2027-01-05 12:36:07.423705+00', 1799152567404223);
INSERT INTO leasehold.locks VALUES (1977, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1978, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1979, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1980, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1981, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1982, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1983, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1984, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1985, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1986, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1987, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1988, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1989, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1990, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1991, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1992, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1993, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1994, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1995, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1996, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1997, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1998, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (1999, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2000, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2001, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2002, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2003, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2004, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2005, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2006, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2007, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2008, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2010, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2011, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2012, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2013, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2014, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2015, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2016, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2017, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2018, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2019, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2020, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2021, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2022, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2009, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2023, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2024, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2025, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2026, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2027, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2028, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2029, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2030, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2031, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2032, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2033, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2034, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2035, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2036, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2037, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2038, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2040, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2041, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2042, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2043, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2044, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2045, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2046, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2047, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2048, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2049, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2050, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2051, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2052, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2053, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2054, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2055, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2056, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2057, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2058, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2059, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2060, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2062, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2063, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2064, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2065, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2066, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2067, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2068, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2061, false, NULL, 'e9a4b798-6918-ec8a-66b4-547a63f99942', 'office', 1, 1, 'node-a:8080', '2027-01-05 12:36:01.137616+00', 1799152561116105);
INSERT INTO leasehold.locks VALUES (2039, true, 'ea0a833c-4884-d0ec-5d97-7d218ca7262e', '133bb09e-7723-2a8f-242f-26e8c4d72361', 'deploy', 1, 1, '', '2027-01-05 12:36:07.770824+00', 1799152567745487);
INSERT INTO leasehold.locks VALUES (2069, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2070, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2071, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2072, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2073, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2074, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2075, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2076, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2077, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2078, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2079, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2080, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2081, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2082, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2083, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2084, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2085, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2086, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2087, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2088, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2089, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2090, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2091, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2092, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2093, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2094, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2095, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2096, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2097, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2098, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2099, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2100, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2101, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2102, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2103, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2104, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2105, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2106, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2107, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2108, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2109, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2110, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2111, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2112, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2113, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2114, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2115, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2116, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2117, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2118, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2119, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2120, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2121, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2122, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2123, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2124, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2125, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2126, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2127, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2128, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2129, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2130, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2131, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2132, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2133, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2134, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2135, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2136, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2137, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2138, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2139, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2140, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2141, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2142, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2143, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2144, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2145, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2146, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2147, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2148, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2149, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2150, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2151, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2152, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2153, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2154, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2155, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2156, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2157, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2158, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2159, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2160, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2161, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2162, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2163, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2164, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2165, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2166, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2167, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2168, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2169, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2170, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2171, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2172, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2173, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2174, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2175, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2176, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2177, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2178, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2179, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2180, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2181, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2182, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2183, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2184, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2185, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2186, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2187, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2188, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2189, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2190, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2191, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2192, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2193, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2194, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2195, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2196, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2197, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2198, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2199, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2200, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2201, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2202, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2203, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2204, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2205, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2206, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2207, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2208, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2209, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2210, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2211, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2212, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2213, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2214, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2215, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2216, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2217, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2218, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2219, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2220, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2221, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2222, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2223, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2224, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2225, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2227, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2228, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2229, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2230, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2231, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2232, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2233, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2234, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2235, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2236, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2237, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2238, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2239, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2240, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2241, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2242, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2243, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2245, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2246, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2247, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2249, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2250, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2251, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2252, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2248, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2226, true, 'b290b59b-ddf0-6f92-5dbe-04809d2be318', '30926746-04c1-bb95-6bb8-bf4b04712f62', 'id/failed', 1, 1, '', '2027-01-05 12:36:07.643496+00', 1799152567631593);
INSERT INTO leasehold.locks VALUES (2244, true, NULL, '97e34acb-06b3-9ebc-75a1-4698f1bcb2ab', 'job/cron', 1, 1, '', '2027-01-05 12:36:03.992524+00', 1799152563959373);
INSERT INTO leasehold.locks VALUES (2253, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2254, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2255, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2256, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2257, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2258, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2259, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2260, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2261, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2262, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2263, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2265, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2266, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2267, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2268, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2269, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2270, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2271, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2272, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2273, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2274, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2275, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2276, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2277, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2278, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2279, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2280, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2281, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2282, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2283, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2284, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2285, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2286, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2287, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2288, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2289, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2290, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2291, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2292, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2293, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2294, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2295, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2296, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2297, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2298, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2264, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2299, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2300, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2301, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2302, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2303, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2304, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2305, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2306, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2307, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2308, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2309, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2310, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2311, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2312, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2313, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2314, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2315, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2316, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2317, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2318, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2319, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2320, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2321, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2322, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2323, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2324, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2325, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2326, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2327, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2328, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2329, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2330, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2331, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2332, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2333, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2334, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2335, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2336, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2337, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2338, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2339, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2340, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2341, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2342, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2343, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2344, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2345, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2346, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2347, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2348, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2349, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2350, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2351, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2352, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2353, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2354, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2355, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2356, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2357, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2358, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2359, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2360, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2361, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2362, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2363, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2364, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2365, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2366, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2367, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2368, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2369, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2370, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2371, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2372, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2373, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2374, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2375, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2376, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2377, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2378, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2379, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2380, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2381, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2382, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2383, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2384, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2385, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2386, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2387, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2388, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2389, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2390, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2391, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2392, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2393, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2394, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2395, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2396, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2397, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2398, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2399, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2400, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2401, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2402, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2403, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2404, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2405, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2406, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2407, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2408, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2409, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2410, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2411, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2412, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2413, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2414, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2415, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2416, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2417, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2418, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2419, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2420, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2421, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2422, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2423, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2424, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2425, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2426, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2427, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2428, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2429, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2430, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2431, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2432, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2434, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2435, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2436, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2433, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2437, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2438, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2439, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2440, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2441, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2442, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2443, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2444, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2445, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2446, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2447, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2448, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2449, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2450, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2451, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2452, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2453, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2454, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2455, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2456, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2457, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2458, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2459, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2460, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2461, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2462, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2463, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2464, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2465, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2466, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2467, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2468, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2469, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2470, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2471, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2473, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2474, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2475, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2476, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2477, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2478, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2479, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2480, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2481, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2482, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2472, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2483, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2484, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2485, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2486, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2487, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2488, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2489, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2491, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2492, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2493, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2494, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2495, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2496, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2497, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2498, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2499, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2500, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2501, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2502, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2503, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2504, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2505, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2506, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2507, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2508, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2509, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2510, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2511, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2512, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2513, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2514, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2515, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2516, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2517, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2518, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2519, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2520, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2521, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2522, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2523, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2524, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2525, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2526, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2527, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2490, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2528, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2529, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2530, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2531, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2532, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2533, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2534, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2535, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2536, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2537, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2538, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2539, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2540, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2541, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2542, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2543, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2544, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2545, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2546, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2547, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2548, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2549, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2550, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2551, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2552, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2553, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2554, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2555, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2556, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2557, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2558, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2559, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2560, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2561, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2562, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2563, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2564, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2565, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2566, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2567, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2568, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2569, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2570, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2571, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2572, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2573, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2574, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2575, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2576, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2577, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2578, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2579, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2580, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2581, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2582, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2583, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2584, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2585, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2586, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2587, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2588, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2589, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2590, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2591, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2592, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2593, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2594, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2595, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2596, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2597, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2598, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2599, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2600, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2601, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2602, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2603, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2604, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2605, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2606, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2607, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2608, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2609, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2610, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2611, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2612, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2613, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2614, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2615, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2616, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2617, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2618, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2619, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2620, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2621, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2622, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2623, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2624, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2625, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2626, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2627, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2628, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2629, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2630, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2631, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2632, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2633, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2634, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2635, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2636, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2637, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2638, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2639, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2640, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2641, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2642, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2643, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2644, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2645, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2646, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2647, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2648, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2649, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2650, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2651, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2652, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2653, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2654, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2655, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2656, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2657, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2658, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2659, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2660, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2661, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2662, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2663, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2664, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2665, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2666, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2667, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2668, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2669, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2670, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2671, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2672, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2673, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2674, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2676, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2677, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2678, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2679, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2680, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2681, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2682, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2683, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2684, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2685, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2686, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2687, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2688, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2689, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2690, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2691, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2692, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2693, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2694, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2695, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2696, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2697, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2698, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2699, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2700, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2701, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2702, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2703, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2704, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2705, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2706, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2707, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2708, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2709, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2710, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2711, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2712, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2675, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2713, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2714, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2715, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2716, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2717, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2718, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2719, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2720, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2721, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2722, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2723, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2724, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2725, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2726, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2727, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2728, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2729, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2730, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2731, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2732, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2733, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2734, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2735, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2736, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2737, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2738, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2739, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2740, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2741, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2742, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2743, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2744, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2745, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2746, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2747, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2748, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2749, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2750, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2751, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2752, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2753, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2754, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2755, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2756, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2757, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2758, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2759, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2760, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2761, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2762, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2763, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2764, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2765, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2766, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2767, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2768, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2769, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2770, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2771, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2772, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2773, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2774, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2775, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2776, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2777, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2778, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2779, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2780, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2781, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2782, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2783, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2784, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2785, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2786, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2787, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2788, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2789, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2790, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2791, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2792, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2793, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2794, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2795, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2796, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2797, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2798, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2799, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2800, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2801, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2802, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2803, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2804, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2805, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2806, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2807, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2808, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2809, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2810, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2811, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2812, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2813, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2814, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2815, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2816, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2818, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2819, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2820, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2821, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2822, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2823, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2824, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2825, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2826, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2827, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2828, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2829, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2830, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2831, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2832, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2833, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2834, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2835, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2836, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2837, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2838, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2839, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2840, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2841, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2842, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2843, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2844, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2845, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2846, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2847, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2848, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2849, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2850, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2817, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2851, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2852, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2853, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2854, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2855, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2856, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2857, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2858, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2859, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2860, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2861, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2862, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2863, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2864, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2865, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2866, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2867, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2868, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2869, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2870, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2871, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2872, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2873, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2874, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2875, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2876, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2877, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2878, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2879, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2880, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2881, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2882, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2883, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2884, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2885, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2886, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2887, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2888, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2889, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2890, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2891, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2892, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2893, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2894, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2895, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2896, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2897, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2898, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2899, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2900, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2901, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2902, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2903, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2904, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2905, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2906, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2907, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2908, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2909, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2910, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2911, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2912, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2913, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2914, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2915, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2917, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2918, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2919, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2920, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2921, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2922, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2923, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2924, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2925, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2926, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2927, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2928, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2929, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2930, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2931, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2932, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2933, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2934, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2935, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2936, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2937, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2938, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2939, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2940, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2941, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2942, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2916, false, NULL, '1054ef9f-cac9-1341-6b89-1db70814f384', 'ops/retried', 1, 1, '', '2027-01-05 12:36:02.388412+00', 1799152562367681);
INSERT INTO leasehold.locks VALUES (2943, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2944, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2945, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2946, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2947, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2948, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2949, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2950, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2951, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2952, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2953, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2954, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2955, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2956, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2957, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2958, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2959, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2960, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2961, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2962, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2963, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2964, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2965, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2966, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2967, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2968, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2969, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2970, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2971, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2972, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2973, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2974, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2975, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2976, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2977, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2978, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2979, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2980, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2981, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2982, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2983, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2984, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2985, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2987, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2988, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2986, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2989, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2990, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2991, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2992, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2993, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2994, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2995, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2996, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2997, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2998, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (2999, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3000, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3001, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3002, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3003, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3004, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3005, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3006, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3007, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3008, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3009, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3010, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3011, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3012, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3013, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3014, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3015, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3016, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3017, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3018, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3019, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3020, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3022, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3023, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3024, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3025, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3026, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3027, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3028, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3029, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3030, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3031, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3032, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3033, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3034, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3021, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3035, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3036, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3037, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3038, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3039, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3040, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3041, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3042, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3043, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3044, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3045, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3046, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3047, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3048, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3049, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3050, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3051, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3052, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3053, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3054, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3055, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3056, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3057, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3058, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3059, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3060, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3061, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3062, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3063, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3064, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3065, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3066, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3067, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3068, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3069, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3070, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3071, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3072, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3073, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3074, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3075, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3077, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3078, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3079, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3080, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3076, true, NULL, '5884dad9-6d00-0e0d-f993-ddde25244245', 'job/paused', 1, 1, '', '2027-01-05 12:36:05.390718+00', 1799152565375250);
INSERT INTO leasehold.locks VALUES (3081, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3082, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3083, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3084, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3085, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3086, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3087, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3088, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3089, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3090, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3091, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3092, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3093, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3094, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3095, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3096, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3097, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3098, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3099, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3100, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3101, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3102, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3103, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3104, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3105, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3106, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3107, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3108, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3109, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3110, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3111, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3112, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3113, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3114, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3115, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3116, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3117, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3118, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3119, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3120, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3121, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3122, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3124, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3125, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3126, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3123, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3127, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3128, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3129, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3130, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3131, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3132, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3133, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3134, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3135, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3136, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3137, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3138, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3139, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3140, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3141, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3142, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3143, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3144, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3145, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3146, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3147, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3148, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3149, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3150, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3151, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3152, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3153, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3154, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3155, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3156, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3157, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3158, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3159, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3160, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3161, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3162, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3163, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3164, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3165, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3166, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3167, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3168, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3169, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3170, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3171, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3172, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3173, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3174, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3175, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3176, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3177, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3178, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3179, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3180, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3181, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3182, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3183, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3184, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3185, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3186, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3187, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3188, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3189, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3190, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3191, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3192, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3193, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3194, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3195, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3196, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3197, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3198, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3199, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3200, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3201, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3202, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3203, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3204, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3205, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3206, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3207, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3208, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3209, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3210, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3211, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3212, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3213, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3214, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3215, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3216, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3217, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3218, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3219, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3220, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3221, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3222, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3223, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3224, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3225, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3226, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3227, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3228, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3229, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3230, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3231, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3232, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3233, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3234, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3235, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3236, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3237, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3238, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3239, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3240, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3241, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3242, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3243, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3244, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3245, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3246, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3247, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3248, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3249, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3250, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3251, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3252, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3253, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3254, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3255, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3256, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3257, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3258, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3259, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3260, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3261, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3262, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3263, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3264, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3265, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3266, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3267, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3268, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3269, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3270, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3271, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3272, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3273, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3274, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3275, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3276, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3277, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3278, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3279, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3280, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3281, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3282, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3283, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3284, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3285, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3286, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3287, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3288, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3289, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3291, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3292, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3293, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3294, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3295, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3296, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3297, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3298, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3299, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3300, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3301, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3302, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3303, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3304, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3305, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3306, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3307, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3308, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3309, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3310, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3290, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3311, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3312, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3314, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3315, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3316, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3317, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3318, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3319, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3320, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3321, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3322, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3323, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3324, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3325, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3326, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3327, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3328, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3329, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3330, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3331, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3332, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3333, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3334, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3335, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3336, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3337, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3338, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3339, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3340, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3341, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3342, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3343, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3344, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3345, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3346, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3348, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3349, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3350, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3351, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3352, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3353, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3354, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3355, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3356, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3347, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3313, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3357, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3358, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3359, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3360, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3361, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3362, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3363, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3364, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3365, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3366, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3367, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3368, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3369, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3370, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3371, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3372, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3373, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3374, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3375, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3376, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3377, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3378, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3379, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3380, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3381, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3382, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3383, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3384, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3385, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3386, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3387, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3388, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3389, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3390, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3391, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3392, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3394, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3395, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3396, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3397, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3398, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3399, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3400, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3401, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3402, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3393, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3403, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3404, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3405, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3406, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3407, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3408, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3409, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3410, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3411, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3412, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3413, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3414, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3415, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3416, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3417, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3418, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3419, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3420, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3421, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3422, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3423, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3424, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3425, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3426, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3427, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3428, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3429, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3430, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3431, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3432, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3433, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3434, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3435, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3436, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3437, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3438, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3439, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3440, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3441, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3442, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3443, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3444, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3445, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3446, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3447, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3448, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3449, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3450, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3451, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3452, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3453, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3454, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3455, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3456, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3457, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3458, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3459, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3460, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3461, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3462, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3463, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3464, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3465, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3466, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3467, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3468, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3469, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3471, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3472, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3473, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3474, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3475, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3476, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3477, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3478, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3479, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3480, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3481, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3482, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3483, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3484, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3485, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3486, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3487, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3488, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3489, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3490, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3491, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3492, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3493, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3494, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3470, false, NULL, '9f1474c7-c5ae-8b33-b46b-ce6d3abe3430', 'job/version', 1, 1, '', '2027-01-05 12:36:03.795123+00', 1799152563762644);
INSERT INTO leasehold.locks VALUES (3495, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3496, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3497, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3498, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3499, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3500, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3501, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3502, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3503, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3504, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3505, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3506, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3507, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3508, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3509, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3510, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3511, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3512, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3513, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3514, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3515, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3516, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3517, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3518, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3519, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3520, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3521, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3522, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3523, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3524, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3525, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3526, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3527, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3528, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3529, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3530, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3531, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3532, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3533, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3534, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3535, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3536, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3537, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3538, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3539, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3540, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3541, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3542, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3543, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3544, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3545, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3546, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3547, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3548, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3549, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3550, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3551, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3552, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3553, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3554, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3555, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3556, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3557, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3558, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3559, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3560, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3562, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3563, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3564, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3565, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3567, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3568, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3569, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3570, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3571, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3572, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3573, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3574, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3575, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3576, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3577, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3578, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3579, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3580, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3581, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3582, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3583, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3584, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3585, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3586, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3561, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3566, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3587, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3588, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3589, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3590, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3591, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3592, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3593, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3594, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3595, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3596, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3597, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3598, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3599, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3600, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3601, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3602, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3603, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3604, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3605, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3606, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3607, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3608, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3609, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3610, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3611, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3612, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3613, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3614, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3615, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3616, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3617, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3619, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3620, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3621, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3622, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3623, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3624, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3625, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3626, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3627, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3629, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3630, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3631, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3632, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3628, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3618, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3633, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3634, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3635, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3636, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3637, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3638, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3639, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3640, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3641, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3642, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3643, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3644, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3645, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3646, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3647, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3648, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3649, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3650, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3651, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3652, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3653, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3654, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3655, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3656, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3657, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3658, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3659, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3660, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3661, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3662, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3663, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3664, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3665, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3666, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3667, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3668, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3669, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3670, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3671, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3672, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3673, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3674, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3675, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3676, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3677, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3678, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3679, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3680, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3681, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3682, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3683, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3684, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3685, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3686, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3687, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3688, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3689, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3690, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3691, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3692, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3693, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3694, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3695, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3696, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3697, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3698, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3699, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3700, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3701, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3702, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3703, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3704, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3705, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3706, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3707, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3708, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3709, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3710, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3711, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3712, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3713, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3714, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3715, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3716, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3717, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3718, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3720, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3721, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3722, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3723, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3724, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3719, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3725, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3726, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3727, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3728, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3729, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3730, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3731, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3732, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3733, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3734, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3735, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3736, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3737, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3738, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3739, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3740, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3741, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3742, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3743, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3744, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3745, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3746, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3747, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3748, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3749, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3750, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3751, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3752, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3753, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3754, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3755, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3756, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3757, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3758, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3760, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3761, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3762, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3763, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3764, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3765, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3766, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3767, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3768, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3769, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3770, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3759, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3771, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3772, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3773, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3774, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3775, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3776, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3777, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3778, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3779, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3780, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3781, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3782, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3783, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3784, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3785, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3786, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3787, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3788, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3789, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3790, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3791, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3792, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3793, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3794, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3795, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3796, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3797, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3798, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3799, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3800, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3801, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3802, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3803, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3804, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3805, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3806, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3807, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3808, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3809, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3810, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3811, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3812, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3813, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3814, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3815, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3816, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3817, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3818, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3819, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3820, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3821, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3822, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3823, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3824, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3825, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3826, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3827, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3828, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3829, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3830, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3831, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3832, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3833, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3834, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3835, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3836, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3837, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3838, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3839, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3840, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3841, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3842, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3843, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3844, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3845, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3846, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3847, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3848, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3849, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3850, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3851, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3852, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3853, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3854, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3855, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3856, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3857, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3858, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3859, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3860, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3861, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3862, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3863, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3864, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3865, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3866, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3867, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3868, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3869, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3870, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3871, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3872, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3873, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3874, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3875, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3876, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3877, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3878, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3879, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3880, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3881, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3882, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3883, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3884, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3885, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3886, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3887, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3888, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3889, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3890, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3891, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3892, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3893, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3894, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3895, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3896, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3897, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3898, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3899, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3900, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3901, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3902, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3903, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3904, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3905, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3906, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3907, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3908, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3909, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3910, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3912, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3913, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3914, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3915, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3916, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3917, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3918, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3919, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3920, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3921, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3922, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3923, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3924, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3925, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3926, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3927, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3928, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3929, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3930, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3931, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3932, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3933, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3934, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3935, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3936, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3937, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3938, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3939, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3940, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3941, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3942, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3943, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3944, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3945, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3946, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3947, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3948, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3949, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3950, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3951, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3952, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3953, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3954, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3911, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3955, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3956, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3957, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3958, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3959, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3960, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3961, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3962, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3963, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3964, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3965, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3967, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3968, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3969, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3970, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3971, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3972, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3973, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3974, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3975, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3976, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3977, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3978, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3979, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3980, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3981, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3982, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3983, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3984, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3985, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3986, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3987, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3988, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3989, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3990, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3991, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3992, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3993, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3994, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3995, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3996, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3997, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3998, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3999, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4000, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (3966, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4001, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4002, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4003, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4004, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4005, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4006, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4007, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4008, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4009, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4010, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4011, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4012, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4013, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4014, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4015, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4016, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4017, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4018, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4019, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4020, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4021, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4022, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4023, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4024, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4025, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4027, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4028, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4029, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4030, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4032, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4033, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4034, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4036, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4037, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4038, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4039, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4040, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4041, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4042, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4043, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4044, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4045, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4046, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4035, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4026, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4031, false, NULL, '8e74ad5d-1ad2-51cf-1424-1b001bd6f3fe', 'fenced', 1, 1, '', '2027-01-05 12:36:00.958044+00', 1799152560926724);
INSERT INTO leasehold.locks VALUES (4047, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4048, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4049, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4050, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4051, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4052, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4053, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4054, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4055, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4056, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4057, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4058, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4059, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4060, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4061, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4062, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4063, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4064, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4065, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4066, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4067, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4068, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4069, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4070, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4071, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4072, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4073, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4074, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4075, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4076, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4077, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4078, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4079, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4080, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4081, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4082, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4083, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4084, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4085, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4086, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4087, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4088, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4089, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4090, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4091, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4092, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4093, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4094, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
INSERT INTO leasehold.locks VALUES (4095, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);


--
-- Data for Name: records; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.records VALUES ('leasehold:history:fenced', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a39313137313834373232303333362c2266656e6365223a313739393135323536303932363732342c226f776e6572223a227772697465723a3136343330222c22626567616e223a313739393135323536303935392c22776169746564223a3130342c22756e74696c223a313739393135323536303936332c227374617465223a2272656c6561736564227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536313936347d', 1799152560926732, '2027-01-13 12:36:00.966238+00', '2027-01-14 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:budget', '\x7b226c65617365686f6c64223a226275646765742f31222c2273696e6365223a313739393135323536303936342c2274696768745f756e74696c223a302c2266756c6c5f756e74696c223a302c2273616d706c6573223a5b5d7d', 1799152560926740, '2037-01-05 12:36:00.990442+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:offices', '\x7b226c65617365686f6c64223a226f6666696365732f31222c226b657973223a5b226f6666696365225d7d', 1799152561116089, '2037-01-05 12:36:01.149763+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('office', '\x7b226c65617365686f6c64223a22656c656374696f6e2f31222c226c617374223a322c226368616e676573223a5b7b227465726d223a313739393135323536313131363037332c226f776e6572223a227772697465723a3136343539222c226e6f7465223a226e6f64652d613a38303830227d2c7b227465726d223a313739393135323536313131363037332c226f776e6572223a227772697465723a3136343539222c226e6f7465223a226e6f64652d613a38303830222c2272657369676e6564223a747275657d5d7d', 1799152561116097, '2037-01-05 12:36:01.166496+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:office', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3133333537393635363730383130332c2266656e6365223a313739393135323536313131363037332c226f776e6572223a227772697465723a3136343539222c226e6f7465223a226e6f64652d613a38303830222c22626567616e223a313739393135323536313133382c22776169746564223a36312c22756e74696c223a313739393135323536313136372c227374617465223a2272656c6561736564227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536323136387d', 1799152561116113, '2027-01-13 12:36:01.170682+00', '2027-01-14 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:long/mutex', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a31333334363539303130383636362c2266656e6365223a313739393135323536313237383833302c226f776e6572223a227772697465723a3136343833222c226e6f7465223a226261636b7570222c22626567616e223a313739393135323536313239352c22776169746564223a34322c22756e74696c223a313739393135323536313239352c2274746c223a38363430303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536323239357d', 1799152561278838, '2027-02-04 12:36:01.2965+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:long/shared', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a36373738353638383236323936312c2266656e6365223a313739393135323536313237383835342c226f776e6572223a227772697465723a3136343936222c226e6f7465223a226261636b7570222c227368617265223a5b312c343239343936373239355d2c22626567616e223a313739393135323536313336352c22776169746564223a33342c22756e74696c223a313739393135323536313336362c2274746c223a38363430303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536323336377d', 1799152561278862, '2027-02-04 12:36:01.370552+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:long/slots', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a38303035363432303335343835342c2266656e6365223a313739393135323536313432383931302c226f776e6572223a227772697465723a3136353035222c226e6f7465223a226261636b7570222c227368617265223a5b322c335d2c22626567616e223a313739393135323536313434302c22776169746564223a33302c22756e74696c223a313739393135323536313434302c2274746c223a38363430303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536323434327d', 1799152561428918, '2027-02-04 12:36:01.445483+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:watched:2', '\x7b226c65617365686f6c64223a22776174636865642f31222c226b657973223a5b5b226c6f6e672f6d75746578222c313739393135323536313239385d2c5b226c6f6e672f736c6f7473222c313739393135323536313434375d5d2c2263726f776465645f756e74696c223a302c2270616964223a313739393135323536333239387d', 1799152561428926, '2027-02-04 12:36:01.447972+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:long/frozen', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3131313237303837373434363337392c2266656e6365223a313739393135323536313534323133392c226f776e6572223a227772697465723a3136353136222c226e6f7465223a226261636b7570222c22626567616e223a313739393135323536313535382c22776169746564223a37322c22756e74696c223a313739393135323536313535392c2274746c223a38363430303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536323536347d', 1799152561542147, '2027-02-04 12:36:01.566669+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:watched:1', '\x7b226c65617365686f6c64223a22776174636865642f31222c226b657973223a5b5b226c6f6e672f66726f7a656e222c313739393135323536313537325d5d2c2263726f776465645f756e74696c223a302c2270616964223a313739393135323536323537327d', 1799152561542155, '2027-02-04 12:36:01.576948+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:actions:1', '\x7b226c65617365686f6c64223a22616374696f6e732f31222c22616374696f6e73223a5b7b226b696e64223a22667265657a65222c226b6579223a226c6f6e672f66726f7a656e222c226279223a22757365722030206174207772697465723a3136353333222c22726561736f6e223a22686f6c6964617973222c226174223a313739393135323536313731362c22756e74696c223a313830303031363536313731307d5d7d', 1799152561676249, '2028-02-09 12:36:01.719939+00', '2028-04-26 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:actions:6', '\x7b226c65617365686f6c64223a22616374696f6e732f31222c22616374696f6e73223a5b7b226b696e64223a22667265657a65222c226b6579223a226f70732f746861776564222c226279223a22757365722030206174207772697465723a3136363032222c22726561736f6e223a22696e636964656e74222c226174223a313739393135323536323136352c22756e74696c223a313739393135323536323235397d2c7b226b696e64223a22756e667265657a65222c226b6579223a226f70732f746861776564222c226279223a22757365722030206174207772697465723a3136363332222c226174223a313739393135323536323235397d5d7d', 1799152562243620, '2028-02-09 12:36:02.261668+00', '2028-04-26 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:watched:0', '\x7b226c65617365686f6c64223a22776174636865642f31222c226b657973223a5b5b226c6f6e672f736861726564222c313739393135323536313337325d2c5b2268656c64222c313739393135323537303234335d5d2c2263726f776465645f756e74696c223a302c2270616964223a313739393135323537313234337d', 1799152570196859, '2027-02-04 12:36:10.246885+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('ops/retried', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3136363536222c2266656e6365223a313739393135323536323336373634392c2273746172746564223a313739393135323536323339342c22656e646564223a313739393135323536323431332c226f6b223a66616c73652c22636f6465223a312c226661696c75726573223a302c22646561746873223a302c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226661696c696e67223a747275652c226166746572223a307d', 1799152562521023, '2037-01-05 12:36:02.533146+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:ops/retried', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a31303233343630373232383231362c2266656e6365223a313739393135323536323336373634392c226f776e6572223a227772697465723a3136363536222c22626567616e223a313739393135323536323339332c22776169746564223a31352c22756e74696c223a313739393135323536323432322c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3136363536222c2266656e6365223a313739393135323536323336373634392c22626567616e223a313739393135323536323339342c22656e646564223a313739393135323536323431332c226f6b223a66616c73652c22636f6465223a312c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536333432337d', 1799152562367689, '2027-02-04 12:36:02.426372+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('ops/resumed', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3136373036222c2266656e6365223a313739393135323536323636343231342c2273746172746564223a313739393135323536323730302c22656e646564223a313739393135323536323733322c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1799152562664238, '2037-01-05 12:36:02.736408+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:ops/resumed', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3132303436323132353836363039382c2266656e6365223a313739393135323536323636343231342c226f776e6572223a227772697465723a3136373036222c22626567616e223a313739393135323536323639382c22776169746564223a32302c22756e74696c223a313739393135323536323733372c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3136373036222c2266656e6365223a313739393135323536323636343231342c22626567616e223a313739393135323536323730302c22656e646564223a313739393135323536323733322c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536333734307d', 1799152562664254, '2027-02-04 12:36:02.747217+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:pause:ops/resumed', '\x7b226c65617365686f6c64223a2270617573652f31222c226279223a22757365722030206174207772697465723a3136373532222c22726561736f6e223a2275706772616465222c2273696e6365223a313739393135323536323930352c22756e74696c223a313739393135323536333037332c2270726576696f75735f656e64223a307d', 1799152563058007, '2037-01-05 12:36:03.081541+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:actions:0', '\x7b226c65617365686f6c64223a22616374696f6e732f31222c22616374696f6e73223a5b7b226b696e64223a227061757365222c226b6579223a226f70732f726573756d6564222c226279223a22757365722030206174207772697465723a3136373532222c22726561736f6e223a2275706772616465222c226174223a313739393135323536323930352c22756e74696c223a313739393135323536333038357d2c7b226b696e64223a22726573756d65222c226b6579223a226f70732f726573756d6564222c226279223a22757365722030206174207772697465723a3136373730222c226174223a313739393135323536333038357d5d7d', 1799152563058015, '2028-02-09 12:36:03.087605+00', '2028-04-26 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:actions:3', '\x7b226c65617365686f6c64223a22616374696f6e732f31222c22616374696f6e73223a5b7b226b696e64223a227265747279222c226b6579223a226f70732f72657472696564222c226279223a22757365722030206174207772697465723a3136363834222c22726561736f6e223a226669786564222c2276657273696f6e223a227631222c226174223a313739393135323536323534327d2c7b226b696e64223a227061757365222c226b6579223a226a6f622f706175736564222c226279223a22757365722030206174207772697465723a3137303030222c22726561736f6e223a2272657061697273222c226174223a313739393135323536353531347d5d7d', 1799152565505988, '2028-02-09 12:36:05.522174+00', '2028-04-26 00:00:00+00');
INSERT INTO leasehold.records VALUES ('ops/forgotten', '\x', 1799152563394756, '2027-01-05 12:36:03.527622+00', '2027-01-05 12:37:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:jobs', '\x7b226c65617365686f6c64223a226a6f62732f31222c226b657973223a5b226a6f622f63726f6e222c226a6f622f6661696c6564222c226a6f622f706175736564222c226a6f622f7061757365642d666f72222c226a6f622f726561736f6e222c226a6f622f76657273696f6e222c226f70732f726573756d6564222c226f70732f72657472696564225d7d', 1799152565766193, '2037-01-05 12:36:05.783844+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents', '\x7b226c65617365686f6c64223a22696e636964656e74732f31222c22696e636964656e7473223a5b7b226964223a3236333430343832383335353234392c226b696e64223a226661696c6564222c226b6579223a226f70732f72657472696564222c226174223a313739393135323536323431332c226f776e6572223a227772697465723a3136363536222c22636f6465223a317d2c7b226964223a3234323534333639333334343131322c226b696e64223a226661696c6564222c226b6579223a226a6f622f6661696c6564222c226174223a313739393135323536343335352c226f776e6572223a227772697465723a3136393235222c22636f6465223a317d2c7b226964223a37343339373835373735353639322c226b696e64223a226661696c6564222c226b6579223a226a6f622f726561736f6e222c226174223a313739393135323536343737302c226f776e6572223a223132372e302e302e31222c22726561736f6e223a2256616c75654572726f723a206e6f207461626c65205c22636166c3a95c22227d2c7b226964223a313836363939393831393632303536302c226b696e64223a2262726f6b656e222c226b6579223a2262726f6b656e222c226174223a313739393135323536363230362c226f776e6572223a227772697465723a3137303330222c226279223a22757365722030206174207772697465723a3137303334222c22726561736f6e223a2268616e6773227d5d2c22637574223a307d', 1799152566197699, '2027-02-04 12:36:06.214311+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:ops/forgotten', '\x', 1799152563394764, '2027-01-05 12:36:03.531521+00', '2027-01-05 12:37:00+00');
INSERT INTO leasehold.records VALUES ('job/version', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3136383832222c2266656e6365223a313739393135323536333736323631322c2273746172746564223a313739393135323536333739362c22656e646564223a313739393135323536333832322c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1799152563762636, '2037-01-05 12:36:03.825989+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/version', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a35323330303333313830303434302c2266656e6365223a313739393135323536333736323631322c226f776e6572223a227772697465723a3136383832222c22626567616e223a313739393135323536333739352c22776169746564223a31372c22756e74696c223a313739393135323536333832362c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3136383832222c2266656e6365223a313739393135323536333736323631322c22626567616e223a313739393135323536333739362c22656e646564223a313739393135323536333832322c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536343832367d', 1799152563762652, '2027-02-04 12:36:03.828292+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('job/cron', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a2231373938373631363030303030222c22706572696f645f626567696e73223a313739383736313630303030302c226f776e6572223a227772697465723a3136393030222c2266656e6365223a313739393135323536333935393333332c2273746172746564223a313739393135323536343031302c22656e646564223a313739393135323536343039352c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c226e657874223a313833303239373630303030302c227472696573223a312c22706c616e223a7b2263726f6e223a5b2230203020312031202a222c22555443225d2c226c617465223a31383434363734343037333730393535313631352c2272657472696573223a307d2c226166746572223a307d', 1799152563959365, '2037-01-05 12:36:04.100156+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/cron', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3237393636323939363636313638352c2266656e6365223a313739393135323536333935393333332c226f776e6572223a227772697465723a3136393030222c22626567616e223a313739393135323536333939382c22776169746564223a32332c22756e74696c223a313739393135323536343130332c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b22706572696f64223a313739383736313630303030302c226f776e6572223a227772697465723a3136393030222c2266656e6365223a313739393135323536333935393333332c22626567616e223a313739393135323536343031302c22656e646564223a313739393135323536343039352c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536363034397d', 1799152563959381, '2027-02-04 12:36:04.107377+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('job/failed', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3136393235222c2266656e6365223a313739393135323536343233373035302c2273746172746564223a313739393135323536343238302c22656e646564223a313739393135323536343335352c226f6b223a66616c73652c22636f6465223a312c226661696c75726573223a312c22646561746873223a302c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1799152564237082, '2037-01-05 12:36:04.364637+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/failed', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a38383031363338353733373834342c2266656e6365223a313739393135323536343233373035302c226f776e6572223a227772697465723a3136393235222c22626567616e223a313739393135323536343237372c22776169746564223a31382c22756e74696c223a313739393135323536343336352c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3136393235222c2266656e6365223a313739393135323536343233373035302c22626567616e223a313739393135323536343238302c22656e646564223a313739393135323536343335352c226f6b223a66616c73652c22636f6465223a312c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536363332387d', 1799152564237098, '2027-02-04 12:36:04.368905+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('job/reason', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a223132372e302e302e31222c2266656e6365223a313739393135323536343731343336302c2273746172746564223a313739393135323536343736312c22656e646564223a313739393135323536343737302c226f6b223a66616c73652c226661696c75726573223a312c22646561746873223a302c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c22726561736f6e223a2256616c75654572726f723a206e6f207461626c65205c22636166c3a95c22222c226166746572223a307d', 1799152564714384, '2037-01-05 12:36:04.775893+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:actions:4', '\x7b226c65617365686f6c64223a22616374696f6e732f31222c22616374696f6e73223a5b7b226b696e64223a22666f72676574222c226b6579223a226f70732f666f72676f7474656e222c226279223a22757365722030206174207772697465723a3136383332222c22726561736f6e223a226f62736f6c657465222c226174223a313739393135323536333433387d2c7b226b696e64223a227061757365222c226b6579223a226a6f622f7061757365642d666f72222c226279223a22757365722030206174207772697465723a3137303133222c22726561736f6e223a2272657061697273222c226174223a313739393135323536353737342c22756e74696c223a323131343531323536353737347d5d7d', 1799152565766201, '2028-02-09 12:36:05.787525+00', '2028-04-26 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/reason', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3235363934303531303135303239332c2266656e6365223a313739393135323536343731343336302c226f776e6572223a223132372e302e302e31222c22626567616e223a313739393135323536343735332c22776169746564223a352c22756e74696c223a313739393135323536343737382c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a223132372e302e302e31222c2266656e6365223a313739393135323536343731343336302c22626567616e223a313739393135323536343736312c22656e646564223a313739393135323536343737302c226f6b223a66616c73652c227472696573223a312c22726561736f6e223a2256616c75654572726f723a206e6f207461626c65205c22636166c3a95c22222c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536353737397d', 1799152564714392, '2027-02-04 12:36:04.780403+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('api', '\x7b226c65617365686f6c64223a226c696d697465722f31222c227065726d697473223a332c22706572696f645f6e73223a38363430303030303030303030302c226275727374223a332c2261745f7573223a313739393135323536353230343030342c226f7765645f7573223a35373630303030303030302c2272657374223a307d', 1799152565195229, '2027-01-06 06:12:06.205259+00', '2027-01-06 10:17:16.5+00');
INSERT INTO leasehold.records VALUES ('pool', '\x7b226c65617365686f6c64223a22736c6f74732f31222c22736c6f7473223a357d', 1799152565195237, '2037-01-05 12:36:05.265504+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('job/paused', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3136393933222c2266656e6365223a313739393135323536353337353231382c2273746172746564223a313739393135323536353339312c22656e646564223a313739393135323536353432322c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1799152565375242, '2037-01-05 12:36:05.432239+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/paused', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3236333731343833373933333033382c2266656e6365223a313739393135323536353337353231382c226f776e6572223a227772697465723a3136393933222c22626567616e223a313739393135323536353339312c22776169746564223a392c22756e74696c223a313739393135323536353433332c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3136393933222c2266656e6365223a313739393135323536353337353231382c22626567616e223a313739393135323536353339312c22656e646564223a313739393135323536353432322c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536363433347d', 1799152565375258, '2027-02-04 12:36:05.435128+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:pause:job/paused', '\x7b226c65617365686f6c64223a2270617573652f31222c226279223a22757365722030206174207772697465723a3137303030222c22726561736f6e223a2272657061697273222c2273696e6365223a313739393135323536353531342c22756e74696c223a6e756c6c2c2270726576696f75735f656e64223a307d', 1799152565505972, '2037-01-05 12:36:05.516354+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('job/paused-for', '\x7b226c65617365686f6c64223a226a6f622f31222c22706572696f64223a227631222c226f776e6572223a227772697465723a3137303035222c2266656e6365223a313739393135323536353630393938362c2273746172746564223a313739393135323536353632302c22656e646564223a313739393135323536353636322c226f6b223a747275652c22636f6465223a302c226661696c75726573223a302c22646561746873223a302c22646f6e65223a5b227631225d2c227472696573223a312c22706c616e223a7b2272657472696573223a307d2c226166746572223a307d', 1799152565610010, '2037-01-05 12:36:05.667712+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:job/paused-for', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a39373734363436303938383938332c2266656e6365223a313739393135323536353630393938362c226f776e6572223a227772697465723a3137303035222c22626567616e223a313739393135323536353631392c22776169746564223a31322c22756e74696c223a313739393135323536353637312c227374617465223a2272656c6561736564227d5d2c2272756e73223a5b7b2276657273696f6e223a227631222c226f776e6572223a227772697465723a3137303035222c2266656e6365223a313739393135323536353630393938362c22626567616e223a313739393135323536353632302c22656e646564223a313739393135323536353636322c226f6b223a747275652c22636f6465223a302c227472696573223a312c226166746572223a307d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536373637307d', 1799152565610034, '2027-02-04 12:36:05.678676+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:pause:job/paused-for', '\x7b226c65617365686f6c64223a2270617573652f31222c226279223a22757365722030206174207772697465723a3137303133222c22726561736f6e223a2272657061697273222c2273696e6365223a313739393135323536353737342c22756e74696c223a323131343531323536353737342c2270726576696f75735f656e64223a307d', 1799152565766185, '2037-01-05 12:36:05.776831+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:broken', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3231383037373434333738353836322c2266656e6365223a313739393135323536363039363938322c226f776e6572223a227772697465723a3137303330222c226e6f7465223a226163717569726520666f722070726f63657373203134353039222c22626567616e223a313739393135323536363131372c22776169746564223a34372c22756e74696c223a313739393135323536363230362c227374617465223a2262726f6b656e222c226279223a22757365722030206174207772697465723a3137303334222c22726561736f6e223a2268616e6773227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536383131397d', 1799152566197691, '2027-01-13 12:36:06.211447+00', '2027-01-14 00:00:00+00');
INSERT INTO leasehold.records VALUES ('id/paid', '\x7b226c65617365686f6c64223a226964656d706f74656e63792f31222c2266656e6365223a313739393135323536373430343232332c2266696e6765727072696e74223a2265343433326261613930383139616165663531643261376638653134386266376536373936313066333137333735326661626234646362326430663431386433222c22726573756c74223a22636861726765645c6e227d', 1799152567404223, '2037-01-02 12:36:07.444046+00', '2037-01-02 12:36:07.444046+00');
INSERT INTO leasehold.records VALUES ('id/plain', '\x7b226c65617365686f6c64223a226964656d706f74656e63792f31222c2266656e6365223a313739393135323536373532383338322c22726573756c74223a22227d', 1799152567528382, '2037-01-02 12:36:07.55+00', '2037-01-02 12:36:07.55+00');
INSERT INTO leasehold.records VALUES ('leasehold:newest:deploy', '\x7b226c65617365686f6c64223a226e65776573742f31222c22616e6e6f756e636564223a7b226964223a3134323534353635383334323039382c2273657175656e6365223a31322c226f776e6572223a227772697465723a3137313836222c226e6f7465223a22227d2c2273746172746564223a7b226964223a3134323534353635383334323039382c2273657175656e6365223a31322c226f776e6572223a227772697465723a3137313836222c226e6f7465223a22227d7d', 1799152567745495, '2037-01-05 12:36:07.774338+00', '2037-07-05 18:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:deploy', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3236373937353538323638383239392c2266656e6365223a313739393135323536373734353438372c226f776e6572223a227772697465723a3137313836222c22626567616e223a313739393135323536373737322c22776169746564223a31322c22756e74696c223a313739393135323536373739342c227374617465223a2272656c6561736564227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536383739357d', 1799152567745503, '2027-01-13 12:36:07.798467+00', '2027-01-14 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:actions:7', '\x7b226c65617365686f6c64223a22616374696f6e732f31222c22616374696f6e73223a5b7b226b696e64223a22667265657a65222c226b6579223a2266726f7a656e222c226279223a22757365722030206174207772697465723a3137313935222c22726561736f6e223a226175646974222c226174223a313739393135323536373930332c22756e74696c223a313833303737343936373930317d5d7d', 1799152567871917, '2028-02-09 12:36:07.905248+00', '2028-04-26 00:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:queued', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a3133343737333637373133333135372c2266656e6365223a313739393135323536383032313037352c226f776e6572223a227772697465723a3137323132222c226e6f7465223a226163717569726520666f722070726f63657373203134353039222c22626567616e223a313739393135323536383035332c22776169746564223a35382c22756e74696c223a313739393135323536383035332c2274746c223a35303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323536393035347d', 1799152568021083, '2027-02-04 12:36:08.057444+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:incidents:watched:3', '\x7b226c65617365686f6c64223a22776174636865642f31222c226b657973223a5b5b2262726f6b656e222c313739393135323536363132325d2c5b22717565756564222c313739393135323536383036335d5d2c2263726f776465645f756e74696c223a302c2270616964223a313739393135323536393036337d', 1799152568021091, '2027-02-04 12:36:08.065921+00', '2027-02-08 12:00:00+00');
INSERT INTO leasehold.records VALUES ('leasehold:history:held', '\x7b226c65617365686f6c64223a22686973746f72792f31222c22686f6c6473223a5b7b226964223a33393139303937363036383233392c2266656e6365223a313739393135323537303139363834332c226f776e6572223a227772697465723a3137323737222c226e6f7465223a226e696768746c79222c22626567616e223a313739393135323537303232392c22776169746564223a36362c22756e74696c223a313739393135323537303232392c2274746c223a35303030302c227374617465223a2268656c64227d5d2c226c6566745f6f7574223a302c2270616964223a313739393135323537313233307d', 1799152570196851, '2027-02-04 12:36:10.236755+00', '2027-02-08 12:00:00+00');


--
-- Data for Name: sessions; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.sessions VALUES ('141f2802-f6cb-76a6-5630-9a31f88a38d0', 'writer:16483', 'leasehold_0320ab37d6313b447e3f24e85bda7c25', '24:00:00', '2027-01-06 12:36:01.287997+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('80657830-4974-af2e-0faf-c581d62cbade', 'writer:16496', 'leasehold_91ffe37b9527cb5baebdfabea6e28b3c', '24:00:00', '2027-01-06 12:36:01.359548+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('d37f8745-e82d-30db-9e54-d53cf2c6fbbd', 'writer:16505', 'leasehold_e9f515b21b33ff19a4e98f9b8cfb08e0', '24:00:00', '2027-01-06 12:36:01.436749+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('d26ee0a4-fffa-d1d6-70ac-2ca77aa748bf', 'writer:16516', 'leasehold_bd166e3df9ba9711bcd4aa022dbbd2ee', '24:00:00', '2027-01-06 12:36:01.547223+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('d658775a-100e-658d-339a-d0aa7acd0237', 'a freeze by user 0 at writer:16533', 'leasehold_8345561ca34b2694111af9f51ac5ab18', '240:00:00', '2027-01-15 12:36:01.697182+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('c53678f0-1502-ad59-698f-d2c22823c213', 'a freeze by user 0 at writer:16602', 'leasehold_551e82bbb6a521d8fca543a7a1af2d45', '8784:00:00', '2028-01-06 12:36:02.155564+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('dc215484-9151-c243-abfc-cf3fa827a541', 'writer:17030', 'leasehold_0d0b1398213307d0340e227a4f04b14e', '00:00:30', '2027-01-05 12:36:36.111874+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('44961148-2700-aee8-06a2-f1d2483f9876', 'a freeze by user 0 at writer:17195', 'leasehold_0bddb5679043fd0ec665dbd30210e5e8', '8784:00:00', '2028-01-06 12:36:07.891236+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('c2abc779-b6c3-9154-c59b-92a65b42288f', 'writer:17212', 'leasehold_df5206275e51852e479dd17197c5319e', '00:00:50', '2027-01-05 12:36:58.039056+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('b66268dc-eeee-e000-abfb-d68a71a44222', '127.0.0.1', 'leasehold_2f9d9b23ed6f54e8133b6bb72b7efc8b', '00:00:50', '2027-01-05 12:36:28.112155+00', false, '2027-01-05 12:36:00.926724+00', true);
INSERT INTO leasehold.sessions VALUES ('1ffe796d-ff49-9af4-acf9-e568edc40524', 'writer:17277', 'leasehold_8729f7c7267811f27c5a89668b9cf780', '00:00:50', '2027-01-05 12:37:00.211427+00', false, '2027-01-05 12:36:00.926724+00', true);


--
-- Data for Name: state; Type: TABLE DATA; Schema: leasehold; Owner: -
--

INSERT INTO leasehold.state VALUES (true, 6, 1799152570195874, '00:00:30', '2027-01-05 12:36:00.92723+00', '7727301328446339281 00000001 127.0.0.1 41401 16401');


--
-- Name: fences; Type: SEQUENCE SET; Schema: leasehold; Owner: -
--

SELECT pg_catalog.setval('leasehold.fences', 985, true);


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


