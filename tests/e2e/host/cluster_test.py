# SPDX-License-Identifier: Apache-2.0
"""Three machines that are firewalled, die, wait for each other and exchange their addresses."""

import json
import re

import firewall
import machines_case
from cluster_case import full_only
from console_case import Page, fetch
from machines_case import MachinesCase
from s3_load import ACCESS_KEY, SECRET_KEY
from store_case import http_status

BACKUPS = ("--backup-interval", "1s", "--backup-keep", "2")
FLAGS = (*BACKUPS, "--metrics-address", ":9740")
ABOUT_MACHINES = {"CODE_MACHINE_DOWN", "CODE_PORT_UNREACHABLE", "CODE_VOTER_DOWN"}


def check(machine, *flags):
    done = machine.run("ballast", "status", "--check", "--json", *flags)
    return {"passes": done.returncode == 0, **json.loads(done.stdout)}


def machine_findings(status):
    return [(finding["code"], finding["subject"]["name"], finding["subject"]["address"])
            for finding in status["findings"] if finding["code"] in ABOUT_MACHINES]


def backups(machine):
    return sorted(machine.disks[0].glob("metadata-backups/*.backup"))


class ClusterTest(MachinesCase):

    def test_1_each_voter_takes_and_rotates_backups(self):
        a = self.found("a", *FLAGS)
        machines = [a, self.join("b", a, *FLAGS), self.join("c", a, *FLAGS)]
        self.wait_for_voters(machines)
        self.load.finish()
        for machine in machines:
            self.wait_for(f"{machine} has rotated its backups", lambda: backups(machine),
                          lambda paths: len(paths) == 2 and paths[0].name != "ballast-000001.backup")

    @firewall.needs_firewall
    def test_2_a_port_that_a_firewall_closes_is_named(self):
        a, c = self.named("ac")
        with firewall.rejecting(c, "tcp dport 7402 tcp flags syn"):
            status = self.wait_for("the port is named", lambda: check(a), lambda status: machine_findings(status) == [
                ("CODE_PORT_UNREACHABLE", "c", f"{c.host}:7402")])
            self.assertFalse(status["passes"])
        self.wait_for_redundancy(a)

    def test_3_a_dead_leader_is_one_finding(self):
        dead = self.machines[self.wait_for("a leader", self.machines["a"].leader)]
        asked = next(machine for machine in self.machines.values() if machine is not dead)
        self.kill(dead)

        def observe():
            status = check(asked)
            self.assertFalse(status["passes"])
            self.assertNotIn("starting", status["redundancy"]["summary"])
            self.assertNotIn("CODE_PORT_UNREACHABLE", [code for code, _, _ in machine_findings(status)])
            return status
        self.wait_for("it is down", observe, lambda status: any(member.get("is_leader") for member in status["members"])
                      and machine_findings(status) == [("CODE_MACHINE_DOWN", dead.name, dead.address)])
        self.kill(next(machine for machine in self.machines.values() if machine not in (dead, asked)))
        down = sorted(("CODE_MACHINE_DOWN", machine.name, machine.address)
                      for machine in self.machines.values() if machine is not asked)
        self.wait_for("both are down", lambda: check(asked, "--timeout=10s"),
                      lambda status: sorted(machine_findings(status)) == down and
                      "CODE_NO_LEADER" in [finding["code"] for finding in status["findings"]])
        self.wait_for("it says so", asked.log, lambda log: "start them, or check the network" in log)

        def failed_jobs():
            metrics = fetch(f"http://{asked.host}:9740/metrics", source="").body.decode()
            return set(re.findall(r'ballast_job_failures_total{name="(\w+)"} [1-9]', metrics))
        self.wait_for("its jobs count failures", failed_jobs, {"disks", "health_metrics", "peers"}.issubset)

    def test_4_a_node_without_a_majority_says_so_and_can_be_stopped(self):
        a = self.machines["a"]
        self.kill(*self.machines.values())
        a.launch()
        self.wait_for("it waits", a.log, lambda log: "no majority of the voters responds" in log)
        self.assertEqual([http_status(a.url, f"/minio/health/{route}") for route in ("live", "ready")], [200, 503])
        page = fetch(f"http://{a.host}:9001/", source="")
        self.assertEqual((page.status, page.headers.get_content_type()), (503, "text/html"))
        self.assertRegex(page.body.decode(), f"no majority of the voters responds among .*{self.machines['b'].address}")
        self.assertIn("no majority", Page(f"http://{a.host}:9001", source="").log_in("a", "b").json["message"])
        a.stop()

    def move(self, hosts, with_peers):
        """Gives these hosts to the stopped machines, and starts all that get one."""
        machines = self.named(hosts)
        for machine in machines:
            machine.move_to(hosts[machine.name])
        peers = ",".join(machine.address for machine in machines)
        for machine in machines:
            machine.launch(*(("--peers", peers) if with_peers else ("--cluster-address", machine.address)))
        self.serve(*machines)
        return machines

    @full_only
    def test_5_all_machines_exchange_their_addresses(self):
        a, b, c = self.named("abc")
        machines = self.move({"a": b.host, "b": c.host, "c": a.host}, with_peers=True)
        self.assertEqual(Page(f"http://{b.host}:9001", source="").log_in(ACCESS_KEY, SECRET_KEY).status, 200)
        self.wait_for("the addresses are recorded", lambda: {name: node["address"] for name, node in a.nodes().items()},
                      lambda addresses: addresses == {machine.name: machine.address for machine in machines})
        self.wait_for_voters(machines)
        self.wait_for_redundancy(a)
        self.load.finish()

    @full_only
    def test_6_two_machines_exchange_their_addresses_while_the_third_is_off(self):
        a, b, c = self.named("abc")
        self.kill(a, b, c)
        self.move({"a": c.host, "b": b.host}, with_peers=False)
        self.wait_for("only c is missing", lambda: machine_findings(check(a)),
                      lambda findings: findings == [("CODE_MACHINE_DOWN", "c", c.address)])
        c.launch()
        self.serve(c)
        self.wait_for_redundancy(c)
        self.load.finish()
        self.load.verify(c)


if __name__ == "__main__":
    machines_case.main()
