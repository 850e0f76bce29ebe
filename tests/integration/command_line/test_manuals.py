"""Manual pages as mandoc shows them, and the Tab key in real shells."""
import os
import pty
import re
import select
import subprocess

import pytest

from cluster import BUILD, PATIENCE_SECONDS

COMPLETED = {
    "flotilla clu": "cluster",
    "flotilla topic cr": "create",
    "flotilla -b host:1 topic create x --partiti": "--partitions",
    "flotilla produce x --acks a": "all",
    "flotilla topic list --tls-ca autho": "authority.pem",
    "flotillad --data_d": "--data_directory",
    "flotillad --sandbox st": "strict",
}


def output(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=True,
                          **options).stdout


def shown(program, word):
    page = output(BUILD / program, word)
    return " ".join(re.sub(".\b", "", output("mandoc", "-Tascii", "-Werror", input=page)).split())


def test_the_manual_of_the_tool_has_every_command_with_its_options_and_examples():
    page = shown("flotilla", "manual")
    commands = re.findall(r"^  ([a-z]+(?: [a-z-]+)?) +[A-Z]", output(BUILD / "flotilla", "--help"), re.M)
    assert len(commands) > 30
    for command in commands:
        assert f"flotilla {command}" in page
        text = output(BUILD / "flotilla", *command.split(), "--help")
        for line in re.findall(r"^  +(\S.*)", text, re.M):
            assert " ".join(line.split()) in page


def test_every_help_fits_100_columns():
    texts = [output(BUILD / program, "--help") for program in ("flotilla", "flotillad")]
    commands = set(re.findall(r"^  ([a-z]+(?: [a-z-]+)?) +[A-Z]", texts[0], re.M))
    groups = {command.split()[0] for command in commands}
    texts += [output(BUILD / "flotilla", *words.split(), "--help") for words in commands | groups]
    assert [line for text in texts for line in text.splitlines() if len(line) > 100] == []


def test_the_manuals_of_the_broker_have_every_flag_and_key():
    pages = shown("flotillad", "--help-manual") + shown("flotillad", "--help-config-manual")
    names = re.findall(r"^  --(\w+)", output(BUILD / "flotillad", "--help"), re.M)
    assert len(names) > 60 and [name for name in names if name not in pages] == []


@pytest.fixture
def home(tmp_path):
    """Returns the options for starting a shell that finds the programs."""
    (tmp_path / "authority.pem").touch()
    return {"cwd": tmp_path,
            "env": os.environ | {"HOME": str(tmp_path), "PATH": f"{BUILD}:{os.environ['PATH']}", "TERM": "dumb"}}


def read_until(terminal, pattern):
    text = ""
    while not (found := re.search(pattern, text)):
        assert select.select([terminal], [], [], PATIENCE_SECONDS)[0], text
        text += os.read(terminal, 4096).decode()
    return found


@pytest.mark.parametrize(("shell", "loading"), [
    (["bash", "--norc"], "source <(flotilla completion bash; flotillad --completion bash)"),
    (["zsh", "-f"], "bindkey -e; flotilla completion zsh > _flotilla; fpath+=$PWD; autoload compinit; compinit -uD; "
                    "source <(flotillad --completion zsh)"),
])
def test_the_tab_key(home, shell, loading):
    terminal, other_end = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", *shell], stdin=other_end, stdout=other_end, stderr=other_end,
                          **home) as process:
        try:
            os.write(terminal, f"{loading}; PS1=ready$((1))\n".encode())
            read_until(terminal, "ready1")
            for line, word in COMPLETED.items():
                os.write(terminal, f"{line}\t\x01echo got$((1)) \n".encode())  # Ctrl-A: to the line's start
                assert read_until(terminal, r"got1 (.*)\n(?s:.*)ready1")[1].split()[-1] == word
        finally:
            process.kill()
            os.close(terminal)
            os.close(other_end)


def test_fish_completes(home):
    script = "flotilla completion fish | source; flotillad --completion fish | source; complete -C $argv[1]"
    for line, word in COMPLETED.items():
        offers = output("fish", "--no-config", "-c", script, line, **home)
        assert [offer.split("\t")[0] for offer in offers.splitlines()] == [word]
