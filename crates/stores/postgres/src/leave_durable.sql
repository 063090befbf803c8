-- leave.sql for a durable hold. leasehold.leave handles all other cases.
WITH alone AS (
    UPDATE leasehold.locks l SET vacant = true
    FROM leasehold.sessions s, leasehold.kept_claims k
    WHERE l.id = leasehold.lock_of($3) AND NOT l.vacant AND l.session = $1 AND l.claim = $2
        AND k.session = $1 AND k.id = $2 AND k.key = $3 COLLATE "C"
        AND s.id = $1 AND NOT s.dead AND s.expires > clock_timestamp()
    RETURNING k.ctid AS place, leasehold.durable_inline()
), deleted AS (
    DELETE FROM leasehold.kept_claims WHERE ctid = (SELECT place FROM alone)
    RETURNING 'released'::text AS found
)
SELECT coalesce((SELECT found FROM deleted), leasehold.leave($1, $2, $3))
