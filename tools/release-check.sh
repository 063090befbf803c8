#!/usr/bin/env bash
# Runs every check that a release needs on the last commit. See docs/releasing.md.
#     tools/release-check.sh [STEP…]            runs the steps that have not passed on this commit
#     tools/release-check.sh --status [STEP…]   only prints the results
# A STEP is a name from the results, or a group: `platforms` or `beside`. The default is all steps.
# It exits with 0 only if each selected step has passed on this commit.
# The clone, the logs and the results are in target/release-check, or in LEASEHOLD_CHECK_DIR.
set -euo pipefail
dir=$(realpath -m "${LEASEHOLD_CHECK_DIR:-$(dirname "$0")/../target/release-check}")
help=$(sed -n '2,7s/^# //p' "$0")
cd "$(dirname "$0")/.."

readonly CLONE=$dir/clone
# Each attempt appends a line when it starts and another when it ends: step, commit, result, seconds.
readonly RESULTS=$dir/results.tsv

stop() {
    printf 'release-check: %s\n' "$1" >&2
    exit 64
}

all_steps() {
    printf '%s\n' nightly advisories examples
    printf 'platforms-%s\n' checkout windows-lint macos-lint macos-link portable wine debian release
    git ls-tree -d --name-only HEAD:tests/formats | sed 's/^/beside-/'
}

run_command() { # run_command STEP
    case $1 in
        nightly | advisories) ./test "--$1" ;;
        examples) ./test --install && tools/release-examples.sh ;;
        platforms-*) ./test --platforms "${1#platforms-}" ;;
        beside-*) ./test --install && tools/beside.sh "${1#beside-}" ;;
    esac
}

select_steps() { # select_steps [STEP…]: sets `steps`
    local name step found
    mapfile -t all < <(all_steps)
    (($#)) || set -- "${all[@]}"
    steps=()
    for name; do
        found=no
        for step in "${all[@]}"; do
            [[ $step != "$name" && $step != "$name"-* ]] || steps+=("$step") found=yes
        done
        [[ $found == yes ]] || stop "there is no step \"$name\". The steps are: ${all[*]}"
    done
}

# Prints the step's commit, duration and result, separated by tabs. If the step never ran on this
# commit, these describe its latest attempt on another one.
result_of() { # result_of STEP
    awk -F'\t' -v OFS='\t' -v step="$1" -v head="$commit" '
        $1 != step { next }
        $2 == head && $3 == "failed" { failures++ }
        $2 == head || on != head { on = $2; result = $3; seconds = $4 }
        END {
            if (on == "") result = "not run"
            else if (on != head) result = "not run (" result " on another commit)"
            else if (result == "passed" && failures) result = "passed on a retry (failures: " failures ")"
            print on == "" ? "-" : substr(on, 1, 8), seconds == "" ? "-" : seconds " s", result
        }' "$RESULTS"
}

has_passed() { [[ $(result_of "$1" | cut -f3) == passed* ]]; }

record() { printf '%s\t%s\t%s\t%s\n' "$1" "$commit" "$2" "${3-}" >>"$RESULTS"; }

# The steps run in a clone, so editing the checkout meanwhile cannot change what they test.
# The clone keeps its `target` directory between steps and commits.
reset_clone() {
    git init --quiet "$CLONE"
    git -C "$CLONE" fetch --quiet --no-tags "$PWD" "$commit"
    git -C "$CLONE" checkout --quiet --force --detach "$commit"
    git -C "$CLONE" clean --quiet --force -dx --exclude=/target
}

# These variables skip tests, fix seeds, overwrite expected output or select other binaries.
clear_overrides() {
    unset "${!LEASEHOLD@}" "${!PROPTEST_@}" "${!NEXTEST_@}" "${!WRITE_@}" "${!RELEASE_@}" "${!OLDER_@}" \
        CARGO_TARGET_DIR PIPE_FEATURES
}

run_step() { # run_step STEP
    local step=$1 started=$SECONDS result=failed log
    reset_clone
    log=$(mktemp "$dir/logs/$step-${commit::8}-$(date -u +%Y%m%dT%H%M%S)-XXX.log")
    echo "Running $step. Its log is $log"
    record "$step" unfinished
    # If this script is killed, the subshell keeps the lock until the step exits. The step itself
    # must not inherit the lock, because a daemon that it starts would keep it.
    if (
        cd "$CLONE" && clear_overrides && run_command "$step" 9>&- || exit
        git diff --exit-code "$commit" || { echo "The step changed the code that it tested." && exit 1; }
    ) </dev/null &>"$log"; then
        result=passed
    else
        tail -n60 "$log"
    fi
    record "$step" "$result" $((SECONDS - started))
    echo "$step $result after $((SECONDS - started)) s."
}

run_steps() {
    local step
    [[ $(git rev-parse --is-shallow-repository) == false ]] ||
        stop "this clone is shallow, so it lacks the earlier releases. Run 'git fetch --unshallow'."
    exec 9>"$dir/lock"
    flock --nonblock 9 || stop "another check is still running in $dir. Wait for it to finish."
    # Without this, Ctrl-C would only end the current step.
    trap 'exit 130' INT
    for step in "${steps[@]}"; do
        if has_passed "$step"; then continue; fi
        run_step "$step"
    done
}

report() {
    local step count=0 status=0 format='| %-22s | %-8s | %8s | %s |\n' fields
    # shellcheck disable=SC2059 # the rows share one format
    {
        printf "\n$format|---|---|---|---|\n" step commit duration result
        for step in "${all[@]}"; do
            IFS=$'\t' read -ra fields < <(result_of "$step")
            printf "$format" "$step" "${fields[@]}"
            if has_passed "$step"; then count=$((count + 1)); fi
        done
    }
    printf '\n%d of %d steps have passed on %s.\n' "$count" "${#all[@]}" "${commit::8}"
    for step in "${steps[@]}"; do has_passed "$step" || status=1; done
    return $status
}

main() {
    local status_only=no
    [[ ${1-} != --status ]] || { status_only=yes && shift; }
    [[ ${1-} != -* ]] || { echo "$help" >&2 && exit 64; }
    commit=$(git rev-parse HEAD)
    [[ -z $(git status --porcelain) ]] ||
        stop "the checkout has uncommitted changes, which would not be tested. Commit or stash them."
    select_steps "$@"
    mkdir -p "$dir/logs"
    touch "$RESULTS"
    [[ $status_only == yes ]] || run_steps
    report
    # Bash reads a script as it runs, and this file may have been edited by now.
    exit
}

main "$@"
