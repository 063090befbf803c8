-- Acquires a key whose lock row is vacant by updating that row in place. A mutex that must wait
-- tries leasehold.follow. All other cases go to leasehold.enter, including a claim that should stay
-- ($7).
--
-- After waiting for the row, the statement rereads only that row, so it must not depend on any
-- other row that a grant changes. Its fence_base could be stale, so the token is also compared with
-- the previous one.
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = false, session = $1, claim = $2, key = $3, units = $4,
        key_limit = $5, note = $6, since = clock_timestamp(), fence = greatest(l.fence + 1,
            (SELECT fence_base FROM leasehold.state) + nextval('leasehold.fences'))
    FROM leasehold.sessions s
    WHERE l.id = leasehold.lock_of($3) AND l.vacant AND s.id = $1 AND NOT s.dead AND NOT s.durable
        AND s.expires > clock_timestamp() AND s.grants_from <= clock_timestamp() AND $7 <> 'stay'
    RETURNING l.fence
)
SELECT coalesce(
    (SELECT fence::text FROM alone),
    CASE WHEN $5 = 1 AND $7 = 'wait' THEN leasehold.follow($1, $2, $3, $6) END,
    to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::text
)
