"""Stands in for the kubelets and kube-proxy of all nodes.  Runs each scheduled pod under podman with a new address,
probes it, and reports to the API server, so that the real controllers decide what happens next."""
import http.client
import itertools
import math
import re
import ssl
import shlex
import subprocess
import threading
import time
import traceback

from control_plane import DNS_ADDRESS
from volumes import Volumes

POD_NETWORK = "10.244.0"
GATEWAY_MAC = "02:00:00:00:00:01"
TURN_SECONDS = 0.5
RESTART_SECONDS = 10
STOP_SECONDS_MIN = 2  # after a hook that has used up the grace period
UNITS = {"": 1, "k": 10**3, "M": 10**6, "G": 10**9, "Ki": 2**10, "Mi": 2**20, "Gi": 2**30}


def expand(text, variables):
    return re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), text)


def quantity(text):
    number, unit = re.fullmatch(r"(\d+)(\D*)", text).groups()
    return int(number) * UNITS[unit]


def value_from(pod, source):
    """Serves the downward API, in which a missing label is empty."""
    if reference := source.get("resourceFieldRef"):
        kind, resource = reference["resource"].split(".")
        amount = pod["spec"]["containers"][0]["resources"][kind][resource]
        return str(math.ceil(quantity(amount) / (quantity(reference["divisor"]) or 1)))
    field = source["fieldRef"]["fieldPath"].removeprefix("metadata.")
    label = re.fullmatch(r"labels\['(.+)'\]", field)
    return pod["metadata"].get("labels", {}).get(label[1], "") if label else pod["metadata"][field]


def variables_of(pod):
    variables = {}
    for entry in pod["spec"]["containers"][0].get("env", []):
        source = entry.get("valueFrom")
        variables[entry["name"]] = value_from(pod, source) if source else expand(entry.get("value", ""), variables)
    return variables


class Probe:
    """An HTTP probe.  Like the kubelet's, it checks no certificate."""

    def __init__(self, container, kind, address):
        self.spec, self.address = container.get(kind), address
        self.ports = {port["name"]: port["containerPort"] for port in container.get("ports", [])}
        self.has_passed = self.spec is None
        self.failures, self.due = 0, 0

    def has_failed(self):
        return self.spec is not None and self.failures >= self.spec["failureThreshold"]

    def run_if_due(self):
        if self.spec is None or time.monotonic() < self.due:
            return
        self.due = time.monotonic() + self.spec["periodSeconds"]
        passes = self.passes(self.spec["httpGet"])
        self.has_passed |= passes
        self.failures = 0 if passes else self.failures + 1

    def passes(self, get):
        place = {"host": self.address, "port": self.ports[get["port"]], "timeout": self.spec["timeoutSeconds"]}
        connection = (http.client.HTTPSConnection(**place, context=ssl._create_unverified_context())
                      if get["scheme"] == "HTTPS" else http.client.HTTPConnection(**place))
        try:
            connection.request("GET", get["path"])
            return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()


class Pod:
    """A pod of one container, from its scheduling to its deletion."""

    def __init__(self, kubelet, pod, address):
        self.kubelet, self.pod, self.address = kubelet, pod, address
        self.namespace, self.name, self.uid = (pod["metadata"][key] for key in ("namespace", "name", "uid"))
        (self.container,) = pod["spec"]["containers"]
        self.container_name = f"{self.namespace}.{self.name}"
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.log_path = kubelet.directory / f"{self.container_name}.{address}.log"
        self.volumes = Volumes(kubelet.plane, pod, kubelet.directory / self.uid)
        self.is_deleted = threading.Event()
        self.is_ready = None
        self.is_over = False
        self.grace_seconds = pod["spec"]["terminationGracePeriodSeconds"]
        self.statuses = []  # the exit status of each run of the container
        self.hook_path = self.log_path.with_suffix(".hook")
        self.hook_status = self.hook_seconds = None  # of the last preStop hook that has ended

    def hook_output(self):
        return self.hook_path.read_text() if self.hook_path.exists() else ""

    def log(self):
        return self.log_path.read_text() if self.log_path.exists() else ""

    def network_options(self):
        spec = self.pod["spec"]
        options = ["--network=pods", f"--ip={self.address}", f"--hostname={self.name}", f"--dns={DNS_ADDRESS}",
                   "--dns-option=ndots:5"]
        options += [f"--dns-search={below}cluster.local" for below in (f"{self.namespace}.svc.", "svc.", "")]
        options += [f"--add-host={name}:{alias['ip']}" for alias in spec.get("hostAliases", []) for name in alias["hostnames"]]
        if "subdomain" in spec:
            options.append(f"--add-host={self.name}.{spec['subdomain']}.{self.namespace}.svc.cluster.local:{self.address}")
        return options

    def security_options(self):
        """podman applies its default seccomp profile without an option."""
        context = self.pod["spec"]["securityContext"] | self.container["securityContext"]
        options = [f"--user={context['runAsUser']}:{context['runAsGroup']}"]
        options += [f"--cap-drop={name}" for name in context["capabilities"]["drop"]]
        if "fsGroup" in context:
            options.append(f"--group-add={context['fsGroup']}")
        if not context["allowPrivilegeEscalation"]:
            options.append("--security-opt=no-new-privileges")
        if context.get("readOnlyRootFilesystem"):
            options += ["--read-only", "--read-only-tmpfs=false"]
        return options

    def arguments(self):
        variables = variables_of(self.pod)
        program, *words = (expand(word, variables) for word in self.container["command"] + self.container.get("args", []))
        mounts = [f"--volume={self.volumes.paths[mount['name']]}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}"
                  for mount in self.container.get("volumeMounts", [])]
        return ["run", "--rm", "--pull=never", "--no-healthcheck", "--image-volume=ignore", f"--name={self.container_name}",
                *self.network_options(), *self.security_options(), *mounts,
                *(f"--env={name}={value}" for name, value in variables.items()),
                f"--entrypoint={program}", self.container["image"], *words]

    def report(self, is_ready):
        if is_ready == self.is_ready:
            return
        self.is_ready = is_ready
        if is_ready:
            self.kubelet.events.append((self.name, "ready"))
        condition = {"type": "Ready", "status": str(is_ready),
                     "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        self.kubelet.plane.call("PATCH", f"{self.path}/status", {"status": {
            "phase": "Running", "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [condition]}})

    def watch(self, process):
        """Returns when the container has ended, or has to end."""
        startup, liveness, readiness = (
            Probe(self.container, f"{kind}Probe", self.address) for kind in ("startup", "liveness", "readiness"))
        for turn in itertools.count(1):
            if self.is_deleted.wait(TURN_SECONDS) or process.poll() is not None:
                return
            for probe in (liveness, readiness) if startup.has_passed else (startup,):
                probe.run_if_due()
            if startup.has_failed() or liveness.has_failed():
                return
            self.report(startup.has_passed and readiness.has_passed and not readiness.has_failed())
            if turn % 4 == 0:
                self.volumes.refresh()

    def run_pre_stop(self):
        """Runs the hook, whose words the kubelet does not expand.  Returns the seconds that are left for the stop."""
        hook = self.container.get("lifecycle", {}).get("preStop")
        if hook is None or self.grace_seconds == 0 or self.kubelet.is_closing.is_set():
            return self.grace_seconds
        begun = time.monotonic()
        try:
            with self.hook_path.open("wb") as output:
                self.hook_status = subprocess.call(
                    [*self.kubelet.podman, "exec", self.container_name, *hook["exec"]["command"]], timeout=self.grace_seconds,
                    env=self.kubelet.engine.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        except subprocess.TimeoutExpired:
            self.kubelet.plane.faults.append(f"the hook of {self.name} has used up the grace period: {self.hook_output()}")
        self.hook_seconds = time.monotonic() - begun
        return max(int(self.grace_seconds - self.hook_seconds), STOP_SECONDS_MIN)

    def run_container(self):
        engine = self.kubelet.engine
        with self.log_path.open("ab") as log:
            process = subprocess.Popen([*self.kubelet.podman, *self.arguments()], env=engine.environment,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            self.watch(process)
        finally:
            seconds = self.run_pre_stop() if process.poll() is None else 0
            while process.poll() is None:  # the container may not exist yet
                engine.podman("stop", f"--time={seconds}", self.container_name, status=None)
                time.sleep(TURN_SECONDS)
            self.statuses.append(process.returncode)
        # A decommissioned broker ends with 0, and with 3 at each later start.
        if not self.is_deleted.is_set() and process.returncode not in (0, 3):
            self.kubelet.plane.faults.append(f"{self.name} has ended with {process.returncode}: {self.log()[-500:]}")

    def live(self):
        self.volumes.refresh()
        self.report(False)
        while not self.is_deleted.is_set():
            self.run_container()
            self.report(False)
            self.is_deleted.wait(RESTART_SECONDS)
        self.is_over = True
        if not self.kubelet.is_closing.is_set():
            self.kubelet.plane.call("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


class Kubelet:
    def __init__(self, plane, engine):
        self.plane, self.engine, self.directory = plane, engine, plane.directory
        self.podman = engine.inside("podman")
        self.events = []  # (the pod's name, "ready" or "deleted")
        self.pods = {}  # all that ever ran, by uid
        self.threads = []
        self.rules = None
        self.is_closing = threading.Event()
        self.create_network()
        self.spawn(self.serve)

    def create_network(self):
        """Gives the bridge a fixed MAC address. Linux else takes the lowest of its ports, which changes with the pods, and a
        pod with the old one reaches neither DNS nor Services until its ARP entry expires. The spare port keeps podman
        from deleting the bridge with the last pod."""
        self.engine.podman("network", "create", "--disable-dns", f"--subnet={POD_NETWORK}.0/24", "pods")
        bridge = self.plane.run(shlex.join([*self.podman, "network", "inspect", "--format={{.NetworkInterface}}", "pods"])).strip()
        self.plane.run(f"""ip link add {bridge} up address {GATEWAY_MAC} type bridge
                           ip address add {POD_NETWORK}.1/24 dev {bridge}
                           ip link add spare master {bridge} type veth""")

    def spawn(self, work):
        def guarded():
            try:
                work()
            except Exception:  # the tests fail with it
                self.plane.faults.append(traceback.format_exc())

        self.threads.append(threading.Thread(target=guarded))
        self.threads[-1].start()

    def serve(self):
        while not self.is_closing.wait(TURN_SECONDS):
            for found in self.plane.items("/api/v1/pods"):
                uid = found["metadata"]["uid"]
                if uid not in self.pods and "nodeName" in found["spec"]:
                    self.pods[uid] = Pod(self, found, f"{POD_NETWORK}.{10 + len(self.pods)}")
                    self.spawn(self.pods[uid].live)
                if uid in self.pods and "deletionTimestamp" in found["metadata"] and not self.pods[uid].is_deleted.is_set():
                    self.events.append((self.pods[uid].name, "deleted"))
                    self.pods[uid].is_deleted.set()
            self.route_services()

    def route_services(self):
        """Spreads the connections to each Service's address over its ready endpoints."""
        addresses = {(service["metadata"]["namespace"], service["metadata"]["name"]): service["spec"]
                     for service in self.plane.items("/api/v1/services") if service["spec"]["clusterIP"] != "None"}
        rules = []
        for endpoints in self.plane.items("/apis/discovery.k8s.io/v1/endpointslices"):
            metadata = endpoints["metadata"]
            service = addresses.get((metadata["namespace"], metadata["labels"]["kubernetes.io/service-name"]))
            ready = sorted(each["addresses"][0] for each in endpoints["endpoints"] or [] if each["conditions"]["ready"])
            for position, address in enumerate(ready if service and endpoints["ports"] else []):
                rules.append(f"ip daddr {service['clusterIP']} tcp dport {service['ports'][0]['port']} "
                             f"numgen inc mod {len(ready) - position} 0 dnat to {address}:{endpoints['ports'][0]['port']}")
        if rules != self.rules:
            self.rules = rules
            subprocess.run(["nft", "-f", "-"], text=True, check=True, input="\n".join([
                "table ip services", "delete table ip services", "table ip services {",
                "chain before { type nat hook prerouting priority dstnat;", *rules, "}",
                "chain after { type nat hook postrouting priority srcnat; ct status dnat masquerade; }", "}"]))

    def close(self):
        self.is_closing.set()
        self.threads[0].join()
        for pod in self.pods.values():
            pod.is_deleted.set()
        for thread in self.threads:
            thread.join()
