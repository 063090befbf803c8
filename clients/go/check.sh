#!/usr/bin/env bash
# Lints and tests the modules. Then it builds the examples of the pages and a service with gocron
# outside the checkout, and runs them. It needs root, redis-server, a C compiler, libsqlite3-dev, the
# servers of ../databases.sh, and the program of `cargo build --workspace --all-features`.
# Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ -n ${TEST_POSTGRES_PORT-} ]] || exec clients/databases.sh clients/go/check.sh "$@"
source tools/install.sh
source tools/test/provide.sh

export LEASEHOLD_PROGRAM=${LEASEHOLD:-$(realpath -m "${CARGO_TARGET_DIR:-target}/debug/leasehold")}
[[ -e $LEASEHOLD_PROGRAM ]] || cargo build --locked --workspace --all-features
use_go
# Each further set of flags would compile the standard library again. With the race detector, a
# process would sleep a second at its end.
export CGO_ENABLED=1 GOFLAGS="$GOFLAGS -race" GORACE=atexit_sleep_ms=0
provide_conda "$STATICCHECK"
PATH=$(conda_prefix "$STATICCHECK")/bin:$PATH

work=$(mktemp -d)
instances=()
trap '((${#instances[@]} == 0)) || kill "${instances[@]}"; wait; rm -rf "$work"' EXIT
cd clients/go
module=$PWD
paths=("$(go list -m)" "$(go -C embedded list -m)")

gofmt -d . ../corpus/go ../mixed ../../docs/examples/go | (! grep '')
[[ $(go list -f '{{len .CgoFiles}}' .) == 0 ]]
go vet . ./idempotency ./leaseholdtest ./internal/...
# ../check-platform.sh builds these tests without the files that need Linux.
GOOS=windows go vet -tags systems .
go vet ../mixed/contender.go
go vet ../mixed/runs/runner.go
go vet ../mixed/faults/runner.go
# vet compiles the dependencies only for their types, and go-redis is large.
go -C bench vet -gcflags='github.com/...=-N -l -dwarf=false' .
staticcheck . ./idempotency ./leaseholdtest ./internal/...
(cd embedded && go vet ./... && staticcheck ./...)
# Most tests wait for leases, so many run at once.
go test -vet=off -count=1 -parallel=24 -timeout=15m "$@" . ./idempotency ./leaseholdtest ./internal/bubble
go -C embedded test -vet=off -count=1 "$@" .
go build -o "$work/shop" ./internal/shop
LEASEHOLD=$LEASEHOLD_PROGRAM GORACE=halt_on_error=1 ../header/play.py internal/shop/main.go before,after "$work/shop"
(
    # The linters and the tests share one quick build of the libraries. The tag links the system's
    # SQLite, whose source would compile for minutes.
    GOFLAGS+=' -tags=libsqlite3'
    for host in github.com go.opentelemetry.io google.golang.org; do GOFLAGS+=" '-gcflags=$host/...=-N -l -dwarf=false'"; done
    lint() (cd "$1" && go vet "$2" && staticcheck "$2")
    lint drivers .
    lint drivers ../../mixed/bank/worker.go
    lint ../corpus/go ./...
    go -C ../corpus/go build -ldflags=-w -o "$work/corpus/" ./...
    ../corpus/run.sh go "$work/corpus/{name}"
    go -C drivers test -vet=off -count=1 -parallel=12 "$@" .
    for adapter in leasehold{otel,prom}; do
        lint "$adapter" .
        go -C "$adapter" test -vet=off -count=1 "$@" .
    done
    # The examples of the guides are a module of a user, with the drivers of the tests.
    cp -R ../../docs/examples/go "$work/guides"
    cp drivers/go.{mod,sum} "$work/guides"
    cd "$work/guides"
    go mod edit -replace "${paths[0]}=$module" -replace "${paths[1]}=$module/embedded"
    go mod download
    GOPROXY=off go get "${paths[1]}"
    lint . ./...
    go build -ldflags=-w -o bin/ ./...
    "$module/../../docs/examples/run.py" 'bin/{name}'
)
[[ -n ${LEASEHOLD_SKIP_NIGHTLY-} ]] || ./check-modules.sh

cp -R examples/gocron "$work/service"
mkdir "$work/service/readme"
awk '/^```/ && inside { exit } inside; /^```go/ { inside = 1 }' README.md >"$work/service/readme/main.go"
{
    printf 'package main\nimport ("context"; "database/sql"; "errors"; "testing"; leasehold "%s"; "%s/leaseholdtest")\n' \
        "${paths[0]}" "${paths[0]}"
    sed -n '/^func main/d; /^func /,/^}/p' README.md REFERENCE.md
    # Each example that needs only a client is a test.
    sed -n 's/^func \(.*\)(ctx context.Context, client \*leasehold.Client) error {$/\1/p' REFERENCE.md | while read -r name; do
        echo "func Test_$name(t *testing.T) { client, err := leasehold.Open(context.Background(), \"memory:\")
            if err == nil { err = errors.Join($name(context.Background(), client), client.Close()) }
            if err != nil { t.Fatal(err) } }"
    done
} >"$work/service/readme/main_test.go"
cd "$work/service"
go mod edit -replace "${paths[0]}=$module" -replace "${paths[1]}=$module/embedded"
go mod download
GOPROXY=off go get "${paths[1]}"
go vet ./...
go test -vet=off -count=1 -v ./readme | grep '^--- PASS'
go build -o "$work/" ./...
cd "$work"
export XDG_CONFIG_HOME=$work
./readme | grep 'writing with the fencing token [1-9]'

GORACE+=' exitcode=0' # a data race inside gocron is not a fault of the client
for instance in 1 2 3; do
    setpriv --pdeathsig KILL ./gocronexample "sqlite:$work/jobs.db" >"$instance.log" &
    instances+=($!)
done
for job in import cleanup report; do
    # Each instance has been refused three times, and not because of trouble.
    for log in {1,2,3}.log; do
        until (($(grep -cE "^skipped $job (<nil>|.*job skipped|.*not acquired)" "$log") >= 3)); do
            if ! kill -0 "${instances[@]}" || ((SECONDS > 1200)); then tail ./*.log && exit 1; fi
            sleep 0.1
        done
    done
    until grep -q "^ran $job" ./*.log; do ((SECONDS < 1200)) && sleep 0.1 || exit; done
    runs=$(cat ./*.log | grep -c "^ran $job")
    echo "three instances with gocron ran the job $job $runs time(s)"
    ((runs == 1))
done
until grep -q '^the leader polls' ./*.log; do ((SECONDS < 1200)) && sleep 0.1 || exit; done
(($(grep -l '^the leader polls' ./*.log | wc -l) == 1))
kill "${instances[@]}"
for instance in "${instances[@]}"; do wait "$instance"; done
instances=()
