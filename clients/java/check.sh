#!/usr/bin/env bash
# Lints, tests and packs the client outside the checkout, and runs three instances of a Spring Boot
# application with its jar. It uses the program of `cargo build --workspace --all-features`, and
# needs redis-server, a JDK 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../.."

LEASEHOLD=$(realpath -m "${LEASEHOLD:-${CARGO_TARGET_DIR:-target}/debug/leasehold}")
export LEASEHOLD
[[ -e $LEASEHOLD ]] || cargo build --locked --workspace --all-features
# These JVMs end before an optimising compiler would pay off.
jvm=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)

tools/client-api.sh java

work=$(mktemp -d)
instances=()
trap 'kill "${instances[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT
tar -C clients --exclude target -c java cases mixed | tar -C "$work" -x
cd "$work"

MAVEN_OPTS="${MAVEN_OPTS:-} ${jvm[*]}" mvn --batch-mode --no-transfer-progress --activate-profiles lint \
    --file java/examples --projects spring-boot --also-make package

built=java/examples/spring-boot/target
for log in {1,2,3}.log; do
    LEASEHOLD_PROGRAM=$LEASEHOLD java "${jvm[@]}" -cp "$built/classes:$built/dependency/*" \
        example.Application --leasehold.store="sqlite:$work/locks.db" \
        --logging.level.net.javacrumbs.shedlock=debug &>"$log" &
    instances+=($!)
done

fail() {
    tail -n 40 {1,2,3}.log
    echo "The Spring Boot application failed: $1"
    exit 1
}

# The report is written, and each instance has been refused.
has_settled() {
    grep -qs "Task finished" {1,2,3}.log && [[ $(grep -ls "Not executing" {1,2,3}.log | wc -l) == 3 ]]
}

deadline=$((SECONDS + 600))
until has_settled; do
    for instance in "${instances[@]}"; do kill -0 "$instance" || fail "an instance has ended"; done
    ((SECONDS < deadline)) || fail "its instances did not all try the job"
    sleep 0.2
done
kill "${instances[@]}"
wait
instances=()
runs=$(cat {1,2,3}.log | grep -c "writing the report with the fencing token [0-9]") || true
((runs == 1)) || fail "the job ran $runs times"
echo "Three instances of the Spring Boot application ran the job once."
