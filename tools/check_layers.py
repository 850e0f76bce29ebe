#!/usr/bin/env python3
"""Refuses an include that goes up: docs/internals/ARCHITECTURE.md says which module may include which.

A module is a folder of src that holds sources, such as raft or broker/api.  A row such as "log/:" makes the
subfolders without a row part of the module.  A header whose head has a line "Private: ..." is for its own module, and for
the sources right above it, which put its parts together.  Any other module needs the header itself in its row.

A file may not declare a function or an object that a later row defines either.  Such a declaration would let the
linker close a cycle that no include shows.

Every build runs this check first and writes a stamp; tools/check_style runs it, too.
"""
import argparse
import collections.abc
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
INCLUDE = re.compile(r'\s*#\s*include\s+"([^"]+)"')
PRIVATE = re.compile(r"^ \* Private: ", re.M)
# Both rely on clang-format: only declarations and definitions begin in the first column.
DECLARATION = re.compile(r"^(?:extern [^;(\[]*?(\w+)(?:\[\w*\])?;|(?!static|typedef)\w[^;{}(=/]*?(\w+)\([^;{}]*\);)", re.M)
DEFINITION = re.compile(r"^(\w[^;{}(=/]*?)(\w+)(?:\([^;{}]*\)\n\{|(?:\[\w*\])? =)", re.M)

Report = collections.abc.Callable[[pathlib.Path, int, str], None]


def read_layers(root: pathlib.Path) -> dict[str, set[str]]:
    text = (root / "docs/internals/ARCHITECTURE.md").read_text()
    block = re.search(r"```layers\n(.*?)```", text, re.S)
    if block is None:
        sys.exit("docs/internals/ARCHITECTURE.md: the layers block is missing")
    layers: dict[str, set[str]] = {}
    for line in block.group(1).splitlines():
        row, allowed = line.split(":")
        module = row.removesuffix("/")
        layers[row] = layers[module] = set()
        for name in allowed.split():
            folder = name.removesuffix("*")
            before = [other for other in layers if other.startswith(folder) and other != module]
            layers[module].update(before if name.endswith("/*") else [name])
    return layers


def module_of(folder: str, layers: dict[str, set[str]]) -> str:
    parent = folder.rpartition("/")[0]
    return parent if folder not in layers and f"{parent}/" in layers else folder


def objection(root: pathlib.Path, module: str, target: str, layers: dict[str, set[str]]) -> str | None:
    """Why a source of the module may not include the target; None: it may."""
    if "/" not in target:
        return f'include "{target}": write "module/file.h"'
    other = module_of(target.rsplit("/", 1)[0], layers)
    if other == module:
        return None
    if other not in layers[module] and target not in layers[module]:
        return (f"{module} may not include {target}; the layers block of docs/internals/ARCHITECTURE.md allows: "
                f"{' '.join(sorted(layers[module]))}")
    header = root / "src" / target
    is_invited = other.rpartition("/")[0] == module or target in layers[module]
    if not is_invited and header.exists() and PRIVATE.search(header.read_text()):
        return f"{target} is private to src/{other}"
    return None


def check_declarations(modules: dict[pathlib.Path, str], rows: list[str], report: Report) -> None:
    texts = {path: path.read_text() for path in modules}
    defined_in = {name: modules[path] for path, text in texts.items()
                  for prefix, name in DEFINITION.findall(text) if "static" not in prefix.split()}
    for path, text in texts.items():
        for declaration in DECLARATION.finditer(text):
            name = declaration.group(1) or declaration.group(2)
            if name in defined_in and rows.index(defined_in[name]) > rows.index(modules[path]):
                report(path, text.count("\n", 0, declaration.start()) + 1,
                       f"{modules[path]} may not declare {name}, which {defined_in[name]} defines above it")


def check(root: pathlib.Path, report: Report) -> list[pathlib.Path]:
    """Returns the files that were read."""
    layers = read_layers(root)
    paths = sorted(path for path in (root / "src").rglob("*") if path.suffix in (".c", ".cc", ".h"))
    modules = {}
    for path in paths:
        module = module_of(str(path.parent.relative_to(root / "src")), layers)
        if module not in layers:
            report(path, 1, f"module {module} is not in the layers block of docs/internals/ARCHITECTURE.md")
            continue
        modules[path] = module
        for number, line in enumerate(path.read_text().splitlines(), 1):
            include = INCLUDE.match(line)
            problem = objection(root, module, include.group(1), layers) if include else None
            if problem is not None:
                report(path, number, problem)
    check_declarations(modules, list(layers), report)
    return paths


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path, default=ROOT)
    parser.add_argument("--stamp", type=pathlib.Path, help="file to write when all is well")
    parser.add_argument("--depfile", type=pathlib.Path, help="file to write the names of the files read to")
    options = parser.parse_args()
    problems = []

    def report(path: pathlib.Path, line: int, text: str) -> None:
        problems.append(f"{path.relative_to(options.root)}:{line}: {text}")

    read = [options.root / "docs/internals/ARCHITECTURE.md", *check(options.root, report)]
    for problem in problems:
        print(problem)
    if options.stamp is not None and not problems:
        options.stamp.write_text("")
    if options.depfile is not None:
        options.depfile.write_text(f"{options.stamp}: {' '.join(str(path) for path in read)}\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
