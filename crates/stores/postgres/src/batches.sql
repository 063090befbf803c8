-- Functions for busy clients: token reservation, and batched versions of enter.sql and leave.sql.
-- Safe to run again.
--
-- A batch never waits for a lock row, so it needs no lock order, and a blocked key delays no other
-- key. The client retries each unserved claim individually.
--
-- Each array has one element per claim, and `served` lists 1-based indexes. All batches share one
-- plan, because planning takes longer than a small batch. For OFFSET 0, see leasehold.renew.

-- Reserves up to `many` consecutive fencing tokens for a hold that is handed between tasks in one
-- process. Returns the lowest token, or NULL if the claim does not hold, and the count.
--
-- The range runs from the first draw to just below the last, whatever the sequence increment. Other
-- sessions may draw some of these numbers, but only for other keys, because this transaction has
-- locked the key. The next token for this key is above the last draw.
CREATE OR REPLACE FUNCTION leasehold.reserve(
    the_session uuid, the_claim uuid, the_key text, INOUT many bigint, OUT lowest bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- A batch with durable holds or records shares one flush (group commit), and its rows are invisible
-- to other transactions until then. Other batches need no flush.
--
-- Both functions lock the keys first. Later statements take new snapshots, so they see everything
-- committed under these locks. Only the first request for each key is served. The SET clauses match
-- a connection without a pooler. Without them, a plan made for an empty table would keep scanning
-- the whole table.

-- Grants the claims whose keys are uncontended, all with the fencing token `drawn`.
--
-- A claim with its `heeds` flag set is not granted if its key has a record. `known` lists those
-- claims, and `contents` and `versions` have their records.
--
-- Non-durable claims are only granted if `heeds` contains true, which saves a query for a batch of
-- durable holds. For plain locks, the client appends an extra true.
--
-- A claim with a positive TTL starts its own durable session, as in leasehold.enter_sole. With
-- synchronous standbys, its commit may hang and must not hold the leasehold.state row. The call may
-- therefore only raise the tokens and return NULL in `served`. The client then retries with
-- `is_raised`.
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
    -- Indexes of the claims with a locked key, a durable session, and a new session.
    locked bigint[];
    lasting bigint[];
    sole bigint[];
    -- Indexes of the durable claims that cannot use their lock row.
    queued bigint[];
    -- The locked rows that store a durable hold.
    occupied integer[];
    from_then timestamptz;
    at timestamptz;
BEGIN
    PERFORM leasehold.ready();
    served := '{}';
    -- Do not lock a key that is in use, because its queue would stall during the flush.
    SELECT coalesce(array_agg(c.n), '{}'), array_agg(free.id) FILTER (WHERE free.is_occupied)
        INTO locked, occupied FROM (
            SELECT k.key, k.n FROM unnest(the_keys) WITH ORDINALITY AS k(key, n)
            WHERE array_position(the_keys, k.key) = k.n AND NOT EXISTS
                (SELECT FROM leasehold.claims o WHERE o.key = k.key COLLATE "C" OFFSET 0)
            OFFSET 0
        ) c, LATERAL (
            SELECT l.id, NOT l.vacant AND l.session IS NOT NULL AS is_occupied FROM leasehold.locks l
            WHERE l.id = leasehold.lock_of(c.key) AND (l.vacant OR l.session IS NULL OR l.key IS NULL)
            FOR UPDATE SKIP LOCKED
        ) free;
    -- With thousands of durable holds, many rows store one. Skipping those rows would cost each of
    -- their claims a flush of its own.
    IF occupied IS NOT NULL THEN
        PERFORM leasehold.take(id) FROM unnest(occupied) id;
    END IF;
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
                WHERE s.id = the_sessions[n] AND NOT s.dead AND NOT s.durable AND s.expires > at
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
                    AND EXISTS (SELECT FROM leasehold.sessions s WHERE s.id = k.id AND s.durable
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
            INSERT INTO leasehold.sessions (id, owner, channel, ttl, expires, grants_from, durable)
            SELECT the_sessions[n], the_owners[n], the_channel,
                the_ttls[n] * interval '1 microsecond', at + the_ttls[n] * interval '1 microsecond',
                from_then, true
            FROM unnest(sole) n RETURNING *
        )
        INSERT INTO leasehold.kept_sessions SELECT * FROM added;
    END IF;
    WITH alone AS (
        UPDATE leasehold.locks l SET vacant = false, session = the_sessions[n],
            claim = the_claims[n], key = NULL, fence = drawn
        FROM unnest(lasting) n
        WHERE l.id = leasehold.lock_of(the_keys[n]) AND coalesce(l.fence, 0) < drawn
            AND (l.vacant OR NOT EXISTS
                (SELECT FROM leasehold.claims o WHERE leasehold.lock_of(o.key) = l.id OFFSET 0))
        RETURNING n
    ), copies AS (
        INSERT INTO leasehold.kept_claims SELECT the_sessions[n], the_claims[n], the_keys[n],
            (SELECT (extract(epoch FROM at) * 1000000)::bigint), the_units[n], the_limits[n],
            the_notes[n], at, drawn, at, true
        FROM unnest(lasting) n
    )
    SELECT array_agg(n) INTO queued FROM unnest(lasting) n
        WHERE n <> ALL (ARRAY(SELECT n FROM alone));
    IF queued IS NOT NULL THEN
        -- Another claim of this batch may have taken the row.
        PERFORM leasehold.take(id) FROM leasehold.locks WHERE (vacant OR session IS NOT NULL)
            AND id = ANY (ARRAY(SELECT leasehold.lock_of(the_keys[n]) FROM unnest(queued) n));
        INSERT INTO leasehold.claims SELECT k.* FROM unnest(queued) n, LATERAL (
            SELECT * FROM leasehold.kept_claims
            WHERE session = the_sessions[n] AND id = the_claims[n] OFFSET 0) k;
    END IF;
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

-- Releases the holds on uncontended keys. A claim with `is_sole` also closes its session.
--
-- A claim with a positive `keeps` also writes a record. It is only served if its key has no row in
-- leasehold.records, because a sweep may have locked that row.
--
-- Nothing is served during a quarantine, when the end of each hold must be recorded.
CREATE OR REPLACE FUNCTION leasehold.leave_group(
    the_sessions uuid[], the_claims uuid[], the_keys text[], is_sole boolean[], contents bytea[],
    keeps bigint[], OUT served bigint[]
) LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET jit = off
SET enable_seqscan = off SET enable_bitmapscan = off
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
DECLARE
    -- Indexes of the claims that may be holders in a queue, and of durable holds in a lock row.
    in_line bigint[];
    in_row bigint[];
    vacated integer[];
    -- The sole sessions that this transaction has locked, and those whose hold it has released.
    closable uuid[];
    ending uuid[];
    is_lasting boolean;
    at timestamptz;
BEGIN
    PERFORM leasehold.ready();
    SELECT coalesce(array_agg(c.n) FILTER (WHERE own.is_alone), '{}'),
            array_agg(own.id) FILTER (WHERE own.is_alone),
            array_agg(c.n) FILTER (WHERE own.session IS NULL),
            array_agg(c.n) FILTER (WHERE own.session IS NOT NULL AND NOT own.is_alone)
        INTO served, vacated, in_line, in_row
        FROM unnest(the_keys) WITH ORDINALITY AS c(key, n), LATERAL (
            SELECT l.id, l.session, l.session IS NOT NULL AND l.key IS NOT NULL AS is_alone
            FROM leasehold.locks l
            WHERE l.id = leasehold.lock_of(c.key) AND NOT l.vacant AND (l.session IS NULL
                OR l.session = the_sessions[c.n] AND l.claim = the_claims[c.n]
                    AND (l.key IS NULL OR l.key = c.key COLLATE "C"))
            FOR UPDATE SKIP LOCKED
        ) own
        WHERE array_position(the_keys, c.key) = c.n
            AND EXISTS (SELECT FROM leasehold.sessions s WHERE s.id = the_sessions[c.n]
                AND NOT s.dead AND s.expires > clock_timestamp()
                AND s.grants_from <= clock_timestamp() OFFSET 0)
            AND (keeps[c.n] = 0 OR NOT EXISTS
                (SELECT FROM leasehold.records r WHERE r.key = c.key COLLATE "C" OFFSET 0));
    IF true = ANY (is_sole) THEN
        closable := ARRAY(SELECT the_sessions[n] FROM unnest(in_line || in_row) n,
            LATERAL (SELECT FROM leasehold.kept_sessions WHERE id = the_sessions[n]
                FOR UPDATE SKIP LOCKED) k,
            LATERAL (SELECT FROM leasehold.sessions WHERE id = the_sessions[n]
                FOR UPDATE SKIP LOCKED) s
            WHERE is_sole[n]);
    END IF;
    IF in_row IS NOT NULL THEN
        WITH gone AS (
            DELETE FROM leasehold.kept_claims c USING unnest(in_row) n, LATERAL (
                SELECT ctid AS place, session, key FROM leasehold.kept_claims
                WHERE session = the_sessions[n] AND id = the_claims[n] OFFSET 0
            ) own
            WHERE c.ctid = own.place AND own.key = the_keys[n] COLLATE "C" AND CASE
                WHEN is_sole[n] THEN own.session = ANY (closable) AND NOT EXISTS
                    (SELECT FROM leasehold.claims o WHERE o.session = own.session OFFSET 0)
                ELSE own.session = ANY (ARRAY(
                    SELECT id FROM leasehold.kept_sessions WHERE id = ANY (the_sessions)
                    FOR KEY SHARE SKIP LOCKED)) END
            RETURNING n, c.session, c.key
        )
        SELECT served || array_agg(n), vacated || array_agg(leasehold.lock_of(key)),
                array_agg(session) FILTER (WHERE is_sole[n]), count(*) > 0
            INTO served, vacated, ending, is_lasting FROM gone;
    END IF;
    IF vacated IS NOT NULL THEN
        UPDATE leasehold.locks SET vacant = true WHERE id = ANY (vacated);
    END IF;
    IF in_line IS NOT NULL THEN
        -- Holders come first in a queue, so there are no waiters if the last claim holds.
        WITH gone AS (
            DELETE FROM leasehold.claims c USING unnest(in_line) n, LATERAL (
                SELECT ctid AS place, session, id, fence, kept FROM leasehold.claims
                WHERE key = the_keys[n] COLLATE "C" ORDER BY ticket DESC LIMIT 1
            ) last
            WHERE c.ctid = last.place AND last.session = the_sessions[n] AND last.id = the_claims[n]
                AND last.fence IS NOT NULL AND CASE
                    WHEN is_sole[n] THEN last.session = ANY (closable) AND NOT EXISTS (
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
        SELECT served || array_agg(n), ending || array_agg(session) FILTER (WHERE is_sole[n]),
                is_lasting OR bool_or(kept OR is_sole[n])
            INTO served, ending, is_lasting FROM gone;
    END IF;
    IF ending IS NOT NULL THEN
        DELETE FROM leasehold.kept_sessions WHERE id = ANY (ending);
        DELETE FROM leasehold.sessions WHERE id = ANY (ending);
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
