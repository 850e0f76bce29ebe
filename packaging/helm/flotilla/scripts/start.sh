#!/bin/bash
# Starts the broker with the script's arguments, and with the keys that depend on its pod.
# The chart leaves ZONE or MEMORY_REQUEST_MIB unset where its values decide the key.
if [ -v ZONE ]; then
    read -ra listed <<<"$RACKS"
    rack=${listed[BROKER_ID - 1]:-$ZONE}
    if [ -n "$rack" ]; then
        set -- "$@" "--rack=$rack"
    else
        echo "broker $BROKER_ID has no rack: its pod lacks the label topology.kubernetes.io/zone; set the chart's value racks" >&2
    fi
fi

# An older image would refuse the keys and flags that its help lacks.
help=$(flotillad --help)
if [ "${MEMORY_REQUEST_MIB:-0}" -gt 0 ] && [[ $help == *--memory_budget_bytes* ]]; then
    budget_mib=$((MEMORY_REQUEST_MIB * 3 / 4)) budget_mib_max=1048576
    set -- "$@" "--memory_budget_bytes=$((budget_mib < budget_mib_max ? budget_mib : budget_mib_max))MiB"
fi

# Only the first start of a pod prepares an empty volume. The kubelet starts the same pod again after a reboot of its
# node, perhaps before the disk behind a local volume is mounted. The note lies in an emptyDir, which outlasts that.
note=/var/lib/flotilla-pod/has-started
if [[ ! -e $note && $help == *" --init "* ]]; then
    flotillad "$@" --init || exit
    : >"$note"
fi
exec flotillad "$@"
