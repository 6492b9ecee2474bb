# SPDX-License-Identifier: Apache-2.0
"""`ballast export` writes a file that gives an empty store the same configuration."""

import json
import re
import unittest
import zipfile

import master_key
from conda_tools import OFFLINE, find
from manual_blocks import marked
from mock_destination import MockDestination
from store_case import BALLASTD, StoreCase

SECRETS = {"DATABASE_SECRET": "the-database-secret", "HOOK": "http://127.0.0.1:9/the-hidden-path"}
MORE = """
protection: {survive: 1, erasure: "off"}
settings: {scrub_days: 3, compression: false, rebalance_auto: false}
disks: [{name: DISK, label: fast}]
classes: [{name: REDUCED_REDUNDANCY, label: fast, expendable: true}]
kms_keys: [reports]
integrations: [{name: "notify_webhook:hook", endpoint_env: HOOK, skip_test: true}]
buckets:
  - name: site
    owner: database
    protection: {survive: 0}
    storage_class: REDUCED_REDUNDANCY
    encryption: {kms_key: reports}
    compression: on
    undo: 2d
    limits: {requests: 50, bandwidth: 1MiB}
    events: [{target: "notify_webhook:hook", events: [put], suffix: .pdf}]
    website: {index: index.html, redirects: [{prefix: old/, new_prefix: "", status: 302}]}
  - {name: trial, fork_of: backups}
"""
SERVICES = """
buckets: [{name: site, versioning: true, events: [{target: "notify_webhook:hook", events: [put]}]}]
destinations: [{name: far, url: "URL", access_key_id: key, secret_access_key: the-far-secret}]
replication:
  - {bucket: site, destination: far, remote_bucket: copy, rules: [{id: tagged, prefix: a/, tags: [k=v]}]}
openid: [{name: sso, config_url: "URL/sso", client_id: app, client_secret: the-client-secret}]
config: [{entry: api, cors_allow_origin: "https://app.example.com"}]
"""


class ExportTest(StoreCase):
    maxDiff = None

    def start_store(self, name):
        (self.scratch / "keys").write_text(master_key.FILE.read_text() + "main:" + "A" * 43 + "=\n")
        self.environment[master_key.VARIABLE] = str(self.scratch / "keys")
        self.start(BALLASTD, f"{name}1", f"{name}2", "--access-key", "root", "--secret-key", "the-root-secret")
        self.exported["SECRET_ACCESS_KEY"] = "the-root-secret"

    def apply(self, text, *flags, status=0, **variables):
        (self.scratch / "store.yaml").write_text(text)
        return self.call("ballast", "--quiet", "apply", "store.yaml", *flags, status=status, **variables)

    def configure_through_s3(self, s3):
        """In the forms of another program, and with what the fields of a file cannot say."""
        s3.put_bucket_lifecycle_configuration(Bucket="scratch", LifecycleConfiguration={"Rules": [
            {"Status": "Disabled", "ID": "007", "Expiration": {"Date": "2100-01-01"},
             "Filter": {"And": {"Prefix": "null", "Tags": [{"Key": "a", "Value": "true"}], "ObjectSizeLessThan": 9}}},
            {"Status": "Enabled", "Prefix": "", "Transitions": [{"Days": 30, "StorageClass": "STANDARD_IA"}]}]})
        s3.put_bucket_policy(Bucket="scratch", Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
            "Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::scratch/*",
            "Condition": {"Bool": {"aws:SecureTransport": False}, "NumericLessThan": {"aws:EpochTime": 10}}}]},
            indent=1))
        (self.scratch / "spaced.json").write_text(s3.get_bucket_policy(Bucket="scratch")["Policy"].replace(
            '"Principal": "*",', ""))
        self.ballast("policy", "create", "spaced", "spaced.json")
        s3.put_bucket_encryption(Bucket="scratch", ServerSideEncryptionConfiguration={"Rules": [
            {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}, "BucketKeyEnabled": True}]})
        s3.put_bucket_acl(Bucket="scratch", GrantRead="id=database", GrantFullControl="id=ballast")
        s3.put_bucket_ownership_controls(Bucket="assets",
                                         OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
        s3.put_public_access_block(Bucket="assets", PublicAccessBlockConfiguration={"BlockPublicPolicy": True})

    def test_an_empty_store_gets_the_same_configuration(self):
        self.start_store("old")
        (self.scratch / "restore.secret").write_text("the-restore-secret")
        self.apply(marked("docs/operations/provisioning.md", "example"), **SECRETS)
        self.apply(MORE.replace("DISK", str(self.scratch / "old1")), **SECRETS)
        self.configure_through_s3(self.s3())
        exported = self.ballast("export")
        self.assertEqual(re.findall(r"the-\w+-(?:secret|path)", exported), [])
        at_endpoint = {"BALLAST_CLUSTER": "", **{f"AWS_{name}": value for name, value in self.exported.items()}}
        self.assertEqual(self.call("ballast", "--endpoint", self.url, "export", **at_endpoint), exported)
        self.assertIn("0 created, 0 updated", self.apply(exported, "--check"))
        self.apply(self.ballast("export", "--json"), "--check")

        self.s3().delete_bucket_cors(Bucket="assets")
        self.ballast("bucket", "public", "backups", "read")
        self.ballast("settings", "--scrub-days", "4")
        drift = self.apply(exported, "--check", status=3)
        self.assertEqual(re.findall("would update (.*)", drift),
                         ["settings store: scrub_days", "bucket assets: cors", "bucket backups: policy"])
        self.stop()

        self.start_store("new")
        wanted = exported.replace("old1", "new1").replace("_ENDPOINT}", "_ENDPOINT, skip_test: true}")
        self.assertIn("SECRET_NOTIFY_WEBHOOK_HOOK_ENDPOINT", self.apply(wanted, status=1))
        applied = self.apply(wanted, SECRET_NOTIFY_WEBHOOK_HOOK_ENDPOINT=SECRETS["HOOK"], SECRET_DATABASE="a-given-one")
        self.assertEqual(self.ballast("export"), exported.replace("old1", "new1"))
        (key, secret), = re.findall(r"secret of (\S+): (\S+)", applied)
        for client in self.s3(key, secret), self.s3("database", "a-given-one"):
            self.assertEqual(client.list_objects_v2(Bucket="backups")["KeyCount"], 0)
        self.apply(wanted, "--check")

    def test_webhooks_replication_and_providers_are_exported(self):
        destination = MockDestination()
        self.addCleanup(destination.close)
        self.start_store("old")
        (self.scratch / "token").write_text("the-hook-secret")
        self.ballast("webhook", "add", "hook", destination.url + "/the-hidden-path", "--token-file", "token",
                     "--format", "aws")
        self.apply(SERVICES.replace("URL", destination.url))
        self.ballast("snapshot", "create", "site", "before")
        note, exported = self.call("sh", "-c", "ballast export 2>/dev/null").split("\n", 1)
        self.assertEqual(note, "# Not in this file: the snapshot site/before")
        self.assertEqual(re.findall(r"the-\w+-(?:secret|path)", exported), [])
        self.apply(exported, "--check")
        self.ballast("openid", "remove", "sso")
        self.ballast("replicate", "remove", "site")
        self.assertEqual(re.findall(r"would create (\w+)", self.apply(exported, "--check", status=3)),
                         ["replication", "openid"])
        self.stop()

        self.start_store("new")
        secrets = dict.fromkeys(re.findall(r"_env: (\w+)", exported), destination.url)
        del secrets["SECRET_ROOT"]  # the new store has this key already
        refusal = self.apply(exported, status=1)
        self.assertEqual([name for name in secrets if name not in refusal], [])
        self.apply(exported, **secrets)
        self.assertEqual(self.ballast("export"), exported)
        self.assertEqual(self.query("webhook", "list")["webhooks"][0]["buckets"], ["site"])

    def test_the_scope_of_a_policy_and_the_minimum_of_transitions_are_exported(self):
        self.start_store("disk")
        at_endpoint = {"BALLAST_CLUSTER": "", **{f"AWS_{name}": value for name, value in self.exported.items()}}
        bucket = "buckets: [{name: old, anonymous: read, lifecycle: [{id: a, expire_days: 9}], %s}]"
        others = {"policy_scope": "anonymous", "transition_minimum": "varies_by_storage_class"}
        defaults = {"policy_scope": "all", "transition_minimum": "all_storage_classes_128K"}
        for flags, variables in ([], {}), (["--endpoint", self.url], at_endpoint):
            for modes, exported in (others, others), (defaults, {}):
                text = bucket % json.dumps(modes)[1:-1]
                self.assertIn("lifecycle, anonymous", self.apply(text, *flags, "--check", status=3, **variables))
                self.apply(text, *flags, **variables)
                self.apply(text, *flags, "--check", **variables)
                stored, = json.loads(self.call("ballast", *flags, "export", "--json", **variables))["buckets"]
                self.assertEqual({name: stored[name] for name in others if name in stored}, exported)
                scope = self.s3().get_bucket_policy(Bucket="old")["ResponseMetadata"]["HTTPHeaders"]
                self.assertEqual(scope.get("x-amz-ballast-policy-scope"), exported.get("policy_scope"))
        self.assertIn("needs a policy", self.apply("buckets: [{name: old, policy_scope: all}]", status=1))

    def test_a_restart_keeps_a_protection_that_was_raised_by_hand(self):
        (self.scratch / "store.yaml").write_text("protection: {survive: 0}\nsettings: {scrub_days: 3}")
        command = (BALLASTD, "one", "two", "--provision", "store.yaml")
        self.start(*command)
        self.assertEqual(self.query("export")["protection"]["survive"], 0)
        self.ballast("protection", "--survive", "1")
        self.ballast("settings", "--scrub-days", "2")
        self.stop()
        self.start(*command)
        stored = self.query("export")
        self.assertEqual((stored["protection"]["survive"], stored["settings"]["scrub_days"]), (1, 2))

    @unittest.skipUnless(find("mc"), "needs micromamba, for ./dev test to install mc")
    def test_mc_exports_the_settings_of_buckets(self):
        self.start_store("disk")
        self.apply("buckets: [plain, {name: kept, versioning: true, quota: 1GiB, tags: {a: b}, anonymous: read}]")
        self.call(find("mc"), "admin", "cluster", "bucket", "export", "b", **OFFLINE,
                  MC_HOST_b=self.url.replace("//", "//root:the-root-secret@"))
        with zipfile.ZipFile(next(self.scratch.glob("*.zip"))) as archive:
            self.assertLessEqual({"kept/policy.json", "kept/tagging.xml", "kept/versioning.xml", "plain/quota.json"},
                                 set(archive.namelist()))
            self.assertEqual(json.loads(archive.read("kept/quota.json"))["size"], 1 << 30)


if __name__ == "__main__":
    unittest.main()
