# SPDX-License-Identifier: Apache-2.0
"""A lost store comes back from its copy (replication/FORMATS.md)."""

import base64
import json
import os
import unittest
from unittest import mock

from cluster_case import TOP, full_only, poll_until
from conda_tools import needs
from mock_clouds import B2, R2, Amazon, Wasabi
from mock_store import error
from receiver import Receiver, rule, subscribe
from replication_case import PART, now_ms, put_in_parts
from restore_case import RestoreCase
from s3_errors import error_code
from s3_stores import Ballast, Minio
from vault_server import VaultServer
from wrong_clock import needs_wrong_clock, shifted

FIXTURE = TOP / "tests/e2e/upgrade/fixtures/records/recovery_copy.json"
JWKS = """{"keys": [{"kty": "EC", "crv": "P-256", "x": "axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",
                    "y": "T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"}]}"""


def recovery_files(copy):
    return next(bucket.keys for name, bucket in copy.buckets.items() if "ballast-recovery-" in name)


class RoundTripTest(RestoreCase):

    def round_trip(self, kind):
        source, copy, new = self.new_ballast("source"), self.new_store(kind, "copy"), self.new_ballast("new")
        self.addCleanup(copy.kill)
        prefix = "" if kind is Ballast else "acme-"
        self.fill(source, copy, *(("--remote-prefix", prefix) if prefix else ()))
        expected = self.contents(source)
        source.kill()
        report = self.restore(new, copy)
        found = self.contents(new)
        if "versions" not in copy.features:
            self.assertIn("no earlier versions: history/key", str(report["notes"]))
            self.assertEqual(found.pop("history")[1]["key"], expected.pop("history")[1]["key"][1:])
        self.assertEqual(found, expected)
        self.assert_filled(new)
        self.assertIn("session_epoch", new.run("get", ".ballast/start/restore", "-"))

        history = "versions" in copy.features and copy.entries(prefix + "history")
        for key in ("open", "deleted"):
            new.s3.put_object(Bucket="site", Key=key, Body=b"again")
        self.assertIn("confirm-copy", new.run(*report["resume_command"].split()[1:], status=1))
        new.run("confirm-copy")
        new.run(*report["resume_command"].split()[1:])
        new.s3.delete_object(Bucket="site", Key="private")
        new.wait()
        bodies = copy.bodies(prefix + "site")
        self.assertEqual((bodies["open"], bodies["deleted"]), (b"again", b"again"))
        self.assertEqual(history and copy.entries(prefix + "history"), history)
        self.assertEqual(self.settings(new)["warnings"], [])
        return new, copy

    def test_from_a_ballast_in_standby(self):
        _, copy = self.round_trip(Ballast)
        self.assertNotIn("private", copy.listing("site"))
        self.assertEqual(len(copy.query("replicate", "status")["sources"]), 1)
        self.assertEqual([one["Name"] for one in copy.s3.list_buckets()["Buckets"]], ["history", "locked", "site"])

    @full_only
    def test_with_a_sealing_key_that_vault_wraps(self):
        vault = VaultServer(self.scratch / "vault")
        self.addCleanup(vault.close)
        source, copy, new = map(self.new_ballast, ("source", "copy", "new"))
        source.kill()
        source.environment.update(vault.variables(), BALLASTD_SEALING_KEY_WRAP="vault")
        source.start()
        self.fill(source, copy)
        source.kill()
        wrapped = (source.directory / "disk/security/sealing.key").read_text()
        self.assertIn("lost.key is encrypted", self.restore(new, copy, key=wrapped, status=2))
        new.environment.update(vault.variables())
        self.restore(new, copy, key=wrapped)
        self.assert_filled(new)

    @full_only
    def test_from_r2_without_versions_tags_and_acls(self):
        self.round_trip(R2)

    @full_only
    def test_from_the_other_clouds_twice(self):
        for kind in (Amazon, B2, Wasabi):
            with self.subTest(kind.__name__):
                second, copy = self.round_trip(kind)
                third = self.new_ballast("third")
                self.restore(third, copy, key=self.key_of(second))
                self.assertEqual(self.contents(third), self.contents(second))

    @needs("minio")
    def test_from_minio(self):
        self.round_trip(Minio)

    @full_only
    def test_many_objects_large_ones_and_named_keys(self):
        def with_master(name):
            (self.scratch / name).write_text(f"{name}:{base64.b64encode(os.urandom(32)).decode()}\n")
            store = self.new_store(Ballast, name, "--encryption-key-file", self.scratch / name)
            self.addCleanup(store.kill)
            return store
        source, copy, new = with_master("old"), self.new_store(R2, "copy"), with_master("new")
        for bucket in ("many", "large"):
            source.create_bucket(bucket, versioned=False)
        for number in range(1100):
            source.s3.put_object(Bucket="many", Key=str(number))
        put_in_parts(source.s3, "large", "parts", [os.urandom(PART + 1), os.urandom(PART), b"end"])
        source.s3.put_object(Bucket="large", Key="whole", Body=os.urandom(33 << 20))
        source.s3.put_object(Bucket="large", Key="named", Body=os.urandom(33 << 20), ServerSideEncryption="aws:kms")
        self.replicate(source, copy)
        self.assertIn("the source used SSE-KMS", self.restore(self.new_ballast("plain"), copy, status=1))
        self.restore(new, copy)
        self.assertEqual(new.listing("many"), source.listing("many"))
        self.assertEqual(new.history("large", new.features), source.history("large", new.features))
        self.assertIn("old", new.s3.head_object(Bucket="large", Key="named")["SSEKMSKeyId"])

    @full_only
    def test_configuration_providers_and_notifications_beside_an_empty_source(self):
        source, copy, new = self.new_ballast("source"), self.new_store(B2, "copy"), self.new_ballast("new")
        receiver = self.enterContext(Receiver())
        source.create_bucket("site")
        source.s3.put_object(Bucket="site", Key="restored")
        source.run("webhook", "add", "hook", receiver.url)
        subscribe(source.s3, "site", rule("hook"))
        self.admin(source, "ChangeConfig", set_lines="audit_webhook enable=off auth_token=a-token")
        self.admin(source, "PutOpenIdProvider", name="sso", issuer="i", jwks=JWKS, client_id="a", client_secret="b")
        self.admin(source, "RestartNodes")
        source.kill()
        source.start()
        self.replicate(source, copy, "--remote-prefix", "acme-")
        for prefix, text in (("other-", "begins a new copy"), ("Acme", "lowercase")):
            self.assertIn(text, source.run("replicate", "add", "--all", "offsite", "--remote-prefix", prefix,
                                           status=None))
        for _ in range(5):
            source.wait()
        kept = [name for name, versions in recovery_files(copy).items() if "descriptions" in name and versions]
        self.assertIn(len(kept), (4, 5))  # one more across midnight
        self.replicate(self.new_ballast("empty"), copy, "--remote-prefix", "acme-")
        self.restore(new, copy, key=self.key_of(source))
        self.assertEqual(['"restart_id":""' in store.run("get", ".ballast/access_keys/.config/server", "-")
                          for store in (source, new)], [False, True])
        new.kill()
        new.start()
        self.assertIn("a-token", self.admin(new, "ShowConfig", with_secrets=True)["text"])
        self.assertEqual(self.admin(new, "ListOpenIdProviders"), self.admin(source, "ListOpenIdProviders"))
        self.assertEqual(self.rights(new, source.keys[0], "site", source.keys[1]), "write")
        new.s3.put_object(Bucket="site", Key="later")
        new.run("confirm-copy")
        self.assertEqual([key for _, key in receiver.summary(1)], ["later"])

    @full_only
    def test_lost_files_are_written_again_and_a_new_key_is_followed(self):
        source, copy, new = self.new_ballast("source"), self.new_store(R2, "copy"), self.new_ballast("new")
        source.create_bucket("site", versioned=False)
        source.s3.put_bucket_acl(Bucket="site", ACL="public-read")
        for key in ("deleted", "late"):
            source.s3.put_object(Bucket="site", Key=key, Body=b"old", ACL="private")
        self.replicate(source, copy)
        del copy.buckets[next(name for name in copy.buckets if name != "site" and "recovery" in name)]
        source.s3.delete_object(Bucket="site", Key="deleted")
        source.run("secure", "--rotate")
        source.wait()
        key, refused = self.key_of(source), []

        def refuse(request):
            if (request.operation, request.key) == ("PutObject", "late"):
                refused.append(request)
                return error(503, "SlowDown")
        copy.before = refuse
        source.s3.put_object(Bucket="site", Key="late", Body=b"never arrives")
        poll_until(lambda: refused, 30, "the write is attempted")
        source.kill()
        self.assertIn("needs the sealing key", self.restore(new, copy, status=1))
        report = self.restore(new, copy, "--dry-run", key=key)
        self.assertEqual(report["versions"], 1)
        self.assertIn("had not arrived: site/late", str(report["notes"]))
        self.restore(new, copy, "--with-deleted", key=key)
        self.assertEqual(new.bodies("site"), {"deleted": b"old", "late": b"old"})
        self.assertEqual(self.anonymous(new, ["deleted", "late"]), {"deleted": 403, "late": 403})


class WithoutDescriptionTest(RestoreCase):

    @full_only
    def test_a_key_that_cannot_create_the_recovery_bucket_still_replicates(self):
        source, copy = self.new_ballast("source"), self.new_store(Amazon, "copy")
        copy.before = lambda request: (request.operation == "CreateBucket" and request.bucket != "site" and
                                       error(403, "AccessDenied"))
        source.create_bucket("site")
        self.connect(source, copy)
        source.s3.put_object(Bucket="site", Key="key", Body=b"data")
        source.wait()
        self.assertEqual(copy.bodies("site"), {"key": b"data"})
        self.assertRegex(str(source.query("status")["findings"]), "cannot use the copy.*ballast-recovery-")
        copy.before = lambda request: None
        source.wait()
        self.assertEqual(self.settings(source)["description_state"], "complete")

    @full_only
    def test_an_imported_store_replaces_only_what_it_has_imported(self):  # minio#14702
        for kind in (Ballast, R2, B2):
            with self.subTest(kind.__name__):
                source, copy, new = self.new_ballast("source"), self.new_store(kind, "copy"), self.new_ballast("new")
                source.create_bucket("site", versioned=False)
                put_in_parts(source.s3, "site", "kept", [b"old"])
                for key in ("rewritten", "theirs"):
                    source.s3.put_object(Bucket="site", Key=key, Body=b"old")
                source.add_destination("offsite", copy.url, copy.keys)
                source.run("replicate", "add", "site", "offsite")
                source.wait()
                source.kill()
                copy.s3.put_object(Bucket="site", Key="meanwhile", Body=b"old")
                later = now_ms() + 1000
                new.call("ballast", "import", copy.url, "site", "--destination", new.url,
                         BALLAST_SOURCE_KEY=copy.keys[0], BALLAST_SOURCE_SECRET=copy.keys[1])
                poll_until(lambda later=later: now_ms() > later, 5, "listings show a later time")
                copy.s3.put_object(Bucket="site", Key="theirs", Body=b"theirs")
                new.s3.delete_object(Bucket="site", Key="meanwhile", VersionId=new.entries("site")["meanwhile"][0][0])
                for key in ("meanwhile", "rewritten", "theirs"):
                    new.s3.put_object(Bucket="site", Key=key, Body=b"new")
                new.add_destination("offsite", copy.url, copy.keys)
                new.run("replicate", "add", "site", "offsite")

                def settled(new=new):
                    status = new.query("replicate", "status", status=None)
                    return status["pending_keys"] == status["failing_keys"] > 0
                poll_until(settled, 30, "every key is attempted")
                self.assertEqual(copy.bodies("site"),
                                 {"kept": b"old", "meanwhile": b"new", "rewritten": b"new", "theirs": b"theirs"})


class StoredCopyTest(RestoreCase):
    """The fixture is the result of `fill`. To write one for a new format, give FIXTURE a new name."""

    def write_fixture(self):
        source, copy = self.new_ballast("source"), self.new_store(R2, "written")
        self.fill(source, copy)
        source.kill()
        buckets = {name: {key: [base64.b64encode(body).decode(), copy.s3.head_object(Bucket=name, Key=key)["Metadata"]]
                          for key, body in copy.bodies(name).items()} for name in copy.buckets}
        FIXTURE.write_text(json.dumps({"sealing_key": self.sealing_key, "buckets": buckets}) + "\n")
        self.fail(f"wrote {FIXTURE}")

    def setUp(self):
        if not FIXTURE.exists():
            self.write_fixture()
        stored = json.loads(FIXTURE.read_text())
        self.sealing_key = stored["sealing_key"]
        self.copy, self.new = self.new_store(R2, "copy"), self.new_ballast("new")
        for name, objects in stored["buckets"].items():
            self.copy.create_bucket(name)
            for key, (body, metadata) in objects.items():
                self.copy.s3.put_object(Bucket=name, Key=key, Body=base64.b64decode(body), Metadata=metadata)

    def test_refusals_change_nothing_and_a_failed_restore_resumes(self):
        new, copy = self.new, self.copy
        before = new.query("key", "list")
        self.assertIn("needs the sealing key", self.restore(new, copy, key=self.key_of(new), status=1))
        self.assertIn("sealing-key export", self.restore(new, copy, key="no key", status=2))
        untrusted = self.untrusted_url(new)
        for store, flag in ((copy, "--source-ca"), (new, "--destination-ca")):
            with mock.patch.object(store, "url", untrusted):
                self.assertIn(f"authority with {flag}", self.restore(new, copy, status=1))
        files, site = recovery_files(copy), copy.buckets["site"].keys
        for objects, key in ((site, "open"), (files, max(name for name in files if "journal" in name))):
            lost = objects.pop(key)
            self.assertIn("the copy is incomplete", self.restore(new, copy, status=1))
            objects[key] = lost
        self.assertEqual(self.restore(new, copy, "--dry-run")["buckets"], 2)
        self.assertEqual((new.s3.list_buckets()["Buckets"], new.query("key", "list")), ([], before))
        new.create_bucket("mine")
        self.assertIn("not empty: it has bucket 'mine'", self.restore(new, copy, status=1))
        new.s3.delete_bucket(Bucket="mine")

        site["tagged-later"][0].body = b"TAGGED-LATER"
        self.assertIn("site/tagged-later: its bytes at the copy are damaged", self.restore(new, copy, status=1))
        self.assertIn("open", new.listing("site"))
        self.assertRegex(new.run("get", ".ballast/s3/recovery/restore", "-"),  # later releases must resume from it
                         r'(?m)^{"generation":"[^"]+","source":"[^"]+","stage":1,"with_deleted":false}$')
        self.assertEqual((set(self.anonymous(new).values()), self.rights(new, "alice", "site")), ({403}, "none"))
        self.assertEqual(error_code(new.s3.get_bucket_lifecycle_configuration, Bucket="site"),
                         "NoSuchLifecycleConfiguration")
        self.add_user(new, "early", "readwrite")  # like a user of the new store's identity provider
        self.assertEqual(self.rights(new, "early", "site"), "none")
        history = new.entries("history")
        site["tagged-later"][0].body = b"tagged-later"
        self.restore(new, copy)
        self.assertEqual(new.entries("history"), history)
        self.assert_filled(new)
        self.assertEqual(self.restore(new, copy), {"already_restored": True})

    def test_interrupted_settings_are_not_mixed_with_those_of_another_generation(self):
        new, copy, obstacle = self.new, self.copy, ".ballast/s3/users/alice"
        oldest, *_, newest = self.restore(new, copy, "--dry-run")["generations"]
        version = copy.buckets["site"].keys["tagged-later"][0]
        version.body = version.body.upper()
        self.restore(new, copy, status=1)
        version.body = version.body.lower()
        (new.directory / "record").write_text("ballast-record 999\n{}")
        new.run("put", "record", obstacle)
        self.assertIn("feature level 999", self.restore(new, copy, status=1))
        new.run("rm", obstacle)
        self.assertIn(f"continue with --generation {newest}",
                      self.restore(new, copy, "--allow-incomplete", "--generation", oldest, status=1))
        self.restore(new, copy, "--generation", newest)
        self.assert_filled(new)

    def test_flags_select_deleted_objects_and_the_rest_of_an_incomplete_copy(self):
        new, copy = self.new, self.copy
        oldest = self.restore(new, copy, "--dry-run")["generations"][0]
        earlier = self.restore(new, copy, "--dry-run", "--allow-incomplete", "--generation", oldest)
        self.assertEqual((earlier["generation"], earlier["buckets"]), (oldest, 3))
        del copy.buckets["site"].keys["open"]
        report = self.restore(new, copy, "--with-deleted", "--allow-incomplete")
        self.assertEqual(report["missing"], ["versions are missing or differ: site/open"])
        self.assertEqual((new.bodies("site")["deleted"], new.bodies("dropped")), (b"deleted", {"key": b"dropped"}))
        self.assertEqual(self.anonymous(new, ["deleted"]), {"deleted": 403})

    def test_a_lost_journal_publishes_nothing(self):
        files = recovery_files(self.copy)
        for name in [name for name in files if "journal" in name]:
            del files[name]
        self.restore(self.new, self.copy, "--allow-incomplete")
        self.assertEqual(set(self.anonymous(self.new).values()), {403})


@full_only
@needs_wrong_clock
class OldCopyTest(RestoreCase):

    def test_its_age_counts_only_after_a_confirmation(self):
        source, copy, new = (self.new_ballast(name) for name in ("source", "copy", "new"))
        source.create_bucket("logs", versioned=False)
        source.s3.put_bucket_lifecycle_configuration(Bucket="logs", LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 9}}]})
        source.s3.put_object(Bucket="logs", Key="key", Body=b"needed")
        self.replicate(source, copy)
        source.kill()
        for store in (copy, new):
            store.kill()
            store.environment.update(shifted("+56d"))
            store.spawn("ballastd", "disk", "--lifecycle-interval", "1s")
            store.wait_until(lambda: error_code(store.s3.list_buckets) == "RequestTimeTooSkewed")
        self.restore(new, copy)
        self.assertIn("in logs (delayed by up to 56 days)", new.run("clock"))
        self.assertIn("logs/key", new.run("ls"))
        new.run("clock", "--confirm")
        poll_until(lambda: "logs/key" not in new.run("ls"), 20, "the expiry")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
