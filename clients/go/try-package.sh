#!/usr/bin/env bash
# Uses the modules of a release outside the checkout, with no leasehold in PATH. It needs root.
#     clients/go/try-package.sh FILES [--wine]
# FILES has the zip of tools/go-modules.sh. --wine adds the build for Windows, in WINEPREFIX if that is set.
set -euo pipefail
if [[ ! -d ${1-} || $# -gt 2 || ${2---wine} != --wine ]]; then
    sed -n '2,4s/^# //p' "$0" >&2
    exit 64
fi
files=$(realpath "$1") with_wine=${2-}
cd "$(dirname "$0")/../.."
source tools/install.sh
source tools/test/provide.sh
source tools/wine.sh
checkout=$PWD version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
use_go
have redis-server || install_packages redis-server
[[ -z $with_wine || -n ${WINEPREFIX-} ]] || use_wine

work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf --one-file-system "$work"' EXIT
chmod 755 "$work"
cd "$work"
unset "${!LEASEHOLD@}"
PATH=$(tr : '\n' <<<"$PATH" | while read -r folder; do [[ -e $folder/leasehold ]] || echo "$folder"; done | paste -sd:)
GOCACHE=$(go env GOCACHE)
export GOCACHE GOMODCACHE=$work/modules GOPROXY=file://$work/proxy GOSUMDB=off GOFLAGS="$GOFLAGS -modcacherw"
export CGO_ENABLED=0 XDG_CACHE_HOME=$work/cache

stop() {
    echo "try-package: $1" >&2
    exit 1
}

await() { # await COMMAND…
    local end=$((SECONDS + 120))
    until "$@"; do
        ((SECONDS < end)) || stop "this did not come true in two minutes: $*"
        sleep 0.1
    done
}

takes_a_lock() { # takes_a_lock NAME COMMAND…
    if ! timeout 120 "${@:2}" </dev/null >"$work/said" 2>&1 || ! grep -q '^fencing token [1-9]' "$work/said"; then
        stop "$1 took no lock: $(cat "$work/said")"
    fi
    echo "$1 took a lock: $(grep '^fencing token' "$work/said")"
}

first_lock() {
    local embedded client began
    python3 -m zipfile --extract "$files/leasehold-$version-goproxy.zip" proxy
    embedded=$(find proxy -name '*.mod' -exec sed -n 's|^module \(.*/embedded.*\)|\1|p' {} +)
    client=${embedded/\/embedded/}
    mkdir source
    printf 'module service\n\ngo 1.21\n' >source/go.mod
    sed -E "/^..go:build/d; s,^\t_ \".*\",\t_ \"$embedded\",; s,^\t(leasehold \".*|\"leasehold)\",\tleasehold \"$client\"," \
        "$checkout/clients/go/internal/trial/main.go" >source/main.go
    began=$SECONDS
    go -C source get "$embedded"
    go -C source build -o ../service
    takes_a_lock "The service" ./service memory:
    echo "From go get to the first lock: $((SECONDS - began)) s. The binary has $(wc -c <service) bytes."
}

start_redis() {
    local port
    port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
    redis-server --bind 127.0.0.1 --port "$port" --save '' --appendonly yes --appendfsync no >redis.log &
    await grep -qs 'Ready to accept' redis.log
    redis=redis://127.0.0.1:$port
}

# Fills the caller's `root` with the service, and sets its `enter`. The user has no entry in /etc/passwd.
make_root() { # make_root [VARIABLE=VALUE]
    root=$(mktemp -d "$work/root-XXXXXX")
    chmod 755 "$root"
    install -m 755 service "$root"
    enter=(env -i "$@" "$(command -v unshare)" --root="$root" --setuid=65532 --setgid=65532 --pid --fork --kill-child)
}

in_empty_root() { # in_empty_root WRITABLE_FOLDER [VARIABLE=VALUE]
    local root enter said name="In an empty root with ${2:-$1}"
    make_root "${@:2}"
    install -d -o 65532 "$root$1"
    takes_a_lock "$name, Redis" "${enter[@]}" /service "$redis"
    # SQLite tells one boot of the machine from another by a file in /proc.
    if said=$(timeout 120 "${enter[@]}" /service "sqlite:$1/locks.db" 2>&1) || [[ $said != *'Mount /proc'* ]]; then
        stop "$name, SQLite did not ask for /proc: $said"
    fi
    mkdir "$root/proc"
    takes_a_lock "$name and /proc, SQLite" "${enter[@]}" --mount-proc /service "sqlite:$1/locks.db"
}

without_a_writable_folder() {
    local root enter
    make_root
    mkdir "$root/proc"
    takes_a_lock "In a root with only /proc, Redis" "${enter[@]}" --mount-proc /service "$redis"
}

has_runs() { (($(grep -c '^ends' runs) >= $1)); }
find_runner() { runner=$(grep -E '^(begins|ends)' runs | tail -n1 | awk '$1 == "begins" { print $2 }') && [[ -n $runner ]]; }

# After a new instance is ready, an old instance gets TERM: if possible, one that is in a run.
rolling_restart() {
    local name pid runner
    local -A pids
    for name in old1 old2 old3 new1 new2 new3; do
        ./service "$redis" "$name" >>runs &
        pids[$name]=$!
        await grep -qs "^ready $name" runs
        [[ $name == new* ]] || continue
        await has_runs $(($(grep -c '^ends' runs) + 3))
        await find_runner
        [[ $runner == old* ]] || runner=$(printf '%s\n' "${!pids[@]}" | sort | tail -n1)
        pid=${pids[$runner]}
        unset "pids[$runner]"
        kill "$pid"
        wait "$pid"
    done
    await has_runs $(($(grep -c '^ends' runs) + 3))
    for name in new1 new2 new3; do kill "${pids[$name]}" && wait "${pids[$name]}" || exit; done
    # The period of a run is a second between its question and its beginning. Each run needs its own.
    awk '
        function fail(why) { print why ": " $0; failed = 1 }
        $1 == "begins" {
            if (running) fail("two runs overlap")
            if ($3 <= fence) fail("the fencing token does not grow")
            period = $4 > period ? $4 : period + 1
            if (period > $5) fail("a period ran twice")
            if (!runs++) first = period
            running = $2; fence = $3; ran[$2]
        }
        $1 == "ends" { if (running != $2) fail("two runs overlap"); running = "" }
        END {
            if (running) fail("a run was cut off")
            for (name in ran) instances++
            printf "Through a rolling restart, %d instances made %d runs in %d periods.\n", instances, runs, period - first + 1
            exit failed
        }' runs || stop "the runs were: $(cat runs)"
    echo "No period ran twice, and no runs overlapped."
}

under_wine() {
    GOOS=windows GOARCH=amd64 go -C source build -o ../service.exe
    takes_a_lock "Under Wine, redis" wine service.exe "$redis"
    takes_a_lock "Under Wine, sqlite" wine service.exe sqlite:locks.db
    # Windows does not replace a file that runs.
    local started=() pid instance
    for instance in 1 2 3 4; do
        LEASEHOLD_CACHE_DIR='two words' timeout 120 wine service.exe "$redis" </dev/null &>"wine-$instance.log" &
        started+=($!)
    done
    for pid in "${started[@]}"; do wait "$pid" || stop "a simultaneous start failed under Wine: $(cat wine-*.log)"; done
    echo "Under Wine, four simultaneous starts took a lock, and left $(find 'two words' -type f -printf '%f ')"
}

first_lock
start_redis
in_empty_root /tmp
in_empty_root /home HOME=/home
in_empty_root /data LEASEHOLD_CACHE_DIR=/data
without_a_writable_folder
rolling_restart
[[ -z $with_wine ]] || under_wine
