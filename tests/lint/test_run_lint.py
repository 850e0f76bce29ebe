"""tools/run_lint fails on a planted fault in each language, and when a linter itself fails.

The tests run the real linters with the project's rules, on a small repository of their own."""
import json
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
LINTERS = {"clang-tidy": shutil.which("clang-tidy"), "shellcheck": shutil.which("shellcheck"),
           "ruff": ROOT / "build-lint/bin/ruff", "mypy": ROOT / "build-lint/bin/mypy"}
SOUND = {"src/sum.c": "int sum(int a, int b) { return a + b; }\n",
         "tools/sum.py": "def total(a: int, b: int) -> int:\n    return a + b\n",
         "tools/greet": "#!/bin/sh\necho hello\n"}
# For each linter: a file, a faulty line for it, and the name of the broken rule.
FAULTS = {"clang-tidy": ("src/sum.c", "int both(int a) { return a && a; }\n", "misc-redundant-expression"),
          "ruff": ("tools/sum.py", "import os\n", "F401"),
          "mypy": ("tools/sum.py", "count: int = 'one'\n", "[assignment]"),
          "shellcheck": ("tools/greet", "cd somewhere\n", "SC2164")}


class Repository:
    """Has one commit with the rules and tools/run_lint.  The sound files are new."""

    def __init__(self, root):
        self.root = root
        self.linters = root / "build-lint/bin"
        self.linters.mkdir(parents=True)
        for name, program in LINTERS.items():
            (self.linters / name).symlink_to(program)
        for name in (".clang-tidy", ".gitignore", "ruff.toml", "tools/run_lint"):
            self.append(name, (ROOT / name).read_text())
        self.append("build/compile_commands.json", json.dumps(
            [{"directory": str(root / "build"), "file": "../src/sum.c", "command": "cc -c ../src/sum.c"}]))
        self.git("init")
        self.commit()
        for name, text in SOUND.items():
            self.append(name, text)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgSign=false",
                        *arguments], cwd=self.root, check=True, capture_output=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--message", "base")

    def append(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        with (self.root / name).open("a") as file:
            file.write(text)

    def replace_linter(self, name, script):
        (self.linters / name).unlink()
        (self.linters / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.linters / name).chmod(0o755)

    def lint(self):
        done = subprocess.run([sys.executable, "tools/run_lint", "--base", "HEAD"], cwd=self.root, text=True, check=False,
                              env={**os.environ, "PATH": f"{self.linters}:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


@pytest.fixture
def quick_repository(repository):
    """Has linters that pass at once."""
    for name in LINTERS:
        repository.replace_linter(name, "exit 0")
    return repository


def test_sound_files_pass(repository):
    assert repository.lint() == (0, "5 new lines in 3 files, 0 problems\n")


def test_each_linter_finds_its_planted_fault(repository):
    repository.commit()
    repository.git("config", "diff.noprefix", "true")  # a developer's setting hides no new line
    for name, line, _ in FAULTS.values():
        repository.append(name, line)
    status, output = repository.lint()
    assert status == 1
    assert [linter for linter, (_, _, rule) in FAULTS.items() if rule not in output] == [], output


def test_faults_on_old_lines_pass(repository):
    for name, line, _ in FAULTS.values():
        repository.append(name, line)
    repository.commit()
    for name in SOUND:
        repository.append(name, "\n")
    assert repository.lint() == (0, "3 new lines in 3 files, 0 problems\n")


@pytest.mark.parametrize("linter", LINTERS)
@pytest.mark.parametrize("script", ["kill -KILL $$", "exit 1", "exit 2", "echo 'old.c:1:1: error: old'; kill -KILL $$"])
def test_a_linter_that_fails_fails_the_run(quick_repository, linter, script):
    quick_repository.replace_linter(linter, script)
    status, output = quick_repository.lint()
    assert status == 1 and f"{linter} failed with status" in output and "0 problems" not in output


def test_a_missing_linter_fails_the_run(quick_repository):
    (quick_repository.linters / "ruff").unlink()
    status, output = quick_repository.lint()
    assert status == 1 and "ruff did not start" in output


@pytest.mark.parametrize(("linter", "rules"), [("clang-tidy", ".clang-tidy"), ("ruff", "ruff.toml")])
def test_broken_rules_fail_the_run(repository, linter, rules):
    repository.append(rules, "no such: [rule\n")
    status, output = repository.lint()
    assert status == 1 and f"{linter} failed with status" in output
