"""Installs packages, tarball and container recipe on a fresh Debian, and runs the service under a real systemd."""
import json
import os
import re
import shutil
import signal

import pytest

from conftest import ROOT
from machine import PATIENCE_SECONDS, run, wait_for

CONFIG = "/etc/flotilla/flotilla.yaml"
PACKAGES_BYTES_MAX = 2_000_000
MANUAL = "usr/share/doc/flotilla-server"
BEFORE_DOC_PACKAGE = "fa1e512"  # the last release whose flotilla-server holds the manual


def install(server, origin):
    return server.apt(f"install /{origin}/flotilla-server_*.deb /{origin}/flotilla-tools_*.deb")


def service(server, name):
    return server.run(f"systemctl show flotilla --value --property={name}")


def wait_for_log(server, text, options=""):
    wait_for(lambda: text in server.run(f"journalctl --unit=flotilla {options}"), f"the journal has '{text}'")


def send_messages(machine):
    machine.run("flotilla topic create orders; seq 1000 | flotilla produce orders")


def check_messages(machine):
    assert machine.run("flotilla consume orders --exit").split() == [str(n) for n in range(1, 1001)]


def packages_in(folder, *more):
    return [next(folder.glob(f"flotilla-{name}_*.deb")) for name in ("server", "tools", *more)]


def test_the_packages_are_small(from_tree):
    assert sum(path.stat().st_size for path in packages_in(from_tree)) <= PACKAGES_BYTES_MAX


def test_the_packages_are_hardened_and_follow_the_policy(from_tree, tmp_path):
    packages = packages_in(from_tree, "doc")
    run("sha256sum", "--check", "SHA256SUMS", cwd=from_tree)
    run("lintian", "--allow-root", "--fail-on=error,warning", *packages)
    for path in packages:
        run("dpkg-deb", "--extract", path, tmp_path)
    run(ROOT / "tools/check_hardening", tmp_path / "usr/bin/flotillad", tmp_path / "usr/bin/flotilla",
        *(tmp_path / f"usr/lib/flotilla/{program}-protobuf.so" for program in ("flotillad", "flotilla")))


def test_links_and_printed_paths_lead_to_installed_files(from_tree, tmp_path):
    for path in packages_in(from_tree, "doc"):
        run("dpkg-deb", "--extract", path, tmp_path)
    manual = tmp_path / MANUAL
    assert all((manual / path.relative_to(ROOT)).exists() for path in (ROOT / "docs").rglob("*"))
    for page in (path.resolve() for path in manual.rglob("*.md")):
        prose = re.sub(r"```.*?```", "", page.read_text(), flags=re.S)
        for link in re.findall(r'(?:\]\(|<img src=")(?!\w+:)([^)"#\s]+)', prose):
            assert (page.parent / link).exists(), f"{page} links to {link}"
    printed = run("sh", "-c", r"zgrep -aoh 'docs/[A-Za-z_/\-]*\.md' bin/* share/man/*/* share/flotilla/*/*", cwd=tmp_path / "usr")
    assert [name for name in printed.replace("\\", "").split() if not (manual / name).exists()] == []
    assert (manual / re.search(r"\S+\.md", (tmp_path / CONFIG[1:]).read_text())[0]).exists()


def pack_earlier_server(package, folder, target):
    """Gives a package the version, config and manual of BEFORE_DOC_PACKAGE, which saves a compilation."""
    run("dpkg-deb", "--raw-extract", package, folder)
    run("sh", "-ec", f"""git archive {BEFORE_DOC_PACKAGE}:docs | tar -x -C {folder / MANUAL}
        git show {BEFORE_DOC_PACKAGE}:packaging/flotilla.yaml > {folder}{CONFIG}
        version=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=0.1.0~dev.%cd+g%h {BEFORE_DOC_PACKAGE})
        sed -i "s/^Version: .*/Version: $version/" {folder}/DEBIAN/control""", cwd=ROOT)
    run("dpkg-deb", "--build", folder, target)


@pytest.mark.parametrize("names", [("doc", "server", "tools"), ("server", "tools")], ids=["with_manual", "without"])
def test_an_upgrade_moves_the_manual_and_asks_nothing_about_an_edited_config(server, from_git, tmp_path, names):
    pack_earlier_server(packages_in(from_git)[0], tmp_path / "earlier", server.path("/earlier.deb"))
    server.apt("install /earlier.deb")
    server.run(f"echo 'shards: 1' >> {CONFIG}; systemctl enable --now flotilla")
    server.apt("install --install-recommends " + " ".join(f"/from_git/flotilla-{name}_*.deb" for name in names))
    assert server.path(CONFIG).read_text().endswith("shards: 1\n")
    assert service(server, "ActiveState") == "active"
    assert server.path(f"{MANUAL}/OPERATING.md").exists() == ("doc" in names)
    server.apt("purge " + " ".join(f"flotilla-{name}" for name in names))
    assert not server.path(MANUAL).exists()


@pytest.mark.parametrize("origin", ["from_tree", "from_git"])
def test_messages_outlive_removal_and_purge(server, origin):
    assert "systemctl enable --now flotilla" in install(server, origin)
    assert service(server, "ActiveState") == "inactive"
    assert not list(server.path("/var/lib/flotilla").iterdir())
    server.run("flotillad --check; systemctl enable --now flotilla; echo first | flotilla produce hello")
    send_messages(server)
    check_messages(server)

    server.apt("remove flotilla-server")
    assert service(server, "ActiveState") == "inactive"
    install(server, origin)
    check_messages(server)

    assert "messages stay in /var/lib/flotilla" in server.apt("purge flotilla-server flotilla-tools")
    assert not server.path("/etc/flotilla").exists()
    install(server, origin)
    server.run("systemctl enable --now flotilla")
    check_messages(server)


def test_only_the_first_start_prepares_the_data_directory(server):
    install(server, "from_tree")
    server.run("systemctl enable --now flotilla")
    send_messages(server)
    server.run("systemctl stop flotilla; mv /var/lib/flotilla /srv/disk")
    install(server, "from_git")
    server.run("systemctl start flotilla", status=1)
    wait_for_log(server, "if its disk is not mounted")
    server.run("rmdir /var/lib/flotilla; mv /srv/disk /var/lib/flotilla; systemctl start flotilla")
    check_messages(server)


def test_the_service_is_confined_and_lives_through_reload_kill_and_upgrade(server):
    install(server, "from_tree")
    assert server.run("systemd-analyze verify --man=no flotilla.service") == ""
    server.run("systemd-analyze security --threshold=20 flotilla")
    server.run(f"printf 'sandbox: strict\\nrun_as: flotilla\\nsuper_users: User:a\\n' >> {CONFIG}")
    server.run("systemctl enable --now flotilla")
    send_messages(server)
    wait_for_log(server, "every client may do everything", "--priority=warning")
    pid = service(server, "MainPID")
    status = server.run(f"cat /proc/{pid}/status")
    assert f"Uid:\t{server.run('id -u flotilla')}\t" in status and "CapBnd:\t0000000000000000" in status
    assert "Read-only" in server.run(f"nsenter --target={pid} --mount touch /var/lib/other", status=1)

    server.run("systemctl reload flotilla")
    wait_for_log(server, "SIGHUP received")
    assert service(server, "MainPID") == pid

    server.run(f"kill -KILL {pid}")
    wait_for(lambda: (service(server, "NRestarts"), service(server, "SubState")) == ("1", "running"), "it restarts")
    check_messages(server)

    install(server, "from_git")
    wait_for_log(server, "Flotilla 99.0.0 listens")
    assert server.run("flotilla --version") == "flotilla 99.0.0"
    assert "sandbox: strict" in server.path(CONFIG).read_text()
    check_messages(server)
    server.run("systemctl stop flotilla")
    assert service(server, "Result") == "success"


def test_systemd_does_not_restart_a_broker_that_refuses_or_gives_up(server):
    def check_end(status):
        wait_for(lambda: service(server, "ActiveState") == "failed", "the service has failed")
        assert (service(server, "ExecMainStatus"), service(server, "NRestarts")) == (status, "0")

    install(server, "from_tree")
    assert "let user flotilla read" in server.run(f"chmod 600 {CONFIG}; flotillad --check", status=2)
    server.run(f"chmod 644 {CONFIG}; echo 'shrads: 1' >> {CONFIG}; systemctl start flotilla", status=1)
    check_end("2")
    wait_for_log(server, "did you mean 'shards'?")

    controllers = ",".join(f"{n}@127.0.0.{n}:19092" for n in (1, 2, 3))
    server.run(f"sed -i 's/shrads.*/controllers: {controllers}/' {CONFIG}; systemctl start flotilla")
    for n in (2, 3):
        server.run(f"flotillad --init --data-directory /srv/{n}; systemd-run flotillad --config {CONFIG} --broker-id {n} --data-directory /srv/{n} "
                   f"--kafka-listener 127.0.0.{n}:9092 --peer-listener 127.0.0.{n}:19092 "
                   f"--admin-listener 127.0.0.{n}:9644")
    wait_for(lambda: "created" in server.run("flotilla topic create all -r 3", status=None), "three brokers serve")
    server.run("flotilla topic delete all; systemctl stop flotilla")
    server.run("flotilla cluster decommission 1 --brokers 127.0.0.2:9092 --admin 127.0.0.2:9644")
    server.run("systemctl start flotilla", status=None)
    check_end("3")


def test_the_tarball_installs_as_the_docs_say(server):
    section = (ROOT / "docs/operating/INSTALL.md").read_text().split("## Tarball")[1]
    commands = section.split("```sh\n")[1].split("```")[0]
    server.run(f"cd /from_git\n{commands}", is_online=True)
    send_messages(server)
    check_messages(server)


def follow_recipe(machine, context):
    """Does what a container engine does in the first stage, which leaves /image.  Returns the last stage's instructions."""
    assembly, last = (ROOT / "packaging/Containerfile").read_text().replace("\\\n", "").split("\nFROM scratch\n")
    for line in assembly.splitlines():
        instruction, _, rest = line.partition(" ")
        if instruction == "COPY":
            *patterns, target = rest.split()
            machine.path(target).mkdir()
            for source in (next(context.glob(pattern)) for pattern in patterns):
                for file in source.iterdir() if source.is_dir() else [source]:
                    shutil.copy(file, machine.path(target))
        elif instruction == "RUN":
            machine.run(rest, is_online=True)
        else:
            assert instruction in ("", "#", "ARG", "FROM")
    return dict(line.split(" ", 1) for line in last.splitlines())


def test_the_container_recipe_serves_as_process_one(fresh, from_tree):
    machine = fresh.copy("image")
    settings = follow_recipe(machine, from_tree)
    machine.run("mkdir /image/dev /image/proc")
    enter = 'mount --rbind /dev /image/dev; mount --rbind /proc /image/proc; exec chroot --userspec="$0" /image env "$@"'
    start = ["sh", "-ec", enter, settings["USER"], *settings["ENV"].split(), "FLOTILLAD_ALLOW_INSECURE=true",
             *json.loads(settings["ENTRYPOINT"])]
    for job in (send_messages, check_messages):
        with machine.running(*start) as container:
            wait_for(lambda: machine.run("flotilla topic list && echo up", status=None).endswith("up"), "it answers")
            job(machine)
            os.kill(machine.first_pid, signal.SIGTERM)
            assert container.wait(PATIENCE_SECONDS) == 0
    assert machine.path(f"/image{settings['VOLUME']}/meta").exists()
