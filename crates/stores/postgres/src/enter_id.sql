-- enter.sql for one idempotency key. It has the same parameters and result as
-- leasehold.enter_group, which handles all other cases.
--
-- The snapshot may miss a concurrently committed record. Every record write also updates the lock
-- row, so the grant requires that row to be unchanged since the snapshot (xmin).
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = false, session = $1[1], claim = $2[1], key = $3[1],
        units = $4[1], key_limit = $5[1], note = $6[1], since = clock_timestamp(),
        fence = greatest(l.fence + 1,
            (SELECT fence_base FROM leasehold.state) + nextval('leasehold.fences'))
    FROM leasehold.sessions s
    WHERE l.id = leasehold.lock_of($3[1]) AND l.vacant AND s.id = $1[1] AND NOT s.dead
        AND NOT s.durable AND s.expires > clock_timestamp() AND s.grants_from <= clock_timestamp()
        AND l.xmin = (SELECT xmin FROM leasehold.locks WHERE id = leasehold.lock_of($3[1]))
        AND NOT EXISTS (SELECT FROM leasehold.records WHERE key = $3[1] COLLATE "C")
    RETURNING l.fence, leasehold.ready()
)
SELECT '{1}'::bigint[], fence, NULL::bigint[], NULL::bytea[], NULL::bigint[] FROM alone
UNION ALL SELECT * FROM leasehold.enter_group($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)
LIMIT 1
