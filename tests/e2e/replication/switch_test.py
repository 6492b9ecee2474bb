# SPDX-License-Identifier: Apache-2.0
"""`replicate switch`, `takeover` and `return` (docs/recover/failover.md)."""

import concurrent.futures
import contextlib
import itertools
import os
import subprocess
import threading
import unittest

from admin_case import HttpCaller
from cluster_case import full_only, poll_until
from faulty_proxy import FaultyProxy
from manual_blocks import marked
from mock_clouds import Amazon
from raw_client import RawClient
from replication_case import future_day, now_ms
from s3_errors import error_code
from whole_store import SECRET, WholeStoreCase, policy

REPLICATION_KEY = ("replication", "the-copys-secret")
METHODS = {"switch": "SwitchToCopy", "return": "ReturnFromCopy"}


class SwitchTest(WholeStoreCase):

    def setUp(self):
        self.home, self.away = self.new_ballast("home"), self.new_ballast("away")
        restricted = marked("docs/recover/replication.md", "standby-policy")
        self.admin(self.away, "CreateKey", id=REPLICATION_KEY[0], secret=REPLICATION_KEY[1], policy=restricted)
        self.add_user(self.home, "app", "readwrite")
        self.apps = {store: store.client("app", SECRET) for store in (self.home, self.away)}
        for client in self.apps.values():
            self.addCleanup(client.close)
        self.home.create_bucket("plain", versioned=False)
        self.home.create_bucket("history")
        self.put(self.home, "kept", "changed", "deleted")
        self.proxy = FaultyProxy(self, self.away.url)
        self.connect(self.home, self.away, REPLICATION_KEY, self.proxy.url)
        self.home.wait()

    @staticmethod
    def put(store, *keys, body=b"first"):
        for bucket, key in itertools.product(("plain", "history"), keys):
            store.s3.put_object(Bucket=bucket, Key=key, Body=body)

    @staticmethod
    def delete(store, key):
        for bucket in ("plain", "history"):
            store.s3.delete_object(Bucket=bucket, Key=key)

    def assert_bodies(self, store, **bodies):
        self.assertEqual([store.bodies("plain"), store.bodies("history")], [bodies, bodies])

    def line(self, command, *flags, keys=None, url=None):
        keys = keys or self.away.keys
        secret = self.home.directory / "administrator"
        secret.write_text(keys[1])
        return "replicate", command, "--key", keys[0], "--secret-file", secret, "--url", url or self.home.url, *flags

    def step(self, command, steps=1):
        """Returns whether the command has finished."""
        done = HttpCaller(self.home.url, *self.home.keys).admin(METHODS[command], {"options": {
            "access_key_id": self.away.keys[0], "secret_access_key": self.away.keys[1], "url": self.home.url,
            "steps": steps}})
        self.assertEqual(done.code, "OK", done.text)
        return done.responses[-1]["result"] == "done"

    def writers(self, key="probe"):
        return [store for store, s3 in self.apps.items() if error_code(s3.put_object, Bucket="plain", Key=key) == "ok"]

    def findings(self, store):
        found = self.admin(store, "GetStatus")["findings"]
        return "".join(str(one) for one in found if "SWITCH_UNFINISHED" in one["code"])

    def configuration(self):
        return [(self.admin(store, "ListReplication"), self.admin(store, "ListDestinations"),
                 [key["id"] for key in self.admin(store, "ListKeys")["keys"]], self.findings(store))
                for store in (self.home, self.away)]

    @contextlib.contextmanager
    def load(self):
        """Yields the keys whose writes are acknowledged."""
        written, stop = set(), threading.Event()

        def write():
            while not stop.wait(0.05):
                key = os.urandom(8).hex()
                if self.writers(key):
                    written.add(key)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                yield written
            finally:
                stop.set()
            writing.result()

    def step_through(self, interrupt):
        before, written = self.configuration(), set(self.home.listing("plain"))
        for command, target in (("switch", self.away), ("return", self.home)):
            while not self.step(command):
                interrupt()
                self.assertIn(f"ballast replicate {command}", self.findings(self.home))
                key = os.urandom(8).hex()
                writers = self.writers(key)
                self.assertLessEqual(len(writers), 1)
                written.update(key for _ in writers)
            self.assertEqual(set(target.listing("plain")), written)
        self.assertEqual(self.configuration(), before)

    def test_over_and_back_under_load_loses_nothing(self):
        home, away = self.home, self.away
        away.create_bucket("own")
        home.create_bucket("scratch")
        home.run("replicate", "remove", "scratch")
        home.wait()
        before = self.configuration()
        self.delete(home, "deleted")
        with self.load() as written:
            self.assertGreater(home.query(*self.line("switch"))["refused_ms"], 0)
            self.assertEqual(error_code(home.s3.put_object, Bucket="plain", Key="late"), "StoreMoved")
            home.s3.put_object(Bucket="scratch", Key="local")
            self.assertNotIn("deleted", away.listing("plain"))
            self.delete(away, "changed")
            tags = [{"Key": "set", "Value": "away"}]
            away.s3.put_object_tagging(Bucket="history", Key="kept", Tagging={"TagSet": tags})
            self.assertIn("created in that store", home.run(*self.line("return", keys=home.keys), status=1))
            home.run(*self.line("return"))
        self.assertEqual(set(home.listing("plain")), {"kept", *written})
        self.assertEqual(home.s3.get_object_tagging(Bucket="history", Key="kept")["TagSet"], tags)
        self.assertEqual(home.listing("scratch"), ["local"])
        self.assertEqual(error_code(home.s3.list_objects_v2, Bucket="own"), "NoSuchBucket")
        self.assertEqual(error_code(away.s3.put_object, Bucket="plain", Key="late"), "StoreMoved")
        away.s3.put_object(Bucket="own", Key="local")
        self.assertEqual(self.configuration(), before)
        away.run("replicate", "promote")
        away.s3.put_object(Bucket="plain", Key="promoted")

    @full_only
    def test_every_step_is_resumed(self):
        self.step_through(lambda: None)

    @full_only
    def test_every_step_survives_a_kill_of_both_servers(self):
        def restart():
            for store in self.apps:
                store.kill()
                store.start()
        self.step_through(restart)

    @full_only
    def test_a_kill_while_a_step_runs_is_resumed(self):
        for victim, text in ((None, "pause writes"), (self.home, "pause writes"), (self.away, "promote")):
            for command, target in (("switch", self.away), ("return", self.home)):
                with subprocess.Popen(["ballast", *self.line(command)], env=self.home.environment, text=True,
                                      stdout=subprocess.PIPE) as running:
                    self.assertTrue(any(text in line for line in running.stdout))
                    (victim or running).kill()
                    running.kill()
                if victim:
                    victim.start()
                key = os.urandom(8).hex()
                writers = self.writers(key)
                self.home.run(*self.line(command))
                self.assertEqual(target.listing("plain").count(key), len(writers))
            self.home.wait()

    @full_only
    def test_a_switch_waits_for_a_bucket_that_was_just_created(self):
        transfers = []

        def delay(exchange):
            if b'"fresh"' in exchange.request_body and "ReceiveSettings" in exchange.path:
                transfers.append(exchange)
            if exchange.path.rstrip("/") == "/fresh" and exchange.method == "PUT":
                poll_until(lambda: len(transfers) > 2, 30, "the settings overtake the bucket")
        self.proxy.intercept = delay
        self.home.create_bucket("fresh")
        self.home.s3.put_object(Bucket="fresh", Key="key", Body=b"new")
        poll_until(lambda: transfers, 30, "the settings are sent")
        self.assertTrue(self.step("switch", steps=0))
        self.assertEqual(self.away.bodies("fresh"), {"key": b"new"})

    @full_only
    def test_a_switch_waits_for_the_next_attempt_after_an_outage(self):
        def drop_until_the_switch(exchange):
            if "RunSwitchStep" in exchange.path:
                begun.set()
            exchange.dropped = "ReceiveSettings" in exchange.path and not begun.is_set()
        begun = threading.Event()
        self.proxy.intercept = drop_until_the_switch
        self.add_user(self.home, "late", "readwrite")
        poll_until(lambda: "failing" in self.home.run("replicate", "status", status=None), 30, "the transfer fails")
        self.assertTrue(self.step("switch", steps=0))
        self.assertEqual(error_code(self.apps[self.away].put_object, Bucket="plain", Key="moved"), "ok")

    @full_only
    def test_a_switch_is_refused_while_the_settings_keep_failing(self):
        self.proxy.intercept = lambda exchange: setattr(exchange, "dropped", "ReceiveSettings" in exchange.path)
        self.add_user(self.home, "late", "readwrite")
        self.assertIn("incomplete: keys and settings", self.home.run(*self.line("switch"), status=1))
        self.assertEqual(self.writers(), [self.home])

    def test_errors_a_dry_run_and_a_cancellation_change_nothing(self):
        home, away = self.home, self.away
        before = self.configuration()
        for keys in (home.keys, REPLICATION_KEY, (away.keys[0], "a-wrong-secret")):
            self.assertIn("refuses --key", home.run(*self.line("switch", keys=keys), status=1))
        self.assertIn("--key", self.admin(home, "SwitchToCopy", code="INVALID_ARGUMENT")["error"]["text"])
        for method in ("TakeOver", "RunSwitchStep"):
            self.admin(away, method, REPLICATION_KEY, "PERMISSION_DENIED")
        self.assertIn("cannot reach", home.run(*self.line("switch", url=away.url), status=1))
        self.assertIn("not the destination", home.run("replicate", "takeover", status=1))
        self.assertIn("original source", away.run(*self.line("return"), status=1))
        self.assertIn("pause writes", home.run(*self.line("switch", "--dry-run")))
        self.assertIn("key app is enabled", away.run("replicate", "takeover", "--dry-run"))
        self.assertEqual(self.configuration(), before)
        self.step("switch", 2)
        home.run(*self.line("switch", "--cancel"))
        away.s3.delete_object(Bucket="plain", Key="kept")
        self.assertIn("incomplete: plain/kept", home.run(*self.line("switch"), status=1))
        self.assertEqual(self.configuration(), before)
        self.assertEqual(self.writers(), [home])
        cloud = self.new_store(Amazon, "cloud")
        self.connect(home, cloud)
        self.assertIn("not a Ballast", home.run(*self.line("switch", cloud.directory.name), status=1))

    def test_a_lost_source_returns_with_unsent_writes(self):
        home, away = self.home, self.away
        home.create_bucket("locked", locks=True)
        home.create_bucket("dropped", versioned=False)
        home.s3.put_object(Bucket="dropped", Key="object")
        sent = now_ms()
        home.wait()
        before = self.admin(home, "ListReplication")["store_rules"]
        away.kill()
        self.put(home, "changed", "unsent", body=b"unsent")
        self.delete(home, "kept")
        home.s3.put_object(Bucket="locked", Key="held", Body=b"unsent", ObjectLockMode="COMPLIANCE",
                           ObjectLockRetainUntilDate=future_day(1))
        home.kill()
        away.start()
        report = away.query("replicate", "takeover")
        self.assertGreaterEqual(report["complete_unix_ms"], sent)
        self.assertEqual(away.query("replicate", "takeover")["complete_unix_ms"], report["complete_unix_ms"])
        self.put(away, "changed", body=b"away")
        self.delete(away, "deleted")
        away.s3.put_object(Bucket="locked", Key="held", Body=b"away")
        away.s3.delete_object(Bucket="dropped", Key="object")
        away.s3.delete_bucket(Bucket="dropped")
        home.start()
        poll_until(lambda: "replicate return" in self.findings(home), 60, "the source notices")
        self.assertEqual(error_code(home.s3.put_object, Bucket="plain", Key="late"), "StoreMoved")
        expected = home.query(*self.line("return", "--dry-run"))["unsent"]
        unsent = {write["key"]: write["id"] for write in home.query(*self.line("return"))["unsent"]}
        self.assertEqual(list(unsent), [write["key"] for write in expected])
        self.assertEqual(unsent.pop("locked/held"), "")
        home.wait()
        for store in (home, away):
            self.assert_bodies(store, kept=b"first", changed=b"away")
            self.assertEqual(store.bodies("locked"), {"held": b"away"})
            self.assertEqual(error_code(store.s3.list_objects_v2, Bucket="dropped"), "NoSuchBucket")
        self.assertEqual(self.admin(home, "ListReplication")["store_rules"], before)
        for key, identifier in unsent.items():
            home.run("undelete", key, "--id", identifier, "--overwrite")
        self.assert_bodies(home, kept=b"first", changed=b"unsent", unsent=b"unsent")

    @full_only
    def test_a_replaced_source_reaches_no_bucket_before_it_notices(self):
        home, away = self.home, self.away
        self.proxy.intercept = lambda exchange: setattr(exchange, "dropped", "GetSwitchState" in exchange.path)
        refused = []
        self.proxy.fault = lambda exchange: b"has been promoted" in exchange.body and refused.append(exchange.path)
        away.run("replicate", "takeover")
        for key in away.listing("plain"):
            away.s3.delete_object(Bucket="plain", Key=key)
        away.s3.delete_bucket(Bucket="plain")
        for store, bucket in ((away, "plain"), (home, "later")):
            store.create_bucket(bucket, versioned=False)
            home.s3.put_object(Bucket=bucket, Key="stale")
            poll_until(lambda: any(path.startswith(f"/{bucket}") for path in refused), 30, "it is refused")
        self.assertEqual(away.listing("plain"), [])
        self.assertEqual(error_code(away.s3.list_objects_v2, Bucket="later"), "NoSuchBucket")
        home.run("replicate", "add", "later", f"{away.directory.name}/renamed")
        poll_until(lambda: away.listing("renamed") == ["stale"], 20, "other rules still deliver")

    @full_only
    def test_a_replaced_source_deletes_nothing_in_a_bucket_without_settings(self):
        home, away = self.home, self.away
        self.proxy.intercept = lambda exchange: setattr(exchange, "dropped", exchange.path.startswith("/.ballast/"))
        home.create_bucket("later")
        home.s3.put_object(Bucket="later", Key="key")
        home.run("replicate", "wait", "later")
        away.run("replicate", "takeover", "--allow-incomplete")
        statuses = []
        self.proxy.fault = lambda exchange: (
            exchange.writes() and exchange.key == "key" and statuses.append(exchange.status))
        home.s3.delete_object(Bucket="later", Key="key")
        poll_until(lambda: statuses, 30, "the deletion is sent")
        self.assertEqual((statuses[0], away.listing("later")), (409, ["key"]))

    @full_only
    def test_the_copys_policy_does_not_publish_locked_unsent_versions(self):
        home, away = self.home, self.away
        away.kill()
        home.create_bucket("vault", locks=True)
        home.s3.put_object(Bucket="vault", Key="held", Body=b"secret", ObjectLockLegalHoldStatus="ON")
        home.kill()
        away.start()
        away.run("replicate", "takeover")
        away.create_bucket("vault")
        away.s3.put_object(Bucket="vault", Key="page", Body=b"public")
        for bucket in ("vault", "plain"):
            away.s3.put_bucket_policy(Bucket=bucket, Policy=policy({
                "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}))
        home.start()
        on_arrival, disabled_before_transfer = set(), []

        def observe(exchange):
            if exchange.writes() and exchange.key == "held":
                on_arrival.add(error_code(away.s3.get_bucket_policy, Bucket="vault"))
            if SECRET.encode() in exchange.request_body and not self.admin(away, "GetSwitchState")["promoted"]:
                disabled_before_transfer.extend(
                    key.get("disabled") for key in self.admin(away, "ListKeys")["keys"] if key["id"] == "app")
        self.proxy.intercept = observe
        output = home.run(*self.line("return"))
        self.assertEqual([RawClient(home.url).send("GET", path).status for path in ("/vault/held", "/plain/kept")],
                         [403, 200])
        self.assertIn("'vault' has locked unsent versions", output)
        home.wait()
        self.assertEqual(on_arrival, {"NoSuchBucketPolicy"})
        self.assertEqual(home.bodies("vault"), {"held": b"secret", "page": b"public"})
        self.assertEqual(set(disabled_before_transfer), {True})
        home.kill()
        away.run("replicate", "takeover")
        poll_until(lambda: self.rights(away, "app", "plain") == "write", 10, "the key works again")

    @full_only
    def test_excluded_objects_without_a_bucket_stay_writable(self):
        home, away = self.home, self.away
        home.run("replicate", "remove", ".unbucketed")
        for command, old, new in (("switch", home, away), ("return", away, home)):
            home.run(*self.line(command))
            new.create_bucket(command, versioned=False)
            new.wait()
            for key in (f"loose-{command}", f"logs/{command}"):
                old.run("put", "--no-bucket", os.path.abspath(__file__), key)
            for bucket in ("plain", command):
                self.assertEqual(error_code(old.s3.put_object, Bucket=bucket, Key="late"), "StoreMoved")
        self.assertIn("loose-switch", home.run("ls"))
        self.assertNotIn("loose-switch", away.run("ls"))

    @full_only
    def test_writes_continue_if_the_last_changes_do_not_arrive(self):
        def hold(exchange):
            while exchange.method == "PUT" and "PAUSED" in self.admin(self.home, "GetSwitchState")["record"]["phase"]:
                held.set()
                never.wait(0.2)
        held, never = threading.Event(), threading.Event()
        before = self.configuration()
        self.proxy.intercept = lambda exchange: (exchange.method == "PUT" and never.wait(0.5), hold(exchange))
        with self.load():
            self.assertIn("was cancelled", self.home.run(*self.line("switch"), status=1))
        self.assertTrue(held.is_set())
        self.assertEqual((self.writers(), self.configuration()), ([self.home], before))

    @full_only
    def test_the_old_source_takes_over_from_a_running_copy(self):
        home, away = self.home, self.away
        home.run(*self.line("switch"))
        away.wait()
        home.run("replicate", "takeover")
        poll_until(lambda: "has taken over" in self.findings(away), 60, "the copy notices")
        self.put(home, "changed", body=b"home")
        for command in ("return", "switch"):
            away.run(*self.line(command, keys=home.keys, url=away.url))
            (away if command == "return" else home).wait()
        self.assert_bodies(away, kept=b"first", changed=b"home", deleted=b"first")
        self.assertEqual(self.writers(), [home])


class IncompleteCopyTest(WholeStoreCase):

    @full_only
    def test_objects_that_the_rule_left_out_survive_the_return(self):
        home, away = self.new_ballast("home"), self.new_ballast("away")
        home.create_bucket("data", versioned=False)
        home.s3.put_object(Bucket="data", Key="old")
        home.add_destination("away", away.url, away.keys)
        home.run("replicate", "add", "--all", "away", "--only-new", "--permanent-deletes")
        home.s3.put_object(Bucket="data", Key="deleted")
        home.wait()
        before = self.admin(home, "ListReplication")
        self.assertIn("left out", away.run("replicate", "takeover"))
        away.s3.delete_object(Bucket="data", Key="deleted")
        home.run("replicate", "return", "--key", away.keys[0], "--secret-file", "secret", "--url", home.url)
        self.assertEqual((home.listing("data"), self.admin(home, "ListReplication")), (["old"], before))

    def test_a_takeover_needs_consent(self):
        copy = self.new_ballast("copy")
        keys = [{"id": "app", "secret": SECRET, "user": "ballast"}]
        self.assertEqual(self.admin(copy, "ReceiveSettings", source="lost", identities={"keys": keys})["left_out"], [])
        self.assertIn("--allow-incomplete", copy.run("replicate", "takeover", status=1))
        self.assertFalse(self.admin(copy, "GetSwitchState")["promoted"])
        self.assertNotIn("complete up to", copy.run("replicate", "takeover", "--allow-incomplete"))
        self.admin(copy, "ListKeys", ("app", SECRET))


if __name__ == "__main__":
    unittest.main()
