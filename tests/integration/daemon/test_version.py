"""The version of a clone with and without tags, and of its archive."""
import itertools
import os
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[3]
GIT = {"GIT_CONFIG_GLOBAL": "/dev/null", "GIT_COMMITTER_DATE": "2026-01-31T14:00:00+02:00", "EMAIL": "t@example.org",
       "GIT_AUTHOR_NAME": "Test", "GIT_COMMITTER_NAME": "Test"}


def test_the_version_follows_tags_and_survives_an_archive(tmp_path):
    def run(script):
        return subprocess.run(["sh", "-ec", script], cwd=tmp_path, env=os.environ | GIT, check=True,
                              capture_output=True, text=True).stdout.strip()

    def expect(change, text):
        run(change)
        versions.append(run("tools/version.py"))
        assert versions[-1] == text.format(run("git rev-parse HEAD")[:7])
        assert run("mkdir -p copy; git archive HEAD | tar -xC copy; copy/tools/version.py") == versions[-1]

    (tmp_path / "tools").mkdir()
    for name in ("tools/version.py", ".git_archival", ".gitattributes"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "meson.build").write_text("project('flotilla',\n  version: '1.2.0')\n")
    versions = []
    commit = "git commit --allow-empty -m next"
    expect(f"git init; git add .; {commit}; git tag very-good", "1.2.0-dev.20260131120000+g{}")
    expect("git tag v1.2.0-rc1", "1.2.0-rc1")
    expect(commit, "1.2.0-rc1+1.g{}")
    expect("git tag -a -m release v1.2.0", "1.2.0")
    expect(f"{commit}; {commit}", "1.2.0+2.g{}")
    for older, newer in itertools.pairwise(text.replace("-", "~") for text in versions):
        run(f"dpkg --compare-versions {older} lt {newer}")
    assert run("echo >> meson.build; tools/version.py") == f"{versions[-1]}.dirty"
    assert run("cp .git_archival copy; copy/tools/version.py") == "1.2.0-dev"
