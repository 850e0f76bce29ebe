"""A release fails for a tree that differs from its commit, and for a library without a known licence."""
import pathlib
import shutil

import pytest

import libraries
from machine import run
from version import ROOT

COPYRIGHT = "Format: 1.0\n\nFiles: debian/*\nLicense: GPL-2\n\nFiles:\n *\nCopyright: A\n B\nLicense: MIT\n The text.\n"


def add_package(root, name, copyright_text, fields=""):
    for path, text in ((f"var/lib/dpkg/status.d/{name}", f"Package: {name}\nVersion: 1-2+b3\n{fields}"),
                       (f"usr/share/doc/{name}/copyright", copyright_text)):
        (root / path).parent.mkdir(parents=True)
        if text is not None:
            (root / path).write_text(text)


@pytest.mark.parametrize("changed", ["meson.build", "untracked.md"])
def test_a_dirty_tree_is_refused(tmp_path, changed):
    for name in ("tools", "packaging"):
        shutil.copytree(ROOT / name, tmp_path / name)
    shutil.copy(ROOT / "meson.build", tmp_path)
    assert "build a release in a clone" in run(tmp_path / "tools/build_release", status=1)
    run("sh", "-ec", "git init; git add .; git -c user.name=Test -c user.email=test@example.org commit -m tree;"
        f"echo >> {changed}", cwd=tmp_path)
    refusal = run(tmp_path / "tools/build_release", status=1)
    assert "differs from its commit" in refusal and changed in refusal
    assert not (tmp_path / "build-dist").exists()


def test_the_paragraph_for_all_files_gives_the_licence(tmp_path):
    add_package(tmp_path, "libnew1", COPYRIGHT, "Source: new (1-2)\n")
    assert libraries.in_image(tmp_path) == [libraries.Library("libnew1", "1-2+b3", "MIT", "new=1-2")]


@pytest.mark.parametrize(("name", "text", "fields"), [
    ("libnew1", None, ""),
    ("libnew1", "All rights reserved.", ""),
    ("libnew1", COPYRIGHT.replace(" MIT", ""), ""),
    ("busybox", "These terms are new.", ""),
    ("libnew1", COPYRIGHT, "Built-Using: unicode-data (= 15), other (= 1)\n")],
    ids=["no_file", "prose", "no_name", "changed_terms", "embedded"])
def test_an_unknown_licence_is_refused(tmp_path, name, text, fields):
    add_package(tmp_path, name, text, fields)
    with pytest.raises(SystemExit, match=f"{name},? is unknown"):
        libraries.in_image(tmp_path)


@pytest.mark.parametrize("argument", ["/usr/lib/libz.a", "-l:libz.a", "-static-libgcc", "-Wl,-Bstatic"])
def test_a_static_library_of_others_is_refused(argument):
    with pytest.raises(SystemExit, match=f"links with {argument},"):
        libraries.in_programs("g++", pathlib.Path("/"), "amd64", f"c++ -o flotillad src/base/libbase.a {argument} -lssl")
