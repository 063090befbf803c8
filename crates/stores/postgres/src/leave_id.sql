-- leave.sql for one idempotency key. It has the same parameters and result as
-- leasehold.leave_group, which handles all other cases. The fencing token becomes the record
-- version.
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = true
    FROM leasehold.sessions s
    WHERE l.id = leasehold.lock_of($3[1]) AND NOT l.vacant
        AND l.session = $1[1] AND l.claim = $2[1] AND l.key = $3[1] COLLATE "C"
        AND s.id = $1[1] AND NOT s.dead AND s.expires > clock_timestamp()
    RETURNING l.key, l.fence, clock_timestamp() + $6[1] * interval '1 microsecond' AS until,
        leasehold.ready(), leasehold.durable()
), written AS (
    INSERT INTO leasehold.records SELECT key, $5[1], fence, until, until FROM alone
    ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version,
        kept_until = excluded.kept_until, sweep_at = excluded.sweep_at
    RETURNING '{1}'::bigint[] AS served, CASE WHEN random() * 16 < 1 THEN leasehold.sweep(64) END
)
SELECT coalesce((SELECT served FROM written), leasehold.leave_group($1, $2, $3, $4, $5, $6))
