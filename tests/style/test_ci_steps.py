""".ci/steps.sh fails a run whenever a step fails, whatever the step prints. .ci/run names only tests that exist."""
import pathlib
import re
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def run(*steps):
    """Returns the status and the last line of a script with these steps."""
    script = "set -euo pipefail; source .ci/steps.sh; " + "".join(f"step {step}; " for step in steps) + "sum_up"
    done = subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.splitlines()[-1]


class Steps(unittest.TestCase):
    def test_the_totals_of_all_steps_are_added(self):
        self.assertEqual(run("true", "echo 3 passed, 0 failed, 1 skipped", r"printf '\e[0m4 passed, 0 failed\n'"),
                         (0, "8 passed, 0 failed"))

    def test_a_silent_failure_counts_and_later_steps_run(self):
        self.assertEqual(run("false", "no-such-program", "sh -c 'kill -KILL $$'", "true"), (1, "1 passed, 3 failed"))

    def test_a_step_that_reports_success_and_then_fails_has_failed(self):
        self.assertEqual(run("sh -c 'echo 2 passed, 0 failed; exit 1'"), (1, "2 passed, 1 failed"))

    def test_a_step_that_reports_failures_with_status_0_has_failed(self):
        self.assertEqual(run("echo 2 passed, 5 failed"), (1, "2 passed, 5 failed"))


class Run(unittest.TestCase):
    def test_every_sanitized_file_exists(self):
        (listed,) = re.findall(r"^sanitized=\((.+?)^\)", (ROOT / ".ci/run").read_text(), re.M | re.S)
        names = re.sub("#.*", "", listed).split()
        self.assertEqual([name for name in names if not any(ROOT.glob(f"tests/integration/*/test_{name}.py"))], [])


if __name__ == "__main__":
    unittest.main()
