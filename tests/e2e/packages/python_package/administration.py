# SPDX-License-Identifier: Apache-2.0
"""Administration with certificates and with an access key, and routing. Run by ../python_package_test.py."""

import json
import os
import time
import unittest

import ballast_store as ballast
from ballast_store import messages
from crc32c import crc32c


class Cases:

    def test_status(self):
        self.assertEqual(self.admin.get_status().security.mode, "enforced")
        self.assertEqual(sorted(node.name for node in self.admin.list_nodes().nodes), ["a", "b", "c"])
        self.assertIsInstance(self.admin.get_settings(), messages.Settings)
        self.assertEqual(self.admin.list_credentials().mode, self.client.admin.list_credentials().mode)

    def test_every_report_can_be_read(self):
        names = [name for name in dir(self.admin) if name.startswith(("get_", "list_", "check_", "plan_"))]
        arguments = {"get_bucket": {"bucket": "files"}, "get_named_policy": {"name": "readonly"},
                     "list_deleted_objects": {"target": "files"},
                     "get_bucket_setting": {"bucket": "files", "setting": "versioning"}}
        for name in set(names) - {"get_key", "get_policy", "get_pool", "get_user", "get_user_group"}:
            self.assertIsNotNone(getattr(self.admin, name)(**arguments.get(name, {})).DESCRIPTOR, name)

    def test_users_keys_and_policies(self):
        name = type(self).__name__
        self.admin.create_user(name=name)
        self.assertRaises(ballast.AlreadyExists, self.admin.create_user, name=name)
        key = self.admin.create_key(user=name, expires="1h")
        self.assertTrue(key.secret and key.HasField("expires_unix_ms"))
        self.assertIn(key.id, [listed.id for listed in self.admin.list_keys().keys])
        policy = {"Version": "2012-10-17",
                  "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/é*"}]}
        self.admin.set_policy(user=name, policy=json.dumps(policy, ensure_ascii=False))
        self.assertEqual(json.loads(self.admin.get_policy(user=name).policy), policy)
        self.admin.remove_user(name=name)
        self.assertRaises(ballast.NotFound, self.admin.remove_user, name=name)

    def test_handles_and_checksums_are_numbers(self):
        self.client.put("explained", bytes(100_000))
        mine, reference = (str(admin.explain(key="explained")) for admin in (self.admin, self.client.admin))
        handles = [[line for line in text.splitlines() if "handle:" in line] for text in (mine, reference)]
        self.assertTrue(handles[0], mine)
        self.assertEqual(*handles)

    def test_streams(self):
        pieces = list(self.admin.backup())
        self.assertEqual(sum(len(piece.data) for piece in pieces), pieces[-1].size_bytes)
        self.assertTrue(all(crc32c(piece.data) == piece.crc32c for piece in pieces))
        self.assertEqual(len(list(self.admin.watch_maintenance(task="TASK_UNSPECIFIED"))), 1)
        reports = self.admin.watch_maintenance(task=messages.WatchMaintenanceRequest.TASK_DRAIN)
        self.assertTrue(next(reports).groups)
        reports.close()
        self.assertRaises(ballast.InvalidArgument, list, self.admin.rewind(target="files"))

    def test_ambiguous_arguments_are_refused(self):
        self.assertRaises(TypeError, self.admin.drain_servers, servers="a")
        self.assertRaises(TypeError, self.admin.set_quota, bucket="files", quota="1GiB", quota_bytes=1)

    def test_local_routes_are_those_of_the_cluster(self):
        pool, keys = type(self).__name__, [f"user:{number}é" for number in range(200)]
        self.admin.create_pool(pool=pool, points_per_weight=64)
        self.admin.add_pool_servers(pool=pool, servers=["one", "two", "three"])
        self.admin.add_pool_servers(pool=pool, servers=["four"], weight=2.5)
        router = self.admin.router(pool, max_age=0)
        self.assertEqual([router.successors(key, 3) for key in keys],
                         [list(route.servers) for route in self.admin.route_keys(pool=pool, keys=keys, count=3).routes])
        self.admin.drain_pool_servers(pool=pool, servers=["four"])
        self.wait_until(lambda: "four" not in map(router.route, keys))
        self.admin.delete_pool(pool=pool)
        self.wait_until(lambda: router.route("key") and isinstance(router.error, ballast.NotFound))

    def wait_until(self, condition):
        end = time.monotonic() + 120
        while not condition():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.02)

    def setUp(self):
        self.client = self.enterContext(ballast.Client(credentials=os.environ["ADMINISTRATOR"], timeout=120))
        self.admin = self.new_admin()


class GrpcTest(Cases, unittest.TestCase):

    def new_admin(self):
        return self.client.admin

    def test_a_client_may_not_administer(self):
        with ballast.Client() as client:
            self.assertRaises(ballast.PermissionDenied, client.admin.create_pool, pool="denied")


class HttpTest(Cases, unittest.TestCase):

    def new_admin(self):
        return ballast.Admin.with_access_key(timeout=120)

    def test_a_wrong_secret_is_refused(self):
        self.assertRaises(ballast.Unauthenticated, ballast.Admin.with_access_key(secret_key="wrong").describe)
