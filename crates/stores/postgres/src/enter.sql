-- Takes a key whose lock is vacant: one row changes in place. A mutex that has to wait takes the
-- short way of leasehold.follow. In all other cases, leasehold.enter decides, also about a claim
-- that should stay ($7).
--
-- If the statement waits for the row, it reads the row again, but no other row. So it depends on no
-- other row that a grant changes. The fence could be drawn from an old fence_base then. So it is
-- also compared with the last one.
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = false, session = $1, claim = $2, key = $3, units = $4,
        key_limit = $5, note = $6, since = clock_timestamp(), fence = greatest(l.fence + 1,
            (SELECT fence_base FROM leasehold.state) + nextval('leasehold.fences'))
    FROM leasehold.sessions s
    WHERE l.id = leasehold.lock_of($3) AND l.vacant AND s.id = $1 AND NOT s.dead AND NOT s.kept
        AND s.expires > clock_timestamp() AND s.grants_from <= clock_timestamp() AND $7 <> 'stay'
    RETURNING l.fence
)
SELECT coalesce(
    (SELECT fence::text FROM alone),
    CASE WHEN $5 = 1 AND $7 = 'wait' THEN leasehold.follow($1, $2, $3, $6) END,
    to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::text
)
