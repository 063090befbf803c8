#!/usr/bin/env bash
# Runs each program of one directory on a new SQLite store, and compares its stdout with NAME.txt.
#     clients/corpus/run.sh DIRECTORY COMMAND…    {name} in the command stands for the program's name
# The programs run in a temporary directory, so the command needs absolute paths.
set -euo pipefail
corpus=$(realpath "$(dirname "$0")")
directory=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

status=0
for expected in "$corpus/$directory"/*.txt; do
    name=$(basename "$expected" .txt)
    home=$work/$name
    mkdir "$home"
    if (cd "$home" && LEASEHOLD_STORE=sqlite:$home/locks.db XDG_CONFIG_HOME=$home XDG_STATE_HOME=$home \
        timeout 120 "${@//\{name\}/$name}") </dev/null >"$home.stdout" 2>"$home.stderr" &&
        cmp -s "$expected" "$home.stdout"; then
        echo "ok: $directory/$name"
    else
        echo "FAILED: $directory/$name"
        diff -u "$expected" "$home.stdout" || true
        cat "$home.stderr"
        status=1
    fi
done
exit $status
