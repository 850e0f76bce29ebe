#!/usr/bin/env python3
"""Finds sentences that begin with a pronoun instead of the name of the thing that acts (docs/internals/HACKING.md).

tools/check_style refuses them.  To list those of a path:

    tools/check_wording.py src/broker
"""
import collections.abc
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent

OPENING = r"(?:Who(?:ever|m|se)?|What(?:ever)?|That|Those|Of|One (?:that|who|whose|which|of|is|has|may|must))\b"
PHRASE = r"(?:who(?:ever|m|se)?|what(?:ever)?|that|those)\b"  # a comment may begin with a small letter
SENTENCE = re.compile(rf"(?:^|\n\s*- |\n\S+\.[ch] -- )(?P<first>{OPENING}|{PHRASE})|[.!?]\s+(?P<next>{OPENING})")
C_COMMENT = re.compile(r"/\*(.*?)\*/|//([^\n]*)", re.S)
PYTHON_COMMENT = re.compile(r'"""(.*?)"""|(?:^|\s)#(?!!) ([^\n]*(?:\n\s*# [^\n]*)*)', re.S)


def comments_of(path: pathlib.Path, text: str) -> collections.abc.Iterator[tuple[int, str]]:
    """Position and text of each comment, without the signs that mark its lines."""
    is_c = path.suffix in (".c", ".h")
    for match in (C_COMMENT if is_c else PYTHON_COMMENT).finditer(text):
        comment = match.group(1) or match.group(2) or ""
        yield match.start(), re.sub(r"\n[ \t]*[*#][ \t]?" if is_c else r"\n[ \t]*#?[ \t]?", "\n", comment).strip()


def openings_of(path: pathlib.Path) -> collections.abc.Iterator[tuple[int, str]]:
    """Line and first words of each sentence that begins with a pronoun; the line is that of its comment."""
    text = path.read_text()
    for position, comment in comments_of(path, text):
        for match in SENTENCE.finditer(comment):
            start = match.start("first") if match.group("first") else match.start("next")
            words = " ".join(comment[start:start + 60].split())
            yield text.count("\n", 0, position) + 1 + comment.count("\n", 0, start), words


def sources(below: tuple[str, ...]) -> list[pathlib.Path]:
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "--", *below], cwd=ROOT, text=True,
                            stdout=subprocess.PIPE, check=True).stdout.splitlines()
    paths = [ROOT / name for name in listed]
    return [path for path in paths if path.is_file() and "golden" not in path.parts and is_source(path)]


def is_source(path: pathlib.Path) -> bool:
    if path.suffix:
        return path.suffix in (".c", ".h", ".py")
    with path.open("rb") as file:
        return b"python" in file.readline()


def check(report: collections.abc.Callable[[pathlib.Path, int, str], None]) -> None:
    """Reports every such sentence."""
    for path in sources(("src", "tests", "tools", "examples")):
        for line, words in openings_of(path):
            report(path, line, f'"{words}": begin the sentence with who acts or with the thing itself')


def main() -> int:
    count = 0
    for path in sources(tuple(sys.argv[1:]) or ("src", "tests", "tools", "examples")):
        for line, words in openings_of(path):
            print(f"{path.relative_to(ROOT)}:{line}: {words}")
            count += 1
    print(f"{count} sentences begin with a pronoun")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
