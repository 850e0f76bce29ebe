# SPDX-License-Identifier: Apache-2.0
"""Turns message schemas into C.

    python3 tools/wire_generator SCHEMA... --output FOLDER         <name>.h and <name>.c
    python3 tools/wire_generator --types SCHEMA... --output FILE    a header with all request types
    python3 tools/wire_generator --api SCHEMA... --output FOLDER    api.h and api.c, with the request table
    python3 tools/wire_generator --samples SCHEMA... --output FILE  what tests need to fill and compare
"""

import argparse
import sys
from pathlib import Path

from emit_api import emit_api_header, emit_api_source
from emit_header import emit_header
from emit_source import emit_source
from emit_types import emit_types
from schema import SchemaError, load


def write_if_changed(path: Path, text: str) -> None:
    """An unchanged file keeps its time, so Ninja compiles only what a schema has changed."""
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("schemas", nargs="+")
    parser.add_argument("--output", required=True)
    parser.add_argument("--types", action="store_true")
    parser.add_argument("--api", action="store_true")
    parser.add_argument("--samples", action="store_true")
    arguments = parser.parse_args()
    try:
        messages = [(load(path), Path(path).name) for path in arguments.schemas]
        if arguments.types:
            write_if_changed(Path(arguments.output), emit_types(messages))
            return 0
        if arguments.api:
            write_if_changed(Path(arguments.output) / "api.h", emit_api_header(messages))
            write_if_changed(Path(arguments.output) / "api.c", emit_api_source(messages))
            return 0
        if arguments.samples:
            from emit_samples import emit_samples
            write_if_changed(Path(arguments.output), emit_samples(messages))
            return 0
        for message, file in messages:
            folder = Path(arguments.output)
            write_if_changed(folder / f"{message.c_name}.h", emit_header(message, file))
            write_if_changed(folder / f"{message.c_name}.c", emit_source(message, file))
    except (SchemaError, ValueError, OSError) as error:
        print(f"wire_generator: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
