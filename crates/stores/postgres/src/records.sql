-- The record for each key. Safe to run again.

-- Returns the record for a key and the Unix time in microseconds, always as one row.
CREATE OR REPLACE FUNCTION leasehold.read(
    the_key text, OUT at bigint, OUT value bytea, OUT version bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- Conditionally writes a record. If a claim is given, it must hold. Otherwise the record must have
-- the `expected` version, or not exist if that is NULL.
CREATE OR REPLACE FUNCTION leasehold.write(
    the_key text, the_value bytea, keep bigint, expected bigint, the_session uuid, the_claim uuid
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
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

-- Deletes a few expired records, skipping locked rows. The transaction must not wait for anything
-- afterwards, because writers wait for the deleted rows.
CREATE OR REPLACE FUNCTION leasehold.sweep(few integer) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    at timestamptz := clock_timestamp();
BEGIN
    DELETE FROM leasehold.records WHERE key = ANY (ARRAY(
        SELECT key FROM leasehold.records WHERE sweep_at <= at AND kept_until <= at
        ORDER BY sweep_at LIMIT few FOR UPDATE SKIP LOCKED));
END $$;

-- Returns how many permits to take if `available` are available. Mirrors Order::pick in
-- leasehold-core. `offers` has five numbers per offer (take, step, room, stride, more), ordered by
-- room.
CREATE OR REPLACE FUNCTION leasehold.pick_offer(offers bigint[], available bigint) RETURNS bigint
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    FOR i IN REVERSE coalesce(array_length(offers, 1), 0) - 4..1 BY 5 LOOP
        IF offers[i + 2] <= available THEN
            RETURN offers[i]
                + least((available - offers[i + 2]) / offers[i + 3], offers[i + 4]) * offers[i + 1];
        END IF;
    END LOOP;
    RETURN 0;
END $$;

-- Takes permits from the token bucket in a record. Mirrors Order::fill in leasehold-core, with exact
-- (numeric) arithmetic for every rate. If the record has a different rate or other data, `taken` is
-- NULL and nothing changes.
CREATE OR REPLACE FUNCTION leasehold.take_permits(
    the_key text, head bytea, burst bigint, per_us bigint, each bigint, each_rest bigint,
    most bigint, offers bigint[],
    OUT taken bigint, OUT at_us bigint, OUT owed_us bigint, OUT rest bigint, OUT before bigint
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    cost numeric := each::numeric * per_us + each_rest;
    debt numeric;
    available bigint;
    last record;
    numbers text[];
    micros bigint;
    set_back boolean;
    body text;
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
        taken := leasehold.pick_offer(offers, available);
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
END $$;

-- Like leasehold.take_permits, for a sliding window. Mirrors Window in leasehold-core. `counters`
-- has each counter's remaining microseconds, followed by its permits.
CREATE OR REPLACE FUNCTION leasehold.take_from_window(
    the_key text, head bytea, the_limit bigint, counts_for bigint, max_counters bigint, most bigint,
    offers bigint[], OUT taken bigint, OUT at_us bigint, OUT counters bigint[]
) LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    last record;
    fields text[];
    stored bigint[];
    micros bigint;
    elapsed bigint;
    set_back boolean;
    used bigint;
    wait bigint;
    best integer;
    n integer;
BEGIN
    FOR look IN 1..3 LOOP
        SELECT r.value, r.version INTO last FROM leasehold.records r
            WHERE r.key = the_key COLLATE "C" AND r.kept_until > clock_timestamp();
        micros := extract(epoch FROM clock_timestamp()) * 1000000;
        at_us := micros;
        counters := '{}';
        used := 0;
        set_back := false;
        taken := NULL;
        IF octet_length(last.value) > 0 THEN
            IF substr(last.value, 1, octet_length(head)) <> head THEN
                RETURN;
            END IF;
            fields := string_to_array(encode(substr(last.value, octet_length(head) + 1), 'escape'), '[');
            IF cardinality(fields) <> 2 OR fields[1] !~ '^"at_us":[0-9]{1,16},"counters":$'
                OR fields[2] !~ '^(?:[0-9]{1,15}(?:,[0-9]{1,15})*)?]}$'
            THEN
                RETURN;
            END IF;
            stored := string_to_array(left(fields[2], -2), ',')::bigint[];
            IF cardinality(stored) % 2 = 1 OR cardinality(stored) > 2 * max_counters THEN
                RETURN;
            END IF;
            at_us := split_part(substr(fields[1], 9), ',', 1)::bigint;
            set_back := micros + 1000000 < at_us;
            IF set_back THEN
                at_us := micros;
            END IF;
            elapsed := greatest(0, micros - at_us);
            at_us := greatest(at_us, micros);
            FOR i IN 1..cardinality(stored) BY 2 LOOP
                IF stored[i] <= stored[i - 2] OR stored[i] > most OR stored[i + 1] NOT BETWEEN 1 AND 4294967295 THEN
                    RETURN;
                ELSIF stored[i] > elapsed THEN
                    counters := counters || ARRAY[stored[i] - elapsed, stored[i + 1]];
                    used := used + stored[i + 1];
                END IF;
            END LOOP;
        END IF;
        taken := leasehold.pick_offer(offers, greatest(0, the_limit - used));
        n := cardinality(counters);
        IF taken > 0 THEN
            IF n = 2 * max_counters THEN
                best := 3;
                FOR i IN 5..n - 3 BY 2 LOOP
                    IF counters[i + 2] - counters[i - 2] < counters[best + 2] - counters[best - 2] THEN
                        best := i;
                    END IF;
                END LOOP;
                counters[best + 3] := counters[best + 3] + counters[best + 1];
                counters := counters[1:best - 1] || counters[best + 2:n];
                n := n - 2;
            END IF;
            -- Reserved permits only accrue once enough counters have ended.
            wait := 0;
            FOR i IN 1..n BY 2 LOOP
                EXIT WHEN used + taken <= the_limit;
                used := used - counters[i + 1];
                wait := counters[i];
            END LOOP;
            IF n = 0 OR wait + counts_for > counters[n - 1] THEN
                counters := counters || ARRAY[wait + counts_for, 0];
                n := n + 2;
            END IF;
            counters[n] := counters[n] + taken;
        ELSIF NOT set_back THEN
            RETURN;
        END IF;
        IF leasehold.write(the_key,
            head || convert_to(format('"at_us":%s,"counters":[%s]}', at_us, array_to_string(counters, ',')), 'UTF8'),
            coalesce(counters[n - 1], 0) * 11 / 10 + 1000001, last.version, NULL, NULL)
        THEN
            RETURN;
        END IF;
    END LOOP;
    taken := NULL;
END $$;
