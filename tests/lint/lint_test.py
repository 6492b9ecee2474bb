# SPDX-License-Identifier: Apache-2.0
"""Each linter finds a planted mistake. Not run by ctest, because linting builds in build/release."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from file_selection import new_files
from lint import TOP
from tool_versions import obstacle

CLEAN_HEADER = "#pragma once\n\ninline bool Same(int a, int b) { return a == b; }\n"
BAD_HEADER = CLEAN_HEADER.replace("a == b", "a == a")
CXX_FINDINGS = {
    "clang-format": ["clang-format-violations"],
    "clang-tidy": ["misc-redundant-expression", "bugprone-use-after-move", "clang-analyzer-core.NullDereference"],
}


class LintTest(unittest.TestCase):

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="lint test ", dir=TOP / "build")))

    def write(self, name, text):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def lint(self, *files, finds=(), **environment):
        done = subprocess.run([sys.executable, "-B", TOP / "tests/lint/lint.py", *files], capture_output=True,
                              text=True, env={**os.environ, "BALLAST_SKIPPED": "", **environment})
        self.assertEqual(done.returncode, 1 if finds else 0, done.stdout + done.stderr)
        for finding in finds:
            self.assertIn(finding, done.stdout)

    def test_an_export_selects_new_sources_and_scripts(self):
        for name in ("dev", "common/raft/storage/wal.cc", "common/raft/new.cc", "tests/new.py", "postinst",
                     "build/gen.cc"):
            self.write(name, "#!/bin/sh\n")
        self.write("README.md", "text\n")
        self.assertEqual(new_files(self.directory), ["common/raft/new.cc", "postinst", "tests/new.py"])

    def test_each_linter_reports_its_finding(self):
        self.lint(self.write("script", "#!/bin/sh\nls $1\n"),
                  self.write("module.py", "def untyped(a):\n    return a  # " + "long " * 30 + "line\n"),
                  self.write("alone.h", BAD_HEADER),
                  self.write("source.cc", "#include <string>\n"
                             "int  Moved(std::string a) { auto b = std::move(a); return a.size(); }\n"
                             "int Null() { int* p = nullptr; return *p; }\n"),
                  finds=["SC2086", "E501", "no-untyped-def",
                         *(finding for linter, findings in CXX_FINDINGS.items() if not obstacle(linter)
                           for finding in findings)])

    def test_another_clang_format_is_reported_as_skipped_and_another_clang_tidy_is_not_used(self):
        for linter in CXX_FINDINGS:
            self.write(f"bin/{linter}", "#!/bin/sh\necho version 3.0\n").chmod(0o755)
        summary = self.write("skipped.txt", "")
        self.lint(self.write("alone.h", BAD_HEADER), finds=["misc-redundant-expression"], BALLAST_SKIPPED=str(summary),
                  PATH=f"{self.directory / 'bin'}:{os.environ['PATH']}")
        self.assertEqual([line.split(":")[0] for line in summary.read_text().splitlines()], ["clang-format"])

    def test_exempt_modules_can_be_called(self):
        self.lint(self.write("module.py", "import local_cluster\n\nlocal_cluster.free_ports(1)\n"))

    def test_a_changed_header_is_checked_again_if_it_is_selected(self):
        header = self.write("header.h", CLEAN_HEADER)
        source = self.write("source.cc", '#include "header.h"\n')
        self.lint(source, header)
        header.write_text(BAD_HEADER)
        self.lint(source)
        self.lint(source, header, finds=["misc-redundant-expression"])


if __name__ == "__main__":
    unittest.main()
