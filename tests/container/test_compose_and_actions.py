"""Runs the files of examples/compose with Docker's Compose against podman's socket, and replays the workflow of
examples/github_actions as GitHub's runner would run it."""
import re
import subprocess

import pytest
import yaml

from engine import IMAGE, ROOT

PROGRAMS = ROOT / "build-compose" / "bin"
WORKFLOW = ROOT / "examples" / "github_actions" / "test.yaml"


class Project:
    def __init__(self, engine, name):
        self.engine = engine
        self.path = ROOT / "examples" / "compose" / name
        self.words = [PROGRAMS / "docker-compose", "-f", self.path]
        self.variables = engine.docker_variables() | {"DOCKER_CONFIG": str(engine.folder / "docker")}
        self.network = yaml.safe_load(self.path.read_text())["name"] + "_default"
        head = self.path.read_text().replace("\n# ", " ")
        self.for_host, self.for_services = re.search(r"connect to (\S+), and other services of this file to (\S+)\.", head).groups()

    def compose(self, *arguments):
        return self.engine.run(*self.words, *arguments, variables=self.variables)

    def up(self):
        with self.engine.health_timer():
            self.compose("up", "--wait")

    def send_from_host(self, *values):
        for partition, value in enumerate(values):
            self.engine.run("kcat", "-b", self.for_host, "-P", "-t", "orders", "-p", partition, input=value)

    def as_service(self, *arguments):
        return self.engine.podman("run", "--rm", f"--network={self.network}", IMAGE, "flotilla", *arguments,
                                  "--brokers", self.for_services)

    def received(self):
        return sorted(self.as_service("consume", "orders", "--exit").split())


@pytest.mark.parametrize("name", ["one-broker.yaml", "three-brokers.yaml"])
def test_a_compose_file_serves_host_and_services_and_keeps_messages(engine, name):
    project = Project(engine, name)
    project.up()
    project.as_service("topic", "create", "orders", "--partitions", "3")
    project.send_from_host("a", "b", "c")
    assert project.received() == ["a", "b", "c"]
    assert "<title>" in engine.run("curl", "-sf", "--header", "Accept: text/html", "http://127.0.0.1:9644/")

    project.compose("down")
    assert not engine.containers()
    project.up()
    assert project.received() == ["a", "b", "c"]


def test_three_brokers_of_compose_outlive_one(engine):
    project = Project(engine, "three-brokers.yaml")
    project.up()
    project.as_service("topic", "create", "orders", "--partitions", "3")
    project.compose("kill", "broker2")
    project.send_from_host("a", "b", "c")
    assert project.received() == ["a", "b", "c"]
    project.up()
    project.as_service("cluster", "health", "--wait", "2m")


def test_the_steps_of_the_workflow_pass_with_its_service(engine):
    subprocess.run([PROGRAMS / "actionlint", WORKFLOW], check=True)
    (job,) = yaml.safe_load(WORKFLOW.read_text())["jobs"].values()
    ((name, service),) = job["services"].items()
    assert set(service) == {"image", "env", "ports"}, "the replay knows no other key"
    engine.podman("network", "create", "job")
    engine.start("--network=job", f"--network-alias={name}", *(f"--publish={port}" for port in service["ports"]),
                 variables=service["env"] | {"GITHUB_ACTIONS": "true", "CI": "true"}).wait_until_healthy()
    for step in job["steps"]:
        engine.run("bash", "-e", "-c", step["run"], variables=job["env"])
    assert "orders" in engine.podman("run", "--rm", "--network=job", IMAGE, "flotilla", "topic", "list", "-b", f"{name}:29092")
