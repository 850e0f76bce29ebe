"""Lets Helm and the API server judge the chart's objects, without running a pod."""
import json

import pytest

CHART = "packaging/helm/flotilla"
TRIAL = "--set image=flotilla,insecure=true"
SECURED = "--set image=flotilla,secrets.brokers=a,secrets.listener=b,secrets.admin=c"
EVERY_VALUE = {
    "replicas": 128, "imagePullSecrets": [{"name": "registry"}], "sasl": ["OAUTHBEARER", "PLAIN"],
    "config": {"disk_reserve_bytes": 10737418240, "super_users": ["User:CN=a,O=b"], "authorization": False},
    "storage": {"size": "1Ti", "className": "fast"}, "resources": {"limits": {"memory": "4Gi"}},
    "external": {"domain": "kafka.example.com", "annotations": {"example.com/internal": "true"}},
    "oneBrokerPerNode": False, "nodeSelector": {"disk": "ssd"}, "tolerations": [{"key": "kafka", "operator": "Exists"}],
    "priorityClassName": "system-cluster-critical", "podAnnotations": {"example.com/scrape": "true"},
    "podLabels": {"team": "shop", "app.kubernetes.io/name": "other"}, "clusterDomain": "k8s.example",
    "extraVolumes": [{"name": "bucket", "secret": {"secretName": "keys", "defaultMode": 0o440}},
                     {"name": "archive", "persistentVolumeClaim": {"claimName": "shared"}}],
    "extraVolumeMounts": [{"name": "bucket", "mountPath": "/etc/flotilla/bucket", "readOnly": True},
                          {"name": "archive", "mountPath": "/mnt/archive"}],
    "extraEnv": [{"name": "TEXT", "value": "{{ a }}: b\nc"},
                 {"name": "PROXY", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "proxy"}}}],
    "schemaRegistry": True, "racks": ["a", "b"], "terminationGracePeriodSeconds": 600}


@pytest.fixture(scope="module")
def submit(plane):
    """Returns the objects as the API server would store them, by kind, and the server's warnings."""
    plane.run("kubectl create namespace judged; kubectl label namespace judged pod-security.kubernetes.io/warn=restricted")
    (plane.directory / "every.json").write_text(json.dumps(EVERY_VALUE))

    def submit(values, edit="cat"):
        done = plane.attempt(f"helm template ships {CHART} -n judged {values} | {edit} |"
                             "kubectl apply --server-side --dry-run=server --validate=strict -o json -f -")
        assert done.returncode == 0, done.stderr
        return {item["kind"]: item for item in json.loads(done.stdout)["items"]}, done.stderr

    return submit


@pytest.mark.parametrize("values", [TRIAL, SECURED, f"{SECURED} -f every.json"], ids=["trial", "secured", "every_value"])
def test_the_objects_are_valid_at_the_level_restricted(plane, submit, values):
    plane.run(f"helm lint --strict {CHART} --kube-version 1.28.0 {values}")
    objects, warnings = submit(values)
    assert set(objects) == {"ConfigMap", "PodDisruptionBudget", "Service", "StatefulSet"}
    assert warnings == ""


def test_the_server_would_warn_of_a_pod_below_that_level(submit):
    _, warnings = submit(TRIAL, edit="sed /runAsNonRoot/d")
    assert "runAsNonRoot != true" in warnings


def test_the_platform_may_assign_the_user(submit):
    objects, warnings = submit(f"{TRIAL} --set platformAssignsUser=true")
    assert not {"runAsUser", "runAsGroup", "fsGroup"} & set(objects["StatefulSet"]["spec"]["template"]["spec"]["securityContext"])
    assert warnings == ""


def test_values_reach_the_objects(submit):
    objects, _ = submit(f"{SECURED} -f every.json")
    config = objects["ConfigMap"]["data"]["flotilla.yaml"].splitlines()
    assert {"disk_reserve_bytes: 10737418240", "authorization: false", "- User:CN=a,O=b"} <= set(config)
    assert [line for line in config if "@" in line] == [
        f"- {number}@ships-flotilla-{number}.ships-flotilla-brokers.judged.svc.k8s.example:19092" for number in (1, 2, 3)]
    template = objects["StatefulSet"]["spec"]["template"]
    assert template["metadata"]["labels"]["team"] == "shop"
    container = template["spec"]["containers"][0]
    assert 8081 in [port["containerPort"] for port in container["ports"]]
    assert "for: registry" in " ".join(container["args"])
    assert "affinity" not in template["spec"]
    for key in ("imagePullSecrets", "nodeSelector", "tolerations", "priorityClassName", "terminationGracePeriodSeconds"):
        assert template["spec"][key] == EVERY_VALUE[key]


@pytest.mark.parametrize("values", [TRIAL, SECURED], ids=["trial", "secured"])
def test_extra_volumes_mounts_and_variables_follow_those_of_the_chart(submit, values):
    plain, extended = (submit(f"{values} -f every.json {more}")[0]["StatefulSet"]["spec"]["template"]["spec"]
                       for more in ("--set extraVolumes=null,extraVolumeMounts=null,extraEnv=null", ""))
    assert extended["volumes"] == plain["volumes"] + EVERY_VALUE["extraVolumes"]
    for field, key in (("volumeMounts", "extraVolumeMounts"), ("env", "extraEnv")):
        assert extended["containers"][0][field] == plain["containers"][0][field] + EVERY_VALUE[key]


def test_the_longest_version_gives_valid_labels(plane):
    version = f"1.2.0-{'r' * 47}+{'1' * 9}"
    plane.run(f"helm package {CHART} --version {version}; helm template ships flotilla-{version}.tgz {TRIAL} |"
              "kubectl apply --dry-run=server -f -")


@pytest.mark.parametrize(("values", "follows", "warns"), [
    ("replicas=3", True, False),
    ("resources.limits.cpu=2", True, False),
    ("resources.limits.memory=2Gi,config.requests_bytes_max=2GiB", False, False),
    ("resources=null", False, False),
    ("config.memory_budget_bytes=0", False, False),
    *((f"config.{key}=2GiB", False, True) for key in (
        "requests_bytes_max", "requests_partial_bytes_max", "producers_bytes_max", "archive_memory_bytes",
        "compaction_memory_bytes"))])
def test_the_budget_follows_the_request_unless_other_values_decide(plane, values, follows, warns):
    output = plane.run(f"helm install ships {CHART} --dry-run=server {TRIAL},{values}")
    assert ("resource: requests.memory" in output) == follows
    assert ("WARNING: The memory budget" in output) == warns


@pytest.mark.parametrize(("arguments", "reason"), [
    ("ships --set insecure=true", "set image to"),
    ("ships --set image=flotilla", "set secrets.brokers to the name of a Secret"),
    (f"ships {SECURED},secrets.admin=", "set secrets.admin to the name of a Secret"),
    (f"ships {SECURED},insecure=true", "insecure=true turns TLS and logins off"),
    (f"ships {TRIAL},config.broker_id=7", "the chart sets config.broker_id itself"),
    (f"ships {TRIAL},replicas=129", "replicas"),
    (f"ships {TRIAL},terminationGracePeriodSeconds=29", "terminationGracePeriodSeconds"),
    (f"ships {TRIAL},'racks={{a b}}'", "racks"),
    (f"ships {TRIAL},'extraVolumes[0].name=data'", "already has a volume data"),
    (f"ships {SECURED},'extraVolumes[0].name=admin'", "already has a volume admin"),
    (f"ships {TRIAL},'extraVolumeMounts[0].name=data'", "mountPath"),
    (f"ships {TRIAL},'extraVolumeMounts[0].name=a,extraVolumeMounts[0].mountPath=/a'", "add it to extraVolumes"),
    (f"ships {TRIAL},'extraEnv[0].name=A,extraEnv[0].value=1'", "extraEnv"),
    (f"ships {TRIAL},replica=5", "replica"),
    (f"ships {TRIAL} --kube-version 1.27.0", "requires kubeVersion"),
    (f"{'s' * 43} {TRIAL}", "choose a shorter release name"),
    (f"{'s' * 42} {TRIAL} -n {'n' * 13}", "set config.cluster_name")])
def test_wrong_values_are_refused_with_the_reason(plane, arguments, reason):
    name, values = arguments.split(" ", 1)
    done = plane.attempt(f"helm template {name} {CHART} {values}")
    assert done.returncode == 1
    assert reason in done.stderr
