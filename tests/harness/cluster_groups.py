# SPDX-License-Identifier: Apache-2.0
"""Forms the master groups of a local cluster, migrates its shards, and tells which group has a key."""

import contextlib
import json

import xxhash

from cluster_case import CALL_SECONDS, poll_until


class ClusterGroups:
    """`case` is a running test of a ClusterCase with one master in each group."""

    def __init__(self, case, *groups):
        """Makes these groups, and no others, share the shards."""
        self.case, self.cluster = case, case.cluster
        before = {group["group_id"] for group in json.loads(self._run("group", "list", "--json"))["groups"]}
        for group in sorted(set(groups) - before):
            self._run("group", "join", group, self.address(group))
        for group in before - set(groups):
            self._run("group", "leave", group)

    def _run(self, *arguments):
        return self.cluster.ballast(*arguments, timeout=CALL_SECONDS).stdout

    @staticmethod
    def master(group):
        return "master1" if group == 1 else f"master{group}.1"

    def address(self, group):
        """Of its master, which is started if it is new."""
        if self.master(group) not in self.cluster.processes:
            self.cluster.add_group(group)
        return self.cluster.address(self.master(group))

    def owners(self):
        """The group of each shard, once none is migrating."""
        shards = []

        def settled():
            shards[:] = json.loads(self._run("shards", "--json"))["shards"]
            return not any("from_group" in shard for shard in shards)
        poll_until(settled, 30, "the shards have migrated")
        return [shard["group_id"] for shard in shards]

    def assert_spread(self, bucket, keys):
        """Each of the groups 1 and 2 has some of the keys."""
        owners = self.owners()
        shards = {xxhash.xxh64_intdigest(f"{bucket}/{key}".encode()) % len(owners) for key in keys}
        self.case.assertEqual({owners[shard] for shard in shards}, {1, 2}, f"the groups of the keys in {bucket}")

    @contextlib.contextmanager
    def migrating(self, wanted=None):
        """Runs the block while the shards migrate to `wanted`. By default the groups 1 and 2 exchange theirs."""
        before = self.owners()
        wanted = wanted or [3 - group for group in before]
        for shard, group in enumerate(wanted):
            if group != before[shard]:
                self._run("shard", "move", shard, group, "--no-wait")
        yield
        self.case.assertEqual(self.owners(), wanted)

    def migrate(self, wanted=None):
        with self.migrating(wanted):
            pass
