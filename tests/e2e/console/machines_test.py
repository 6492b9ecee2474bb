# SPDX-License-Identifier: Apache-2.0
"""A store grows and shrinks through the console alone, under S3 load."""

import machines_case
from cluster_case import full_only
from console_case import Page
from s3_load import ACCESS_KEY, SECRET_KEY


class MachinesTest(machines_case.MachinesCase):

    def page(self, name):
        page = Page(f"http://{self.machines[name].host}:9001", source="")
        self.assertEqual(page.log_in(ACCESS_KEY, SECRET_KEY).status, 200)
        return page

    def invite(self, inviter, name):
        token = self.page(inviter).result("Invite")["token"]
        self.machine(name).start("--join", token)

    def test_1_the_first_invitation_secures_the_store_and_adds_a_machine(self):
        self.assertIn("reachable from the network, without TLS", self.found("one").greeting())
        self.invite("one", "two")
        self.wait_for_voters(self.named(["one", "two"]))
        self.assertEqual(self.page("one").send("GET", "/metrics").status, 403)

    def test_2_a_joined_machine_administers_the_cluster(self):
        self.invite("two", "three")
        self.invite("two", "four")
        self.wait_for_voters(self.named(["one", "two", "three", "four"]))
        page = self.page("two")
        self.assertEqual(len(page.result("ListNodes")["nodes"]), 4)
        key = page.result("CreateKey", read_only=True)
        self.assertIn(key["id"], self.machines["one"].output("ballast", "key", "list"))
        for method in ("StartRebalance", "StopRebalance", "RepairAll"):
            page.result(method)
        self.assertIn("--valid must be", page.admin("Invite", valid="999h").json["message"])
        page.result("RemoveNode", node="four")
        self.wait_for_voters(self.named(["one", "two", "three"]))
        self.load.check()

    @full_only
    def test_3_an_open_page_shows_a_lost_majority_but_changes_nothing(self):
        page = self.page("one")
        self.load.release(*self.machines.values())
        self.kill(*self.named(["two", "three"]))
        self.wait_for("the status has no leader", lambda: page.admin("GetStatus").json.get("outage"))
        self.assertIn("CODE_NO_LEADER", [finding["code"] for finding in page.result("GetStatus")["findings"]])
        self.assertEqual(page.send("GET", "/api/session").json["role"], "admin")
        self.assertEqual(page.admin("CreateKey").status, 503)


if __name__ == "__main__":
    machines_case.main()
