# SPDX-License-Identifier: Apache-2.0
"""Views, snapshots and undelete on three joined machines, whose leader is killed in between."""

import json

import machines_case
from cluster_case import full_only
from machines_case import FOUNDER, MachinesCase
from s3_errors import error_code
from s3_load import s3_client
from views_case import CHUNKED, moment, view_at

CONTENTS = {f"{number % 3}/{number}": CHUNKED[:100 + 70_000 * (number % 3)] + bytes([number]) for number in range(9)}


@full_only
class MachinesTest(MachinesCase):

    def contents(self, s3, bucket):
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, MaxKeys=4)
        return {one["Key"]: s3.get_object(Bucket=bucket, Key=one["Key"])["Body"].read()
                for page in pages for one in page.get("Contents", [])}

    def kill_leader(self):
        """Returns it, and another machine."""
        machines = list(self.machines.values())
        self.wait_for_voters(machines)
        self.wait_for_redundancy(machines[0])
        leader = self.machines[self.wait_for("the masters have a leader", machines[0].leader)]
        leader.kill()
        return leader, next(machine for machine in machines if machine is not leader)

    def test_the_past_survives_the_loss_of_the_leader(self):
        first = self.machine("a")
        first.start(env=FOUNDER)
        for name in "b", "c":
            self.machine(name).start("--join", first.invite())
        self.wait_for_voters(list(self.machines.values()))
        s3 = s3_client(first)
        for bucket in "versioned", "plain", "removed":
            s3.create_bucket(Bucket=bucket)
            first.output("ballast", "bucket", "undo", bucket, "1d")
        s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
        versions = {}
        for key, data in CONTENTS.items():
            versions[key] = s3.put_object(Bucket="versioned", Key=key, Body=data)["VersionId"]
            for bucket in "plain", "removed":
                s3.put_object(Bucket=bucket, Key=key, Body=data)
        views = [view_at("versioned", moment()), "versioned--snap-good"]
        first.output("ballast", "snapshot", "create", "versioned", "good")
        for key in CONTENTS:
            s3.put_object(Bucket="versioned", Key=f"{key}/later")
            for bucket in "versioned", "plain", "removed":
                s3.delete_object(Bucket=bucket, Key=key)
        s3.delete_bucket(Bucket="removed")
        held = first.query("snapshot", "list")

        lost, survivor = self.kill_leader()
        s3 = s3_client(survivor)
        for view in views:
            self.assertTrue(self.contents(s3, view) == CONTENTS, view)
        for key, version in versions.items():
            self.assertEqual(error_code(s3.delete_object, Bucket="versioned", Key=key, VersionId=version),
                             "AccessDenied")
        self.assertEqual(survivor.query("snapshot", "list"), held)
        self.assertIn("3 restored", survivor.output("ballast", "undelete", "plain/1/"))
        self.assertIn("3 restored", survivor.output("ballast", "undelete", "removed/2/"))
        later = self.contents(s3, "versioned")
        survivor.output("ballast", "snapshot", "create", "versioned", "later")

        lost.start()
        _, survivor = self.kill_leader()
        survivor = lost if lost.processes["ballastd"].poll() is None else survivor
        s3 = s3_client(survivor)
        for bucket in "plain", "removed":
            totals = json.loads(survivor.output("ballast", "--json", "undelete", bucket).splitlines()[-1])
            self.assertEqual((totals["restored"], totals["failed"]), (6, 0))
        survivor.output("ballast", "rewind", "versioned", "--snapshot", "good")
        for bucket in "versioned", "plain", "removed", *views:
            self.assertTrue(self.contents(s3, bucket) == CONTENTS, bucket)
        self.assertEqual(self.contents(s3, "versioned--snap-later"), later)
        self.assertEqual([one["count"] for one in survivor.status()["snapshots"]], [2])


if __name__ == "__main__":
    machines_case.main()
