#!/usr/bin/env bash
# Java, Go, Python, Node and `leasehold run` compete for one key in SQLite, Redis and PostgreSQL.
# judge.py kills and pauses them. Before this, each front end plays the rows of ../cases/runs.table.
# With arguments, only those rows are played whose text or front end has each of them.
# The CLI and the four clients then play ../cases/faults.table. `check.sh faults [WORD…]` plays only that.
# At the end comes a short run of bank/judge.py. `check.sh bank [TRANSFERS]` runs only the bank.
# It uses the files of `cargo build --workspace --all-features`.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [[ ${1-bank} == bank && -z ${TEST_POSTGRES_PORT-} ]]; then
    exec clients/databases.sh clients/mixed/check.sh "$@"
fi
source tools/install.sh
source tools/test/provide.sh
root=$PWD
peers=${LEASEHOLD_PEERS_DIR:-$root/target/peers}

built=$(realpath "${CARGO_TARGET_DIR:-target}/debug")
export LEASEHOLD_PROGRAM=${LEASEHOLD:-$built/leasehold}
[[ -e $built/libleasehold_node.so && -e $built/libleasehold_python.so && -e $built/bank-worker && -e $LEASEHOLD_PROGRAM ]] ||
    cargo build --locked --workspace --all-features
use_go

work=$(mktemp -d)
servers=()
finish() {
    (($? == 0)) || tail -n 30 "$work"/*.log
    kill "${servers[@]}" 2>/dev/null || true
    wait
    rm -rf "$work"
}
trap finish EXIT

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
until_ready() { # until_ready COMMAND…: waits for the last server
    until "$@" &>/dev/null; do
        kill -0 "${servers[-1]}"
        sleep 0.1
    done
}

install_clients() {
    cp -R clients/python/leasehold_client crates/python/leasehold_native "$work"
    ln -sf "$built/libleasehold_python.so" "$work/leasehold_native/_native.so"

    mkdir -p "$work"/node_modules/leasehold-client{,-native}
    cp -R clients/node/{package.json,leasehold-client.mjs,src} "$work/node_modules/leasehold-client"
    # Node follows a link, and would then take the library for JavaScript.
    strip -o "$work/node_modules/leasehold-client-native/index.node" "$built/libleasehold_node.so"
}

build_contenders() {
    local sources
    cp clients/mixed/contender.{py,mjs} clients/mixed/runs/{runner.py,runner.mjs,protocols.py} "$work"
    ln -s "$built/job-runner" "$work"
    # With the flags of clients/go/check.sh, the standard library is compiled already.
    (cd clients/go && CGO_ENABLED=1 go build -race -o "$work/contender" "$root/clients/mixed/contender.go")
    (cd clients/go && CGO_ENABLED=1 go build -race -o "$work/runner" "$root/clients/mixed/runs/runner.go")
    sources=clients/java/src/main/java
    javac -d "$work/java" -cp "$sources" clients/mixed/Contender.java clients/mixed/runs/Runner.java
}

build_fault_runners() {
    (cd clients/go && CGO_ENABLED=1 go build -race -o "$work/fault-runner" "$root/clients/mixed/faults/runner.go")
    javac -J-XX:TieredStopAtLevel=1 -d "$work/java" -cp "$work/java:clients/java/src/main/java" clients/mixed/faults/FaultRunner.java
}

start_redis() {
    local port
    port=$(free_port)
    setpriv --pdeathsig KILL redis-server --bind 127.0.0.1 --port "$port" --save '' --appendonly yes --appendfsync no --dir "$work" &>"$work/redis.log" &
    servers+=($!)
    until_ready redis-cli -p "$port" ping
    redis=redis://127.0.0.1:$port
    # The tables need a store that works. A busy machine can delay a response past the default 2 s.
    patient_redis="$redis?timeout=30s"
}

link_jar() { # link_jar GROUP ARTIFACT: the driver that the starter's tests use
    local version jar
    version=$(sed -n "/<artifactId>$2</{n;s/ *<[^>]*>//gp}" clients/java/spring-boot-starter/pom.xml)
    jar=~/.m2/repository/${1//.//}/$2/$version/$2-$version.jar
    if [[ -e $jar ]]; then
        ln -s "$jar" "$work/jars"
    else
        mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy \
            "-Dartifact=$1:$2:$version" "-DoutputDirectory=$work/jars"
    fi
}

# The folders and the flags are those of each client's check.sh, so nothing is installed or compiled twice.
build_bank() {
    provide_venv clients/python/tests/requirements.txt "$peers/python"
    provide_node_modules clients/node/tests/peers "$peers/node-recipes"
    ln -s "$peers"/node-recipes/node_modules/{pg,mysql2} "$work/node_modules"
    cp clients/mixed/bank/worker.{py,mjs} "$work"
    ln -s "$built/bank-worker" "$work"
    CGO_ENABLED=1 go -C clients/go/drivers build -race -gcflags='github.com/...=-N -l -dwarf=false' -ldflags=-w \
        -o "$work/worker" "$root/clients/mixed/bank/worker.go"
    mkdir "$work/jars"
    link_jar org.postgresql postgresql
    link_jar com.mysql mysql-connector-j
    javac -J-XX:TieredStopAtLevel=1 -d "$work/java" -cp "$work/java:clients/java/src/main/java" clients/mixed/bank/Worker.java
}

run_bank() { # run_bank [TRANSFERS]
    local dialect judges=()
    for dialect in postgres mysql; do
        PYTHONPATH=$work setpriv --pdeathsig KILL "$peers/python/bin/python" -B "$root/clients/mixed/bank/judge.py" "$dialect" "$@" &
        judges+=($!)
    done
    wait "${judges[0]}"
    wait "${judges[1]}"
}

if [[ ${1-} == faults ]]; then
    build_fault_runners
    cd "$work"
    start_redis
    XDG_CONFIG_HOME=$work python3 -B "$root/clients/mixed/faults/play.py" "$patient_redis" "${@:2}"
    exit
fi
install_clients
[[ ${1-} == bank ]] || build_contenders
(($# > 0)) || build_fault_runners
[[ ${1-bank} != bank ]] || build_bank
cd "$work"
export XDG_CONFIG_HOME=$work
if [[ ${1-} != bank ]]; then
    start_redis
    python3 -B "$root/clients/mixed/runs/play.py" "$root/clients/cases/runs.table" "$patient_redis" "$@"
    (($# == 0)) || exit 0
    python3 -B "$root/clients/mixed/faults/play.py" "$patient_redis"
    database=mixed_$RANDOM$RANDOM
    createdb -h 127.0.0.1 -p "$TEST_POSTGRES_PORT" -U postgres "$database"
    postgres=postgres://postgres@127.0.0.1:$TEST_POSTGRES_PORT/$database
    python3 "$root/clients/mixed/judge.py" "$work" --apart "$redis"
    python3 "$root/clients/mixed/judge.py" "$work" "sqlite:$work/locks.db" "$redis" "$postgres"
fi
run_bank "${@:2}"
