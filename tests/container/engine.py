"""A podman of the tests' own, in namespaces for network, mounts and processes.  Needs root.

Its bridges, published ports and containers touch nothing of the machine, and end with it.  Nothing inside reaches
another machine, so tests fetch what they need before.
"""
import contextlib
import ctypes
import json
import os
import pathlib
import resource
import signal
import subprocess
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
ARCHIVE = pathlib.Path(os.environ.get("FLOTILLA_IMAGE", ROOT / f"build-image/flotilla-{ARCHITECTURE}.tar"))
IMAGE = "flotilla:latest"
PATIENCE_SECONDS = int(os.environ.get("FLOTILLA_TEST_PATIENCE", "120"))
CLONE_NEWNET = 0x40000000
# crun refuses machines with both versions of control groups, and podman's own limits may lie above the machine's.
CONTAINERS_CONF = """[containers]
default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
log_driver = "k8s-file"
http_proxy = false
[network]
network_backend = "netavark"
network_config_dir = "{folder}/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
"""
STORAGE_CONF = """[storage]
driver = "overlay"
graphroot = "{folder}/storage"
runroot = "/run/containers/storage"
"""
# podman keeps state in these folders whatever its config says.  The shell stays as process 1, which reaps orphans.
FIRST_PROCESS = """ip link set lo up
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib/containers
mount -t tmpfs tmpfs "$0/shm"
for entry in /dev/shm/*; do
    if [ -d "$entry" ]; then mkdir "$0/shm/${entry##*/}"; mount --rbind "$entry" "$0/shm/${entry##*/}"; fi
done
mount --rbind "$0/shm" /dev/shm
touch "$0/entered"
while :; do sleep 3600; done"""


def wait_for(condition, what):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.2)
    return result


def enter_network(file):
    if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


class Container:
    def __init__(self, engine, name):
        self.engine, self.name = engine, name

    def inspect(self):
        return json.loads(self.engine.podman("container", "inspect", self.name))[0]

    def logs(self):
        return self.engine.podman("logs", self.name, with_errors=True)

    def exec(self, *command, **options):
        return self.engine.podman("exec", "--interactive", self.name, *command, **options)

    def port(self, inner):
        """Returns the port of the engine's loopback on which an inner port is published."""
        return int(self.inspect()["NetworkSettings"]["Ports"][f"{inner}/tcp"][0]["HostPort"])

    def is_healthy(self):
        """Runs the image's health check, which podman leaves to systemd's timers otherwise."""
        return self.engine.call("podman", "healthcheck", "run", self.name).returncode == 0

    def wait_until(self, condition, what):
        def holds():
            assert self.inspect()["State"]["Running"], f"the container has ended:\n{self.logs()}"
            return condition()
        return wait_for(holds, what)

    def wait_until_healthy(self):
        self.wait_until(self.is_healthy, "the container is healthy")

    def wait_for_log(self, text):
        self.wait_until(lambda: text in self.logs(), f"the log has '{text}'")

    def wait_for_end(self):
        """Returns the exit status."""
        return int(self.engine.podman("wait", self.name))


class Engine:
    """Use `with running_engine() as engine`."""

    def __init__(self, folder, first_pid, environment):
        self.folder, self.first_pid, self.environment = folder, first_pid, environment

    def inside(self, *command):
        """Returns the command line that runs a command in the engine's namespaces; pass it `environment`."""
        return ["nsenter", f"--target={self.first_pid}", "--net", "--mount", "--pid", *map(str, command)]

    def call(self, *command, input="", variables=None, cwd=".", with_errors=False):
        return subprocess.run(
            self.inside("env", f"--chdir={os.path.abspath(cwd)}", *command), input=input, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT if with_errors else subprocess.PIPE, text=True, check=False,
            env=self.environment | (variables or {}), timeout=3 * PATIENCE_SECONDS)

    def run(self, *command, status=0, **options):
        """Returns the output of a command in the namespaces, which must end with this status; None allows any."""
        done = self.call(*command, **options)
        assert status in (None, done.returncode), \
            f"{command}: status {done.returncode}\n{done.stdout[-4000:]}\n{(done.stderr or '')[-4000:]}"
        return done.stdout.strip()

    def podman(self, *arguments, **options):
        return self.run("podman", *arguments, **options)

    def start(self, *options, variables=None, image=IMAGE, command=()):
        """Starts a container with options of `podman run`."""
        settings = [f"--env={name}={value}" for name, value in (variables or {}).items()]
        return Container(self, self.podman("run", "--detach", "--pull=never", *settings, *options, image, *command))

    def containers(self):
        return [Container(self, name) for name in self.podman("ps", "--all", "--quiet").split()]

    def clear(self):
        """Removes all containers, volumes and networks; images stay."""
        self.podman("rm", "--all", "--force", "--time=0")
        self.podman("volume", "prune", "--force")
        self.podman("network", "prune", "--force")

    @contextlib.contextmanager
    def network(self):
        """Moves the calling thread into the engine's network.  Its new sockets, threads and processes stay there."""
        with open("/proc/thread-self/ns/net") as own, open(f"/proc/{self.first_pid}/ns/net") as engines:
            enter_network(engines)
            try:
                yield
            finally:
                enter_network(own)

    @contextlib.contextmanager
    def health_timer(self):
        """Runs the health checks of starting containers, as systemd's timers do for podman on other machines."""
        def check():
            while not done.wait(0.5):
                for name in self.podman("ps", "--quiet", "--filter=health=starting", status=None).split():
                    Container(self, name).is_healthy()
        done = threading.Event()
        timer = threading.Thread(target=check)
        timer.start()
        try:
            yield
        finally:
            done.set()
            timer.join()

    def docker_variables(self):
        """Starts Docker's API if need be.  Returns the variables that lead Testcontainers and compose to it."""
        socket = self.folder / "docker.sock"
        if not socket.exists():
            self.run("sh", "-c", 'podman system service --time=0 "unix://$0" >"$0.log" 2>&1 &', socket)
            wait_for(lambda: self.call("podman", f"--url=unix://{socket}", "version").returncode == 0, "the API answers")
        # No registry serves the image of Ryuk, which would remove the containers.
        return {"DOCKER_HOST": f"unix://{socket}", "TESTCONTAINERS_RYUK_DISABLED": "true",
                "TESTCONTAINERS_HOST_OVERRIDE": "localhost", "TESTCONTAINERS_CONNECTION_MODE": "docker_host",
                "TESTCONTAINERS_CHECKS_DISABLE": "true"}


@contextlib.contextmanager
def running_engine(*archives):
    """Starts an engine and loads the archives of images."""
    assert os.geteuid() == 0, "the namespaces need root"
    os.makedirs("/var/lib/containers", exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="flotilla-engine-", dir="/var/tmp") as name:
        folder = pathlib.Path(name)
        (folder / "shm").mkdir()
        files = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 65536)
        (folder / "containers.conf").write_text(CONTAINERS_CONF.format(folder=folder, files=files))
        (folder / "storage.conf").write_text(STORAGE_CONF.format(folder=folder))
        environment = {name: value for name, value in os.environ.items()
                       if not name.lower().endswith("_proxy") and not name.startswith(("DOCKER_", "CONTAINER_"))}
        environment |= {"CONTAINERS_CONF": f"{folder}/containers.conf", "CONTAINERS_STORAGE_CONF": f"{folder}/storage.conf"}
        holder = subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", "unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child",
             "bash", "-ec", FIRST_PROCESS, folder], stdin=subprocess.DEVNULL, start_new_session=True)
        first_pid = None
        try:
            wait_for(lambda: (folder / "entered").exists() or holder.poll() is not None, "the namespaces exist")
            assert holder.poll() is None, "this machine refuses the namespaces"
            first_pid = int(subprocess.check_output(["pgrep", "--parent", str(holder.pid)]))
            engine = Engine(folder, first_pid, environment)
            for archive in archives:
                engine.podman("load", "--input", pathlib.Path(archive).resolve())
            try:
                yield engine
            finally:
                engine.podman("rm", "--all", "--force", "--time=0", status=None)  # removes their control groups
        finally:
            os.kill(first_pid or holder.pid, signal.SIGKILL)
            holder.wait()
