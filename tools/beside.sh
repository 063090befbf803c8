#!/usr/bin/env bash
# Builds the program of a commit, and runs it beside today's on every store. It needs the servers
# that `./test --install` installs.
#     tools/beside.sh COMMIT           its data carries over, and it is never a second holder
#     tools/beside.sh --save COMMIT    writes its data to tests/formats/COMMIT
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PATH:/usr/sbin:/sbin
source tools/older.sh

save=no
if [[ ${1-} == --save ]]; then
    save=yes
    shift
fi
if (($# != 1)) || [[ $1 == -* ]]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 64
fi
select_release "$1"
build_release_cli
export OLDER_FOLDER=$PWD/tests/formats/$commit

tests=(cargo test --locked --workspace --all-features --test beside --)
if [[ $save == no ]]; then
    "${tests[@]}" --skip save:: --show-output
    # The randomized checker needs today's features, so it only runs with the latest release, on its stores.
    if [[ $(latest_release) == "$commit"* ]]; then
        skipped=()
        for store in crates/stores/*; do
            [[ -d $OLDER_CHECKOUT/$store ]] || skipped+=(--skip "on_${store##*/}")
        done
        LEASEHOLD_TURMOIL_PREVIOUS=$OLDER_PROGRAM LEASEHOLD_TURMOIL_SECONDS=${LEASEHOLD_TURMOIL_SECONDS-60} \
            cargo test --locked --workspace --all-features --test program -- checker:: "${skipped[@]}" --test-threads 2 --show-output
    fi
    exit
fi

if [[ -e $OLDER_FOLDER ]]; then
    echo "beside: $OLDER_FOLDER exists, and the data of a release are never written again" >&2
    exit 1
fi
mkdir "$OLDER_FOLDER"
# The data name their host, which is not to be this machine.
unshare --uts sh -c 'hostname writer && exec "$@"' sh "${tests[@]}" save::
echo "Now write $OLDER_FOLDER/config.toml with every setting."
