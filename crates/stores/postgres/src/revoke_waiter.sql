-- Revokes a claim only if it is waiting, and notifies its owner.
--
-- The snapshot predates the key lock, but DELETE checks the latest version of its row, so it cannot
-- miss a grant. leasehold.revoke then finds no row, and settles the queue.
WITH ended AS (
    DELETE FROM leasehold.claims
    WHERE (SELECT leasehold.ready() IS NOT NULL AND leasehold.lock_key($1) IS NOT NULL)
        AND key OPERATOR(pg_catalog.=) $1 COLLATE pg_catalog."C"
        AND id OPERATOR(pg_catalog.=) $2 AND fence IS NULL
    RETURNING id, session, kept AND leasehold.is_freeze(note) AS is_on_disk
)
SELECT pg_catalog.count(*) OPERATOR(pg_catalog.>) 0,
    pg_catalog.count(leasehold.keep(e.session, e.id)) FILTER (WHERE e.is_on_disk),
    pg_catalog.count(leasehold.revoke($1, $2)),
    pg_catalog.count(leasehold.tell(s.channel, pg_catalog.concat_ws(' ', 'revoked', e.id, e.session)))
FROM ended e LEFT JOIN leasehold.sessions s ON s.id OPERATOR(pg_catalog.=) e.session
