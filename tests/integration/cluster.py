"""Starts real broker processes for tests, each cluster with its own ports, directories and certificates. Every
process is ended by its id."""
import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request

import stalls

BUILD = pathlib.Path(os.environ.get("FLOTILLA_BUILD", "build")).resolve()
# The range lies below the ephemeral ports, so no outgoing connection takes a port between its choice and its use.
PORT_FIRST, PORT_LAST = 20000, 32000
# Sanitized brokers are many times slower.
PATIENCE_SECONDS = float(os.environ.get("FLOTILLA_TEST_PATIENCE", "60"))
# The sanitizer of the brokers ("address,undefined", "thread" or ""); tools/run_tests sets it.
SANITIZER = os.environ.get("FLOTILLA_TEST_SANITIZER", "")

# The developer's profiles and variables would lead the tool to a real cluster.
os.environ["XDG_CONFIG_HOME"] = str(BUILD / "test-config")
for variable in list(os.environ):
    if re.match(r"FLOTILLA_(PROFILE|BROKERS|ADMIN|REGISTRY|TLS|USER|PASSWORD|MECHANISM|TOKEN|ALLOW)", variable):
        del os.environ[variable]

# Log lines in which a broker or its sanitizer reports a fault of the broker.
FAULT = re.compile(r"^.*(?:ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|SUMMARY: \w+Sanitizer|"
                   r"runtime error:|assertion failed:).*$", re.MULTILINE)


def faults_in(log):
    """Returns the first fault in a broker's log with the lines around it, or "" if there is none."""
    found = FAULT.search(log)
    return log[max(0, found.start() - 200):found.start() + 6000] if found else ""


class PortLease:
    """Ports that no other test process of this machine uses: each is a locked file until released. Each lease
    continues behind the last one, so that clients left over from one test do not reach the brokers of the next."""
    last_port = PORT_FIRST + (os.getpid() * 61) % (PORT_LAST - PORT_FIRST)

    def __init__(self):
        self.locks = []

    def take(self):
        folder = pathlib.Path(f"/tmp/flotilla-test-ports-{os.getuid()}")
        folder.mkdir(exist_ok=True)
        for _ in range(PORT_LAST - PORT_FIRST):
            port = PortLease.last_port + 1 if PortLease.last_port < PORT_LAST else PORT_FIRST
            PortLease.last_port = port
            lock = open(folder / str(port), "w")
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                with socket.socket() as probe:
                    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    probe.bind(("127.0.0.1", port))
            except OSError:
                lock.close()
                continue
            self.locks.append(lock)
            return port
        raise RuntimeError("no free port")

    def release(self):
        for lock in self.locks:
            lock.close()


def wait_for(condition, what, seconds=None, pause_seconds=None):
    """Polls until condition() is true and returns its value. Fails with the text of what was missing.
    Unless they are given, the pauses grow with the wait, because many conditions start the tool or read all metrics."""
    begin = time.monotonic()
    while True:
        value = condition()
        if value:
            return value
        waited = time.monotonic() - begin
        if waited > (seconds or PATIENCE_SECONDS):
            raise AssertionError(f"waited in vain for: {what}")
        time.sleep(pause_seconds or min(0.2, max(0.02, waited / 25)))


def new_data_flags(folder):
    """Prepares a data directory in the folder, and returns the flags that give it to a broker."""
    flags = ["--data-directory", pathlib.Path(folder) / "data"]
    subprocess.run([BUILD / "flotillad", "--environment", *flags, "--init"], check=True, stdout=subprocess.DEVNULL)
    return flags


class Loopback:
    """Puts all brokers at one address, told apart by their ports."""

    @staticmethod
    def host(_number):
        return "127.0.0.1"

    @staticmethod
    def prefix(_number):
        """Returns the words before a command that runs on the broker's machine."""
        return []


class Broker:
    def __init__(self, cluster, number):
        self.cluster = cluster
        self.number = number
        self.host = cluster.place.host(number)
        self.kafka_port = cluster.ports.take()
        self.peer_port = cluster.ports.take()
        self.admin_port = cluster.ports.take()
        self.registry_port = cluster.ports.take() if cluster.has_registry else None
        self.directory = cluster.directory / f"broker{number}"
        self.log_path = cluster.directory / f"broker{number}.log"
        self.config_path = cluster.directory / f"broker{number}.yaml"
        self.program = BUILD / "flotillad"
        self.process = None
        self.extra = {}  # config keys of this broker alone
        self.environment = {}  # environment variables of this broker alone
        self.initializes = True  # False: start() runs no --init, so an empty data directory is an accident
        self.is_wanted = False  # True between start() and kill() or stop()
        stalls.WATCH.add(self)

    @property
    def kafka(self):
        return f"{self.host}:{self.kafka_port}"

    @property
    def admin(self):
        return f"{self.host}:{self.admin_port}"

    @property
    def registry(self):
        return f"{self.host}:{self.registry_port}"

    def write_config(self):
        keys = {
            "broker_id": self.number,
            "cluster_name": self.cluster.name,
            "data_directory": self.directory,
            "kafka_listener": self.kafka,
            "peer_listener": f"{self.host}:{self.peer_port}",
            "admin_listener": self.admin,
            **({"registry_listener": self.registry} if self.registry_port else {}),
            "controllers": "[" + ", ".join(f"{b.number}@{b.host}:{b.peer_port}"
                                           for b in self.cluster.brokers.values()) + "]",
            "default_replication_factor": min(3, len(self.cluster.brokers)),
            "shards": self.cluster.shards,
            **self.cluster.tls_keys(self.number),
            **self.cluster.extra,
            **self.extra,
        }
        self.config_path.write_text("".join(f"{key}: {value}\n" for key, value in keys.items()))

    def init(self):
        """Runs --init, and returns the finished process."""
        self.write_config()
        return subprocess.run([*self.cluster.place.prefix(self.number), self.program, "--config", self.config_path, "--init"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)

    def prepare(self):
        """Writes the config, and prepares a new data directory. An older build refuses --init and needs none, and the
        start reports every other fault."""
        if self.initializes and not os.path.exists(self.directory / "meta"):
            self.init()
        else:
            self.write_config()

    def start(self):
        assert self.process is None or self.process.poll() is not None
        self.prepare()
        with open(self.log_path, "ab") as log:
            # Each program of the line replaces itself with the next one, so the process becomes the broker.
            command = [*self.cluster.place.prefix(self.number), "env",
                       *(f"{key}={value}" for key, value in self.environment.items()),
                       self.program, "--config", self.config_path]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.is_wanted = True

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        self.is_wanted = False
        if self.is_running():
            self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def pause(self):
        """Sends SIGSTOP, and waits until every thread has obeyed."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def replace_disk(self):
        """Kills the broker and starts it with an empty data directory."""
        self.kill()
        shutil.rmtree(self.directory)
        self.start()

    def stop(self):
        """Sends SIGTERM and returns the exit status."""
        self.is_wanted = False
        if self.is_running():
            self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout=PATIENCE_SECONDS)

    def ended(self):
        """Waits until the broker ends by itself, as the test expects, and returns the exit status."""
        self.is_wanted = False
        return self.process.wait(timeout=PATIENCE_SECONDS)

    def get(self, path, timeout=5):
        url = f"http://{self.admin}{path}"
        with urllib.request.urlopen(url, timeout=timeout) as answer:
            return answer.read().decode()

    def is_ready(self):
        try:
            self.get("/readyz")
            return True
        except (OSError, urllib.error.URLError):
            assert self.is_running(), f"broker {self.number} ended:\n{self.log()[-3000:]}"
            return False

    def status(self, path="/v1/raft", timeout=5):
        return json.loads(self.get(path, timeout))

    def metric(self, name, labels=""):
        wanted = name + ("{" + labels + "}" if labels else "")
        for line in self.get("/metrics").splitlines():
            if line.startswith(wanted + " "):
                return float(line.rsplit(" ", 1)[1])
        raise AssertionError(f"no metric {wanted}")

    def log(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def log_has(self, text):
        return text in self.log()

    def wait_for_log(self, text):
        """A thread of its own writes the log, so a line may come after the answer that goes with it."""
        wait_for(lambda: self.log_has(text), f"broker {self.number} logs {text!r}")


class Cluster:
    shards = int(os.environ.get("FLOTILLA_TEST_SHARDS", "1"))  # of each broker; conftest.py has another default

    def __init__(self, directory, size=3, tls=True, place=Loopback, registry=False, **extra):
        self.has_registry = registry
        self.directory = pathlib.Path(directory)
        self.place = place
        self.name = "test"
        self.tls = tls
        self.extra = extra
        self.ports = PortLease()
        self.brokers = {}
        self.loads = []  # Load objects (load.py), ended with the cluster
        if tls:
            self.tool("cert", "--cluster", self.name, "--directory", self.directory / "certs",
                      "--for", ",".join(str(n) for n in range(1, size + 1)))
        for number in range(1, size + 1):
            self.brokers[number] = Broker(self, number)

    def tls_keys(self, number):
        if not self.tls:
            return {}
        certs = self.directory / "certs"
        return {"peer_tls_ca": certs / "ca.pem", "peer_tls_certificate": certs / f"broker{number}.pem",
                "peer_tls_key": certs / f"broker{number}.key"}

    @property
    def bootstrap(self):
        return ",".join(broker.kafka for broker in self.brokers.values())

    def start(self):
        for broker in self.brokers.values():
            broker.start()
        self.wait_until_ready()
        return self

    def kill_and_restart(self):
        """Kills all brokers before it starts the first one again."""
        for broker in self.brokers.values():
            broker.kill()
        return self.start()

    def wait_until_ready(self):
        for broker in self.brokers.values():
            if broker.is_running():
                try:
                    wait_for(broker.is_ready, f"broker {broker.number} ready")
                except AssertionError as error:  # a fixture of module scope prints no logs
                    logs = "".join(f"\n---- broker {each.number}\n{each.log()[-3000:]}" for each in self.brokers.values())
                    raise AssertionError(f"{error}{logs}") from error
        running = sum(broker.is_running() for broker in self.brokers.values())
        wait_for(lambda: self.live_count() >= running, f"{running} brokers live")
        # After a slow start this verdict outlasts readiness by a ping, and moves leaders and readers.
        wait_for(lambda: all(row.get("fitness") != "cut_off" for view in self.views() for row in view if row["live"]),
                 "no live broker counts as cut off")

    def views(self):
        """Returns the list of brokers that each running broker reports."""
        return [broker.status("/v1/cluster")["brokers"] for broker in self.brokers.values() if broker.is_running()]

    def live_count(self):
        """Returns the smallest number of live brokers that any running broker reports."""
        return min(sum(row["live"] for row in view) for view in self.views())

    def end(self):
        """Ends every broker. Fails if one had ended by itself or had logged a fault."""
        for load in self.loads:
            load.abandon()
        faults = [f"broker {broker.number} ended by itself, status {broker.process.poll()}:\n"
                  f"{broker.log()[-3000:]}"
                  for broker in self.brokers.values() if broker.is_wanted and not broker.is_running()]
        # A kill would hide a sanitizer's report of leaks, and a stall that is under way.
        if SANITIZER or any(broker.is_running() and stalls.keeps_computing(broker.process.pid) for broker in self.brokers.values()):
            faults += self.stop_all()
        for broker in self.brokers.values():
            if broker.process is not None:
                broker.kill()
            stalls.WATCH.remove(broker)
        self.ports.release()
        faults += [f"broker {broker.number}:\n{faults_in(broker.log())}"
                   for broker in self.brokers.values() if faults_in(broker.log())]
        assert not faults, "\n".join(faults)

    def stop_all(self):
        """Sends SIGTERM to all brokers at once and returns one text for each that did not end with status 0."""
        running = [broker for broker in self.brokers.values() if broker.is_running()]
        for broker in running:
            broker.process.send_signal(signal.SIGTERM)
        faults = []
        for broker in running:
            try:
                status = broker.stop()
            except subprocess.TimeoutExpired:
                status = "none in time"
            if status != 0:
                faults.append(f"broker {broker.number} stopped with status {status}:\n{broker.log()[-3000:]}")
        return faults

    def tool_environment(self):
        admin = ",".join(broker.admin for broker in self.brokers.values()) or "127.0.0.1:1"
        environment = {**os.environ, "FLOTILLA_ADMIN": admin}
        if self.brokers:
            environment["FLOTILLA_BROKERS"] = self.bootstrap
        return environment

    def start_tool(self, *arguments, stdout=subprocess.DEVNULL):
        """Starts the tool in the background; the caller ends it."""
        return subprocess.Popen([BUILD / "flotilla", *map(str, arguments)], stdout=stdout,
                                env=self.tool_environment())

    def tool(self, *arguments, stdin=None, check=True, timeout=None):
        result = subprocess.run([BUILD / "flotilla", *map(str, arguments)], input=stdin, text=True,
                                capture_output=True, env=self.tool_environment(),
                                timeout=timeout or PATIENCE_SECONDS)
        assert not check or result.returncode == 0, f"{arguments} ended with {result.returncode}: {result.stderr}"
        return result

    def create_topic(self, name, partitions=1, replication=None, config=None):
        arguments = ["topic", "create", name, "--partitions", partitions]
        if replication:
            arguments += ["--replication-factor", replication]
        if config:
            arguments += ["--config", config]
        result = self.tool(*arguments, check=False)
        # A client that repeats a request after a lost answer hears that the topic exists already.
        assert result.returncode == 0 or "exists already" in result.stderr, result.stderr

    def controller(self):
        """Returns the leader of the controller group, once all running brokers agree on it."""
        def agreed():
            leaders = {broker.status("/v1/cluster")["controller"]
                       for broker in self.brokers.values() if broker.is_running()}
            number = leaders.pop() if len(leaders) == 1 else 0
            return number if number and self.brokers[number].is_running() else 0
        return self.brokers[wait_for(agreed, "one controller leader that runs")]

    def groups(self, topic):
        """Returns {partition: {broker number: its report}} of a topic."""
        partitions = {}
        for broker in self.brokers.values():
            if not broker.is_running():
                continue
            for group in broker.status()["groups"]:
                if group.get("topic") == topic:
                    partitions.setdefault(group["partition"], {})[broker.number] = group
        return partitions

    def leader_of(self, topic, partition=0):
        """Returns the broker that leads a partition in the highest term."""
        def leader():
            reports = self.groups(topic).get(partition, {})
            leading = [(report["term"], number) for number, report in reports.items()
                       if report["role"] == "leader"]
            return max(leading)[1] if leading else 0
        return self.brokers[wait_for(leader, f"a leader of {topic}-{partition}")]

    def replicas_agree(self, topic):
        """Returns whether all running replicas have the same last index, all of it committed."""
        for reports in self.groups(topic).values():
            ends = {(r["last_index"], r["commit_index"], r["saved_index"]) for r in reports.values()}
            if len(ends) != 1 or len(set(ends.pop())) != 1:
                return False
        return True

    def all_logs(self):
        return "".join(broker.log() for broker in self.brokers.values())


def log_messages(text):
    """Returns the msg values of the log lines in text."""
    return [message.replace('\\"', '"') for message in re.findall(r'msg="((?:\\.|[^"\\])*)"', text)]
