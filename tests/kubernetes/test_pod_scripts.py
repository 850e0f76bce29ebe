"""Tests the chart's start script and preStop hook.  Each test has a release of its own."""
import itertools
import re

import pytest

from cluster import wait_for
from release import Release, blocks

NUMBERS = itertools.count()
ZONE = "topology.kubernetes.io/zone"


@pytest.fixture
def release(kubelet):
    namespace = f"scripts{next(NUMBERS)}"
    release = Release(kubelet, namespace, "flotilla", "flotilla")
    release.run(f"kubectl create namespace {namespace}")
    yield release
    if release.pods():
        release.uninstall()


def install(release, values, replicas=3):
    """Installs or upgrades the release, and returns Helm's notes."""
    before = release.pods()
    notes = release.run(f"helm upgrade --install flotilla packaging/helm/flotilla -n {release.namespace} "
                        f'--set "image=$IMAGE,insecure=true,replicas={replicas},{values}"')
    release.wait_until_well(replicas, without=before)
    return notes


def memory_for_requests(release):
    metrics = release.run(f"curl -sf http://{release.pods()[0].address}:9644/metrics")
    return float(re.search(r'^flotilla_memory_limit_bytes\{.*use="requests".*\} (\S+)', metrics, re.MULTILINE)[1])


def test_pods_without_zones_say_so_and_take_racks_from_the_list(release):
    zones = {node["metadata"]["name"]: node["metadata"]["labels"][ZONE] for node in release.plane.items("/api/v1/nodes")}
    release.run(f"kubectl label nodes --all {ZONE}-")
    try:
        assert "has no rack" in install(release, "")
        before = release.pods()
        assert release.racks() == [None] * 3
        assert all("has no rack" in pod.log() for pod in before)
    finally:
        for node, zone in zones.items():
            release.run(f"kubectl label node {node} {ZONE}={zone}")
    # The prefix tells the list from the labels, which the new pods get too.
    commands = blocks("Zones")[0].replace("-n kafka", f"-n {release.namespace}").replace("{.metadata", "listed-{.metadata")
    assert "has no rack" not in release.run(commands)
    release.wait_until_well(without=before)
    assert release.racks() == [f"listed-{zones[pod.pod['spec']['nodeName']]}" for pod in before]


def test_keys_of_the_config_win_over_the_rack_and_budget_of_the_pod(release):
    install(release, "racks={listed},resources.requests.memory=512Mi", replicas=1)
    assert (release.racks(), memory_for_requests(release)) == (["listed"], 384 * 2**20 * 6 // 32)
    install(release, "racks={listed},config.rack=own,config.requests_bytes_max=2GiB", replicas=1)
    assert (release.racks(), memory_for_requests(release)) == (["own"], 2 * 2**30)


def test_a_stop_that_stays_unsafe_ends_within_the_grace_period(release):
    install(release, "terminationGracePeriodSeconds=40")
    first, second, _ = release.pods()
    with release.without(first):
        release.run(f"kubectl -n {release.namespace} delete pod {second.name}")
    assert "broker 1: drained" in first.hook_output()
    assert (second.hook_status, second.statuses) == (3, [0])
    assert 9 <= second.hook_seconds < 30
    release.wait_until_well(without=(first, second))


def test_an_uninstall_ends_the_wait_for_other_brokers(release):
    install(release, "terminationGracePeriodSeconds=600")
    first, second, third = release.pods()
    with release.without(first):
        release.run(f"kubectl -n {release.namespace} delete pod {second.name} --wait=false")
        wait_for(lambda: "must not stop" in second.hook_output(), "a hook that waits")
        release.uninstall()
    for pod in (second, third):
        assert (pod.hook_status, pod.statuses) == (0, [0])
        assert pod.hook_seconds < 60
