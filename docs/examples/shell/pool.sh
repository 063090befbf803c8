#!/bin/sh
leasehold run --any staging-1,staging-2 -- sh -c '
    echo "testing on $LEASEHOLD_KEY with token $LEASEHOLD_FENCE"'
