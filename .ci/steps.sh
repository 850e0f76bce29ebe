# shellcheck shell=bash
# Runs the steps of .ci/run and .ci/full, counts their tests, and sums up.

passed=0
failed=0
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
touch "$scratch/times" "$scratch/failures"

# Keeps what a failed step said: names and reasons, and its last lines.
note_failure() { # command
    {
        echo "---- failed: $*"
        grep -nE '^(FAILED|ERROR|E  )|[0-9]+/[0-9]+ .* (FAIL|TIMEOUT|ERROR)|NOT FOUND|below|Sanitizer' "$scratch/log" |
            cut -c1-300 | tail -40 || true
        echo "  its last lines:"
        tail -15 "$scratch/log" | cut -c1-300
    } >>"$scratch/failures"
}

# Prints the step's last line of totals, and fails without one.  Maven leaves escape sequences in front of it.
last_totals() {
    sed 's/\x1b\[[0-9;]*m//g' "$scratch/log" | grep -aE '^[0-9]+ passed, [0-9]+ failed' | tail -1
}

# Runs a command.  A line "N passed, N failed" gives its tests; without one, the command is one test.  A command that
# fails counts as one failure at least, and the later steps still run.
step() { # command
    local status=0 begin=$SECONDS step_passed step_failed
    echo "==== $*"
    "$@" 2>&1 | tee "$scratch/log" || status=1
    printf '%5d s  %.70s\n' $((SECONDS - begin)) "$*" >>"$scratch/times"
    read -r step_passed _ step_failed _ <<<"$(last_totals || echo "$((1 - status)) passed, 0 failed")"
    step_failed=$((step_failed > status ? step_failed : status))
    passed=$((passed + step_passed))
    failed=$((failed + step_failed))
    [ "$step_failed" -eq 0 ] || note_failure "$@"
}

# Prints the time of each step, the failures and the totals.  Fails if a step has failed.
sum_up() {
    echo
    cat "$scratch/times"
    printf '%5d s  in all\n' "$SECONDS"
    cat "$scratch/failures"
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
}
