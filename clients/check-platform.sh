#!/usr/bin/env bash
# Runs the first example, the cases and the tests of the system for each client, on Linux, on macOS,
# in Git Bash on Windows, or under Wine.
#     clients/check-platform.sh FOLDER [python] [node] [java] [go]
# FOLDER has the program and the engines, under the names that cargo gives them.
#     LEASEHOLD_TEST_REDIS   the URL of a running Redis, such as redis://127.0.0.1:6379
#     PYTHON, NODE, JAVA     the interpreters; by default those in PATH
#     WINE                   wine, if FOLDER and the interpreters are for Windows; run use_wine first
#     ONLY                   a part of the names of the checks to run, such as systems
# Java also needs javac and mvn in PATH, and Go needs go.
set -euo pipefail
if [[ $# -lt 1 || $1 == -* || -z ${LEASEHOLD_TEST_REDIS-} ]]; then
    sed -n '2,10s/^# //p' "$0" >&2
    exit 64
fi
built=$(cd "$1" && pwd)
shift
(($#)) || set -- python node java go
cd "$(dirname "$0")/.."
root=$PWD

exe='' library=libleasehold_%s.so extension=so
if [[ -e $built/leasehold.exe ]]; then
    exe=.exe library=leasehold_%s.dll extension=pyd
elif [[ $(uname) == Darwin ]]; then
    library=libleasehold_%s.dylib
fi
if [[ -n $exe ]]; then : "${PYTHON:=python}"; fi
: "${PYTHON:=python3}" "${NODE:=node}" "${JAVA:=java}"

engine() { echo "$built/${library/\%s/$1}"; }

# The path as a program of the tested system writes it.
path() {
    if [[ -n ${WINE-} ]]; then
        echo "Z:${1//\//\\}"
    elif [[ -n $exe ]]; then
        cygpath -w "$1"
    else
        echo "$1"
    fi
}

# The paths have a blank, as those of many users have.
top=$(mktemp -d)
work="$top/two words"
gateway=''
trap '[[ -z $gateway ]] || kill "$gateway"; wait; cd /; rm -rf "$top"' EXIT
mkdir -p "$work"/{bin,logs,home}
cp "$built/leasehold$exe" "$work/bin/"
cp -R clients/cases "$work/"

LEASEHOLD=$(path "$work/bin/leasehold$exe")
home=$(path "$work/home")
export LEASEHOLD LEASEHOLD_PROGRAM=$LEASEHOLD
redis=$LEASEHOLD_TEST_REDIS
unset LEASEHOLD_STORE LEASEHOLD_TEST_REDIS
run=$$-$RANDOM

# The URL of the store, with a prefix for this run.
store() {
    local mark='?'
    [[ $redis != *'?'* ]] || mark='&'
    echo "$redis${mark}timeout=8s&prefix=$run/$1/"
}

# launch [VARIABLE=VALUE…] PROGRAM…: becomes a program of the tested system, which does not see the
# user's configuration or SQLite file.
launch() {
    export XDG_CONFIG_HOME=$home XDG_STATE_HOME=$home APPDATA=$home LOCALAPPDATA=$home LEASEHOLD_STORE=sqlite:
    while [[ $1 == [A-Z]*=* ]]; do
        export "${1?}"
        shift
    done
    exec ${WINE:+"$WINE"} "$@" </dev/null
}

# The bash of macOS has no BASHPID.
launch_with_pid_file() {
    sh -c 'echo "$PPID"' >"$log.pid"
    launch "$@"
}

# Under Wine 8, Node cannot write to a pipe of Linux, and Python cannot write to a file of Linux.
launch_for_log() {
    if [[ $client == python ]]; then launch_with_pid_file "$@" 2>&1 | cat; else launch_with_pid_file "$@"; fi
}

# check NAME [VARIABLE=VALUE…] PROGRAM…: starts a check. Most cases wait for leases, so several
# checks run at once.
running=0
check() {
    local name=$1 log=$work/logs/$1
    shift
    [[ $name == *${ONLY-}* ]] || return 0
    await_checks 4
    running=$((running + 1))
    (
        if (launch_for_log "$@") >"$log" 2>&1; then
            echo "ok      $name"
        else
            touch "$top/failed"
            printf 'FAILED  %s\n%s\n' "$name" "$(tail -n 150 "$log")"
        fi
        touch "$log.ended"
    ) &
}

# await_checks [COUNT]: waits until at most COUNT checks are running, by default none. Many cases wait
# for a lock without a timeout, so they would hang forever if their gateway or Wine's server crashed.
await_checks() {
    local deadline=$((SECONDS + 16 * 60))
    until (($(find "$work/logs" -name '*.ended' | wc -l) >= running - ${1-0})); do
        [[ -z $gateway ]] || kill -0 "$gateway" 2>/dev/null || abort "the gateway exited"
        [[ -z ${WINE-} ]] || wineserver -k0 || abort "the wineserver exited"
        ((SECONDS < deadline)) || abort "the checks are still running after 16 minutes"
        sleep 0.2
    done
}

# abort REASON: prints the gateway's log and kills the running checks, which then print theirs.
abort() {
    local file
    echo "FAILED  $1"
    if [[ -n $gateway ]]; then
        tail -n 50 "$work/logs/gateway-$client"
        kill -KILL "$gateway" 2>/dev/null || true
        wait "$gateway" || echo "The gateway's exit status is $?."
        gateway=''
    fi
    for file in "$work"/logs/*.pid; do
        [[ -e ${file%.pid}.ended ]] || kill -KILL "$(<"$file")" 2>/dev/null || true
    done
    exit 1
}

# Sets GATEWAY. Each client has a prefix, and so a gateway, of its own.
start_gateway() {
    local log=$work/logs/gateway-$1 until=$((SECONDS + 120))
    (launch "$work/bin/leasehold$exe" serve --no-auth --store "$(store "$1")" --listen 127.0.0.1:0) >"$log" 2>&1 &
    gateway=$!
    until GATEWAY=$(grep -so 'http://127\.0\.0\.1:[0-9]*' "$log"); do
        if ! kill -0 "$gateway" || ((SECONDS > until)); then cat "$log" && exit 1; fi
        sleep 0.2
    done
}

# play NAME PROGRAM…: plays each file of cases with the engine, and through a gateway.
play() {
    local client=$1 file name
    shift
    for file in ../cases/*.txt; do
        name=$(basename "$file" .txt)
        check "$client-native-$name" WAY=native CASES="$file" STORE="$(store "$client-native")" "$@"
        check "$client-gateway-$name" GATEWAY="$GATEWAY" CASES="$file" STORE="$(store "$client")" "$@"
    done
    await_checks
    kill "$gateway"
    wait "$gateway" || true
    gateway=''
}

check_python() {
    cp -R "$root"/clients/python/{leasehold_client,tests,README.md} "$root/crates/python/leasehold_native" .
    cp "$(engine python)" "leasehold_native/_native.$extension"
    start_gateway python
    check python-systems GATEWAY="$GATEWAY" STORE="$(store python)" "$PYTHON" -W error -m unittest -v tests.systems
    play python "$PYTHON" -W error -m unittest -v tests.steps
}

check_node() {
    local platform package=node_modules/leasehold-client
    (launch "$NODE" -p 'process.platform + "-" + process.arch') >platform 2>&1
    platform=$(tr -d '\r' <platform)
    [[ $platform != linux-* ]] || platform+=-gnu
    mkdir -p "$package"{,-native,"-native-$platform"}
    cp -R "$root"/clients/node/{tests,README.md} .
    cp -R "$root"/clients/node/{package.json,leasehold-client.mjs,src} "$package"
    cp "$root/clients/node/native/index.cjs" "$package-native"
    cp "$(engine node)" "$package-native-$platform/engine.node"
    (launch "$NODE" "$(path "$root/clients/node/native/manifest.mjs")" leasehold-client-native loader "$platform") \
        >"$package-native/package.json" 2>errors
    (launch "$NODE" "$(path "$root/clients/node/native/manifest.mjs")" leasehold-client-native platform "$platform") \
        >"$package-native-$platform/package.json" 2>errors
    echo 'export * from "leasehold-client";' >leasehold-client.mjs
    start_gateway node
    check node-systems STORE="$(store node)" "$NODE" tests/systems/engine.mjs
    play node "$NODE" tests/steps.mjs
}

# Maven cannot start a JVM under Wine, so the console of JUnit runs the tests.
check_java() {
    local version
    version=$(sed -n '/>junit-jupiter</{n;s/[^0-9.]//gp;}' "$root/clients/java/pom.xml")
    mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy -DoutputDirectory=. \
        -Dartifact="org.junit.platform:junit-platform-console-standalone:$version" -Dmdep.stripVersion
    mkdir sources
    cp -R "$root"/clients/java/src/{main,test}/java/leasehold sources
    cp "$root"/clients/java/{README,REFERENCE}.md .
    javac --release 17 -encoding UTF-8 -d classes -cp junit-platform-console-standalone.jar -sourcepath sources \
        sources/leasehold/{CasesTest,ReadmeTest,SystemsCheck}.java
    cp "$root"/clients/java/src/test/resources/* classes
    local junit=("$JAVA" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -jar junit-platform-console-standalone.jar execute
        --class-path classes --fail-if-no-tests --disable-banner --disable-ansi-colors --include-classname 'leasehold.+')
    check java-systems SHARED_REDIS="$(store java-systems)" "${junit[@]}" --select-class leasehold.SystemsCheck \
        --select-method 'leasehold.ReadmeTest#theFirstExampleNeedsNoLibrary(java.nio.file.Path)'
    await_checks
    check java-cases SHARED_REDIS="$(store java)" "${junit[@]}" --select-class leasehold.CasesTest
}

check_go() {
    local build=(env GOFLAGS=-buildvcs=false GOWORK=off CGO_ENABLED=0 ${WINE:+GOOS=windows GOARCH=amd64} go)
    cp -R "$root"/clients/go/{go.mod,*.go,internal} .
    mkdir readme
    awk '/^```/ && inside { exit } inside; /^```go/ { inside = 1 }' "$root/clients/go/README.md" |
        grep -v /embedded >readme/main.go
    "${build[@]}" build -o "example$exe" ./readme
    "${build[@]}" test -c -tags systems -o "tests$exe"
    check go-example "./example$exe"
    check go-systems SHARED_REDIS="$(store go-systems)" "./tests$exe" -test.run '^TestSystem' -test.timeout 10m
    await_checks
    [[ ! -e ../logs/go-example ]] || grep -q 'writing with the fencing token [1-9]' ../logs/go-example
    check go-cases SHARED_REDIS="$(store go)" "./tests$exe" -test.run '^TestCases$' -test.parallel 10 -test.timeout 15m
}

for client; do
    mkdir "$work/$client"
    cd "$work/$client"
    "check_$client"
    await_checks
done
((running > 0)) && [[ ! -e $top/failed ]]
