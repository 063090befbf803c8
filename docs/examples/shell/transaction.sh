#!/bin/sh
# Create the function once: leasehold fence sql | psql "$DATABASE_URL"
leasehold run accounts/7 -- sh -c '
    psql -qX -v ON_ERROR_STOP=1 -v fence="$LEASEHOLD_FENCE" "$DATABASE_URL"' <<'SQL'
BEGIN;
SELECT public.leasehold_fence('accounts/7', :fence) \gset
SELECT balance + 10 AS balance FROM accounts WHERE id = 7 \gset
UPDATE accounts SET balance = :balance WHERE id = 7;
COMMIT;
\echo the new balance is :balance
SQL
