#!/usr/bin/env python3
"""Assembles the files of the container image in a new folder: both programs, a shell, and the libraries that they need.

The other programs and the libraries come from Debian packages.  Each package leaves its licence and its entry under
/var/lib/dpkg/status.d, where scanners for vulnerabilities look.  This script starts none of the programs, so they may be
those of another architecture.
"""
import argparse
import os
import pathlib
import re
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
USER_ID = 9092  # stays the same, so that the next image can use the volumes
# Compose files for Kafka mount their volumes at these, and a new volume gets the owner of its folder.
USER_FOLDERS = ("var/lib/flotilla", "var/lib/kafka", "var/lib/kafka/data", "bitnami/kafka", "bitnami/kafka/data", "kafka",
                "kafka/data", "tmp/kafka-logs", "tmp/kraft-combined-logs")
# Any user must be able to pass the others, on the way to a mount.
CLOSED_FOLDERS = [name for name in USER_FOLDERS if f"{name}/data" not in USER_FOLDERS]
# Set-ups and Testcontainers edit these.  The entry point runs them only if one is mounted.
EDITED_SCRIPTS = {
    "etc/confluent/docker/run": "confluent-run",
    **{f"etc/confluent/docker/{name}": "kafka-prepare" for name in ("bash-config", "configure", "ensure")},
}
# These belong to the user and to group 0, in which OpenShift runs a container under any user id.
USER_PATHS = (*USER_FOLDERS, "etc/confluent/docker", *EDITED_SCRIPTS)
SCRIPTS = {
    "usr/local/bin/flotilla-start": "flotilla-start", "usr/local/bin/flotilla-health": "flotilla-health",
    **{f"usr/share/flotilla/{name}": name
       for name in ("kafka-run", "kafka-tools", "start-broker", "start-configs", "start-volumes")},
    **EDITED_SCRIPTS,
}
KAFKA_PLACES = ("usr/bin/kafka-{}", "usr/bin/kafka-{}.sh", "opt/kafka/bin/kafka-{}.sh", "opt/bitnami/kafka/bin/kafka-{}.sh")
KAFKA_TOOLS = ("topics", "broker-api-versions", "cluster", "storage", "console-producer", "console-consumer")
KAFKA_STARTS = ("etc/kafka/docker/run", "etc/confluent/docker/launch", "opt/bitnami/scripts/kafka/run.sh",
                "usr/bin/start-kafka.sh", *(place.format("server-start") for place in KAFKA_PLACES))
# These are copies, because a mount over a link would replace the link's target.
SCRIPTS |= dict.fromkeys(KAFKA_STARTS, "kafka-run") | {"opt/bitnami/scripts/kafka/entrypoint.sh": "flotilla-start"}
# Testcontainers starts its scripts with bash, and health checks in compose files call `nc -z`.
DEBIAN_PROGRAMS = {"bash": "bash", "busybox": "busybox", "nc": "nc.traditional"}
BUSYBOX_COMMANDS = """[ awk base64 basename cat chmod chown cmp cp cut date df dirname du echo env expr false find grep
gzip head hostname id ip kill less ln ls mkdir mktemp mv netstat nslookup od printf ps pwd readlink rm rmdir sed seq sh
sleep sort stat sync tail tar tee test timeout top touch tr true uname uniq vi wc wget which whoami xargs""".split()
TEXTS = {
    "etc/passwd": f"root:x:0:0::/:/bin/sh\nflotilla:x:{USER_ID}:{USER_ID}::/var/lib/flotilla:/bin/sh\n",
    "etc/group": f"root:x:0:\nflotilla:x:{USER_ID}:\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}
LINKS = {
    "bin": "usr/bin", "lib": "usr/lib", "lib64": "usr/lib64", "etc/os-release": "../usr/lib/os-release",
    "usr/lib/ssl/certs": "/etc/ssl/certs", "usr/lib/ssl/cert.pem": "/etc/ssl/certs/ca-certificates.crt",
    **{f"usr/bin/{command}": "busybox" for command in BUSYBOX_COMMANDS},
    **{place.format(tool): "/usr/share/flotilla/kafka-tools" for place in KAFKA_PLACES for tool in KAFKA_TOOLS},
    "usr/local/bin/cub": "/usr/share/flotilla/kafka-tools",
}


def output_of(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, env=os.environ | {"LC_ALL": "C"}).stdout


def below_usr(name: str) -> str:
    """/bin and /lib are links into /usr, and packages use both spellings."""
    return "usr/" + name.lstrip("/").removeprefix("usr/")


class Packages:
    """The Debian packages that are installed or unpacked under some folders; the first folder wins."""

    def __init__(self, roots: list[pathlib.Path], architecture: str) -> None:
        self.files: dict[str, tuple[pathlib.Path, str]] = {}  # by name: the root's file, and its package
        self.entries: dict[str, str] = {}
        self.roots: dict[str, pathlib.Path] = {}
        for root in reversed(roots):
            for entry in (root / "var/lib/dpkg/status").read_text(errors="replace").strip().split("\n\n"):
                fields = dict(re.findall(r"^(Package|Architecture): (.+)", entry, re.M))
                if fields.get("Architecture") in (architecture, "all"):
                    self.add(root, fields["Package"], architecture, entry)

    def add(self, root: pathlib.Path, package: str, architecture: str, entry: str) -> None:
        self.entries[package], self.roots[package] = entry, root
        for name in (package, f"{package}:{architecture}"):
            listing = root / f"var/lib/dpkg/info/{name}.list"
            for line in listing.read_text(errors="replace").splitlines() if listing.exists() else ():
                self.files[below_usr(line)] = (root / line.lstrip("/"), package)

    def find(self, name: str) -> tuple[pathlib.Path, str]:
        if name not in self.files:
            sys.exit(f"assemble.py: no Debian package here has /{name}")
        return self.files[name]


class Image:
    def __init__(self, folder: pathlib.Path, packages: Packages, triplet: str) -> None:
        self.folder, self.packages, self.triplet = folder, packages, triplet
        self.used: set[str] = set()

    def place(self, name: str) -> pathlib.Path:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        return self.folder / name

    def copy(self, name: str, source: pathlib.Path, mode: int = 0o644) -> None:
        shutil.copyfile(source, self.place(name))
        self.place(name).chmod(mode)

    def take(self, name: str) -> pathlib.Path:
        path, package = self.packages.find(name)
        self.used.add(package)
        return path

    def take_all(self, folder: str) -> list[pathlib.Path]:
        return [self.take(name) for name in sorted(self.packages.files) if name.startswith(f"{folder}/")]

    def add_program(self, name: str, source: pathlib.Path) -> None:
        """Adds a program or a library, with its loader and the libraries that it names."""
        self.copy(name, source, 0o755)
        headers = output_of("readelf", "--dynamic", "--program-headers", "--wide", source)
        for library in re.findall(r"\(NEEDED\).*\[(.+)\]", headers):
            if not self.place(needed := f"usr/lib/{self.triplet}/{library}").exists():
                self.add_program(needed, self.take(needed))
        for loader in re.findall(r"program interpreter: (.+)\]", headers):
            if not self.place(below_usr(loader)).is_symlink():
                self.place(below_usr(loader)).symlink_to(f"../lib/{self.triplet}/{pathlib.Path(loader).name}")

    def add_authorities(self) -> None:
        """Takes Mozilla's list, not the machine's bundle, to which its administrator may have added."""
        certificates = self.take_all("usr/share/ca-certificates/mozilla")
        if not certificates:
            sys.exit("assemble.py: the package ca-certificates is missing")
        self.place("etc/ssl/certs/ca-certificates.crt").write_text(
            "".join(path.read_text().strip() + "\n" for path in certificates))

    def add_origins(self) -> None:
        self.copy("usr/lib/os-release", self.take("usr/lib/os-release"))
        for licence in self.take_all("usr/share/common-licenses"):
            self.copy(f"usr/share/common-licenses/{licence.name}", licence)
        self.place("usr/share/doc/flotilla/copyright").symlink_to("../../common-licenses/Apache-2.0")
        for package in self.used:
            self.place(f"var/lib/dpkg/status.d/{package}").write_text(self.packages.entries[package] + "\n")
            name = f"usr/share/doc/{package}/copyright"
            self.copy(name, self.packages.roots[package] / name)


def assemble(folder: pathlib.Path, programs: pathlib.Path, config: pathlib.Path, roots: list[pathlib.Path],
             architecture: str) -> None:
    os.umask(0o022)
    folder.mkdir(parents=True)
    packages = Packages(roots, architecture)
    triplet = next(name.split("/")[2] for name in packages.files if re.fullmatch(r"usr/lib/[^/]+/libc\.so\.6", name))
    image = Image(folder, packages, triplet)
    for name in ("flotillad", "flotilla"):
        plugin = programs / f"{name}-protobuf.so"
        if not plugin.exists():  # the programs are installed
            plugin = programs / "../lib/flotilla" / plugin.name
        for place, source_file in ((f"usr/bin/{name}", programs / name), (f"usr/lib/flotilla/{plugin.name}", plugin)):
            image.add_program(place, source_file)
            output_of(f"{triplet}-strip", "--remove-section=.gnu_debuglink", image.place(place))
    expat = f"usr/lib/{triplet}/libexpat.so.1"  # both programs load it for a bucket, so neither names it
    image.add_program(expat, image.take(expat))
    for name, source in DEBIAN_PROGRAMS.items():
        image.add_program(f"usr/bin/{name}", image.take(f"usr/bin/{source}"))
    for name, source in SCRIPTS.items():
        image.copy(name, HERE / source, 0o755)
    image.copy("etc/flotilla/flotilla.yaml", config)
    image.copy("usr/share/flotilla/container.yaml", config)
    for name, text in TEXTS.items():
        image.place(name).write_text(text)
    for name, target in LINKS.items():
        image.place(name).symlink_to(target)
    image.add_authorities()
    image.add_origins()
    image.place("tmp").mkdir()
    image.place("tmp").chmod(0o1777)
    for name in USER_FOLDERS:
        image.place(name).mkdir()
    for name in USER_PATHS:
        image.place(name).chmod(0o770 if name in CLOSED_FOLDERS else 0o775)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--programs", type=pathlib.Path, required=True, help="the folder of flotillad and flotilla")
    parser.add_argument("--config", type=pathlib.Path, required=True, help="the broker's config file")
    parser.add_argument("folder", type=pathlib.Path)
    options = parser.parse_args()
    assemble(options.folder, options.programs, options.config, [pathlib.Path("/")],
             output_of("dpkg", "--print-architecture").strip())
    for name in USER_PATHS:
        os.chown(options.folder / name, USER_ID, 0)


if __name__ == "__main__":
    main()
