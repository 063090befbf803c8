# shellcheck shell=bash
# A part of `./test --platforms`: Redis and PostgreSQL on loopback, on Linux, macOS and Windows.

# with_servers COMMAND…: the command gets LEASEHOLD_TEST_REDIS and LEASEHOLD_TEST_POSTGRES, and the
# folder `work`. Call it in a section, because the servers end with the shell.
with_servers() {
    work=$(mktemp -d) servers=''
    trap stop_servers EXIT
    trap 'exit 130' INT TERM
    # The runners for Windows have these for a server of their own.
    unset PGDATA PGUSER PGPASSWORD
    start_redis
    start_postgres
    "$@"
}

provide_servers() {
    case $(uname) in
        Linux) provide redis-server python3 'postgresql:/usr/lib/postgresql/*/bin/postgres' ;;
        Darwin)
            have redis-server || brew install redis
            [[ -e $(postgres_programs)/initdb ]] || brew install postgresql@17
            ;;
        *)
            have redis-server || choco install --yes --no-progress redis
            [[ -e $(postgres_programs)/initdb.exe ]]
            ;;
    esac
}

postgres_programs() {
    case $(uname) in
        Linux) printf '%s\n' /usr/lib/postgresql/*/bin/postgres | sort -V | sed -n '$s|/postgres$||p' ;;
        Darwin) echo "${PGBIN:-$(brew --prefix postgresql@17)/bin}" ;;
        *) cygpath "${PGBIN:?must name the folder of the programs of PostgreSQL}" ;;
    esac
}

# On Windows, python3 may only open the shop, and a line ends with CR.
ask_python() {
    case $(uname) in
        Linux | Darwin) python3 -c "$1" ;;
        *) python -c "$1" | tr -d '\r' ;;
    esac
}

free_port() { ask_python 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }

wait_for() { # wait_for WHAT COMMAND…
    local what=$1 deadline=$((SECONDS + 120))
    shift
    until "$@"; do
        if ((SECONDS > deadline)); then
            echo "waited in vain for $what"
            return 1
        fi
        sleep 0.1
    done
}

wait_for_server() { # wait_for_server PROCESS LOG
    wait_for "a server" has_started_or_ended "$@" && kill -0 "$1" && return
    cat "$2"
    return 1
}

has_started_or_ended() { grep -qsi 'ready to accept connections' "$2" || ! kill -0 "$1" 2>/dev/null; }

start_redis() {
    local port bound=''
    port=$(free_port)
    # Linux ends the server even if this shell is killed.
    [[ $(uname) != Linux ]] || bound='setpriv --pdeathsig KILL'
    (cd "$work" && exec $bound redis-server --bind 127.0.0.1 --port "$port" --save '' --appendonly yes --appendfsync no) \
        </dev/null >"$work/redis.log" 2>&1 &
    servers+=" $!"
    wait_for_server $! "$work/redis.log"
    export LEASEHOLD_TEST_REDIS=redis://127.0.0.1:$port
}

start_postgres() {
    local programs port password home=$work/postgres as=''
    programs=$(postgres_programs) port=$(free_port)
    password=$(ask_python 'import secrets; print(secrets.token_hex(12))')
    mkdir "$home"
    echo "$password" >"$home/password"
    if [[ $(uname) == Linux && $EUID == 0 ]]; then
        # PostgreSQL refuses to run as root.
        chmod 711 "$work" && chmod 700 "$home" && chown -R postgres "$home"
        as='--reuid postgres --regid postgres --clear-groups'
    fi
    # shellcheck disable=SC2086 # several options, or none
    (cd "$home" && ${as:+setpriv $as} "$programs/initdb" --pgdata data --username postgres --pwfile password \
        --auth scram-sha-256 --encoding UTF8 --no-locale --no-sync) >/dev/null
    printf '%s\n' "listen_addresses = '127.0.0.1'" "port = $port" "unix_socket_directories = ''" \
        'max_connections = 400' >>"$home/data/postgresql.conf"
    if [[ $(uname) == Linux ]]; then
        # shellcheck disable=SC2086
        (cd "$home" && exec setpriv $as --pdeathsig QUIT "$programs/postgres" -D data) </dev/null >"$home/log" 2>&1 &
        wait_for_server $! "$home/log"
    elif ! "$programs/pg_ctl" start --pgdata "$home/data" --log "$home/log" </dev/null >/dev/null 2>&1; then
        # On Windows, only pg_ctl can start the server for an administrator.
        cat "$home/log"
        return 1
    fi
    export LEASEHOLD_TEST_POSTGRES=postgres://postgres:$password@127.0.0.1:$port/postgres
}

stop_servers() {
    local data=$work/postgres/data
    if [[ ! -e $data/postmaster.pid ]]; then
        :
    elif [[ $(uname) == Linux ]]; then
        kill -QUIT "$(head -n1 "$data/postmaster.pid")" || true
    else
        "$(postgres_programs)/pg_ctl" stop --pgdata "$data" --mode immediate >/dev/null || true
    fi
    # shellcheck disable=SC2086 # a word for each process
    [[ -z $servers ]] || kill $servers 2>/dev/null || true
    # The servers may still write.
    wait_for "the removal of $work" rm -rf "$work" 2>/dev/null || true
}
