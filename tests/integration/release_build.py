"""Builds the broker of an earlier commit, once, into build-before/. Run as a program, it builds the release
before, which released/before.txt names, and prints the path."""
import fcntl
import os
import pathlib
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
RELEASED = ROOT / "tests" / "integration" / "released"
BEFORE = (RELEASED / "before.txt").read_text().strip()
CACHE = ROOT / "build-before"


def run(*command, cwd=ROOT):
    environment = {key: value for key, value in os.environ.items() if key not in ("CFLAGS", "LDFLAGS")}
    result = subprocess.run(command, cwd=cwd, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            text=True, check=False)
    assert result.returncode == 0, f"{command} failed:\n{result.stdout[-3000:]}"


def has_commit(commit):
    return (ROOT / ".git").exists() and subprocess.run(
        ["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True, check=False).returncode == 0


def broker_of(commit):
    """Returns the path of flotillad as this commit builds it."""
    program = CACHE / f"flotillad-{commit}"
    CACHE.mkdir(exist_ok=True)
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run side by side
        if not program.exists():
            assert has_commit(commit), f"the upgrade tests need a clone with commit {commit}: git fetch --unshallow"
            with tempfile.TemporaryDirectory(dir=CACHE) as work:
                run("git", "archive", "--output", f"{work}/source.tar", commit)
                run("tar", "-xf", "source.tar", cwd=work)
                run("meson", "setup", "build", "-Doptimization=0", "-Ddebug=false", "-Dwerror=false", cwd=work)
                run("ninja", "-C", "build", "flotillad", cwd=work)
                pathlib.Path(work, "build", "flotillad").rename(program)
    return program


if __name__ == "__main__":
    print(broker_of(BEFORE))
