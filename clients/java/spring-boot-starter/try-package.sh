#!/usr/bin/env bash
# Uses the starter of a release as a new user does: outside the checkout, and without a program in PATH.
# It builds the example as a fat jar for Spring Boot 4 and 3.5, and restarts three instances in turn on Redis.
#     clients/java/spring-boot-starter/try-package.sh FILES     FILES has the zip of tools/maven.sh
# It needs a JDK, Maven and redis-server, and leaves no artifact of leasehold in ~/.m2.
set -euo pipefail
shopt -s nullglob
if [[ $# != 1 || $1 == -* ]]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 64
fi
files=$(realpath "$1")
cd "$(dirname "$0")"
example=$(realpath ../examples/spring-boot)
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' ../../../Cargo.toml)
property() { sed -n "/<$1>[0-9]/{s/.*<$1>\(.*\)<.*/\1/p;q;}" pom.xml; }
boots=("$(property boot-4.version)" "$(property boot.version)")

work=$(mktemp -d)
# The running instances by their names, and the server.
declare -A pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
unset LEASEHOLD_PROGRAM LEASEHOLD_CACHE_DIR LEASEHOLD_STORE
export XDG_CACHE_HOME=$work/cache
java=$(command -v java)
# These JVMs end before an optimising compiler would pay off.
jvm=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
export MAVEN_OPTS="${MAVEN_OPTS:-} ${jvm[*]}"
# The job of the example takes 4 seconds.
period=6

fail() {
    tail -n 30 /dev/null "$work"/*.log
    echo "$1"
    exit 1
}

# await WHAT COMMAND…
await() {
    local deadline=$((SECONDS + 180)) name
    until "${@:2}"; do
        for name in "${!pids[@]}"; do kill -0 "${pids[$name]}" || fail "$name has ended."; done
        ((SECONDS < deadline)) || fail "Waited in vain until $1."
        sleep 0.2
    done
}

# Another program may take the port first. Only the server's own log says that the port is ours.
start_redis() {
    for _ in {1..10}; do
        port=$((20000 + RANDOM % 10000))
        redis-server --bind 127.0.0.1 --port "$port" --save '' --appendonly yes --appendfsync no &>redis.out &
        pids[redis]=$!
        while kill -0 "${pids[redis]}" 2>/dev/null; do
            ! grep -qs 'Ready to accept connections' redis.out || return 0
            sleep 0.1
        done
    done
    fail "redis-server did not start: $(cat redis.out)"
}

# Maven gets a local repository of its own, with links to the other downloads.
set_up_maven() {
    local group
    mkdir repository m2
    (cd repository && jar --extract --file "$files/leasehold-$version-maven.zip")
    for group in ~/.m2/repository/*; do [[ $group == */leasehold ]] || ln -s "$group" m2/; done
}

build() { # build VERSION OF BOOT
    local repository="<repositories><repository><id>files</id><url>file://$work/repository</url></repository></repositories>"
    rm -rf application m2/leasehold "$XDG_CACHE_HOME"
    mkdir application
    cp -R "$example/src" application
    sed "/<parent>/,/<\/parent>/s|<version>.*<|<version>$1<|; s|^  <dependencies>|$repository&|" "$example/pom.xml" \
        >application/pom.xml
    maven package -Dmaven.test.skip
}

maven() {
    mvn --batch-mode --quiet --file application -Dmaven.repo.local="$work/m2" "$@" &>maven.out ||
        fail "$(cat maven.out)"$'\n'"The build has failed."
}

start() { # start NAME
    PATH=$work/nothing "$java" "${jvm[@]}" -jar application/target/spring-boot-0.jar \
        --leasehold.store="redis://127.0.0.1:$port/$database?timeout=8s" --leasehold.response-timeout=8s \
        --reports.cron="*/$period * * * * *" &>"$1.log" &
    pids[$1]=$!
    await "$1 has taken a lock" grep -qs 'fencing token [1-9]' "$1.log"
}

stop() { # stop NAME
    kill "${pids[$1]}"
    wait "${pids[$1]}" || true
    unset "pids[$1]"
}

is_in_job() { [[ $(grep '^report ' "$1.log" | tail -n 1) == 'report begins'* ]]; }
has_runs() { (($(cat ./*.log | grep -c '^report ends') >= $1)); }

# Sets `next` to an old instance that runs the job. While a new instance runs it, any old instance is next.
choose_next() {
    local name
    for name in "${!pids[@]}"; do
        if [[ $name != redis ]] && is_in_job "$name"; then
            next=$name
            [[ $name == old-* ]] || next=$(printf '%s\n' "${!pids[@]}" | sed -n '/^old-/{p;q;}')
            return 0
        fi
    done
    return 1
}

restart_in_turn() {
    local number
    for number in 1 2 3; do
        await "an instance runs the job" choose_next
        stop "$next"
        start "new-$number"
    done
    await "the new instances have run the job" has_runs $(($(cat ./*.log | grep -c '^report ends') + 2))
    for number in 1 2 3; do stop "new-$number"; done
}

# By their times, the lines must alternate between a beginning and its end, in periods that follow each other.
judge() {
    grep -H '^report ' ./*.log | sort -k3,3n | awk -v length_ms="${period}000" '
        function stop(why) { print why ": " $0; failed = 1; exit 1 }
        $2 == "begins" {
            period = int($3 / length_ms)
            if (runner != "") stop("two runs overlap")
            if (runs && period == last) stop("a period ran twice")
            if (runs && period > last + 1) stop("a period had no run")
            runner = $1; last = period; runs++
        }
        $2 == "ends" { if (runner != $1) stop("two runs overlap"); runner = "" }
        END {
            if (failed) exit 1
            if (runner != "") stop("a run was cut off")
            print runs " periods ran once each through a rolling restart, and no two runs overlapped."
        }'
}

set_up_maven
start_redis
for database in "${!boots[@]}"; do
    boot=${boots[$database]} began=$SECONDS
    rm -f ./*.log
    build "$boot"
    start old-1
    echo "Spring Boot $boot: $((SECONDS - began)) s from adding the dependency to the first lock."
    grep -qF "(v$boot)" old-1.log || fail "The application does not run on Spring Boot $boot."
    compgen -G "$XDG_CACHE_HOME/leasehold/*/leasehold-pipe" >/dev/null || fail "It did not use the packaged program."
    start old-2
    start old-3
    restart_in_turn
    verdict=$(judge) || fail "$verdict"
    echo "Spring Boot $boot: $verdict"
    maven test
    grep -qs 'Tests run: 1, Failures: 0, Errors: 0, Skipped: 0' application/target/surefire-reports/example.OrdersTest.txt ||
        fail "The test of the example has not run."
    echo "Spring Boot $boot: the test on memory: has passed."
done
