#!/bin/sh
# With --catch-up, a start long after 03:00 still sends the report of that day.
leasehold once report --cron "0 3 * * *" --tz UTC --catch-up -- sh -c '
    echo "sending the report with token $LEASEHOLD_FENCE"'
