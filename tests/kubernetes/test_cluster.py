"""Runs the commands of docs/operating/KUBERNETES.md.  The tests of the secured release share it, and leave it whole."""
import socket
import ssl
import urllib.error
import urllib.request

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from control_plane import ApiError
from kubelet import GATEWAY_MAC
from release import Load, Release, blocks

CERTIFY, STORE_SECRETS, INSTALL = blocks("Install")


@pytest.fixture(scope="module")
def installed(shared_kubelet):
    release = Release(shared_kubelet, "kafka", "flotilla", "flotilla")
    release.run(CERTIFY + STORE_SECRETS + INSTALL)
    release.client = release.start_client("client", "flotilla.kafka.svc.cluster.local:9092")
    return release


@pytest.fixture
def release(installed, kubelet):
    installed.wait_until_well()
    return installed


def served_certificate(plane, address, port):
    context = ssl.create_default_context(cafile=plane.directory / "certs" / "ca.pem")
    with context.wrap_socket(socket.create_connection((address, port), PATIENCE_SECONDS), server_hostname="localhost") as tls:
        return tls.getpeercert(binary_form=True)


def status_of_metrics(plane, address, token):
    context = ssl.create_default_context(cafile=plane.directory / "certs" / "ca.pem")
    context.check_hostname = False
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    request = urllib.request.Request(f"https://{address}:9644/metrics", headers={"Authorization": f"Bearer {token}"})
    try:
        with opener.open(request, timeout=PATIENCE_SECONDS) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def test_a_trial_grows_to_three_brokers_and_outlives_its_release(kubelet):
    trial = Release(kubelet, "default", "trial", "trial-flotilla")
    (commands,) = blocks("Try it")
    assert trial.run(commands).endswith("\nfirst message\n")

    # With this value, brokers admit only the addresses that the names of the controllers have at the moment.
    values = "--set image=$IMAGE,insecure=true,config.peer_allow={controllers} --wait"
    first = trial.pods()
    trial.run(f"helm upgrade trial packaging/helm/flotilla {values}")
    trial.wait_until_well(without=first)
    assert first[0].hook_status == 0 and first[0].hook_seconds < 20
    trial.tool("topic reassign hello --replicas 1,2,3 --wait")

    before = trial.pods()
    trial.uninstall()
    trial.run(f"helm install trial packaging/helm/flotilla {values}")
    trial.wait_until_well(without=before)
    assert trial.tool("consume hello --exit", pod=3) == "first message\n"
    trial.uninstall()


def test_three_brokers_form_in_three_zones_and_demand_a_login(release):
    assert len({int(pod.pod["spec"]["nodeName"][-1]) % 3 for pod in release.pods()}) == 3
    assert "cluster kafka.flotilla" in release.tool("cluster status")
    assert "already" in release.tool("cluster upgrade --dry-run")
    stranger = "env FLOTILLA_USER= FLOTILLA_PASSWORD_FILE= FLOTILLA_MECHANISM= flotilla topic list"
    assert "wants authentication" in release.run(f"! kubectl -n kafka exec client -- {stranger} 2>&1")


def test_brokers_take_their_racks_from_the_zones_of_their_nodes(release):
    assert release.racks() == [f"zone{int(pod.pod['spec']['nodeName'][-1]) % 3}" for pod in release.pods()]


def test_an_upgrade_under_load_replaces_one_pod_at_a_time(release, kubelet):
    before = release.pods()
    first_event = len(kubelet.events)
    with Load(release.plane, release.client, "upgrade"):
        release.run(blocks("Restart and upgrade")[0])
        release.wait_until_well(without=before)
    assert [event for event in kubelet.events[first_event:] if event[0].startswith("flotilla")] == [
        (f"flotilla-{number}", event) for number in (3, 2, 1) for event in ("deleted", "ready")]
    assert [pod.statuses for pod in before] == [[0]] * 3
    for number, pod in enumerate(before, 1):
        assert pod.hook_output().endswith(f"broker {number}: may stop\nbroker {number}: drained\n")
    assert not {pod.address for pod in before} & {pod.address for pod in release.pods()}
    assert "default_partitions" in release.run("kubectl -n kafka exec flotilla-2 -- cat /etc/flotilla/config/flotilla.yaml")


def test_a_rolling_restart_waits_while_another_broker_is_away(release):
    first, _, third = before = release.pods()
    with Load(release.plane, release.client, "waiting"):
        with release.without(first):
            release.run("kubectl -n kafka rollout restart statefulset/flotilla")
            wait_for(lambda: third.hook_output().count("wait for broker 1") >= 2 or third.is_over, "a hook that waits")
            assert not third.is_over
            release.tool("produce orders --value accepted", pod=2)
        release.run("kubectl -n kafka rollout status statefulset/flotilla")
        release.wait_until_well(without=before)
    assert "broker 3: may stop" in third.hook_output()
    assert (third.hook_status, third.statuses) == (0, [0])


def test_a_drain_takes_only_one_broker(release):
    def evict(name):
        try:
            return release.plane.call("POST", f"/api/v1/namespaces/kafka/pods/{name}/eviction",
                                      {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        except ApiError as error:
            assert "disruption budget" in error.message
            return None

    first, second, _ = release.pods()
    release.run("kubectl cordon -l kubernetes.io/hostname")  # the evicted broker finds no node
    try:
        wait_for(lambda: evict(first.name), "the first eviction")
        wait_for(lambda: first.is_over, "the end of the first pod")
        assert not evict(second.name)
    finally:
        release.run("kubectl uncordon -l kubernetes.io/hostname")
    wait_for(lambda: evict(second.name), "the second eviction")
    release.wait_until_well(without=(first, second))


def test_all_brokers_are_killed_under_load_and_return_with_new_addresses(release):
    before = release.pods()
    with Load(release.plane, release.client, "killed"):
        for pod in before:
            pod.grace_seconds = 0
        # The wait of kubectl can hang when a new pod takes the name at once.
        release.run("kubectl -n kafka delete pods --wait=false flotilla-1 flotilla-2 flotilla-3")
        release.wait_until_well(without=before)
    assert [pod.statuses for pod in before] == [[137]] * 3
    assert GATEWAY_MAC in release.run("kubectl -n kafka exec client -- cat /proc/net/arp")


def test_changed_secrets_take_effect_without_a_restart(release):
    plane, pods = release.plane, release.pods()
    old_token = (plane.directory / "admin.token").read_text().strip()
    new_token = "a-new-token-of-enough-characters"
    assert status_of_metrics(plane, pods[0].address, old_token) == 200
    with Load(plane, release.client, "renewal"):
        release.run(f"{blocks('Renew certificates')[0]}echo {new_token} > admin.token\n{STORE_SECRETS}")
        renewed = ssl.PEM_cert_to_DER_cert((plane.directory / "certs" / "listener-clients.pem").read_text())
        for pod in pods:
            wait_for(lambda pod=pod: "between brokers use the changed certificate files" in pod.log(), "the broker's")
            wait_for(lambda pod=pod: all(served_certificate(plane, pod.address, port) == renewed for port in (9092, 9644)),
                     "the listeners' new certificate")
            wait_for(lambda pod=pod: status_of_metrics(plane, pod.address, old_token) == 401, "the end of the old token")
            assert status_of_metrics(plane, pod.address, new_token) == 200
    assert release.pods() == pods
    assert not any(pod.statuses for pod in pods)


def test_a_broker_joins_and_leaves_under_load(release):
    certify, add, remove = blocks("Add and remove brokers")
    founders = release.pods()
    with Load(release.plane, release.client, "growth"):
        assert "broker 4: added" in release.run(certify + STORE_SECRETS + add)
        assert "broker 4: left" in release.run(remove)
    assert release.pods() == founders


def test_a_founder_with_a_new_volume_is_filled_again(release):
    first = release.pods()[0]
    with Load(release.plane, release.client, "volume"):
        release.run(blocks("Replace a volume")[0])
        release.wait_until_well(without=[first])
    assert release.pods()[0].volumes.paths["data"] != first.volumes.paths["data"]


def test_a_client_from_outside_reaches_each_broker_by_its_own_service(release):
    before = release.pods()
    hosts = "*.flotilla-brokers.kafka.svc.cluster.local,flotilla.kafka.svc.cluster.local,localhost,*.kafka.example.com"
    release.run(f"flotilla cert listener clients --directory certs --renew --hosts '{hosts}'\n{STORE_SECRETS}")
    release.run("helm upgrade flotilla packaging/helm/flotilla -n kafka --reset-then-reuse-values "
                "--set external.domain=kafka.example.com")
    release.wait_until_well(without=before)
    services = [service for service in release.plane.items("/api/v1/namespaces/kafka/services")
                if service["spec"]["type"] == "LoadBalancer"]
    aliases = [{"ip": service["spec"]["clusterIP"],
                "hostnames": [service["metadata"]["annotations"]["external-dns.alpha.kubernetes.io/hostname"]]}
               for service in services]
    client = release.start_client("outside", "flotilla-2.kafka.example.com:9094", aliases)
    with Load(release.plane, client, "outside"):
        told = release.run(
            f"kcat -L -b {release.pods()[0].address}:9094 -X security.protocol=SASL_SSL -X ssl.ca.location=certs/ca.pem "
            "-X ssl.endpoint.identification.algorithm=none -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=admin "
            '-X sasl.password="$(cat admin.password)" -m 60')
    assert all(f"broker {number} at flotilla-{number}.kafka.example.com:9094" in told for number in (1, 2, 3))
