"""Examines what `make release` has left in build-dist/."""
import json
import platform
import re
import runpy

import pytest

import check_links
import version
from machine import run

PRODUCTS = version.ROOT / "build-dist"
BUILT = version.read()
HELM = version.ROOT / "build-helm/bin/helm"
PROCESSORS = {"amd64": "x86_64", "arm64": "aarch64"}
PROGRAMS = ("bin/flotillad", "bin/flotilla", "lib/flotilla/flotillad-protobuf.so", "lib/flotilla/flotilla-protobuf.so")


def product(pattern):
    (path,) = PRODUCTS.glob(pattern)
    return path


def listed_in(place):
    """Returns the versions by name."""
    rows = [line[2:-2].split(" | ") for line in product("LIBRARIES.md").read_text().splitlines() if line.startswith("| ")]
    assert all(len(row) == 5 and all(row) for row in rows)
    return {row[0]: row[1] for row in rows if place in row[4].split(", ")}


def binaries_in(root):
    return {path for path in root.rglob("*")
            if not path.is_symlink() and path.is_file() and path.read_bytes().startswith((b"\x7fELF", b"!<arch>"))}


@pytest.fixture(scope="module")
def unpacked(tmp_path_factory):
    """Has the files of the packages, of the tarball, and of each image."""
    folder = tmp_path_factory.mktemp("unpacked")
    for name in ("server", "tools", "doc"):
        run("dpkg-deb", "--extract", product(f"flotilla-{name}_*.deb"), folder / "packages")
    (folder / "tarball/usr").mkdir(parents=True)
    run("tar", "-xf", product(f"flotilla-{BUILT.text}-*.tar.gz"), "--strip-components=1", cwd=folder / "tarball/usr")
    for architecture in PROCESSORS:
        (folder / architecture).mkdir()
        run("tar", "-xf", product(f"flotilla-image-{BUILT.text}-{architecture}.tar"), cwd=folder)
        (manifest,) = json.loads((folder / "manifest.json").read_text())
        assert json.loads((folder / manifest["Config"]).read_text())["architecture"] == architecture
        run("tar", "-xf", *manifest["Layers"], "-C", architecture, cwd=folder)
    return folder


def test_every_file_has_its_sum():
    checked = run("sha256sum", "--strict", "--check", "SHA256SUMS", cwd=PRODUCTS).splitlines()
    assert sorted(checked) == sorted(f"{path.name}: OK" for path in PRODUCTS.iterdir() if path.name != "SHA256SUMS")


def test_all_products_have_the_version_of_the_commit(unpacked):
    assert {run("dpkg-deb", "--field", path, "Version") for path in PRODUCTS.glob("*deb")} == {BUILT.debian}
    assert product("LIBRARIES.md").read_text().splitlines()[0].endswith(f" {BUILT.text}")
    for name in ("packages", "tarball", *PROCESSORS):
        loader = []
        if name in PROCESSORS:
            folder = unpacked / name / f"usr/lib/{PROCESSORS[name]}-linux-gnu"
            loader = [f"qemu-{PROCESSORS[name]}", next(folder.glob("ld-linux-*")), "--library-path", folder]
        for program in ("flotillad", "flotilla"):
            assert run(*loader, unpacked / name / "usr/bin" / program, "--version").split()[:2] == [program, BUILT.text]


def test_packages_tarball_and_native_image_have_the_same_programs(unpacked):
    (native,) = (name for name, processor in PROCESSORS.items() if processor == platform.machine())
    for program in PROGRAMS:
        assert len({re.search(r"Build ID: (\w+)", run("readelf", "--notes", unpacked / name / "usr" / program))[1]
                    for name in ("packages", "tarball", native)}) == 1


@pytest.mark.parametrize("name", ["packages", "tarball"])
def test_packages_and_tarball_bundle_no_library(unpacked, name):
    assert binaries_in(unpacked / name) == {unpacked / name / "usr" / program for program in PROGRAMS}


@pytest.mark.parametrize("architecture", PROCESSORS)
def test_every_library_of_an_image_is_a_file_of_a_listed_package(unpacked, tmp_path, architecture):
    """Downloads the listed versions from Debian, and compares the bytes."""
    image, listed = unpacked / architecture, listed_in(f"{architecture} image")
    packages = [path.name for path in (image / "var/lib/dpkg/status.d").iterdir()]
    download = runpy.run_path(version.ROOT / "tools/build_image")["unpack_packages"]
    download(tmp_path, architecture, [f"{name}={listed[name]}" for name in packages], with_dependencies=False)
    originals = {path.read_bytes() for path in binaries_in(tmp_path)}
    assert {path for path in binaries_in(image) if path.read_bytes() not in originals} == {image / "usr" / name for name in PROGRAMS}
    assert all((image / f"usr/share/doc/{name}/copyright").stat().st_size > 0 for name in packages)


@pytest.mark.parametrize("architecture", PROCESSORS)
def test_the_list_has_what_is_compiled_into_the_programs(architecture):
    listed = listed_in(f"{architecture} programs")
    for beginning in ("libc6", "libgcc", "libstdc++", "libre2", "libprotobuf", "googleapis", "confluent"):
        assert any(name.startswith(beginning) for name in listed)


def test_the_tarball_has_the_manual(unpacked):
    share = unpacked / "tarball/usr/share"
    assert (share / "flotilla/INSTALL.md").samefile(share / "doc/flotilla/docs/operating/INSTALL.md")
    check_links.check(share / "doc/flotilla", lambda *problem: pytest.fail(str(problem)))


def test_helm_renders_the_packed_chart():
    chart, values = product(f"flotilla-{BUILT.text}.tgz"), ["--set=image=flotilla,insecure=true", "--kube-version=1.28.0"]
    assert {f"version: {BUILT.text}", f"appVersion: {BUILT.text}"} <= set(run(HELM, "show", "chart", chart).splitlines())
    run(HELM, "lint", "--strict", chart, *values)
    packed, source = (re.sub("helm.sh/chart: .*", "", run(HELM, "template", "ships", path, *values))
                      for path in (chart, version.ROOT / "packaging/helm/flotilla"))
    assert "kind: StatefulSet" in packed and packed == source
