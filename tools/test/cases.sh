# shellcheck shell=bash
# A part of ./test: reads the verdicts of the contract cases. crates/contract/src/lib.rs has the format.

readonly VERDICTS=target/test-cases.tsv

# The runner counts a test as passed although its only case was not applicable.
corrected_totals() { # corrected_totals SUMMARY_OF_THE_RUNNER
    awk -F'\t' -v tests="$1" -v file="$VERDICTS" '
        { cases[$4]++; sub(/.*::/, "", $2) }
        $4 == "not applicable" && $2 == $3 { alone++ }
        END {
            if (alone && match(tests, /[0-9]+ passed/)) {
                sub(/[0-9]+ passed/, alone " not applicable, " (substr(tests, RSTART) - alone) " passed", tests)
            }
            if (NR) {
                printf "contract cases: %d passed, %d failed, %d not applicable (%s says why)\n",
                    cases["passed"], cases["FAILED"], cases["not applicable"], file
            }
            print "tests: " tests
        }' "$VERDICTS"
}

# Prints the row of a store in docs/how-it-is-tested.md, and fails if the case of a use has not run.
row_of_store() { # row_of_store NAME PACKAGE
    awk -v store="$1" -v package="$2" '
        NR == FNR { if (!/^#/) { case_of[++uses] = $1; use[uses] = $2 }; next }
        !known[$3]++ { all++ }
        $1 == package && !ran[$3]++ { run++ }
        $1 == package && $4 != "not applicable" && !applies[$3]++ { tested++ }
        END {
            for (n = 1; n <= uses; n++) {
                if (!ran[case_of[n]]) {
                    print store " has not run " case_of[n] ", the case of the use " use[n] >"/dev/stderr"
                    status = 1
                } else if (!applies[case_of[n]]) {
                    lacks = lacks (lacks ? ", " : "") use[n]
                }
            }
            printf "| `%s` | %d | %d | %d | %s |\n", store, tested, run - tested, all - run, lacks ? lacks : "none"
            exit status
        }' crates/contract/use-cases.txt FS='\t' "$VERDICTS"
}

check_cases() {
    local crate name row status=0
    for crate in crates/contract crates/stores/*; do
        name=${crate##*/}
        row=$(row_of_store "${name/contract/memory}" "$(package_of "$crate")") || status=1
        if ! grep -xF "$row" docs/how-it-is-tested.md; then
            echo "If all tests have run, docs/how-it-is-tested.md needs this row: $row"
            status=1
        fi
    done
    return $status
}
