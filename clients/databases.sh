#!/usr/bin/env bash
# usage: clients/databases.sh COMMAND…
# Runs a command beside PostgreSQL, MySQL and MariaDB, for the tests of transactions. The servers
# listen at 127.0.0.1, on TEST_POSTGRES_PORT, TEST_MYSQL_PORT and TEST_MARIADB_PORT. Their users
# `postgres` and `root` have no password. Servers that an outer call has started are used again, so
# each test creates a database with a random name.
set -euo pipefail
[[ -z ${TEST_POSTGRES_PORT-} ]] || exec "$@"
# shellcheck source=tools/conda.sh
source "$(dirname "$0")/../tools/conda.sh"
PATH=$PATH:/usr/sbin

work=$(mktemp -d)
servers=() is_ready=no
finish() {
    [[ $is_ready == yes ]] || tail -n 20 "$work"/*.log
    kill -s QUIT "${servers[@]:0:1}" 2>/dev/null || true
    kill -s KILL "${servers[@]:1}" 2>/dev/null || true
    wait 2>/dev/null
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

start_postgres() {
    local bin as=(setpriv --pdeathsig QUIT)
    # Debian keeps the programs of each version in a folder that is not in PATH.
    bin=$(compgen -G '/usr/lib/postgresql/*/bin' | sort -V | tail -n1) || bin=$(pg_config --bindir)
    mkdir "$work/postgres"
    if ((EUID == 0)); then # PostgreSQL refuses to run as root
        chmod 755 "$work"
        chown postgres "$work/postgres"
        as+=(--reuid postgres --regid postgres --clear-groups)
    fi
    "${as[@]}" "$bin/initdb" -D "$work/postgres" -U postgres -A trust -E UTF8 --locale C --no-sync &>"$work/postgres.log"
    TEST_POSTGRES_PORT=$(free_port)
    "${as[@]}" "$bin/postgres" -D "$work/postgres" -h 127.0.0.1 -p "$TEST_POSTGRES_PORT" -k '' -F -N 300 &>"$work/postgres.log" &
    servers+=($!)
    until_ready "$bin/pg_isready" -h 127.0.0.1 -p "$TEST_POSTGRES_PORT"
}

start_mysql() { # start_mysql NAME SERVER INSTALLER OPTION…: sets `port`
    local home=$work/$1 small
    mkdir "$home"
    small=(--no-defaults "--datadir=$home/data" "--tmpdir=$home" --performance-schema=OFF
        --innodb-use-native-aio=0 --innodb-doublewrite=0 --innodb-flush-log-at-trx-commit=0)
    "$3" "${small[@]}" "${@:4}" &>"$home.log"
    port=$(free_port)
    setpriv --pdeathsig KILL "$2" "${small[@]}" --user=root --bind-address=127.0.0.1 "--port=$port" \
        "--socket=$home/socket" --loose-mysqlx=OFF --skip-log-bin --max-connections=300 &>"$home.log" &
    servers+=($!)
    until_ready grep -q 'ready for connections' "$home.log"
}

start_postgres
mysqld=$(conda_prefix mysql-server=9)/bin/mysqld
start_mysql mysql "$mysqld" "$mysqld" --initialize-insecure --user=root
TEST_MYSQL_PORT=$port
start_mysql mariadb mariadbd mariadb-install-db --skip-test-db --skip-name-resolve --auth-root-authentication-method=normal
TEST_MARIADB_PORT=$port
export TEST_POSTGRES_PORT TEST_MYSQL_PORT TEST_MARIADB_PORT
is_ready=yes
"$@"
