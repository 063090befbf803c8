-- Releases an uncontended hold. leasehold.leave handles all other cases.
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = true
    FROM leasehold.sessions s
    WHERE l.id = leasehold.lock_of($3) AND NOT l.vacant
        AND l.session = $1 AND l.claim = $2 AND l.key = $3 COLLATE "C"
        AND s.id = $1 AND NOT s.dead AND s.expires > clock_timestamp()
    RETURNING 'released'::text AS found
)
SELECT coalesce((SELECT found FROM alone), leasehold.leave($1, $2, $3))
