-- Sets the lease of a durable waiter to $3 microseconds. A session with a hold is only extended.
-- This is a plain statement so that it works with every revision of the functions.
--
-- The snapshot may miss a concurrent grant, but the client renews the session before using a grant.
-- If that renewal comes first, `expires` differs from the snapshot, and nothing changes.
--
-- The copy on disk must not outlast the session, or a crash would revive an expired grant. It may
-- expire earlier, so only the first heartbeat after a renewal waits for the disk.
WITH changed AS (
    UPDATE leasehold.sessions s SET expires = short.until
    FROM (SELECT pg_catalog.now() OPERATOR(pg_catalog.+)
            ($3 OPERATOR(pg_catalog.*) interval '1 microsecond') AS until
        FROM leasehold.ready()) short
    WHERE s.id OPERATOR(pg_catalog.=) $1 AND s.kept AND NOT s.dead
        AND s.expires OPERATOR(pg_catalog.>) pg_catalog.clock_timestamp()
        AND s.expires OPERATOR(pg_catalog.=)
            (SELECT expires FROM leasehold.sessions WHERE id OPERATOR(pg_catalog.=) $1)
        AND EXISTS (SELECT FROM leasehold.claims WHERE session OPERATOR(pg_catalog.=) $1
            AND id OPERATOR(pg_catalog.=) $2 AND fence IS NULL)
        AND (s.expires OPERATOR(pg_catalog.<) short.until
            OR NOT EXISTS (SELECT FROM leasehold.claims
                WHERE session OPERATOR(pg_catalog.=) $1 AND fence IS NOT NULL))
    RETURNING s.expires
), copied AS (
    UPDATE leasehold.kept_sessions k SET expires = c.expires FROM changed c
    WHERE k.id OPERATOR(pg_catalog.=) $1 AND k.expires OPERATOR(pg_catalog.>) c.expires
    RETURNING leasehold.durable() IS NULL
)
SELECT EXISTS (SELECT FROM changed)
