-- The queue of holders and waiters for each key. Safe to run again.

-- Maps a key to its lock row. Transactions on keys that share a row wait for each other.
CREATE OR REPLACE FUNCTION leasehold.lock_of(the_key text) RETURNS integer
LANGUAGE sql IMMUTABLE AS $$
    SELECT (hashtextextended(the_key COLLATE "C", 0) & 4095)::integer
$$;

-- Used to check whether a lock row is vacant. IF NOT EXISTS would block all claims until commit.
DO $$
BEGIN
    IF to_regclass('leasehold.claims_lock') IS NULL THEN
        CREATE INDEX claims_lock ON leasehold.claims (leasehold.lock_of(key));
    END IF;
END $$;

CREATE OR REPLACE FUNCTION leasehold.lock_key(the_key text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    PERFORM leasehold.take(leasehold.lock_of(the_key));
END $$;

-- Decides whether an apparently expired session is dead. A renewal may be committing concurrently,
-- so this writes the `dead` flag, which the renewal will see. Only one transaction at a time may do
-- this, because two that check many sessions could deadlock.
--
-- Do not rename the parameter to `the_session`, its name before version 7. CREATE OR REPLACE cannot
-- rename a parameter, which makes every earlier release fail if it tries to install its functions.
CREATE OR REPLACE FUNCTION leasehold.condemn(suspect uuid) RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    PERFORM FROM leasehold.locks WHERE id = -1 FOR UPDATE;
    UPDATE leasehold.sessions SET dead = true
        WHERE id = suspect AND NOT dead AND expires <= clock_timestamp();
    IF FOUND THEN
        RETURN true;
    END IF;
    RETURN NOT EXISTS (SELECT FROM leasehold.sessions WHERE id = suspect AND NOT dead);
END $$;

-- Deletes dead claims at the head of the queue, grants the claims that fit, and notifies their
-- sessions. The caller must have locked the key. `full_up` means that a live claim does not fit.
-- The durable copy of a dead hold is deleted too, so that a crash cannot revive it.
CREATE OR REPLACE FUNCTION leasehold.settle(
    the_key text, me uuid,
    OUT taken bigint, OUT lowest bigint, OUT lapse timestamptz, OUT full_up boolean
) LANGUAGE plpgsql VOLATILE AS $$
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

-- Responds to a claim on a held key without locking it, because locking is a write and waiters poll
-- repeatedly. `so` is true if the claim definitely waits or is rejected: the holders are live, the
-- next claim does not fit, and this claim needs no new row. No claim overtakes the first waiter, so
-- the rest of the queue is not read.
CREATE OR REPLACE FUNCTION leasehold.must_wait(
    the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint, how text,
    OUT so boolean, OUT place bigint, OUT lapse timestamptz
) LANGUAGE plpgsql VOLATILE AS $$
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

-- Adds a claim to the queue of a key that is in use, or finds its position.
CREATE OR REPLACE FUNCTION leasehold.join_line(
    the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint,
    the_note text, how text,
    OUT outcome text, OUT held bigint, OUT rank bigint, OUT lapses bigint,
    OUT holder json, OUT pause bigint, OUT key_limit bigint
) LANGUAGE plpgsql VOLATILE AS $$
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
        SELECT grants_from, durable INTO own FROM leasehold.sessions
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
                IF own.durable AND leasehold.is_freeze(the_note) THEN
                    PERFORM leasehold.keep(the_session, the_claim);
                END IF;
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
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state), at,
                own.durable
            ) RETURNING claims.fence INTO held;
            IF own.durable THEN
                PERFORM leasehold.keep(the_session, the_claim);
            END IF;
        ELSIF NOT fits AND how = 'wait' THEN
            INSERT INTO leasehold.claims VALUES (
                the_session, the_claim, the_key, place, the_units, the_limit, the_note, at,
                NULL, NULL, own.durable);
            IF own.durable AND leasehold.is_freeze(the_note) THEN
                PERFORM leasehold.keep(the_session, the_claim);
            END IF;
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

-- Acquires an uncontended key, or otherwise joins the queue. `how` is 'try', 'wait' or 'stay', as
-- in the Enter type in leasehold-core.
CREATE OR REPLACE FUNCTION leasehold.enter(
    the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint,
    the_note text, how text,
    OUT outcome text, OUT held bigint, OUT rank bigint, OUT lapses bigint,
    OUT holder json, OUT pause bigint, OUT key_limit bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
    at timestamptz;
    added leasehold.claims;
    drawn bigint;
    -- Assigning a result is cheaper than PERFORM, which runs a query.
    unused text;
BEGIN
    -- Connections without a pooler already have the settings from ready().
    IF current_setting('lh.own', true) IS DISTINCT FROM 'yes' THEN
        unused := leasehold.ready();
    END IF;
    -- Inlines leasehold.take for a row that stores no hold. If the row is vacant, a durable claim
    -- takes it as in enter_durable.sql, which sole sessions and pooled clients cannot use.
    UPDATE leasehold.locks l SET vacant = false, claim = the_claim, key = NULL,
            session = CASE WHEN l.vacant AND s.durable THEN the_session END,
            fence = CASE WHEN l.vacant AND s.durable THEN greatest(l.fence + 1,
                (SELECT fence_base FROM leasehold.state) + nextval('leasehold.fences'))
                ELSE l.fence END
        FROM leasehold.sessions s
        WHERE l.id = leasehold.lock_of(the_key) AND (l.vacant OR l.session IS NULL)
            AND s.id = the_session AND NOT s.dead AND s.expires > clock_timestamp()
            AND s.grants_from <= clock_timestamp() AND how <> 'stay'
            AND NOT EXISTS (SELECT FROM leasehold.claims WHERE key = the_key COLLATE "C")
        RETURNING CASE WHEN l.session IS NOT NULL THEN l.fence END INTO drawn;
    -- Read the clock after locking, which may have blocked.
    at := clock_timestamp();
    IF drawn IS NOT NULL THEN
        unused := leasehold.durable_inline();
        INSERT INTO leasehold.kept_claims SELECT the_session, the_claim, the_key,
                date_part('epoch', at) * 1000000, the_units, the_limit, the_note, at, drawn, at, true
            FROM leasehold.kept_sessions WHERE id = the_session FOR KEY SHARE;
        IF FOUND THEN
            held := drawn;
            outcome := 'held';
            RETURN;
        END IF;
    ELSIF FOUND THEN
        INSERT INTO leasehold.claims AS c SELECT
                the_session, the_claim, the_key, extract(epoch FROM at) * 1000000, the_units,
                the_limit, the_note, at,
                (SELECT fence_base + nextval('leasehold.fences') FROM leasehold.state), at,
                s.durable
            FROM leasehold.sessions s
            WHERE s.id = the_session AND NOT s.dead AND s.expires > at AND s.grants_from <= at
                AND NOT EXISTS (SELECT FROM leasehold.claims WHERE key = the_key COLLATE "C")
            RETURNING c.* INTO added;
        IF FOUND THEN
            IF added.kept THEN
                -- Inlines leasehold.keep for a claim that has no copy yet.
                unused := leasehold.durable_inline();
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

-- Starts a durable session with a single claim, and responds like leasehold.enter. The session is
-- closed again unless the claim holds or waits.
--
-- With synchronous standbys, this only opens the session and returns NULL, because committing a
-- hold may hang and would block every new connection on the leasehold.state row.
CREATE OR REPLACE FUNCTION leasehold.enter_sole(
    the_session uuid, the_claim uuid, the_key text, the_units bigint, the_limit bigint,
    the_note text, how text, the_ttl bigint, the_owner text, the_channel text
) RETURNS text
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- Locks several keys, in the same order as every other transaction.
CREATE OR REPLACE FUNCTION leasehold.lock_keys(keys text[]) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    next_lock integer;
BEGIN
    FOR next_lock IN
        SELECT DISTINCT leasehold.lock_of(k.key) AS id FROM unnest(keys) AS k(key) ORDER BY id
    LOOP
        PERFORM leasehold.take(next_lock);
    END LOOP;
END $$;

-- Acquires distinct keys all or nothing, like leasehold.enter with 'try'. On success, `held` has
-- the fencing tokens. Otherwise `which` is the 0-based index of the rejected claim, and the other
-- columns describe the rejection.
CREATE OR REPLACE FUNCTION leasehold.enter_all(
    the_session uuid, the_claims uuid[], the_keys text[], the_units bigint[], the_limits bigint[],
    the_notes text[],
    OUT outcome text, OUT held bigint[], OUT rank bigint, OUT which bigint,
    OUT holder json, OUT pause bigint, OUT key_limit bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- The live claims in a queue, as shown to other clients.
--
-- OFFSET 0 makes the server look up sessions one claim at a time. Otherwise its stale statistics
-- suggest that renewed sessions have expired, so it expects few rows and sorts the whole queue to
-- find the first.
CREATE OR REPLACE FUNCTION leasehold.line(the_key text, at timestamptz) RETURNS TABLE (
    id uuid, owner text, note text, fence bigint, age bigint, remaining bigint, units bigint,
    key_limit bigint
) LANGUAGE sql STABLE AS $$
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

-- Removes a claim. Returns 'released', 'withdrawn', or 'gone'.
CREATE OR REPLACE FUNCTION leasehold.leave(the_session uuid, the_claim uuid, the_key text)
RETURNS text
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    is_own boolean;
    is_empty boolean;
    held boolean;
    lasting boolean;
    is_freeze boolean;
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
    -- Inlines leasehold.take for a row that stores no hold. If it stores this claim's durable hold,
    -- this releases it like leave_durable.sql, which sole sessions and pooled clients cannot use.
    UPDATE leasehold.locks SET session = CASE WHEN NOT vacant THEN session END, vacant =
            (NOT vacant AND key IS NULL AND session = the_session AND claim = the_claim) IS TRUE
        WHERE id = leasehold.lock_of(the_key) RETURNING vacant, session IS NULL INTO is_own, is_empty;
    IF is_own THEN
        DELETE FROM leasehold.kept_claims k USING leasehold.sessions s
            WHERE k.session = the_session AND k.id = the_claim AND k.key = the_key COLLATE "C"
                AND s.id = the_session AND NOT s.dead AND s.expires > clock_timestamp()
                AND EXISTS (SELECT FROM leasehold.kept_sessions WHERE id = the_session FOR KEY SHARE);
        IF FOUND THEN
            unused := leasehold.durable_inline();
            RETURN 'released';
        END IF;
        UPDATE leasehold.locks SET vacant = false WHERE id = leasehold.lock_of(the_key);
    END IF;
    IF is_empty IS NOT TRUE THEN
        unused := leasehold.take(leasehold.lock_of(the_key));
    END IF;
    -- `|| ''`, as in leasehold.must_wait.
    DELETE FROM leasehold.claims c
        WHERE c.session = the_session AND c.id = the_claim AND c.key || '' = the_key COLLATE "C"
        RETURNING c.fence IS NOT NULL, c.kept, leasehold.is_freeze(c.note),
            (SELECT s.grants_from <= clock_timestamp() FROM leasehold.sessions s
                WHERE s.id = the_session AND NOT s.dead AND s.expires > clock_timestamp()),
            EXISTS (SELECT FROM leasehold.claims o WHERE o.key = the_key COLLATE "C"
                AND (o.session, o.id) <> (the_session, the_claim))
        INTO held, lasting, is_freeze, settled, wanted;
    IF NOT FOUND THEN
        PERFORM leasehold.note_end(the_claim);
        RETURN 'gone';
    END IF;
    IF NOT settled THEN
        PERFORM leasehold.note_end(the_claim);
    END IF;
    IF lasting AND (held OR is_freeze) THEN
        -- Inlines leasehold.keep for a deleted claim.
        unused := leasehold.durable_inline();
        DELETE FROM leasehold.kept_claims WHERE session = the_session AND id = the_claim
            AND EXISTS (SELECT FROM leasehold.kept_sessions WHERE id = the_session FOR KEY SHARE);
    ELSIF lasting THEN
        -- A local flush is enough for a waiter. A crash could only revive it on a service that logs
        -- this table.
        PERFORM set_config('synchronous_commit', 'local', true);
    END IF;
    IF wanted THEN
        PERFORM leasehold.settle(the_key, NULL);
    ELSE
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

-- Whether a claim holds. The caller must have locked the key, which prevents other grants until
-- commit.
CREATE OR REPLACE FUNCTION leasehold.holds(the_session uuid, the_claim uuid, the_key text)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    -- Holders come first in the queue, so this checks all of their sessions.
    PERFORM leasehold.settle(the_key, NULL);
    -- `|| ''`, as in leasehold.must_wait.
    RETURN EXISTS (SELECT FROM leasehold.claims WHERE session = the_session AND id = the_claim
        AND key || '' = the_key COLLATE "C" AND fence IS NOT NULL);
END $$;

-- Replaces the note of a hold and reduces its units, then grants any claims that fit.
CREATE OR REPLACE FUNCTION leasehold.amend(
    the_session uuid, the_claim uuid, the_key text, the_units bigint, the_note text
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- Forcibly removes a claim, and notifies its owner.
CREATE OR REPLACE FUNCTION leasehold.revoke(the_key text, the_claim uuid) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- The keys with this prefix that have a live claim, in bytewise order.
CREATE OR REPLACE FUNCTION leasehold.keys(beginning text) RETURNS SETOF text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT leasehold.ready();
    -- The index can use the lower bound, but not starts_with().
    SELECT DISTINCT c.key FROM leasehold.lines c JOIN leasehold.sessions s ON s.id = c.session
    WHERE c.key >= beginning COLLATE "C" AND starts_with(c.key, beginning)
        AND NOT s.dead AND s.expires > clock_timestamp() ORDER BY c.key
$$;

-- Runs leasehold.settle, and returns the first `most` holders and waiters (all if NULL) and the
-- totals, which include expired claims.
--
-- The key stays locked throughout, and describing a claim or checking its session takes much longer
-- than counting it.
CREATE OR REPLACE FUNCTION leasehold.inspect(
    the_key text, most bigint DEFAULT NULL, OUT holders bigint, OUT waiters bigint, OUT parties json
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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
