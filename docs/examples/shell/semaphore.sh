#!/bin/sh
leasehold run exports --slots 3 -- echo "exporting in one of 3 slots"
