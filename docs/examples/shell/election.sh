#!/bin/sh
# This waits until it leads. If it is deposed, leasehold ends the command.
leasehold elect scheduler --as 10.0.0.7:8080 -- sh -ec '
    for round in 1 2 3; do
        echo "round $round in term $LEASEHOLD_FENCE"
    done'
