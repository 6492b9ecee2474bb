# SPDX-License-Identifier: Apache-2.0
"""mc and the Python package minio do the same with a real MinIO and with Ballast."""

import json
import subprocess
import unittest
import zipfile
from pathlib import Path

from cluster_case import CALL_SECONDS, TOP
from conda_tools import find, needs
from minio_admin_case import ROOT, AdminCase, Client, Store, allow, policy

HERE = Path(__file__).parent
PYTHON = TOP / "build/deps/minio_python/bin/python"
# Times, wording, and details that one of the stores leaves out.
IGNORED = {"updatedAt", "timestamp", "CreateDate", "UpdateDate", "message", "Message", "RequestID", "HostID", "Region",
           "BucketName", "Key", "expiration", "size"}

QUERIES = """
admin user list m
admin user info m auditor
admin user info m absent
admin group list m
admin group info m readers
admin group info m paused
admin group info m absent
admin policy info m app
admin policy info m absent
admin policy entities m
admin policy entities m --user auditor --user app --group readers --policy app
admin user svcacct list m app
admin user svcacct info m app-reader
admin user svcacct info m app-off
admin accesskey list m app
admin accesskey list m --self
admin accesskey list m --all
admin accesskey list app
admin user list app
""".strip().splitlines()

CHANGES = """
quota info m/app
quota clear m/app
quota info m/app
quota info m/absent
admin policy list m
admin policy attach m writeonly --user app
admin policy attach m absent --user app
admin policy attach m app --user absent
admin policy attach m app --group absent
admin policy remove m app
admin policy remove m absent
admin user remove m absent
admin user enable m absent
admin group enable m absent
admin group add m readers absent
admin group remove m readers
admin group remove m absent
admin user svcacct add m absent
admin user svcacct edit m app-reader --policy app.json --name renamed
admin user svcacct enable m app-off
admin accesskey create app --access-key own-key --secret-key own-key-secret
admin accesskey remove app own-key
admin accesskey remove m app-day
admin accesskey remove m app-day
admin user enable m former
admin group remove m readers former
admin policy detach m diagnostics --group readers
admin user remove m former
""".strip().splitlines()


def comparable(value):
    """Without what is ignored or empty, and in one order."""
    if isinstance(value, str) and value.startswith("{"):
        return comparable(json.loads(value))
    if isinstance(value, str):
        return ",".join(sorted(value.split(",")))
    if isinstance(value, list):
        return sorted((comparable(one) for one in value), key=lambda one: json.dumps(one, sort_keys=True))
    if not isinstance(value, dict):
        return value
    ignored = set(IGNORED)
    # MinIO repeats the policies of a key's parent, and hides those of a disabled group.
    if value.get("impliedPolicy") or value.get("status") == "disabled":
        ignored.add("policy")
    return {name: comparable(one) for name, one in value.items() if one and name not in ignored}


class Side:
    """A store with mc. The alias "m" is its root user, and "app" a user of the init script."""

    def __init__(self, store):
        self.store = store
        store.environment.update(
            PATH=f"{Path(find('mc')).parent}:{store.environment['PATH']}",
            MC_HOST_m=store.url.replace("//", "//{}:{}@".format(*ROOT)),
            MC_HOST_app=store.url.replace("//", "//app:app-secret@"))

    def initialize(self):
        self.store.call("sh", HERE / "init_script.sh")
        return self

    def mc(self, line):
        done = subprocess.run([find("mc"), "--json", *line.split()], cwd=self.store.scratch, env=self.store.environment,
                              capture_output=True, text=True, timeout=CALL_SECONDS, check=False)
        results = [json.loads(one) for one in done.stdout.splitlines()]
        for result in results:
            for name in ("svcaccs", "stsKeys"):
                result[name] = [one["accessKey"] for one in result.get(name) or []]
        return done.returncode, comparable(results)

    def export(self):
        self.store.call("mc", "admin", "cluster", "iam", "export", "m", "--output", "iam.zip")
        return self.store.scratch / "iam.zip"

    def python(self):
        output = self.store.call(PYTHON, HERE / "python_client.py", self.store.url.removeprefix("http://"), *ROOT)
        return [json.loads(line) for line in output.splitlines()]


@needs("minio")
class ClientsTest(AdminCase):

    def setUp(self):
        self.addCleanup(self.doClassCleanups)
        self.minio = Side(Store(type(self)).start_minio())
        self.ballast = Side(Store(type(self)).start_ballast())

    def assert_same(self, lines):
        for line in lines:
            with self.subTest(line):
                self.assertEqual(self.ballast.mc(line), self.minio.mc(line))

    def test_scripts_have_the_same_results_and_run_twice(self):
        self.minio.initialize()
        self.ballast.initialize().initialize()
        self.assert_same(QUERIES + CHANGES + QUERIES)
        shown = self.ballast.store.call("mc", "admin", "info", "m")
        self.assertRegex(shown, r"(?s)Drives: 1/1 OK.*1 Bucket, 1 Object.*1 drive online, 0 drives offline")
        self.assertIn("reader", self.ballast.store.call("mc", "admin", "accesskey", "info", "m", "app-reader"))
        self.assertIn("app-off", self.ballast.store.call("mc", "admin", "accesskey", "info", "m", "app-off"))

    @unittest.skipUnless(PYTHON.exists(), "needs the Python package minio, which ./dev test installs")
    def test_the_python_package_has_the_same_results(self):
        for side in (self.minio, self.ballast):
            side.store.root.send("PUT", "/app")
        for ours, theirs in zip(self.ballast.python(), self.minio.python(), strict=True):
            with self.subTest(ours["call"]):
                if ours["call"] == "policy_list":
                    self.assertEqual(set(ours["result"]), set(theirs["result"]))
                else:
                    self.assertEqual(comparable(ours), comparable(theirs))

    def test_imports_the_archive_of_minio(self):
        exported = self.minio.initialize().export()
        self.assertIn("app-reader", self.ballast.store.call("mc", "admin", "cluster", "iam", "import", "m", exported))
        self.assert_same(QUERIES)
        again = self.ballast.store.root.request("PUT", "import-iam-v2", self.minio.export().read_bytes())
        self.assertEqual(json.loads(again.body), {"added": {}, "skipped": {}})

    def test_minio_gives_no_more_rights_from_an_export_and_ballast_restores_all(self):
        source = self.ballast.initialize().store
        source.call("mc", "admin", "policy", "attach", "m", "readwrite", "--group", "paused")
        source.root.add_user("star", policy(allow("*") | {"Action": "*"}))
        source.root.add_user("negated", policy({"Effect": "Allow", "NotAction": "s3:PutObject", "Resource": "*"}))
        source.call("ballast", "user", "create", "native")
        keys = [json.loads(source.call("ballast", "--json", "key", "create", *flags))
                for flags in (["--read-only"], ["--bucket", "other"], ["--user", "native"])]
        secrets = {one["id"]: one["secret"] for one in keys} | {
            name: f"{name}-secret"
            for name in ("app", "former", "intern", "app-reader", "app-day", "app-off", "of-root", "star", "negated")}
        exported = self.ballast.export()
        with zipfile.ZipFile(exported) as archive:
            omitted = {line.split(":")[0].split()[1] for line in archive.read("omitted.txt").decode().splitlines()}
        self.assertEqual(omitted, {"paused", "intern", "app-off", "negated-0", "negated", "native",
                                   *(one["id"] for one in keys)})

        def rights(store):
            for bucket in ("/app", "/shared"):
                store.root.send("PUT", bucket)
                store.root.send("PUT", f"{bucket}/file", b"x")
            clients = [Client(store.url, *pair) for pair in secrets.items()]
            requests = [(method, f"/{bucket}/file") for method in ("GET", "PUT") for bucket in ("app", "shared")]
            found = {(one.key, *sent) for one in clients for sent in requests if one.send(*sent).status == 200}
            return found | {(one.key, "groups") for one in clients if one.request("GET", "groups").status == 200}

        restored = Side(Store(type(self)).start_ballast())
        for side in (self.minio, restored):
            side.store.call("mc", "admin", "cluster", "iam", "import", "m", exported)
        original = rights(source)
        self.assertEqual(rights(self.minio.store), {right for right in original if right[0] not in omitted})
        self.assertEqual(rights(restored.store), original)
        for line in QUERIES:
            self.assertEqual(restored.mc(line), self.ballast.mc(line), line)


if __name__ == "__main__":
    unittest.main()
