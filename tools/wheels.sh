#!/usr/bin/env bash
# Makes the files of a release for Python in the folder OUT: the wheel and the source of the client,
# its single file, and the wheels of the native engine and of the program.
#     tools/wheels.sh OUT [TARGET]   optimised, for this machine or for a TARGET of tools/build.sh
#     tools/wheels.sh OUT --dev      from the files of `cargo build --workspace --all-features`
set -euo pipefail

# maturin calls this script in place of cargo, and gets the messages of the build below. With its
# own features and variables, cargo would compile all dependencies again for each wheel.
if [[ -n ${LEASEHOLD_WHEELS_MESSAGES-} ]]; then
    [[ $1 == rustc ]] || exec cargo "$@"
    exec cat "$LEASEHOLD_WHEELS_MESSAGES"
fi

if [[ $# -lt 1 || $# -gt 2 || $1 == -* || (${2-} == -* && $2 != --dev) ]]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 64
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
source tools/install.sh

tools=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/wheels
provide_venv clients/python/build-requirements.txt "$tools" --no-compile

# setuptools leaves files in the folder that it builds.
copy=$(mktemp -d)
trap 'rm -rf "$copy" crates/{python,cli}/LICENSE-THIRD-PARTY' EXIT
cp -RL clients/python/{leasehold_client,pyproject.toml,README.md,LICENSE-*} "$copy"
(cd "$copy" && "$tools/bin/python" -c '
import sys
from setuptools import build_meta
out = sys.argv[1]
build_meta.build_sdist(out)
build_meta.build_wheel(out)' "$out" >/dev/null)
python3 -B clients/python/single_file.py >"$out/leasehold_client.py"

target=${2:-$(rustc --print host-tuple)}
build=(tools/build.sh "$target") options=(--profile "${RELEASE_PROFILE:-release}" --target "$target")
# maturin refuses a file that needs more from the system than the tag of its wheel promises.
case $target in
    *-linux-gnu) options+=(--compatibility manylinux2014 --auditwheel check) ;;
    *-linux-musl) options+=(--compatibility musllinux_1_2 --auditwheel check) ;;
    --dev)
        # With the examples, the dependencies have the features that the tests have built them with.
        build=(cargo build --workspace --all-features --lib --bins --examples)
        options=(--profile dev --compression-method stored) target=host-tuple
        ;;
esac
"${build[@]}" --message-format json-render-diagnostics >"$copy/messages"
for crate in python cli; do
    python3 tools/licences.py "leasehold-$crate" "$target" >"crates/$crate/LICENSE-THIRD-PARTY"
    LEASEHOLD_WHEELS_MESSAGES=$copy/messages CARGO=$PWD/tools/wheels.sh "$tools/bin/maturin" build \
        "${options[@]}" --features all-stores --manifest-path "crates/$crate/Cargo.toml" --out "$copy/wheels"
done
python3 tools/package/strip_build_path.py . "$copy"/wheels/*.whl
mv "$copy"/wheels/*.whl "$out"
