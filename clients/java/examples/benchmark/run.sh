#!/usr/bin/env bash
# Builds and starts the worker of the benchmark, which compares the client with a peer. Benchmark.java
# describes its input. Give it a release build of the program, in LEASEHOLD_PROGRAM or PATH.
#     echo 'ours 64 1000' | run.sh URL
set -euo pipefail
url=${1:?usage: run.sh URL}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -C "$(dirname "$0")/../.." --exclude target -c pom.xml src/main examples | tar -C "$work" -x

# The input and the output belong to the worker. This JVM ends before an optimising compiler would pay off.
MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC" mvn --batch-mode --quiet \
    --file "$work/examples" --projects benchmark --also-make -Dmaven.test.skip package </dev/null >&2
built=$work/examples/benchmark/target
java -cp "$built/classes:$built/dependency/*" benchmark.Benchmark "$url"
