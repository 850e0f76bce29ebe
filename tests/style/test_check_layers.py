"""tools/check_layers.py refuses the includes that it is there to refuse, and no others."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

CHECK = pathlib.Path(__file__).resolve().parents[2] / "tools/check_layers.py"
LAYERS = """```layers
base:
broker/controller: base
broker/api/: base broker/controller
broker: broker/controller broker/api
```
"""
PRIVATE_HEAD = "/* SPDX\n *\n * applier.h -- an example.\n *\n * Private: for this folder alone.\n */\n"


class CheckLayers(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)
        self.write("docs/internals/ARCHITECTURE.md", LAYERS)
        self.write("src/base/list.h", "")
        self.write("src/broker/controller/controller.h", '#include "base/list.h"\n')
        self.write("src/broker/controller/applier.h", PRIVATE_HEAD)
        self.write("src/broker/api/api_fetch.c", '#include "broker/controller/controller.h"\n')
        self.write("src/broker/broker.c", '#include "broker/controller/applier.h"\n')

    def write(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def check(self) -> tuple[int, str]:
        done = subprocess.run([sys.executable, CHECK, "--root", self.root], stdout=subprocess.PIPE, text=True,
                              check=False)
        return done.returncode, done.stdout

    def test_includes_that_go_down_pass(self) -> None:
        self.assertEqual(self.check(), (0, ""))

    def test_an_include_that_goes_up_fails(self) -> None:
        self.write("src/broker/controller/controller.h", '\n#include "broker/api/request_table.h"\n')
        status, output = self.check()
        self.assertEqual(status, 1)
        self.assertIn("src/broker/controller/controller.h:2: broker/controller may not include", output)

    def test_a_handler_cannot_include_a_private_header_of_the_controller(self) -> None:
        self.write("src/broker/api/api_fetch.c", '#include "broker/controller/applier.h"\n')
        status, output = self.check()
        self.assertEqual(status, 1)
        self.assertIn("applier.h is private to src/broker/controller", output)

    def test_a_subfolder_has_the_row_of_its_module(self) -> None:
        self.write("src/broker/api/group/api_heartbeat.c", '#include "broker/api/txn/txn_request.h"\n#include "base/list.h"\n')
        self.assertEqual(self.check(), (0, ""))
        self.write("src/broker/api/group/api_heartbeat.c", '#include "broker/broker.h"\n')
        self.write("src/base/list.h", '#include "broker/api/group/group_request.h"\n')
        self.assertEqual(self.check()[1].count("may not include"), 2)

    def test_a_declaration_of_what_a_higher_module_defines_fails(self) -> None:
        self.write("src/broker/api/api_fetch.c", "const struct kind fetch_kind = {0};\n\n"
                   "struct part *fetch_part(int index,\n    int count)\n{\n}\n\nstatic void walk(void)\n{\n}\n")
        declarations = "extern const struct kind fetch_kind;\nstruct part *fetch_part(int index,\n    int count);\n"
        self.write("src/broker/api/api_fetch.h", declarations)
        self.write("src/base/list.h", "void walk(void);\n")
        self.assertEqual(self.check(), (0, ""))
        self.write("src/base/list.h", declarations)
        status, output = self.check()
        self.assertEqual(status, 1)
        self.assertIn("src/base/list.h:1: base may not declare fetch_kind, which broker/api defines", output)
        self.assertIn("src/base/list.h:2: base may not declare fetch_part", output)

    def test_a_folder_without_a_layer_fails(self) -> None:
        self.write("src/broker/quota/quota.h", "")
        status, output = self.check()
        self.assertEqual(status, 1)
        self.assertIn("module broker/quota is not in the layers block", output)


if __name__ == "__main__":
    unittest.main()
