"""An installed chart, the commands of docs/operating/KUBERNETES.md for it, and a client in a pod of its own."""
import contextlib
import json
import re
import shlex
import subprocess
import threading

from cluster import PATIENCE_SECONDS, wait_for
from control_plane import ROOT
from engine import IMAGE

PAGE = (ROOT / "docs/operating/KUBERNETES.md").read_text()


def blocks(heading):
    return re.findall(r"```sh\n(.*?)```", PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0], re.DOTALL)


class Release:
    def __init__(self, kubelet, namespace, helm_name, name):
        self.kubelet, self.plane = kubelet, kubelet.plane
        self.namespace, self.helm_name, self.name = namespace, helm_name, name

    def run(self, script):
        """Runs commands of the page.  `kubectl exec` would ask a real kubelet, so podman takes its place."""
        podman = shlex.join(self.kubelet.podman)
        script = re.sub(r"kubectl (?:-n (\S+) )?exec (\S+) --",
                        lambda found: f"{podman} exec {found[1] or 'default'}.{found[2]}", script)
        return self.plane.run(f"IMAGE={IMAGE}\n{script}")

    def tool(self, words, pod=1):
        return self.run(f"kubectl -n {self.namespace} exec {self.name}-{pod} -- flotilla {words}")

    def history(self):
        """Returns all pods that the release has had, the oldest first."""
        return [pod for pod in list(self.kubelet.pods.values())
                if pod.namespace == self.namespace and re.fullmatch(rf"{self.name}-\d+", pod.name)]

    def pods(self):
        return sorted((pod for pod in self.history() if not pod.is_deleted.is_set()), key=lambda pod: pod.name)

    def wait_until_well(self, replicas=3, without=()):
        def are_ready():
            assert not self.plane.faults
            return len([pod for pod in self.pods() if pod.is_ready and pod not in without]) == replicas

        wait_for(are_ready, f"{replicas} ready pods")
        self.tool("cluster health --wait 2m")

    def racks(self):
        return [broker.get("rack") or None for broker in json.loads(self.tool("cluster status -o json"))["brokers"]]

    @contextlib.contextmanager
    def without(self, pod):
        """Deletes a pod, and gives no new pod a node until the `with` ends."""
        self.run("kubectl cordon -l kubernetes.io/hostname")
        try:
            self.run(f"kubectl -n {self.namespace} delete pod {pod.name}")
            yield
        finally:
            self.run("kubectl uncordon -l kubernetes.io/hostname")

    def uninstall(self):
        self.run(f"helm uninstall {self.helm_name} -n {self.namespace}")
        pods = f"/api/v1/namespaces/{self.namespace}/pods?labelSelector=app.kubernetes.io/instance={self.helm_name}"
        wait_for(lambda: not self.plane.items(pods), "the end of the pods")

    def start_client(self, name, bootstrap, aliases=()):
        """Returns the words that run the tool in a new pod, with the credentials and mounts of the brokers' own."""
        spec = self.plane.call("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{self.name}")
        spec = spec["spec"]["template"]["spec"]
        (broker,) = spec["containers"]
        variables = [entry for entry in broker["env"] if entry["name"].startswith("FLOTILLA_")]
        self.plane.call("POST", f"/api/v1/namespaces/{self.namespace}/pods", {"metadata": {"name": name}, "spec": {
            "securityContext": spec["securityContext"], "volumes": spec["volumes"], "hostAliases": list(aliases),
            "automountServiceAccountToken": False, "terminationGracePeriodSeconds": 1, "containers": [{
                "name": "client", "image": IMAGE, "command": ["sleep", "86400"], "securityContext": broker["securityContext"],
                "env": [*variables, {"name": "FLOTILLA_BROKERS", "value": bootstrap}],
                "volumeMounts": [mount for mount in broker["volumeMounts"] if mount["name"] != "data"]}]}})
        words = [*self.kubelet.podman, "exec", "--interactive", f"{self.namespace}.{name}", "flotilla"]
        wait_for(lambda: self.plane.attempt(shlex.join([*words, "topic", "list"])).returncode == 0, "a client that connects")
        return words


class Load:
    """Sends ascending numbers with seven keys to a new topic.  Leaving the `with` checks that the producer has got an
    acknowledgement for each, and that the topic has each once, in the order of its key."""

    def __init__(self, plane, client, topic):
        self.plane, self.client, self.topic = plane, client, topic
        self.tool(f"topic create {topic} --partitions 6")
        self.count = 0
        self.is_stopping = threading.Event()
        self.errors = plane.directory / f"{topic}.errors"
        with self.errors.open("wb") as errors:
            self.producer = subprocess.Popen([*client, "produce", topic, "-K", ":"], env=plane.environment, bufsize=0,
                                             stdin=subprocess.PIPE, stdout=errors, stderr=errors)
        self.feeder = threading.Thread(target=self.feed)

    def tool(self, words):
        return self.plane.run(f"{shlex.join(self.client)} {words}")

    def feed(self):
        while not self.is_stopping.wait(0.02):
            self.producer.stdin.write("".join(f"{n % 7}:{n}\n" for n in range(self.count, self.count + 10)).encode())
            self.count += 10

    def stored(self):
        return [json.loads(line) for line in self.tool(f"consume {self.topic} --exit -o json").splitlines()]

    def __enter__(self):
        self.feeder.start()
        try:
            self.tool(f"consume {self.topic} --count 100")
        except AssertionError:
            self.stop()
            raise
        return self

    def stop(self):
        self.is_stopping.set()
        self.feeder.join()
        self.producer.stdin.close()
        return self.producer.wait(2 * PATIENCE_SECONDS)

    def __exit__(self, failure, *_):
        status = self.stop()
        if failure is None:
            assert status == 0, self.errors.read_text()
            self.check()

    def check(self):
        numbers = [int(record["value"]) for record in self.stored()]
        assert len(numbers) == self.count
        for key in range(7):
            assert [number for number in numbers if number % 7 == key] == list(range(key, self.count, 7))
