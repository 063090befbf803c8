#!/bin/sh
# LEASEHOLD_FENCES is a JSON object with the token of each key.
leasehold run accounts/1 --and accounts/2 -- sh -ec '
    from=$(echo "$LEASEHOLD_FENCES" | jq ".[\"accounts/1\"]")
    to=$(echo "$LEASEHOLD_FENCES" | jq ".[\"accounts/2\"]")
    echo "transferring with tokens $from and $to"'
