-- The requests of a busy client: fences for a hold that passes from task to task, and batches,
-- which do enter.sql and leave.sql for many claims, each by itself. Running this again is safe.
--
-- A batch waits for no row of a key. So it needs no order of its locks, and a blocked key delays no other
-- key. The client sends each claim that a batch did not serve again, alone.
--
-- Each array has one element for each claim. `served` has the numbers of the claims, counted from
-- 1. The plan is the same for all batches, because planning takes longer than a small batch.
-- OFFSET 0, as in leasehold.renew.

-- Reserves up to `many` consecutive fences for a hold that passes from task to task in its process.
-- Returns the lowest of them and their number. `lowest` is NULL if the claim does not hold.
--
-- The hold gets the numbers from the first draw up to the one before the last draw, whatever the
-- step of the sequence is. Other sessions may draw some of these numbers too, but only for other
-- keys, because this transaction has the lock of the key. The next fence of the key is above the
-- last draw.
CREATE OR REPLACE FUNCTION leasehold.reserve(
    the_session uuid, the_claim uuid, the_key text, INOUT many bigint, OUT lowest bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- The batches. If a batch has durable holds or records, one flush serves all its claims (group
-- commit), and no other transaction sees their rows before it. Other batches wait for no flush.
--
-- Both functions first take the locks of the keys. Their later statements have new snapshots, and so
-- see all that was committed under these locks. Of several requests for one key, only the first is
-- served. The settings are those of a connection without a pooler. Without them, a plan that was
-- made for an empty table would go on reading the whole table.

-- Grants the claims whose keys have no other claim, all under the fence `drawn`.
--
-- A claim that `heeds` the record of its key is not granted if there is one. `known` has the numbers
-- of these claims, with their records in `contents` and `versions`.
--
-- Claims whose sessions are not kept are only granted if `heeds` contains true, which saves a batch
-- of durable holds a query. For plain locks, the client appends true after the last claim's flag.
--
-- A claim with a TTL above 0 begins its kept session, as in leasehold.enter_sole. With synchronous
-- standbys, a commit that may hang must not keep the row of leasehold.state. So the call may only
-- raise the fences. `served` is then NULL, and the client calls again with `is_raised`.
CREATE OR REPLACE FUNCTION leasehold.enter_group(
    the_sessions uuid[], the_claims uuid[], the_keys text[], the_units bigint[],
    the_limits bigint[], the_notes text[], heeds boolean[], the_ttls bigint[], the_owners text[],
    the_channel text, is_raised boolean,
    OUT served bigint[], OUT drawn bigint,
    OUT known bigint[], OUT contents bytea[], OUT versions bigint[]
) LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET jit = off
SET enable_seqscan = off SET enable_bitmapscan = off
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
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

-- Releases the holds whose keys have no other claim. A claim that `is_sole` ends its session too.
--
-- A claim with a time above 0 in `keeps` first writes the record of its key. It is served only if
-- the key has no row in leasehold.records, because a sweep may have locked this row.
--
-- Nothing is served during a quarantine, because the end of a hold must be noted then.
CREATE OR REPLACE FUNCTION leasehold.leave_group(
    the_sessions uuid[], the_claims uuid[], the_keys text[], is_sole boolean[], contents bytea[],
    keeps bigint[], OUT served bigint[]
) LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET jit = off
SET enable_seqscan = off SET enable_bitmapscan = off
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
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

-- Clients up to 0.2.2 send their batches of plain locks to these two functions. They read `drawn`
-- as a fencing token even if nothing is served.
CREATE OR REPLACE FUNCTION leasehold.enter_each(
    the_sessions uuid[], the_claims uuid[], the_keys text[], the_units bigint[],
    the_limits bigint[], the_notes text[], OUT served bigint[], OUT drawn bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    many integer[] := ARRAY[cardinality(the_keys)];
BEGIN
    SELECT g.served, coalesce(g.drawn, 1) INTO served, drawn FROM leasehold.enter_group(
        the_sessions, the_claims, the_keys, the_units, the_limits, the_notes,
        array_fill(false, many) || true, array_fill(0::bigint, many), '{}', '', false) g;
END $$;

CREATE OR REPLACE FUNCTION leasehold.leave_each(
    the_sessions uuid[], the_claims uuid[], the_keys text[], OUT served bigint[]
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    many integer[] := ARRAY[cardinality(the_keys)];
BEGIN
    served := leasehold.leave_group(the_sessions, the_claims, the_keys, array_fill(false, many),
        '{}', array_fill(0::bigint, many));
END $$;

-- Revision 5 has added enter_group and leave_group. They get the owner and the callers of the
-- others, whichever role has made them. Clients refuse a schema with a function of an unknown owner.
DO $$
DECLARE
    command text;
BEGIN
    FOR command IN
        SELECT unnest(ARRAY(
            SELECT format('ALTER FUNCTION %s OWNER TO %s', p.oid::regprocedure, model.proowner::regrole)
                WHERE p.proowner <> model.proowner
            UNION ALL SELECT format('GRANT EXECUTE ON FUNCTION %s TO %I', p.oid::regprocedure, whose)
                FROM aclexplode(coalesce(model.proacl, acldefault('f', model.proowner))) a, LATERAL
                    (SELECT CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee) END)
                    AS r(whose)
                WHERE NOT has_function_privilege(whose, p.oid, 'EXECUTE')))
        FROM pg_proc p, pg_proc model
        WHERE p.oid IN ('leasehold.enter_group'::regproc, 'leasehold.leave_group'::regproc)
            AND model.oid = 'leasehold.leave_each'::regproc
    LOOP
        EXECUTE command;
    END LOOP;
END $$;
