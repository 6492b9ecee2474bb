# SPDX-License-Identifier: Apache-2.0
"""The routes of remote targets, and the real `mc replicate`. The store is its own destination, with other buckets."""

import json
import re
import unittest

from cluster_case import CALL_SECONDS
from conda_tools import find, needs
from minio_admin_case import ROOT, AdminCase, Store
from polling import poll_until

VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


class RemoteTargetsTest(AdminCase):

    @classmethod
    def setUpClass(cls):
        cls.store = Store(cls).start_ballast()
        cls.root = cls.store.root
        cls.address = cls.store.url.removeprefix("http://")

    def create(self, bucket):
        self.root.send("PUT", f"/{bucket}")
        self.assertEqual(self.root.send("PUT", f"/{bucket}?versioning=", VERSIONING).status, 200)

    def set_target(self, client=None, query=None, **fields):
        return (client or self.root).call("PUT", "set-remote-target", bucket="routes", **(query or {}), encrypted={
            "endpoint": self.address, "credentials": {"accessKey": ROOT[0], "secretKey": ROOT[1]},
            "targetbucket": "routes-copy", "type": "replication", **fields})

    def destinations(self):
        return json.loads(self.store.call("ballast", "--json", "destination", "list"))["destinations"]

    def test_a_target_is_tested_listed_without_its_secret_and_removed_with_its_destination(self):
        self.create("routes")
        before = self.destinations()
        for fields in ({"replicationSync": True}, {"targetbucket": "routes"}, {"type": "ilm"}, {"credentials": 7},
                       {"credentials": {"accessKey": ROOT[0], "secretKey": "wrong"}}, {"endpoint": "a/b"}):
            self.assert_refused(400, self.set_target, **fields)
        self.assertEqual(self.destinations(), before)
        arn = self.set_target()
        self.assertEqual(self.set_target(), arn)
        self.set_target(query={"update": "true", "bandwidth": "true"}, arn=arn, bandwidthlimit=1000)
        [listed] = self.root.call("GET", "list-remote-targets", bucket="routes")
        self.assertEqual([listed[name] for name in ("arn", "endpoint", "credentials", "bandwidthlimit")],
                         [arn, self.address, {"accessKey": ROOT[0]}, 1000])

        user = self.root.add_user("ordinary", "readwrite")
        self.assert_refused(403, self.set_target, user)
        self.assert_refused(403, user.call, "GET", "list-remote-targets", bucket="routes")
        self.assert_refused(403, user.call, "DELETE", "remove-remote-target", bucket="routes", arn=arn)
        rule = (f"<ReplicationConfiguration><Rule><Status>Disabled</Status><Destination><Bucket>{arn}</Bucket>"
                "</Destination></Rule></ReplicationConfiguration>")
        self.assertEqual(user.send("PUT", "/routes?replication=", rule.encode()).status, 200)
        user.send("PUT", "/routes/key", b"data")
        metrics = json.loads(user.send("GET", "/routes?replication-metrics=2").body)
        self.assertEqual(metrics["currStats"]["queued"]["curr"], {"count": 1, "bytes": 4})

        remove = ("DELETE", "remove-remote-target")
        self.assertEqual(self.refusal(self.root.call, *remove, bucket="routes", arn=arn).code,
                         "XMinioAdminRemoteRemoveDisallowed")
        user.send("DELETE", "/routes?replication=")
        self.root.call(*remove, bucket="routes", arn=arn)
        self.assert_refused(404, self.root.call, *remove, bucket="routes", arn=arn)
        self.assertEqual(self.destinations(), before)
        self.assertNotIn(ROOT[1], self.store.log.read_text())

    @needs("mc")
    def test_mc_replicate(self):
        url = f"http://{ROOT[0]}:{ROOT[1]}@{self.address}"

        def mc(verb, *words, status=0):
            return self.store.call(find("mc"), "replicate", verb, "m/photos", *words, status=status, MC_HOST_m=url)

        def listed():
            rules = [json.loads(line)["rule"] for line in mc("ls", "--json").splitlines()]
            return {rule["ID"]: rule["Status"] for rule in rules}

        self.create("photos")
        self.root.send("PUT", "/photos/a/old", b"data")
        mc("add", "--remote-bucket", f"{url}/photos-copy", "--id", "all", "--priority", "1")
        mc("add", "--remote-bucket", f"{url}/photos-tags", "--id", "tags", "--priority", "2", "--tags", "k=v&l=w")
        self.assertIn("asynchronous", mc("add", "--remote-bucket", f"{url}/third", "--priority", "3", "--sync",
                                         status=1))
        self.assertIn("permanent deletions are not sent", self.store.call("ballast", "replicate", "status", "photos"))
        self.store.call("ballast", "replicate", "wait", "photos")
        self.assertEqual([self.root.send("GET", f"/photos-{name}/a/old").status for name in ("copy", "tags")],
                         [200, 404])
        self.assertIn(f"{self.address}/photos-copy", mc("ls"))

        mc("update", "--id", "all", "--state", "disable")
        mc("update", "--id", "all", "--remote-bucket", f"{url}/photos-copy", "--bandwidth", "8M")
        self.assertIn(8_000_000, [one["bandwidth_bytes_per_second"] for one in self.destinations()])
        self.assertEqual(listed(), {"all": "Disabled", "tags": "Enabled"})
        self.root.send("PUT", "/photos/a/new", b"data")
        poll_until(lambda: re.search("Queued:.* 1 objects", mc("status")), CALL_SECONDS, "the paused key is queued")

        (self.store.scratch / "rules.json").write_text(mc("export"))
        mc("rm", "--all", "--force")
        mc("ls", status=1)
        self.store.call("sh", "-c", f"{find('mc')} replicate import m/photos < rules.json", MC_HOST_m=url)
        self.assertEqual(listed(), {"all": "Disabled", "tags": "Enabled"})
        count = len(self.destinations())
        mc("rm", "--id", "tags")
        self.assertEqual((listed(), len(self.destinations())), ({"all": "Disabled"}, count - 1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
