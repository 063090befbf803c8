#!/usr/bin/env bash
# Lints the Python, JavaScript and shell files that are not in tools/lint/exempt.txt, and the
# workflows. It checks the types of the clients' sources, and not of their tests. It installs its
# linters, except shellcheck and actionlint: `./test --all` puts those into PATH.
set -euo pipefail
cd "$(dirname "$0")/.."
source tools/install.sh

linters=${LEASEHOLD_PEERS_DIR:-$PWD/target/peers}/linters
provide_venv tools/lint/requirements.txt "$linters/venv"
provide_node_modules tools/lint "$linters/node"
export NODE_PATH=$linters/node/node_modules
PATH=$linters/venv/bin:$NODE_PATH/.bin:$PATH
export RUFF_NO_CACHE=true MYPY_CACHE_DIR=$linters/mypy

# An archive of the repository has no git to ask.
new=$(find . \( -name target -o -name .git -o -name node_modules \) -prune -o -type f -printf '%P\n' |
    grep -vxFf tools/lint/exempt.txt | sort)
status=0

check() { # check PATTERN COMMAND…: runs the command on the new files that match
    local files
    mapfile -t files < <(grep -P "$1" <<<"$new")
    shift
    echo "$1: ${#files[@]} files"
    ((${#files[@]} == 0)) || "$@" "${files[@]}" || status=1
}

check '\.pyi?$' ruff check --quiet
check '^tools/(generate|codegen/.*)\.py$' mypy --strict --explicit-package-bases
python3 tools/generate.py --check || status=1
# The settings of a client name its sources, here and for tsc.
echo "mypy: clients/python"
(cd clients/python && mypy --strict) || status=1
check '\.[cm]?js$' eslint --max-warnings 0
check '^clients/.*/tsconfig\.json$' tsc --noEmit --typeRoots "$NODE_PATH/@types" --project
# `cargo fmt` does not follow the `include!` of these files.
check '^docs/examples/.*\.rs$' rustfmt --check --edition 2024
check '\.sh$|^test$|^leasehold$|^\.ci/run$' shellcheck --external-sources
check '^\.github/workflows/.*\.yml$' actionlint
exit $status
