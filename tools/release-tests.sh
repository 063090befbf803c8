#!/usr/bin/env bash
# Runs a release's own tests and examples against this checkout's binaries and clients.
#     tools/release-tests.sh COMMIT BUILT [SUITE…]    BUILT is the directory of the binaries
# The suites are cli, python, node, go, java and tables. tools/corpus.sh runs all of them.
set -euo pipefail
if (($# < 2)) || [[ $1 == -* ]]; then
    sed -n '2,4s/^# //p' "$0" >&2
    exit 64
fi
built=$(realpath -e "$2")
cd "$(dirname "$0")/.."
source tools/older.sh
select_release "$1"
suites=("${@:3}")
((${#suites[@]})) || suites=(cli python node go java tables)

export PATH=$PATH:/usr/sbin:/sbin LEASEHOLD_PEERS_DIR=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}
readonly DIFFERENCES=clients/corpus/differences.txt
results=$PWD/target/corpus/$commit/tests
tree=$results/tree

# The clients' sources. Everything else in the tree comes from the release.
readonly PRODUCT=(
    clients/python/{leasehold_client,pyproject.toml} crates/python/leasehold_native
    clients/node/{src,package.json,leasehold-client.mjs,leasehold-client.d.mts}
    clients/java/{src,spring-boot-starter/src}/main
    'clients/go/*.go' ':!*_test.go' ':!clients/go/'{examples,bench,internal/shop}
)

# These test the release's data, its checker or large scale instead of an interface. Each client's
# gateway suite runs on one store.
readonly SKIPPED=(upgrade:: torture checker:: a_thousand_ ten_thousand_ a_key_for_each_order_
    python_passes_its_own_suite_over_redis node_passes_its_own_suite_over_sqlite)

# In a subshell, grep only counts or filters lines.
report_step() { [[ $BASH_SUBSHELL != 0 && $1 == grep* ]] || echo "FAILED step: ${1%%[[:cntrl:]]*}" >&2; }

prepare_tree() {
    rm -rf "$tree"
    mkdir -p "$tree/target"
    git archive "$commit" | tar -x --touch -C "$tree"
    git archive "$commit" -- "${PRODUCT[@]}" | tar -t | grep -v '/$' | (cd "$tree" && xargs -d '\n' rm)
    git ls-files -z -- "${PRODUCT[@]}" | tar -c --null -T - | tar -x -C "$tree"
    ln -s "$built" "$tree/target/debug"
    # This test needs a helper binary that only the release builds. clients/mixed covers the same.
    rm -f "$tree/clients/python/tests/native/exclusion.py"
    printf '#!/bin/sh\nexec "%s" "$@"\n' "$PWD/tools/wheels.sh" >"$tree/tools/wheels.sh"
    # The release's API listings lack later additions. The `upgrade` tests check them instead.
    echo '#!/bin/sh' >"$tree/tools/client-api.sh"
    # A known difference must not hide the steps after it, so the scripts report a failure and continue.
    declare -f report_step >"$results/trap.sh"
    sed -i "s|^set -euo pipefail\$|set -Euo pipefail; source '$results/trap.sh'; trap 'report_step \"\$BASH_COMMAND\"' ERR|" \
        "$tree"/clients/{python,node,go,java,java/spring-boot-starter,mixed}/check.sh
}

run_cli() {
    local tests=$results/cli-tests binaries=$PWD/target/beside/build/debug
    if [[ ! -x $tests ]]; then
        CARGO_INCREMENTAL=0 cargo build --locked --workspace --all-features --bins --examples --test program \
            --manifest-path "$tree/Cargo.toml" --target-dir "${binaries%/*}" --message-format json-render-diagnostics |
            jq -r 'select(.target.name == "program").executable' | xargs -I{} cp {} "$tests"
    fi
    # These paths are compiled into the tests.
    cp --remove-destination "$built"/leasehold{,-pipe} "$binaries"
    cd "$tree/crates/cli"
    # A background job inherits ignored signals, which some tests send.
    env --default-signal "$tests" --include-ignored --test-threads 6 "${SKIPPED[@]/#/--skip=}"
}

run_suite() (
    set -e
    case $1 in
        cli) run_cli ;;
        tables) "$tree/clients/mixed/check.sh" '' ;; # the empty word selects every row, and nothing else
        *) "$tree/clients/$1/check.sh" ;;
    esac
)

# Prints the failed tests in a log of libtest, unittest, TAP, `go test`, Surefire or a table player.
failures() {
    sed -nE 's/\x1b\[[0-9;]*m//g
        s/^test (\S+) \.\.\. FAILED$/\1/p; t
        s/^(FAIL|ERROR): (\S+) \((\S+)\).*/\3/p; t
        s/^ *not ok [0-9]* ?- (.*)/\1/p; t
        s/^ *--- FAIL: (\S+).*/\1/p; t
        s/^\[ERROR\] (\S+) -- Time elapsed.*/\1/p; t
        s/^(FAILED )?step: (\S+=\S+\s+)*(.*)/step: \3/p; t
        s/^FAILED ([^(][^:]*:[^:]*):.*/\1/p; t
        s/^\S+: FAILED: (.*)/\1/p' "$1" | sort -u
}

prepare_tree
unlisted=0
for suite in "${suites[@]}"; do
    log=$results/$suite.log begun=$SECONDS
    set +e
    run_suite "$suite" </dev/null &>"$log"
    status=$?
    set -e
    mapfile -t names < <(failures "$log")
    ((status == 0 || ${#names[@]})) || names=("exit code $status without a failed test")
    for name in "${names[@]}"; do
        if grep -qxF "$commit $suite: $name" "$DIFFERENCES"; then
            echo "listed  $suite: $name"
        else
            echo "FAILED  $suite: $name"
            unlisted=$((unlisted + 1))
        fi
    done
    echo "The $suite tests of $commit ran in $((SECONDS - begun)) s."
done
echo "$unlisted differences are not in $DIFFERENCES. The logs are in $results."
((unlisted == 0))
