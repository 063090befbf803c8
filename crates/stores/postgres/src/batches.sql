-- The batches of a busy client: enter.sql and leave.sql for many claims, each by itself. Running
-- this again is safe.
--
-- A batch waits for no row. So it needs no order of its locks, and a blocked key delays no other
-- key. The client sends each claim that a batch did not serve again, alone.
--
-- Each array has one element for each claim. `served` has the numbers of the claims, counted from
-- 1. The plan is the same for all batches, because planning takes longer than a small batch.
-- OFFSET 0, as in leasehold.renew.

-- Grants the claims whose locks are vacant, all under the fence `drawn`.
--
-- One draw is enough, because fences are compared only within a key. But this draw comes before the
-- locks. So a key is left out if another client has drawn a later fence for its lock.
CREATE OR REPLACE FUNCTION leasehold.enter_each(
    the_sessions uuid[], the_claims uuid[], the_keys text[], the_units bigint[],
    the_limits bigint[], the_notes text[], OUT served bigint[], OUT drawn bigint
) LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    PERFORM leasehold.ready();
    SELECT fence_base + nextval('leasehold.fences') INTO drawn FROM leasehold.state;
    WITH alone AS (
        UPDATE leasehold.locks l SET vacant = false, session = c.session, claim = c.id, key = c.key,
            units = c.units, key_limit = c.key_limit, note = c.note, since = clock_timestamp(),
            fence = drawn
        FROM unnest(the_sessions, the_claims, the_keys, the_units, the_limits, the_notes)
            WITH ORDINALITY AS c(session, id, key, units, key_limit, note, nth),
        LATERAL (
            SELECT FROM leasehold.sessions s WHERE s.id = c.session AND NOT s.dead AND NOT s.kept
                AND s.expires > clock_timestamp() AND s.grants_from <= clock_timestamp() OFFSET 0
        ) alive,
        LATERAL (
            SELECT v.id FROM leasehold.locks v
            WHERE v.id = leasehold.lock_of(c.key) AND v.vacant AND v.fence < drawn
            FOR UPDATE SKIP LOCKED
        ) free
        WHERE l.id = free.id RETURNING c.nth
    )
    SELECT coalesce(array_agg(nth), '{}') INTO served FROM alone;
END $$;

-- Releases the holds that no other claim waits for.
CREATE OR REPLACE FUNCTION leasehold.leave_each(
    the_sessions uuid[], the_claims uuid[], the_keys text[], OUT served bigint[]
) LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    PERFORM leasehold.ready();
    WITH alone AS (
        UPDATE leasehold.locks l SET vacant = true
        FROM unnest(the_sessions, the_claims, the_keys)
            WITH ORDINALITY AS c(session, id, key, nth),
        LATERAL (
            SELECT FROM leasehold.sessions s
            WHERE s.id = c.session AND NOT s.dead AND s.expires > clock_timestamp() OFFSET 0
        ) alive,
        LATERAL (
            SELECT h.id FROM leasehold.locks h
            WHERE h.id = leasehold.lock_of(c.key) AND NOT h.vacant
                AND h.session = c.session AND h.claim = c.id AND h.key = c.key COLLATE "C"
            FOR UPDATE SKIP LOCKED
        ) held
        WHERE l.id = held.id RETURNING c.nth
    )
    SELECT coalesce(array_agg(nth), '{}') INTO served FROM alone;
END $$;
