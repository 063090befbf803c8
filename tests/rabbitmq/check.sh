#!/usr/bin/env bash
# Runs the consumer of docs/recipes/rabbitmq.md on Debian's rabbitmq-server. `./test --nightly` calls it.
# It uses the files of `cargo build --workspace --all-features`.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ -n ${TEST_POSTGRES_PORT-} ]] || exec clients/databases.sh tests/rabbitmq/check.sh
source tools/install.sh

library=$(realpath -m "${CARGO_TARGET_DIR:-target}/debug/libleasehold_python.so")
[[ -e $library ]] || cargo build --locked --workspace --all-features
peers=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/rabbitmq
provide_venv tests/rabbitmq/requirements.txt "$peers"

work=$(mktemp -d)
servers=()
finish() {
    (($? == 0)) || tail -n 30 "$work"/*.log
    kill -s KILL "${servers[@]}" 2>/dev/null || true
    wait 2>/dev/null
    rm -rf "$work"
}
trap finish EXIT
cp -R clients/python/leasehold_client crates/python/leasehold_native "$work"
ln -sf "$library" "$work/leasehold_native/_native.so"

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
start() { # start PORT COMMAND…: returns when the server listens
    setpriv --pdeathsig KILL "${@:2}" &>"$work/${2##*/}.log" </dev/null &
    servers+=($!)
    until (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null; do
        kill -0 "${servers[-1]}"
        sleep 0.2
    done
}

redis=$(free_port)
start "$redis" redis-server --bind 127.0.0.1 --port "$redis" --save '' --appendonly yes --appendfsync no --dir "$work"
# Erlang would start an epmd that listens on all addresses, and stays.
ERL_EPMD_PORT=$(free_port)
export ERL_EPMD_PORT ERL_EPMD_ADDRESS=127.0.0.1
start "$ERL_EPMD_PORT" epmd

amqp=$(free_port)
echo "listeners.tcp.1 = 127.0.0.1:$amqp" >"$work/rabbitmq.conf"
# The script in PATH changes the user. With RABBITMQ_ALLOW_INPUT, this script becomes the server.
HOME=$work RABBITMQ_ALLOW_INPUT=yes RABBITMQ_NODENAME=recipe@localhost RABBITMQ_DIST_PORT=$(free_port) \
    RABBITMQ_CONFIG_FILE=$work/rabbitmq.conf RABBITMQ_CONF_ENV_FILE=$work/none RABBITMQ_ENABLED_PLUGINS_FILE=$work/plugins \
    RABBITMQ_MNESIA_BASE=$work/data RABBITMQ_LOG_BASE=$work ERL_CRASH_DUMP_SECONDS=0 \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='-noinput -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}' \
    start "$amqp" /usr/lib/rabbitmq/bin/rabbitmq-server

XDG_CONFIG_HOME=$work PYTHONPATH=$work BROKER=amqp://127.0.0.1:$amqp STORE=redis://127.0.0.1:$redis \
    timeout 600 "$peers/bin/python" tests/rabbitmq/recipe.py --verbose
