#!/usr/bin/env bash
# Builds the wheels without optimisation, installs them outside of the checkout, and runs the tests
# of the native engine and the recipes there. Arguments choose files by a part of their names.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ -n ${TEST_POSTGRES_PORT-} ]] || exec clients/databases.sh clients/python/check.sh "$@"
root=$PWD

peers=${LEASEHOLD_PEERS_DIR:-$root/target/peers}/python
(
    source tools/install.sh
    provide_venv clients/python/tests/requirements.txt "$peers"
    provide_node_modules tests/peers/dynalite "$peers/../dynalite"
) &
installing=$!

place=$(mktemp -d)
trap 'wait; rm -rf "$place"' EXIT
tools/wheels.sh "$place/wheels" --dev
wait "$installing"
"$peers/bin/pip" install --quiet --no-index --find-links "$place/wheels" --target "$place/site" \
    'leasehold-client[native]' leasehold-cli

mkdir -p "$place/clients/python"
cp -R clients/python/{tests,test_leasehold_client.py,README.md,REFERENCE.md} "$place/clients/python"
cp -R clients/cases "$place/clients"
cd "$place/clients/python"
BUILT=${CARGO_TARGET_DIR:-$root/target}/debug \
    LEASEHOLD=$place/site/bin/leasehold CHECKOUT=$root WHEELS=$place/wheels PYTHONPATH=$place/site \
    BUILDER=$peers/../wheels/bin/python DYNALITE=$peers/../dynalite/node_modules \
    "$peers/bin/python" -m tests.native "$@"
(($# == 0)) || exit 0
PYTHONPATH=$place/site "$root/docs/examples/run.py" "$peers/bin/python" -W error "$root/docs/examples/python/{name}.py"
PYTHONPATH=$place/site "$root/clients/corpus/run.sh" python "$peers/bin/python" -B "$root/clients/corpus/python/{name}.py"
