-- Lets a release wake a single process. Safe to run again.
--
-- Before PostgreSQL 19, NOTIFY wakes every listening backend, and each runs a transaction. An
-- advisory lock only wakes the backend that waits for it, so fast-moving queues use one as a
-- *doorbell*. The rows remain the source of truth: an outsider who takes a bell can delay a
-- wake-up, but cannot cause a grant.
--
-- - When a mutex joins a queue, its backend takes the *bell* for that claim (leasehold.follow). The
--   release unlocks it on commit (leasehold.hand_over).
-- - The next claim waits for that bell (leasehold.await_turn). While waiting, it holds a second
--   advisory lock, its *ear*, which tells the release to skip NOTIFY.
-- - A waiting statement keeps its snapshot, which retains old row versions. It therefore waits at
--   most 50 ms, and then falls back to NOTIFY.
--
-- A backend holds one bell at a time, recorded in lh.bell. It never unlocks any other advisory
-- lock, because an undetected pooler may share the backend with an application. Bells are not used
-- behind a known pooler, or by a role that may not take advisory locks. These functions can
-- therefore rely on the connection settings, including search_path. crates/core/tests/doorbell.rs
-- shows that no wake-up is lost.
--
-- Setting up a query costs more than running it, so leasehold.follow and leasehold.hand_over avoid
-- WITH, and assign unused results instead of using PERFORM.

CREATE OR REPLACE FUNCTION leasehold.bell(the_claim uuid) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$ SELECT uuid_hash_extended(the_claim, 1) $$;

CREATE OR REPLACE FUNCTION leasehold.ear(the_claim uuid) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$ SELECT uuid_hash_extended(the_claim, 2) $$;

CREATE OR REPLACE FUNCTION leasehold.micros(span interval) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$ SELECT greatest(0, date_part('epoch', span) * 1000000)::bigint $$;

-- Queues a new mutex if a live mutex holds the key, and responds like leasehold.enter. `rings`
-- means that the preceding claim has its bell. Returns NULL in all other cases.
--
-- The response is built before locking the key, because the next release waits for that lock. The
-- queue is read backwards, because deleted claims stay in the index until a vacuum, mostly in front
-- of the head.
--
-- The plan is generic. Otherwise the server would replan the first query on every call if its
-- statistics include a longer queue.
CREATE OR REPLACE FUNCTION leasehold.follow(
    the_session uuid, the_claim uuid, the_key text, the_note text
) RETURNS text
LANGUAGE plpgsql VOLATILE SET plan_cache_mode = force_generic_plan AS $$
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
        WHERE ahead IS NOT NULL AND s.id = the_session AND NOT s.dead AND NOT s.durable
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
END $$;

-- Releases a mutex and grants the next one, if both sessions are live and not durable. Responds
-- like leasehold.leave, or returns NULL in all other cases.
CREATE OR REPLACE FUNCTION leasehold.hand_over(the_session uuid, the_claim uuid, the_key text)
RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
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

-- Waits briefly for the bell of the preceding claim. Returns the fencing token if the claim holds.
-- Otherwise a NOTIFY will announce the grant.
CREATE OR REPLACE FUNCTION leasehold.await_turn(the_session uuid, the_claim uuid, the_key text)
RETURNS bigint
LANGUAGE plpgsql VOLATILE AS $$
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
