#!/usr/bin/env python3
"""Compares docs/reference/LOG_LINES.md, and log lines in the manuals for operators, with the texts of the sources.

tools/check_style runs it.  Every warning needs a row, and every row a log line that still exists.  A row quotes the
beginning of the line, or a part after a value, with "…" for each value:

    tools/check_log_lines.py
"""
import collections.abc
import functools
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/reference/LOG_LINES.md"
MANUALS = (ROOT / "docs/operating/OPERATING.md", ROOT / "docs/operating/EMERGENCIES.md")
VALUE = "\0"  # stands for what printf fills in

STRING = re.compile(r'"((?:\\.|[^"\\])*)"')
TEXT = r'(?:"(?:\\.|[^"\\])*"|\s|\b[A-Z][A-Za-z0-9_]+\b)+'  # literals side by side, and macros between them
WARNING = re.compile(rf"\b(?:trace_(?:warn|error)|trace_write_fields)\(\s*(?:TRACE_(?:WARN|ERROR),)?\s*({TEXT})[,)]")
LITERAL = re.compile(rf'"(?:\\.|[^"\\])*"(?:{TEXT})?')
CONVERSION = re.compile(r"%[-0-9.*]*(?:hh|h|ll|l|z)?[a-z]")


def text_of(literals: str) -> str:
    """The literals as one text, in which each conversion and each macro is a value."""
    parts = re.split(r'("(?:\\.|[^"\\])*")', literals)
    text = "".join(part[1:-1] if part.startswith('"') else VALUE if part.strip() else "" for part in parts)
    return CONVERSION.sub(VALUE, text.replace("%" + VALUE, VALUE)).replace('\\"', '"')


@functools.cache
def pattern_of(quote: str) -> re.Pattern[str]:
    """Matches a text that begins with the quote, or holds it if the quote begins with a value."""
    pattern = r"\S*\0\S*".join(re.escape(part) for part in quote.split("…"))
    return re.compile(pattern if quote.startswith("…") else rf"\A{pattern}")


def quotes_of_page() -> collections.abc.Iterator[tuple[int, str]]:
    for number, line in enumerate(PAGE.read_text().splitlines(), 1):
        if line.startswith("| `"):
            for quote in re.findall(r"`([^`]+)`", line.split(" | ")[0]):
                yield number, quote


def quotes_of_manual(manual: pathlib.Path) -> collections.abc.Iterator[tuple[int, str]]:
    """Log lines stand between double quotes, outside of code."""
    text = re.sub(r"```.*?```", lambda block: "\n" * block.group().count("\n"), manual.read_text(), flags=re.S)
    for match in re.finditer(r'"([^"]+)"', text):
        yield text.count("\n", 0, match.start()) + 1, " ".join(match.group(1).split())


def check(report: collections.abc.Callable[[pathlib.Path, int, str], None]) -> None:
    quotes = list(quotes_of_page())
    texts = []
    for path in sorted((ROOT / "src").rglob("*.c")):
        source = path.read_text()
        texts += [text_of(match.group()) for match in LITERAL.finditer(source)]
        for match in WARNING.finditer(source):
            text = text_of(match.group(1))
            if re.search("[a-z]{3}", text) and not any(pattern_of(quote).search(text) for _, quote in quotes):
                shown = text.replace(VALUE, "…")
                report(path, source.count("\n", 0, match.start()) + 1,
                       f'docs/reference/LOG_LINES.md does not explain "{shown}": add it, or change the row with the old words')
    for page, quoted in ((PAGE, quotes), *((manual, list(quotes_of_manual(manual))) for manual in MANUALS)):
        for number, quote in quoted:
            if not any(pattern_of(quote).search(text) for text in texts):
                report(page, number, f'no log line says "{quote}" any more: change or remove it')


def main() -> int:
    problems = []
    check(lambda path, line, text: problems.append(f"{path.relative_to(ROOT)}:{line}: {text}"))
    print("\n".join([*problems, f"{len(problems)} problems"]))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
