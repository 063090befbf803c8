#!/usr/bin/env bash
# Compares the client with Redisson on a Redis server. Use an idle machine and a release build of
# the program, from LEASEHOLD_PROGRAM or PATH.
#     run.sh REDIS_URL [SECONDS OF A TURN]
set -euo pipefail
url=${1:?usage: run.sh REDIS_URL [SECONDS OF A TURN]}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$(dirname "$0")/../.." "$work/java"

mvn --batch-mode --quiet --file "$work/java/examples" --projects benchmark --also-make \
    -Dmaven.test.skip package
built=$work/java/examples/benchmark/target
java -cp "$built/classes:$built/dependency/*" benchmark.Benchmark "$url" "${2:-1}" "$work"
