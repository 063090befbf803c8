#!/usr/bin/env bash
# The test runner starts each test through this script, which appends the test's CPU time to the
# file LEASEHOLD_CPU_REPORT. That includes each server and process that the test has waited for.
[[ -n ${NEXTEST_TEST_NAME-} && -n ${LEASEHOLD_CPU_REPORT-} ]] || exec "$@"
TIMEFORMAT="%U %S $NEXTEST_BINARY_ID $NEXTEST_TEST_NAME"
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$LEASEHOLD_CPU_REPORT"
