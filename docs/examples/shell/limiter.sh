#!/bin/sh
set -e
for call in 1 2 3; do
    leasehold limit api --rate 100/s --wait 10s -- echo "call $call"
done
