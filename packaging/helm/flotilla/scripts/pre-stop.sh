#!/bin/bash
# Waits until the cluster can spare this broker, and moves its leaderships away. The kubelet stops the broker
# afterwards in any case, and reports a status other than 0 as the event FailedPreStopHook.
# Arguments: the grace period in seconds, the DNS name of the brokers' Service, and options of the tool.
grace_seconds=$1 service=$2 options=("${@:3}")
# The last question takes up to 10 seconds, the drain 10 and the stop 8.
wait_seconds=$((grace_seconds - 30))
unknown_command=2 must_not_stop=3
# The certificate has the pod's name. An admin port without a login answers only under addresses and names that it knows.
if [ -v FLOTILLA_TLS_CA ]; then host=$POD_NAME.$service; else host=127.0.0.1; fi

cluster() {
    timeout -s KILL 10 flotilla cluster "$@" "${options[@]}"
}

# No broker returns when the release is deleted. A failure of DNS itself does not count.
is_uninstalled() {
    [[ $(timeout -s KILL 2 nslookup -type=a "$service." 2>&1) == *NXDOMAIN* ]]
}

unanswered=0
until cluster may-stop "$BROKER_ID" --admin "$host:9644" --wait 3s --allow-unreplicated; do
    status=$?
    unanswered=$((status == must_not_stop ? 0 : unanswered + 1))
    if ((status == unknown_command)) || is_uninstalled; then
        exit 0
    elif ((unanswered == 3 || SECONDS >= wait_seconds)); then
        exit "$status"
    fi
done

# A drain needs a valid password. Without one, the broker transfers its leaderships while it stops.
cluster drain "$BROKER_ID" --until-restart --wait 8s || true
