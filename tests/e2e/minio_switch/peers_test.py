# SPDX-License-Identifier: Apache-2.0
"""The root key and the provisioning file on the nodes of a cluster, whose settings change one after another."""

import boto3
from botocore.config import Config

import machines_case
from s3_errors import error_code
from switch_case import root_variables

OLD, NEW = ("old-root", "old-password"), ("new-root", "new-password")
APPLICATION = ("application", "application-secret")


class PeersTest(machines_case.MachinesCase):

    def launch(self, pair, *machines):
        peers = ",".join(machine.address for machine in self.named("abc"))
        for machine in machines:
            machine.launch("--peers", peers, "--provision", self.scratch / "store.yaml",
                           env={**root_variables(pair), "BALLASTD_CLUSTER_SECRET": "secret-of-the-cluster"})
        for machine in machines:
            machine.wait_serving()

    def restart(self, machine, pair):
        machine.stop()
        self.launch(pair, machine)
        settings = {"endpoint_url": machine.url, "region_name": "us-east-1", "config": Config(proxies={})}
        clients = {pair: boto3.client("s3", aws_access_key_id=pair[0], aws_secret_access_key=pair[1], **settings)
                   for pair in (OLD, NEW, APPLICATION)}
        return [pair for pair, s3 in clients.items() if error_code(s3.list_objects_v2, Bucket="files") == "ok"]

    def test_a_node_with_the_previous_pair_does_not_undo_the_change(self):
        (self.scratch / "store.yaml").write_text(
            f"buckets:\n  - name: files\nusers:\n  - name: {APPLICATION[0]}\n    secret: {APPLICATION[1]}\n"
            "    policies: [readwrite]\n")
        a, b, c = members = [self.machine(name) for name in "abc"]
        self.launch(OLD, *members)
        self.wait_for_voters(members)
        self.assertEqual(self.restart(b, NEW), [NEW, APPLICATION])
        self.assertEqual(self.restart(a, OLD), [NEW, APPLICATION])
        self.assertIn("another machine has set a different root user", a.greeting())
        self.assertEqual(self.restart(c, NEW), [NEW, APPLICATION])
        self.assertEqual(self.restart(c, OLD), [OLD, APPLICATION])


if __name__ == "__main__":
    machines_case.main()
