#!/bin/sh
set -e
leasehold run catalog --shared -- echo "reading the catalog"
leasehold run catalog -- sh -c '
    echo "rebuilding the catalog with token $LEASEHOLD_FENCE"'
