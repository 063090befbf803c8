-- Group commit for compare-and-set record writes, such as histories. Takes the parameters of
-- leasehold.write as arrays, with -1 for no version. Locked keys are skipped. Returns the indexes
-- of the other requests, and whether each was written.
SELECT coalesce(pg_catalog.array_agg(n), '{}'), coalesce(pg_catalog.array_agg(leasehold.write(
    $1[n], $2[n], $3[n], CASE WHEN $4[n] OPERATOR(pg_catalog.>=) 0 THEN $4[n] END, NULL, NULL)), '{}')
FROM pg_catalog.unnest($1) WITH ORDINALITY AS c(key, n), LATERAL (
    SELECT FROM leasehold.locks WHERE id OPERATOR(pg_catalog.=) leasehold.lock_of(c.key)
    FOR UPDATE SKIP LOCKED
) free
