#!/usr/bin/env bash
# Runs the programs in clients/corpus against a release and against this checkout, and compares them.
#     tools/corpus.sh [COMMIT [LANGUAGE…]]    by default, the previous release and all languages
# For the previous release and all languages, it then runs that release's own tests against this checkout.
# To skip a Rust build, name a directory of existing binaries in LEASEHOLD_RELEASE_BUILT (for the
# release) or LEASEHOLD_BUILT (for this checkout).
set -euo pipefail
release_built=${LEASEHOLD_RELEASE_BUILT:+$(realpath -e "$LEASEHOLD_RELEASE_BUILT")}
built=${LEASEHOLD_BUILT:+$(realpath -e "$LEASEHOLD_BUILT")}
if [[ ${1-} == -* ]]; then
    sed -n '2,6s/^# //p' "$0" >&2
    exit 64
fi
cd "$(dirname "$0")/.."
source tools/install.sh
source tools/older.sh

release=${1:-$(latest_release)}
select_release "$release"
languages=("${@:2}")
if ((${#languages[@]} == 0)); then
    for script in clients/corpus/*/run.sh; do languages+=("$(basename "$(dirname "$script")")"); done
fi
for language in "${languages[@]}"; do
    if [[ ! -x clients/corpus/$language/run.sh ]]; then
        echo "corpus: clients/corpus/$language/run.sh is missing or not executable. Pass a directory name from clients/corpus." >&2
        exit 64
    fi
done

if [[ -n $release_built ]]; then
    extract_release
else
    build_release_cli
    build_release_engines
    release_built=$OLDER_CHECKOUT/bin
fi
if [[ -z $built ]]; then
    cargo build --locked --workspace --all-features
    built=${CARGO_TARGET_DIR:-target}/debug
fi

results=target/corpus/$commit
same=0 fixed=0 failed=0

fail() {
    echo "FAILED  $1"
    failed=$((failed + 1))
}

# run LANGUAGE SIDE CHECKOUT BUILT: writes each program's stdout and exit status to its own file
run() {
    local to=$results/$1/$2
    mkdir -p "$to"
    "clients/corpus/$1/run.sh" "$3" "$4" </dev/null >"$to.stdout" 2>"$to.stderr" &&
        awk -v to="$to" '/^== [^ \/]+$/ { close(file); file = to "/" $2; next } file { print >file }' "$to.stdout"
}

has_succeeded() { [[ -f $1 && $(tail -n1 "$1") == 'exit 0' ]]; }

compare() { # compare LANGUAGE
    local name old new dir=$results/$1
    while read -r name; do
        old=$dir/release/$name new=$dir/checkout/$name
        if ! has_succeeded "$new"; then
            fail "$1/$name does not succeed on this checkout. See $dir/checkout.stderr"
        elif cmp -s "$old" "$new"; then
            same=$((same + 1))
        elif [[ -f $old ]] && ! has_succeeded "$old"; then
            echo "fixed   $1/$name failed on $commit and succeeds now"
            fixed=$((fixed + 1))
        else
            fail "$1/$name has different output than on $commit"
        fi
        diff --unified --new-file --label "$commit" --label "this checkout" "$old" "$new" | sed 's/^/        /' || true
    done < <(find "$dir"/{release,checkout} -type f -printf '%f\n' | sort -u)
}

for language in "${languages[@]}"; do
    echo "Comparing $language with $commit"
    rm -rf "${results:?}/$language"
    # If nothing runs on the release, a broken setup would look like a list of fixes.
    if ! run "$language" release "$OLDER_CHECKOUT" "$release_built" || ! grep -qx 'exit 0' "$results/$language/release.stdout"; then
        fail "$language could not run on $commit, so nothing was compared"
        tail -n20 "$results/$language/release.stderr"
    elif ! run "$language" checkout . "$built"; then
        fail "$language could not run on this checkout"
        tail -n20 "$results/$language/checkout.stderr"
    else
        compare "$language"
    fi
done
if (($# < 2)) && [[ $(latest_release) == "$commit"* ]]; then
    tools/release-tests.sh "$commit" "$built" || fail "the tests of $commit found differences"
fi
echo "$same unchanged, $fixed fixed, $failed failed. The full output is in $results."
((failed == 0))
