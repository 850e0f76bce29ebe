# shellcheck shell=bash
# Runs the steps of .ci/run and .ci/full, counts their tests, and sums up.

# The integration tests that run under sanitizers too: a cluster's whole life, real clients, bad input, the guard between
# brokers, and all that an unauthenticated client can reach.
sanitized_tests() {
    echo "test_clients or test_bad_input or test_guard or test_group_flow" \
        "or test_kill or test_dev_mode or test_metrics_health_and_status or test_groups or test_reassignment" \
        "or test_authentication or test_authorization or test_client_tls or test_connection_limits or test_oauthbearer" \
        "or test_admin_port or test_security_metadata or test_throttling or test_console_routes or test_cluster_view" \
        "or test_fault_injection or test_peer_shards or test_write_ahead or test_many_partitions or test_store_" \
        "or test_txn_coordinator or test_transactional_offsets or test_read_committed or test_consumer_protocol"
}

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
