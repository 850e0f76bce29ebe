"""The machines: each boots its own systemd in a network namespace, and a broker's machine has a disk with XFS."""
import contextlib
import pathlib
import re
import shutil
import subprocess

import network
from cluster import PATIENCE_SECONDS
from machine import ENVIRONMENT, Machine, run

DATA = "/var/lib/flotilla"
DISK_BYTES = 1536 << 20


class Network(network.Network):
    @staticmethod
    def host(number):
        return f"10.1.0.{number}"


class Host(Machine):
    def __init__(self, debian, directory, number):
        super().__init__(directory / f"machine{number}", f"/run/netns/{Network.name(number)}")
        self.number, self.address = number, Network.host(number)
        self.power = contextlib.ExitStack()
        run("cp", "-a", debian.root, self.root)

    def set_link(self, state):
        run("ip", "-n", Network.name("switch"), "link", "set", f"port{self.number}", state)

    def power_on(self, preparation="true"):
        self.set_link("up")
        self.power.enter_context(self.booted(preparation))

    def execute(self, *command):
        enter = ["nsenter", f"--target={self.first_pid}", "--mount", "--pid", "--net", "env", "--chdir=/root"]
        done = subprocess.run([*enter, *map(str, command)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              env=ENVIRONMENT, timeout=PATIENCE_SECONDS, check=False)
        assert done.returncode == 0, f"{command} on {self.address}: status {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done

    def type(self, commands):
        """Runs commands in root's home, and returns their output."""
        return self.execute("bash", "-ec", commands).stdout

    def close(self):
        self.power.close()
        shutil.rmtree(self.root)


class BrokerHost(Host):
    def __init__(self, debian, directory, number):
        super().__init__(debian, directory, number)
        self.rack = "abc"[(number - 1) % 3]
        self.disk = contextlib.ExitStack()
        self.insert_new_disk()

    def insert_new_disk(self):
        """The kernel frees a detached loop device with its last user, even if the test is killed."""
        self.disk.close()
        image = self.root.with_suffix(".disk")
        run("truncate", f"--size={DISK_BYTES}", image)
        run("mkfs.xfs", "-q", "-s", "size=4096", image)
        self.device = pathlib.Path(run("losetup", "--find", "--show", "--direct-io=on", "--sector-size=4096", image))
        self.disk.enter_context(self.device.open("rb"))
        run("losetup", "--detach", self.device)
        image.unlink()

    def mount_command(self):
        numbers = pathlib.Path("/sys/block", self.device.name, "dev").read_text().strip().replace(":", " ")
        return f"rm -f /dev/data && mknod /dev/data b {numbers} && mkdir -p {DATA} && mount /dev/data {DATA}"

    def power_on(self):
        super().power_on(self.mount_command())

    def fail_disk(self):
        """The file system loses all that was not flushed, and fails every call."""
        disk = self.live_path(DATA)
        assert disk.stat().st_dev == self.device.stat().st_rdev
        run("xfs_io", "-x", "-c", "shutdown", disk)

    def cut_power(self):
        """The machine closes no connection."""
        self.set_link("down")
        self.fail_disk()
        self.power.close()

    def live_path(self, name):
        """Returns a path that leads into the mounts of the running machine."""
        return pathlib.Path(f"/proc/{self.first_pid}/root{name}")

    def service(self, name):
        return self.type(f"systemctl show flotilla --value --property={name}").strip()

    def journal(self):
        return self.run("journalctl --quiet --unit=flotilla --output=short-precise --no-hostname")

    def resources(self, scrape):
        """Measures right after a scrape. A trim of the heap frees the scrape's pages until the next one, and would count by chance."""
        process = self.live_path(f"/proc/{self.service('MainPID')}")
        scrape(self)
        status = {name: int(number) for name, number in re.findall(r"(\w+):\s+(\d+)", (process / "status").read_text())}
        return {"KiB of memory": status["RssAnon"] + status["VmSwap"], "threads": status["Threads"],
                "descriptors": len(list((process / "fd").iterdir())), "files": int(self.type(f"df --output=iused {DATA}").split()[1])}

    def close(self):
        with self.disk:
            super().close()
