"""The other ways to the image: the Containerfile's last stage under podman, and the image for ARM64 under qemu.

tests/package follows the Containerfile's first stage, which needs a Debian system and its registry.
"""
import json
import os
import pathlib
import subprocess
import tarfile

import pytest

from engine import ARCHITECTURE, ARCHIVE, PATIENCE_SECONDS, ROOT, wait_for

ARM64_ARCHIVE = pathlib.Path(os.environ.get("FLOTILLA_IMAGE_ARM64", ROOT / "build-image/flotilla-arm64.tar"))
LIST_FILES = "find /bitnami /etc/confluent /etc/flotilla /etc/kafka /kafka /opt /tmp /usr /var | sort | xargs stat -c '%N %u %g %a'"


def test_the_containerfile_gives_the_same_image(engine, tmp_path):
    with tarfile.open(ARCHIVE) as archive:
        archive.extract("layer.tar.gz", tmp_path)
    last_stage = (ROOT / "packaging/Containerfile").read_text().split("\nFROM scratch\n")[1]
    (tmp_path / "Containerfile").write_text(f"FROM scratch AS assembly\nADD layer.tar.gz /image/\nFROM scratch\n{last_stage}")
    engine.podman("build", "--format=docker", "--identity-label=false", "--tag=recipe", tmp_path)
    ours, built = json.loads(engine.podman("image", "inspect", "flotilla", "recipe"))
    assert built["Config"] == ours["Config"] and built["Healthcheck"] == ours["Healthcheck"]
    files = [engine.podman("run", "--rm", image, "sh", "-c", LIST_FILES) for image in ("flotilla", "recipe")]
    assert files[0] == files[1] and "/var/lib/flotilla 9092 0 770" in files[0]


@pytest.mark.skipif(ARCHITECTURE == "arm64", reason="all other tests run this image here")
def test_the_programs_for_arm64_serve_a_client_of_this_machine(engine, tmp_path):
    if not ARM64_ARCHIVE.exists():
        pytest.skip("make image ARCH=arm64 has not run")
    root = tmp_path / "root"
    with tarfile.open(ARM64_ARCHIVE) as archive:
        assert json.load(archive.extractfile(json.load(archive.extractfile("manifest.json"))[0]["Config"]))["architecture"] == "arm64"
        with tarfile.open(fileobj=archive.extractfile("layer.tar.gz")) as layer:
            layer.extractall(root)

    def under_qemu(program, *arguments):
        return ["qemu-aarch64", "-L", root, root / "usr/bin" / program, *arguments]

    assert engine.run(*under_qemu("bash", "-c", "echo $HOSTTYPE")) == "aarch64"
    assert engine.run(*under_qemu("busybox", "uname", "-m")) == "aarch64"
    variables = {"KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:9092", "KAFKA_LOG_DIRS": str(tmp_path / "data")}
    subprocess.run(under_qemu("flotillad", "--kafka-environment", "--init"), env=variables | {"PATH": os.defpath}, check=True)
    with engine.network(), open(tmp_path / "output", "w") as output:
        broker = subprocess.Popen(under_qemu("flotillad", "--kafka-environment"), env=variables | {"PATH": os.defpath},
                                  stdout=output)
    try:
        wait_for(lambda: broker.poll() is not None or "is ready" in (tmp_path / "output").read_text(), "it is ready")
        engine.run("kcat", "-b", "127.0.0.1:9092", "-P", "-t", "hello", "-z", "zstd", input="from amd64")
        engine.run(*under_qemu("flotilla", "produce", "hello"), input="from arm64")
        expected = "from amd64\nfrom arm64"
        assert engine.run(*under_qemu("flotilla", "consume", "hello", "--exit")) == expected
        assert engine.run("kcat", "-b", "127.0.0.1:9092", "-C", "-t", "hello", "-e", "-q", "-X", "check.crcs=true") == expected
        broker.terminate()
        assert broker.wait(PATIENCE_SECONDS) == 0
    finally:
        broker.kill()
        broker.wait()
