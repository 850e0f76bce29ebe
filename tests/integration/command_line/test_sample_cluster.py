"""make run PORT=N: the commands that it prints reach its own cluster."""
import os
import pathlib
import shutil
import subprocess

import pytest

from cluster import BUILD, PATIENCE_SECONDS, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[3]


def test_the_printed_commands_work_and_the_data_follows_other_ports(tmp_path):
    if os.geteuid() != 0 or subprocess.run(["unshare", "--net", "true"], check=False).returncode != 0:
        pytest.skip("needs a network namespace")
    shutil.copytree(ROOT / "configs", tmp_path / "configs")
    (tmp_path / "tools").mkdir()
    shutil.copy(ROOT / "tools/run_cluster", tmp_path / "tools")
    screen = tmp_path / "screen"
    for round_number, port in enumerate((15000, 16000), 1):
        screen.write_text("")
        start = f"ip link set lo up; exec tools/run_cluster --build {BUILD} --port {port} > screen"
        with subprocess.Popen(["unshare", "--net", "sh", "-ec", start], cwd=tmp_path) as cluster:
            try:
                wait_for(lambda: "Ctrl-C" in screen.read_text(), "the cluster runs")
                assert f"Console: http://127.0.0.1:{port + 3}/" in screen.read_text()
                assert f"curl http://127.0.0.1:{port + 9}/subjects" in screen.read_text()
                commands = [line for line in screen.read_text().splitlines()
                            if line.startswith("  ") and (round_number == 1 or "create" not in line)]
                done = subprocess.run(["nsenter", f"--target={cluster.pid}", "--net", "sh", "-ec", "\n".join(commands)],
                                      capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
                assert done.returncode == 0 and done.stdout.count("first message") == round_number, done.stderr
            finally:
                cluster.terminate()
        assert cluster.returncode == 0
