"""A Debian system in a directory: made by debootstrap, entered by chroot, or booted with its own systemd."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time

ENTER = pathlib.Path(__file__).with_name("enter")
PATIENCE_SECONDS = 120
COMMAND_SECONDS_MAX = 1200
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LANG": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive", "container": "flotilla-test"}
PROXIES = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
UNSHARE = ["unshare", "--mount", "--pid", "--uts", "--ipc", "--kill-child"]


def run(*command, status=0, seconds_max=COMMAND_SECONDS_MAX, **options):
    """Returns the output of a command that must end with this status; None allows any."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=seconds_max, check=False, **options)
    assert status in (None, done.returncode), f"{command[-1]}: status {done.returncode}\n{done.stdout[-4000:]}"
    return done.stdout.strip()


def wait_for(condition, what):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.1)
    return result


@contextlib.contextmanager
def control_group(name):
    """Makes a control group below that of this process, for a systemd to manage."""
    mount = run("findmnt", "--first-only", "--noheadings", "--types=cgroup2", "--output=TARGET")
    own = pathlib.Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()
    group = pathlib.Path(mount, own, f"flotilla-test-{os.getpid()}-{name}")
    group.mkdir()
    try:
        yield group
    finally:
        wait_for(lambda: "populated 0" in (group / "cgroup.events").read_text(), "the machine has ended")
        for folder, _, _ in os.walk(group, topdown=False):
            os.rmdir(folder)


class Machine:
    def __init__(self, root, network=None):
        self.root = root
        self.network = network  # the file of a network namespace; None: a new one for each start
        self.first_pid = None  # while the machine runs

    def bootstrap(self, suite, mirror):
        run(*UNSHARE, "--mount-proc", "debootstrap", "--variant=minbase", suite, self.root, mirror)
        shutil.copy("/etc/hosts", self.root / "etc")
        self.write("/etc/apt/apt.conf.d/test", run("apt-config", "dump", "--no-empty", "Acquire") +
                   '\nAPT::Install-Recommends "false";\n')
        self.write("/etc/dpkg/dpkg.cfg.d/test", "force-unsafe-io\n")
        self.run("apt-get clean; apt-get update", is_online=True)

    def install_systemd(self):
        self.apt("install systemd")
        self.run("systemctl mask timers.target getty.target systemd-binfmt systemd-random-seed systemd-sysctl")

    def copy(self, name):
        run("cp", "-a", self.root, self.root.with_name(name))
        return Machine(self.root.with_name(name))

    def path(self, name):
        return self.root / name.lstrip("/")

    def write(self, name, text):
        self.path(name).parent.mkdir(parents=True, exist_ok=True)
        self.path(name).write_text(text)

    def run(self, script, status=0, is_online=False, **options):
        """Runs a script as root.  Only apt needs is_online; all else sees the machine's network alone."""
        network = [] if is_online else ["--net"]
        if self.first_pid is None:
            way = [*UNSHARE, *network, ENTER, self.root]
        else:
            way = ["nsenter", f"--target={self.first_pid}", "--mount", "--pid", "--uts", "--ipc", *network]
        return run(*way, "sh", "-ec", script, status=status, env=ENVIRONMENT | (PROXIES if is_online else {}), **options)

    def apt(self, arguments):
        return self.run(f"apt-get -y {arguments}", is_online=True)

    @contextlib.contextmanager
    def running(self, *command, before=()):
        """Runs a command as the machine's process 1, in a network of its own."""
        mark = self.path("/entered")
        mark.unlink(missing_ok=True)
        enter = ["nsenter", f"--net={self.network}", *UNSHARE] if self.network else [*UNSHARE, "--net"]
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", *before, *enter, "--cgroup", ENTER, self.root, *command],
            stdin=subprocess.DEVNULL, env=ENVIRONMENT, start_new_session=True)
        try:
            wait_for(lambda: mark.exists() or process.poll() is not None, "the machine is entered")
            self.first_pid = int(run("pgrep", "--parent", str(process.pid)))
            run("nsenter", f"--target={self.first_pid}", "--net", "ip", "link", "set", "lo", "up")
            yield process
        finally:
            if process.poll() is None:
                os.kill(self.first_pid or process.pid, signal.SIGKILL)
            process.wait()
            self.first_pid = None

    @contextlib.contextmanager
    def booted(self, preparation="true"):
        start = f"{preparation} && mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec /lib/systemd/systemd"
        with control_group(self.root.name) as group:
            join = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', group / "cgroup.procs"]
            with self.running("sh", "-c", start, before=join):
                wait_for(lambda: self.run("systemctl is-active multi-user.target", status=None) == "active",
                         "systemd has booted")
                yield self
