-- Whether the key $1 may have a claim other than $2 whose id ends with the same 8 bytes. It takes
-- no locks, and expired claims count. A sole hold is in its lock row instead of the queue.
SELECT EXISTS (
    SELECT FROM (
        SELECT id FROM leasehold.claims WHERE key OPERATOR(pg_catalog.=) $1 COLLATE pg_catalog."C"
        UNION ALL SELECT claim FROM leasehold.locks
            WHERE id OPERATOR(pg_catalog.=) leasehold.lock_of($1) AND NOT vacant
    ) AS c
    WHERE c.id OPERATOR(pg_catalog.<>) $2
        AND pg_catalog.substr(pg_catalog.uuid_send(c.id), 9)
            OPERATOR(pg_catalog.=) pg_catalog.substr(pg_catalog.uuid_send($2), 9)
)
