-- enter.sql for a durable hold. The lock row points to the copy on disk, which has the details.
-- leasehold.enter handles all other cases, including a session that is being closed.
--
-- The session is looked up through `alone`, so that it is locked after the lock row.
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = false, session = $1, claim = $2, key = NULL,
        fence = greatest(l.fence + 1,
            (SELECT fence_base FROM leasehold.state) + nextval('leasehold.fences'))
    FROM leasehold.sessions s
    WHERE l.id = leasehold.lock_of($3) AND l.vacant AND s.id = $1 AND NOT s.dead AND s.durable
        AND s.expires > clock_timestamp() AND s.grants_from <= clock_timestamp() AND $7 <> 'stay'
    RETURNING l.session, l.fence, clock_timestamp() AS at, leasehold.durable_inline()
), copied AS (
    INSERT INTO leasehold.kept_claims
        SELECT $1, $2, $3, date_part('epoch', at) * 1000000, $4, $5, $6, at, fence, at, true
        FROM alone WHERE EXISTS
            (SELECT FROM leasehold.kept_sessions WHERE id = alone.session FOR KEY SHARE)
    RETURNING fence
)
SELECT coalesce(
    (SELECT fence::text FROM copied),
    to_json(leasehold.enter($1, $2, $3, $4, $5, $6, $7))::text
)
