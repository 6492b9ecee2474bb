#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Habits that a machine can check: layers, lengths, banned calls, registration, documents.

Run by ctest (label unit), by `./dev lint`, or alone: python3 tests/tidy/tidy_test.py
The second half plants a violation of each rule, so that no rule is silently dead.
"""

import collections
import os
import re
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.dont_write_bytecode = True

import layers  # noqa: E402
import manual  # noqa: E402
import record_rules  # noqa: E402
import removals  # noqa: E402
import rules  # noqa: E402
from source_tree import CODE, TOP, WEB, code_only, includes, list_files, read  # noqa: E402

FILES = list_files()
SELF = ("tests/tidy/",)  # names what it forbids
TEXT = CODE + WEB + (".proto", ".py", ".sh", ".md", ".cmake", ".txt", ".json", ".yml", ".yaml")


def is_text(path):
    return path.endswith(TEXT) or os.path.basename(path) in ("dev", "run", "Dockerfile")


def is_script(path):
    return path.endswith((".py", ".sh", ".cmake", "CMakeLists.txt")) or path in ("dev", ".ci/run")


def exists(path):
    return os.path.exists(os.path.join(TOP, path))


class TidyTest(unittest.TestCase):
    maxDiff = None

    def check(self, rule, files):
        found = [text for path in files for text in rule(path, read(path))]
        if found:
            self.fail("\n" + "\n".join(found))

    def code(self):
        return [f for f in FILES if f.endswith(CODE)]

    def test_system_records_are_in_the_table_of_kinds(self):
        table = read(record_rules.TABLE)
        sources = [f for f in self.code() if f.startswith(removals.PRODUCT) and not f.startswith("services/")]
        self.check(lambda path, text: record_rules.violations(path, text, table), sources)
        for planted in ('Records(client, "novel")', '".ballast/s3/novel"', 'client.Put(".ballast/start/a")'):
            self.assertTrue(record_rules.violations("a.cc", planted, table), planted)

    def test_includes_point_downward(self):
        self.check(lambda path, text: layers.violations(path, includes(text)), self.code())

    def test_first_line_is_spdx(self):
        self.check(rules.spdx, [
            f for f in FILES if f.endswith(CODE + WEB + (".proto",)) or
            (is_script(f) and not f.endswith("CMakeLists.txt"))
        ])

    def test_planted_bugs_still_apply(self):
        for path in FILES:
            if path.startswith("tests/sim/mutants/") and path.endswith(".patch"):
                with open(os.path.join(TOP, path), encoding="utf-8") as patch:
                    self.assertIn("\n@@ ", patch.read(), f"{path} changes nothing")
                tried = subprocess.run(["patch", "-p1", "--dry-run", "--force", "--silent", "-i", path],
                                       cwd=TOP, capture_output=True, text=True, check=False)
                self.assertEqual(tried.returncode, 0, path + "\n" + tried.stdout + tried.stderr)

    def test_files_are_short(self):
        self.check(rules.length, [f for f in FILES if f.endswith(CODE + WEB + (".proto",)) or is_script(f)])

    def test_text_is_clean(self):
        self.check(rules.layout, [f for f in FILES if is_text(f) and "/cases/" not in f])

    def test_headers_have_one_guard_and_no_using(self):
        self.check(rules.header, self.code())

    def test_no_banned_calls(self):
        self.check(rules.banned_calls, self.code())

    def test_removals_are_audited(self):
        self.check(lambda path, text: removals.unaudited(path, text, read(removals.AUDIT)), self.code())

    def test_python_does_not_wait_by_the_wall_clock(self):
        self.check(rules.wall_clock_in_python, [f for f in FILES if not f.startswith(SELF)])

    def test_test_names_are_claims(self):
        self.check(rules.test_names, [f for f in self.code() if f.startswith("tests/")])

    def test_nothing_unfinished(self):
        self.check(rules.unfinished, [f for f in FILES if is_text(f) and not f.startswith(SELF)])

    def test_advice_uses_current_commands(self):
        self.check(rules.older_commands, [f for f in FILES if is_text(f)])

    def test_no_foreign_places(self):
        self.check(rules.foreign_places, [f for f in FILES if is_text(f) and not f.startswith(SELF)])

    def test_protos_keep_their_rules(self):
        self.check(rules.proto, FILES)

    def test_core_libraries_link_nothing_impure(self):
        self.check(rules.pure_libraries, [f for f in FILES if f.endswith("CMakeLists.txt")])

    def test_tests_that_documents_name_exist(self):
        defined = set()
        for path in self.code():
            if path.startswith("tests/"):
                defined |= rules.defined_tests(read(path))
        self.check(lambda path, text: rules.named_tests(path, text, defined),
                   [f for f in FILES if f.endswith(".md")])

    def test_every_source_is_built(self):
        listings = {f: read(f) for f in FILES if f.endswith("CMakeLists.txt")}
        sources = [f for f in FILES if f.endswith((".cc", ".c"))]
        self.check(lambda path, _: rules.registered(path, listings), sources)

    def test_directories_are_small(self):
        counts = collections.Counter(os.path.dirname(f) for f in FILES if not f.startswith("docs/"))
        self.assertEqual({d: count for d, count in counts.items() if count > rules.FILES_MAX}, {})

    def test_links_lead_somewhere(self):
        self.check(lambda path, text: rules.links(path, text, exists, read),
                   [f for f in FILES if f.endswith(".md")])

    def test_the_manual_is_short(self):
        pages = [f for f in FILES if f.startswith("docs/") and f.endswith(".md")]
        self.assertLessEqual(sum(len(read(page).split()) for page in pages), manual.WORDS_MAX)
        self.assertLessEqual(len(read("README.md").split()), manual.README_WORDS_MAX)

    def test_task_pages_begin_with_commands(self):
        self.check(manual.begins_with_commands, [f for f in FILES if f.endswith(".md")])

    def test_manual_describes_only_the_current_version(self):
        self.check(manual.names_no_versions, [f for f in FILES if f.endswith(".md")])

    def test_documents_that_are_named_exist(self):
        self.check(lambda path, text: rules.mentioned_documents(path, text, exists),
                   [f for f in FILES if is_text(f) and not f.startswith(SELF)])


class PlantedViolationsTest(unittest.TestCase):
    """Each rule finds what it is for and leaves the neighbour alone."""

    def finds(self, rule, path, bad, good):
        self.assertTrue(rule(path, bad), f"missed: {bad!r}")
        self.assertEqual(rule(path, good), [], f"false alarm: {good!r}")

    def included(self, path, header, quoted=True):
        return layers.violations(path, [(1, header, quoted)])

    def test_layers(self):
        bad = [
            ("common/base/a.h", "common/types/ids.h", True),
            ("common/types/a.h", "common/env/clock.h", True),
            ("common/raft/state_machine.h", "common/env/executor.h", True),
            ("common/rpc/a.cc", "common/raft/storage/wal.h", True),
            ("services/master/maintenance/a.cc", "common/env/files/file_system.h", True),
            ("services/master/maintenance/a.cc", "common/base/log.h", True),
            ("services/master/maintenance/a.cc", "thread", False),
            ("services/master/maintenance/a.cc", "absl/synchronization/mutex.h", True),
            ("services/master/maintenance/a.cc", "protos/master_service.grpc.pb.h", True),
            ("services/master/fleet/a.cc", "services/master/maintenance/a.h", True),
            ("services/master/maintenance/a.cc", "services/master/leader/a.h", True),
            ("services/master/leader/a.cc", "services/master/server.h", True),
            ("services/master/server.cc", "services/chunkserver/core/a.h", True),
            ("services/master/server.cc", "client/public/client.h", True),
            ("programs/ballastd/a.cc", "gateway/embedded/a.h", True),
            ("services/master/server.cc", "tests/support/local_log.h", True),
            ("client/a.cc", "services/master/server.h", True),
            ("common/types/a.cc", "xxhash.h", False),
            ("common/raft/storage/wal.cc", "raft.h", False),
            ("gateway/protocol/request.cc", "thread", False),
            ("gateway/protocol/dispatcher.cc", "client/public/client.h", True),
            ("gateway/remote/a.cc", "gateway/embedded/a.h", True),
            ("importer/backup/a.cc", "programs/ballastd/store.h", True),
            ("client/public/a.h", "client/master/master_api.h", True),
            ("client/a.cc", "programs/ballast/command.h", True),
            ("catalog/buckets/a.cc", "s3/api/a.h", True),
            ("s3/auth/a.cc", "s3/api/a.h", True),
            ("s3/api/a.cc", "admin/a.h", True),
            ("drawer/a.cc", "vector", False),
        ]
        for path, header, quoted in bad:
            self.assertTrue(self.included(path, header, quoted), f"{path} includes {header}")
        good = [
            ("common/routing/a.cc", "common/types/ids.h", True),
            ("services/master/maintenance/a.cc", "common/raft/state_machine.h", True),
            ("services/master/maintenance/a.cc", "protos/internal/master_log.pb.h", True),
            ("services/master/leader/a.cc", "thread", False),
            ("services/master/main.cc", "services/master/fleet/a.h", True),
            ("programs/ballastd/a.cc", "services/master/server.h", True),
            ("client/a.cc", "common/rpc/channel_pool.h", True),
            ("gateway/embedded/a.cc", "gateway/remote/a.h", True),
            ("bench/a.cc", "services/master/server.h", True),
            ("tests/unit/a_test.cc", "client/public/client.h", True),
        ]
        for path, header, quoted in good:
            self.assertEqual(self.included(path, header, quoted), [])

    def test_single_file_rules(self):
        self.finds(rules.spdx, "a.cc", "int a;\n", f"// {rules.SPDX}\n")
        self.finds(rules.spdx, "a.py", "#!/x\nimport os\n", f"#!/x\n# {rules.SPDX}\n")
        self.finds(rules.length, "a.cc", "x\n" * 1001, "x\n" * 1000)
        self.finds(rules.layout, "a.cc", "int a; \n", "int a;\n")
        self.finds(rules.layout, "a.cc", "int a;", "int a;\n")
        self.finds(rules.header, "a.h", "int a;\n", "#pragma once\n")
        self.finds(rules.header, "a.h", "#pragma once\nusing namespace std;\n",
                   "#pragma once\n// using namespace std\n")
        self.finds(rules.test_names, "t.cc", "TEST(ATest, Under_score) {\n", "TEST(ATest, Claim) {\n")
        self.finds(rules.wall_clock_in_python, "a.py", "x = time.time()\n", "x = time.monotonic()\n")
        self.finds(rules.unfinished, "a.md", "TO" + "DO later\n", "all done\n")
        self.finds(rules.older_commands, "a.cc", '"run ballast "\n  "drain x"\n', '"run ballast disk drain x"\n')
        self.finds(rules.foreign_places, "a.md", "see /wo" + "rk/main\n", "see /srv/wo" + "rk/main\n")
        self.finds(rules.foreign_places, "a.sh", "http://de" + "b.debian.org/\n", "apt-get\n")

    def test_manual_rules(self):
        page, commands = "docs/operations/a.md", "```sh\nballast status\n```\n"
        for bad in ("# A\n", "word\n" * 61 + commands, "```json\n{}\n```\n"):
            self.finds(manual.begins_with_commands, page, bad, "# A\n\n" + commands)
        for bad in ("Version 1.0 did", "an endpoint of\n0.3.", "[feature\nlevel](a.md) 9", "Yes. 1.0 refuses"):
            self.finds(manual.names_no_versions, page, bad, "after 0.3 to 0.6 s, in 1.0 s, XML 1.0, of 1.05, | 1.0 |")
            self.assertEqual(manual.names_no_versions("docs/operations/upgrading.md", bad), [])

    def test_banned_calls(self):
        for bad in ("std::this_thread::sleep_for(x);", "absl::SleepFor(x);", "sleep(1);", "usleep(1);",
                    "auto t = std::chrono::system_clock::now();", "int r = rand();", "srand(1);",
                    "std::random_device d;", "std::cout << 1;", "printf(\"x\");", "assert(x);",
                    "auto t = absl::Now();", "mu_.AwaitWithTimeout(c, d);",
                    "done.WaitForNotificationWithTimeout(d);", "cv.WaitWithDeadline(&mu, t);",
                    "context.set_deadline(absl::ToChronoTime(t));", "gpr_now(GPR_CLOCK_REALTIME);",
                    "char* p = NULL;", "time(nullptr);", 'absl::StrContains(status.message(), "full");',
                    "TEST(ATest, DISABLED_Claim) {}"):
            self.assertTrue(rules.banned_calls("services/x/core/a.cc", bad + "\n"), bad)
        for good in ("// never sleep(1)", 'Log("sleep(1) rand() NULL");', "snprintf(a, b);",
                     "operand(x);", "clock.SteadyNow();", "x.sleep(1);", "static_assert(true);"):
            self.assertEqual(rules.banned_calls("services/x/core/a.cc", good + "\n"), [], good)
        self.assertEqual(rules.banned_calls("services/x/main.cc", "std::cerr << 1;\n"), [])

    def test_removals(self):
        for bad in ("fs_.Remove(p);", "disks.fs().Remove(p);", "RemoveTree(fs, p);", "file->Truncate(0);",
                    "::unlink(p);", "std::filesystem::remove(p, e);", "std::remove(p.c_str());", "fs.Rename(a, b);"):
            self.assertTrue(removals.unaudited("s3/a.cc", bad, "[b](../../s3/b.cc)"), bad)
            self.assertEqual(removals.unaudited("s3/a.cc", bad, "[a](../../s3/a.cc)"), [])
        for good in ("users.Remove(name);", "// fs.Remove(p)", "std::remove(a.begin(), a.end(), b);"):
            self.assertEqual(removals.unaudited("s3/a.cc", good, ""), [], good)

    def test_literals_and_comments_are_not_code(self):
        self.assertEqual(code_only('a("//x"); // b').rstrip(), 'a("   ");')
        self.assertEqual(code_only("f('\"', 1'000) /* \" */ g()").replace(" ", ""), 'f("",1\'000)g()')
        self.assertEqual(code_only('R"(a " b)" c').split(), ['"', '"', "c"])

    def test_proto_rules(self):
        head = "package ballast.v1;\n"
        self.finds(rules.proto, "a.proto", head + "  map<string, int> a = 1;\n",
                   head + "  repeated Pair a = 1;\n")
        self.finds(rules.proto, "a.proto", head + "\n  rpc A(B) returns (C);\n",
                   head + "  // Does A.\n  rpc A(B) returns (C);\n")
        self.finds(rules.proto, "a.proto", head + "enum E {\n  E_A = 0;\n",
                   head + "enum E {\n  E_UNSPECIFIED = 0;\n")
        for bad in ("", "  // It is gone.\n", "  // NOT_FOUND. Another is gone.\n  REASON_B = 2;\n"):
            self.finds(rules.proto, "errors.proto", head + bad + "  REASON_A = 1;\n",
                       head + "  // NOT_FOUND. It is\n  // gone.\n  REASON_A = 1;\n")
        self.finds(rules.proto, "a.proto", "package other;\n", head)

    def test_tree_rules(self):
        listings = {"a/CMakeLists.txt": "SOURCES b/c_test.cc", "CMakeLists.txt": ""}
        self.assertEqual(rules.registered("a/b/c_test.cc", listings), [])
        self.assertTrue(rules.registered("a/b/other_c_test.cc", listings))
        self.assertTrue(rules.registered("a/c_test.cc", listings))
        self.finds(rules.pure_libraries, "CMakeLists.txt",
                   "ballast_library(x_core SOURCES a.cc DEPS common_env)",
                   "ballast_library(x_core SOURCES a.cc DEPS common_types)")
        defined = rules.defined_tests("TEST_F(ATest, Claim) {\nTEST(BTest,\n     Other) {\n")
        self.assertEqual(rules.named_tests("a.md", "`ATest.Claim`, `BTest.Other`", defined), [])
        self.assertTrue(rules.named_tests("a.md", "`ATest.Gone`", defined))
        there = {"docs/a.md": "# A Heading, here\n", "docs/b.md": ""}
        link = lambda text: rules.links("docs/b.md", text, there.__contains__, there.__getitem__)
        self.assertEqual(link("[x](a.md) [y](a.md#a-heading-here) [z](https://x.org)"), [])
        self.assertTrue(link("[x](c.md)"))
        self.assertTrue(link("[x](a.md#nothing)"))
        self.assertTrue(rules.mentioned_documents("x.h", "// see docs/c.md\n", there.__contains__))
        self.assertEqual(rules.mentioned_documents("x.h", "// docs/a.md\n", there.__contains__), [])


if __name__ == "__main__":
    unittest.main()
