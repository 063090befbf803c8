#!/bin/sh
# A webhook handler sees a first delivery, a repeat, and the same id with a different body.
cat >charge <<'END'
echo charging
echo ch_1 >"$LEASEHOLD_RESULT"
END
for amount in 100 100 200; do
    printf '{"id": "evt_1", "amount": %s}' "$amount" |
        leasehold idempotent webhooks/evt_1 --payload - -- sh charge
    echo "amount $amount: $?"
done
