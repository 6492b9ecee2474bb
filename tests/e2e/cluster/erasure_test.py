# SPDX-License-Identifier: Apache-2.0
"""Clusters of ballastd with default flags erasure-code their large objects, however they came about."""

import random
import subprocess
from pathlib import Path
from typing import Any

import machines_case
from cluster_case import full_only, scaled
from machines import Machine
from machines_case import FOUNDER, MachinesCase
from s3_load import BUCKET, SIZES_WITH_STRIPES, s3_client

MIB = 1 << 20
ONE_MACHINE = "survives the loss of any 1 machine; survives the loss of any "


class ErasureCase(MachinesCase):
    objects: dict[str, bytes]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.objects = {}
        cls.load.sizes = SIZES_WITH_STRIPES

    def write(self, machine: Machine, key: str, size: int = 4 * MIB) -> None:
        self.objects[key] = random.Random(key).randbytes(size)
        s3_client(machine).put_object(Bucket=BUCKET, Key=key, Body=self.objects[key])

    def assert_readable(self, machine: Machine) -> None:
        s3 = s3_client(machine)
        for key, data in self.objects.items():
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == data, key)

    def layouts(self, machine: Machine) -> set[str]:
        return {f"{chunk['data_fragments']}+{chunk['parity_fragments']}" if chunk["fragments"] else "replicas"
                for key in self.objects for chunk in machine.query("explain", f"{BUCKET}/{key}")["chunks"]}

    def settle(self, machine: Machine, layout: str, headline: str) -> Any:
        """Waits until all objects have the layout and nothing is degraded. Returns the status."""
        self.wait_for(f"new objects get {layout}", lambda: machine.query("protection")["rules"][0],
                      lambda rule: rule["layout"] == layout)
        self.wait_for(f"the objects have {layout}", lambda: self.layouts(machine), lambda seen: seen <= {layout})
        return self.wait_for(headline, lambda: machine.status(), lambda status: (
            status["redundancy"]["headline"], status["redundancy"]["degraded"]) == (headline, False))


class PeersTest(ErasureCase):
    HEADLINE = ONE_MACHINE + "2 disks"

    def launch(self, *machines: Machine) -> None:
        peers = ",".join(machine.address for machine in self.named("abc"))
        for machine in machines:
            machine.launch("--peers", peers, env={**FOUNDER, "BALLASTD_CLUSTER_SECRET": "secret-of-the-cluster"})
        for machine in machines:
            machine.wait_serving()

    def test_1_three_machines_with_two_disks_each_store_a_byte_in_one_and_a_half(self) -> None:
        members = [self.machine(name, disk_count=2) for name in "abc"]
        self.launch(*members)
        self.wait_for_voters(members)
        status = self.settle(members[0], "4+2", self.HEADLINE)
        self.assertNotIn("CODE_SPACE_SAVINGS", [finding["code"] for finding in status["findings"]])

        def stored() -> int:
            return sum(path.stat().st_size for machine in members for disk in machine.disks
                       for path in disk.glob("chunkserver/chunks/*/*"))
        before = stored()
        for machine in members:
            self.write(machine, f"through-{machine}", 8 * MIB)
        self.assertEqual(self.layouts(members[0]), {"4+2"})
        self.assertAlmostEqual((stored() - before) / (3 * 8 * MIB), 1.5, delta=0.05)
        for machine in members:
            files = [f"/proc/{process.pid}/task/{task.name}/comm" for process in machine.processes.values()
                     for task in Path(f"/proc/{process.pid}/task").iterdir()]
            threads = subprocess.run(["cat", *files], capture_output=True, text=True).stdout  # threads may end
            self.assertIn("bulk\n", threads, "the fragments did not arrive by the bulk transport")

    def test_1b_the_fragments_of_a_machine_stop_counting_as_soon_as_it_does_not_respond(self) -> None:
        a, b, c = self.named("abc")
        follower = c if a.leader() == b.name else b
        for victim in scaled((follower,), (b, c)):
            self.kill(victim)
            seen = self.wait_for("a status", lambda: a.status()["redundancy"], lambda seen: seen["known"])
            self.assertEqual(seen["disk_losses"], 0, seen["summary"])
            self.launch(victim)
            self.settle(a, "4+2", self.HEADLINE)

    def test_2_requests_continue_without_a_machine_and_their_objects_are_coded_when_it_returns(self) -> None:
        a, b, c = self.named("abc")
        self.load.add(a, b, c)
        self.kill(a)
        self.write(b, "while-down")
        self.assert_readable(c)
        self.load.advance()
        self.launch(a)
        self.settle(a, "4+2", self.HEADLINE)
        self.assert_readable(a)
        self.load.verify(a)

    def test_2b_a_removal_counts_the_objects_of_all_disks_and_keeps_a_needed_machine(self) -> None:
        a, b, c = self.named("abc")
        s3 = s3_client(a)
        s3.create_bucket(Bucket="cache")
        a.output("ballast", "protection", "cache", "--survive", "0")
        self.settle(a, "4+2", self.HEADLINE)
        keys = [str(number) for number in range(40)]
        for key in keys:
            s3.put_object(Bucket="cache", Key=key, Body=random.Random(key).randbytes(20_000))
        self.kill(c)
        self.wait_for("its disks are dead", lambda: a.status(), lambda status: status["redundancy"]["known"] and
                      sum(server.get("liveness") == "dead" for server in a.query("disk", "list")) == 2)
        lost = int(a.status()["redundancy"]["objects_unavailable"])
        self.assert_one_line(a.run("ballast", "machine", "remove", c.name), f"parts of {lost} objects")
        self.assert_one_line(a.run("ballast", "machine", "remove", b.name, "--force"), "is needed while")
        self.launch(c)
        s3.delete_objects(Bucket="cache", Delete={"Objects": [{"Key": key} for key in keys]})
        s3.delete_bucket(Bucket="cache")
        a.output("ballast", "free")
        self.settle(a, "4+2", self.HEADLINE)

    @full_only
    def test_3_the_setting_of_an_earlier_store_stays_and_status_advises_no_weaker_one(self) -> None:
        a = self.machines["a"]
        a.output("ballast", "protection", "--erasure", "auto")
        a.stop()
        self.launch(a)
        status = self.settle(a, "replicas", self.HEADLINE)
        self.assertNotIn("CODE_SPACE_SAVINGS", [finding["code"] for finding in status["findings"]])
        a.output("ballast", "protection", "--erasure", "compact")
        self.assertEqual(a.query("protection", "--survive", "2")["rules"][0]["erasure"], "compact")
        self.settle(a, "4+2", self.HEADLINE)

    @full_only
    def test_4_the_two_machines_that_remain_get_a_profile_that_survives_either(self) -> None:
        a, b, c = self.named("abc")
        a.output("ballast", "machine", "remove", c.name)
        self.wait_for_voters([a, b])
        self.settle(a, "2+2", "survives the loss of machine b, but not of machine a; survives the loss of any 1 disk")
        self.assert_readable(b)


@full_only
class InvitationTest(ErasureCase):

    def test_the_stripes_of_one_machine_come_to_survive_its_loss(self) -> None:
        a = self.machine("a", disk_count=6)
        a.start(env=FOUNDER)
        for number in range(4):
            self.write(a, f"early/{number}")
        self.assertEqual(self.layouts(a), {"4+2"})
        # Otherwise the two machines in between would convert them to 2+2, and nothing would have to move.
        a.output("ballast", "protection", "--erasure", "4+2")
        for name in "bc":
            self.machine(name, disk_count=2).start("--join", a.invite())
        self.wait_for_voters(self.named("abc"))
        a.output("ballast", "protection", "--erasure", "compact")
        self.settle(a, "4+2", ONE_MACHINE + "2 disks")
        self.kill(a)
        self.assert_readable(self.machines["b"])


@full_only
class SingleDisksTest(ErasureCase):

    def test_1_three_machines_with_one_disk_each_survive_what_their_metadata_does(self) -> None:
        a = self.found("a")
        self.write(a, "early")
        members = [a, self.join("b", a), self.join("c", a)]
        self.wait_for_voters(members)
        self.settle(a, "2+1", ONE_MACHINE + "1 disk")
        self.assertEqual(a.query("protection")["rules"][0]["survive"], 1)

    def test_2_requests_continue_without_a_machine(self) -> None:
        a, b, c = self.named("abc")
        self.kill(c)
        self.write(a, "while-down")
        self.assert_readable(b)
        c.start()
        self.settle(a, "2+1", ONE_MACHINE + "1 disk")

    def test_3_a_second_disk_in_each_machine_raises_the_parity(self) -> None:
        for machine in self.named("abc"):
            machine.output("ballast", "disk", "add", machine.add_disk(self.DISK_SIZE))
        a = self.machines["a"]
        self.settle(a, "4+2", ONE_MACHINE + "2 disks")
        self.assert_readable(a)
        self.load.verify(a)


if __name__ == "__main__":
    machines_case.main()
