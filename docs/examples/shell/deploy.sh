#!/bin/sh
status=0
leasehold run deploy/production --sequence "$PIPELINE" -- sh -c '
    echo "deploying with token $LEASEHOLD_FENCE"' || status=$?
case $status in
    94) echo "superseded by a newer pipeline" ;;
    *) exit $status ;;
esac
