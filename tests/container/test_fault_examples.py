"""The tests of examples/fault_tests pass against the image, and fail for a producer that is not idempotent.

Each example is copied to build-container-test/ and fetches its packages there, because the engine has no network.
"""
import os
import shutil
import subprocess

import pytest

from engine import ROOT

MAVEN = ["mvn", "-B", f"-Dmaven.repo.local={ROOT / 'build-interop/m2'}"]
VARIABLES = {"GOPATH": str(ROOT / "build-interop/go"), "GOTOOLCHAIN": "local", "GOFLAGS": "-modcacherw",
             "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
# language: the commands that fetch, the command that tests, the file under test, and the mistake to plant in it
EXAMPLES = {
    "python": ([["python3", "-m", "venv", "venv"], ["venv/bin/pip", "install", "-q", "-r", "requirements.txt"]],
               ["venv/bin/pytest", "-p", "no:cacheprovider", "test_orders.py"],
               "test_orders.py", ('"enable.idempotence": True', '"enable.idempotence": False')),
    "java": ([[*MAVEN, "-q", "test", "-Dgroups=no-test-has-this-tag"]], [*MAVEN, "--offline", "test"],
             "src/test/java/OrdersTest.java", ('"enable.idempotence", true', '"enable.idempotence", false')),
    "go": ([["go", "test", "-vet=off", "-run=^$"]], ["go", "test", "-v", "-count=1", "-vet=off"],
           "orders_test.go", ("kgo.AllowAutoTopicCreation()", "kgo.AllowAutoTopicCreation(), kgo.DisableIdempotentWrite()")),
}
PASSED = {"python": "2 passed", "java": "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0", "go": "--- PASS: TestARefusedOrder"}
DUPLICATE = {"python": "assert 2 == 1", "java": "expected: <1> but was: <2>", "go": "the first order is stored 2 times"}


@pytest.mark.parametrize("language", EXAMPLES)
def test_an_example_passes_and_finds_the_duplicate_of_a_careless_producer(engine, language):
    fetches, command, name, (right, wrong) = EXAMPLES[language]
    if shutil.which(fetches[0][0]) is None:
        pytest.skip(f"{fetches[0][0]} is not installed")
    folder = ROOT / "build-container-test" / f"fault-{language}"
    shutil.copytree(ROOT / "examples/fault_tests" / language, folder, dirs_exist_ok=True, copy_function=shutil.copyfile)
    for fetch in fetches:
        subprocess.run(fetch, cwd=folder, env=os.environ | VARIABLES, check=True)
    options = {"cwd": folder, "variables": engine.docker_variables() | VARIABLES, "with_errors": True}
    assert PASSED[language] in engine.run(*command, **options)

    (folder / name).write_text((folder / name).read_text().replace(right, wrong))
    assert DUPLICATE[language] in engine.run(*command, status=1, **options)
