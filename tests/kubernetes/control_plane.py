"""Kubernetes' own control plane: etcd, API server, controllers, scheduler and CoreDNS.  All listen on loopback, in the
network namespace of the tests."""
import contextlib
import json
import os
import pathlib
import secrets
import signal
import ssl
import subprocess
import time
import urllib.error
import urllib.request

from cluster import PATIENCE_SECONDS, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / "build-kubernetes" / "bin"
API = "https://127.0.0.1:6443"
SERVICE_NETWORK, DNS_ADDRESS = "10.96.0.0/16", "10.96.0.10"
CONTROLLERS = ("statefulset,serviceaccount,disruption,endpointslice,garbagecollector,"
               "persistentvolume-binder,pvc-protection,pv-protection")
NODES, VOLUMES = 4, 24


class ApiError(Exception):
    def __init__(self, status, message):
        super().__init__(status, message)
        self.status, self.message = status, message


class ControlPlane(contextlib.ExitStack):
    def __init__(self, directory, environment):
        super().__init__()
        self.directory = directory
        self.faults = []  # of pods, and of the stand-in for the kubelet
        self.token = secrets.token_hex(16)
        self.kubeconfig = directory / "kubeconfig"
        self.certificate = directory / "apiserver.crt"
        kept = {name: value for name, value in environment.items() if not name.startswith(("HELM_", "KUBE", "XDG_"))}
        self.environment = kept | {"PATH": f"{PROGRAMS}:{kept['PATH']}", "KUBECONFIG": str(self.kubeconfig),
                                   "HOME": str(directory)}

    def start(self):
        self.write_credentials()
        self.launch("etcd", "--data-dir=etcd", "--listen-peer-urls=http://127.0.0.1:2380",
                    "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379")
        # No kubelet reports on the nodes, so nothing would remove the taint of a new one.
        self.launch("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                    "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--token-auth-file=tokens",
                    "--tls-cert-file=apiserver.crt", "--tls-private-key-file=key", "--authorization-mode=RBAC",
                    "--service-account-key-file=key", "--service-account-signing-key-file=key",
                    f"--service-account-issuer={API}", f"--service-cluster-ip-range={SERVICE_NETWORK}",
                    "--disable-admission-plugins=TaintNodesByCondition", "--feature-gates=PodTopologyLabelsAdmission=true")
        wait_for(self.is_ready, "the API server", 5 * PATIENCE_SECONDS)
        client = ("--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false")
        self.launch("kube-controller-manager", *client, f"--controllers={CONTROLLERS}")
        self.launch("kube-scheduler", *client)
        self.start_dns()
        self.add_nodes_and_volumes()
        return self

    def write_credentials(self):
        self.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out apiserver.crt -subj /CN=kubernetes "
                 "-addext subjectAltName=IP:127.0.0.1")
        self.tls = ssl.create_default_context(cafile=self.certificate)
        (self.directory / "tokens").write_text(f"{self.token},tester,1,system:masters\n")
        self.kubeconfig.touch(mode=0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": API, "certificate-authority": str(self.certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def launch(self, program, *arguments):
        with (self.directory / f"{program}.log").open("wb") as log:
            process = subprocess.Popen([PROGRAMS / program, *arguments], cwd=self.directory, env=self.environment,
                                       stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)

    def is_ready(self):
        """The controllers give up when the server is not healthy within ten seconds of their start."""
        try:
            return self.call("GET", "/api/v1/namespaces/default") and self.attempt("kubectl get --raw /readyz").returncode == 0
        except (ApiError, OSError):
            return False

    def start_dns(self):
        """The answers are cached for five seconds, so a new pod runs for a while under its old address."""
        self.run(f"ip address replace {DNS_ADDRESS}/32 dev lo")
        (self.directory / "Corefile").write_text(
            f".:53 {{\n bind {DNS_ADDRESS}\n kubernetes cluster.local {{\n kubeconfig kubeconfig test\n ttl 5\n }}\n"
            " cache 30\n}\n")
        self.launch("coredns", "-conf", "Corefile")

    def add_nodes_and_volumes(self):
        room = {"cpu": "16", "memory": "64Gi", "pods": "100"}
        for number in range(NODES):
            labels = {"kubernetes.io/hostname": f"node{number}", "topology.kubernetes.io/zone": f"zone{number % 3}"}
            self.call("POST", "/api/v1/nodes", {
                "metadata": {"name": f"node{number}", "labels": labels},
                "status": {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}})
        for number in range(VOLUMES):
            self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"volume{number}"}, "spec": {
                "capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": str(self.directory / f"volume{number}")}}})

    def call(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(API + path, body and json.dumps(body).encode(), method=method,
                                         headers={"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=self.tls))
        try:
            with opener.open(request, timeout=PATIENCE_SECONDS) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise ApiError(error.code, error.read().decode()) from None

    def items(self, path):
        return self.call("GET", path)["items"]

    def attempt(self, script):
        """Ends the script at the first fault of a pod, for which Helm would wait five minutes."""
        deadline = time.monotonic() + 3 * PATIENCE_SECONDS
        with subprocess.Popen(["bash", "-eo", "pipefail", "-c", script], cwd=self.directory, env=self.environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              start_new_session=True) as shell:
            while not self.faults and time.monotonic() < deadline:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    output, errors = shell.communicate(timeout=1)
                    return subprocess.CompletedProcess(script, shell.returncode, output, errors)
            os.killpg(shell.pid, signal.SIGKILL)
        raise AssertionError(f"{script}\n{self.faults or 'does not end'}")

    def run(self, script):
        """Runs shell commands that find helm and kubectl, and returns their output."""
        done = self.attempt(script)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout
