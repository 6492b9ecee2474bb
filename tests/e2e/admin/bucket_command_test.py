# SPDX-License-Identifier: Apache-2.0
"""`ballast bucket`, on the machine and with an endpoint."""

import json
import os
import re
import unittest

from admin_case import AdminCase
from cluster_case import full_only, poll_until
from manual_blocks import marked
from raw_client import RawClient

TAGS = [{"Key": "a", "Value": "<1> & ü"}, {"Key": "b", "Value": "2"}]
RULE = {"ID": "theirs", "Status": "Enabled", "Filter": {"And": {"Prefix": " ", "Tags": TAGS}},
        "Expiration": {"Days": 9}}
# What boto3 returns for each setting is also a valid file.
DOCUMENTS = {
    "cors": ("get_bucket_cors", {"CORSRules": [{"AllowedOrigins": ["*"], "AllowedMethods": ["GET", "PUT"]}]}),
    "lifecycle": ("get_bucket_lifecycle_configuration", {"Rules": [RULE]}),
    "tags": ("get_bucket_tagging", {"TagSet": TAGS}),
    "website": ("get_bucket_website", {"IndexDocument": {"Suffix": "index.html"},
                                       "RoutingRules": [{"Redirect": {"ReplaceKeyWith": "new"}}]}),
    "ownership": ("get_bucket_ownership_controls", {
        "OwnershipControls": {"Rules": [{"ObjectOwnership": "ObjectWriter"}]}}),
    "public-access-block": ("get_public_access_block", {"PublicAccessBlockConfiguration": {
        "BlockPublicAcls": True, "IgnorePublicAcls": False, "BlockPublicPolicy": True,
        "RestrictPublicBuckets": False}}),
    "events": ("get_bucket_notification_configuration", {"QueueConfigurations": [{
        "Id": "new", "QueueArn": "arn:minio:sqs::hook:webhook", "Events": ["s3:ObjectCreated:*"],
        "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": "in/"}]}}}]}),
}


def policy(effect, action, **more):
    resources = ["arn:aws:s3:::data", "arn:aws:s3:::data/*"]
    return json.dumps({"Statement": [{"Effect": effect, "Action": action, "Resource": resources, **more}]})


class BucketCommandTest(AdminCase):
    def setUp(self):
        super().setUp()
        (self.scratch / "master.key").write_text(os.urandom(32).hex())
        self.start_store("--encryption-key-file", self.scratch / "master.key")
        self.client = self.s3()
        self.key = None

    def bucket(self, words, status=0):
        flags = ["--endpoint", self.url] if self.key else []
        key = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), self.key or ()))
        return self.call("ballast", *flags, "bucket", *words.split(" "), status=status, **key)

    def notes(self, words):
        """Runs a subcommand, and returns its standard error."""
        flags = f"--endpoint {self.url}" if self.key else ""
        key = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), self.key or ()))
        return self.call("sh", "-c", f"ballast {flags} {words} 2>&1 >/dev/null", **key)

    def set(self, setting, text, status=0):
        (self.scratch / "file").write_text(text)
        return self.bucket(f"set data {setting} file", status)

    def check_documents(self):
        self.call("ballast", "webhook", "add", "hook", self.url + "/unused")
        for setting, (getter, document) in DOCUMENTS.items():
            self.set(setting, json.dumps(document))
            self.set(setting, self.bucket(f"get data {setting}"))
            stored = getattr(self.client, getter)(Bucket="data")
            self.assertEqual({name: stored[name] for name in document}, document)
            self.assertEqual(self.bucket(f"unset data {setting}"), f"data: {setting} none\n")
        self.set("lifecycle", json.dumps({"Rules": [RULE]}))
        for text, problem in (("", "is empty"), ("<a>\n</b>", "line 2"), ('{"Rulez": [{}]}', "Rulez")):
            self.assertIn(problem, self.set("lifecycle", text, status=1))

    def check_edits_keep_the_rest(self):
        self.bucket("expiry data 30d --prefix tmp/")
        self.assertIn("deletes objects after 30d, old versions after 365d (prefix 'tmp/')",
                      self.bucket("expiry data --old-versions 1y --prefix tmp/"))
        self.bucket("expiry data none --old-versions none --prefix tmp/")
        self.assertEqual(self.client.get_bucket_lifecycle_configuration(Bucket="data")["Rules"], [RULE])
        self.bucket("tags data a=1 b=2")
        self.assertEqual(self.bucket("tags data c=x=y --remove a"), "data: tags b=2, c=x=y\n")

    def check_public_access(self):
        def statuses():
            return [RawClient(self.url, None, None).send("GET", path).status for path in ("/data", "/data/key")]

        self.client.put_object(Bucket="data", Key="key", Body=b"1", ACL="public-read")
        everybody = {"Type": "Group", "URI": "http://acs.amazonaws.com/groups/global/AllUsers"}
        self.set("acl", json.dumps({"Grants": [{"Grantee": everybody, "Permission": "READ"}]}))
        self.assertIn("ACL", self.bucket("public data"))
        for mode, expected in (("read", [403, 200]), ("download", [200, 200]), ("off", [403, 403])):
            self.assertIn(f"public {mode}", self.bucket(f"public data {mode}"))
            self.assertEqual(statuses(), expected)
        for effect, mode, status in (("Allow", "off", 1), ("Deny", "read", 1), ("Deny", "off", 0)):
            custom = policy(effect, "s3:GetObjectTagging", Principal="*")
            self.set("policy", custom)
            self.bucket(f"public data {mode}", status)
            self.assertEqual(self.client.get_bucket_policy(Bucket="data")["Policy"], custom)

    def check_removal(self):
        self.assertRegex(self.bucket("remove data", status=1), "still has objects.*ballast bucket usage data")
        self.bucket("remove data/key", status=2)
        self.client.delete_object(Bucket="data", Key="key")
        self.bucket("remove data")
        for words in ("show data", "tags data", "versioning data on", "remove data"):
            self.assertIn("does not exist", self.bucket(words, status=1))
        self.call("ballast", "undelete", "data")
        self.assertEqual(self.bucket("tags data"), "data: tags b=2, c=x=y\n")

    def check_protection(self):
        self.assertIn("'ballast bucket lock data on'", self.bucket("retention data governance 1d", status=1))
        self.assertIn("'ballast bucket versioning data on'", self.bucket("lock data on", status=1))
        for words in ("versioning data on", "lock data on", "retention data governance 1d", "lock data on",
                      "encryption data on"):
            self.bucket(words)
        for words in ("versioning data suspended", "versioning data off", "lock data off", "unset data lock"):
            self.bucket(words, status=1)
        self.client.put_object(Bucket="data", Key="new", Body=b"1")
        head = self.client.head_object(Bucket="data", Key="new")
        self.assertEqual((head["ObjectLockMode"], head["ServerSideEncryption"]), ("GOVERNANCE", "AES256"))
        self.assertEqual(self.root.admin("GetEncryption").responses[0]["master_key"]["source"], "key_file")
        self.assertRegex(self.bucket("show data"), r"\nlock +on, default retention governance 1d\n")

    def run_scenario(self):
        """Returns the operations in the audit log."""
        self.bucket("create data")
        self.check_documents()
        self.check_edits_keep_the_rest()
        self.check_public_access()
        self.check_removal()
        self.check_protection()
        return {line["operation"] for line in self.audited("marker") if line["status"] < 300}

    def test_on_the_machine(self):
        self.assertLess({"ballast bucket set", "ballast bucket remove"}, self.run_scenario())

    @full_only
    def test_with_an_endpoint(self):
        self.key = self.new_key()
        self.assertLess({"PutBucketVersioning", "DeleteBucket"}, self.run_scenario())

    def test_an_edited_policy_from_minio_stays_for_anonymous_requests(self):
        self.bucket("create data")
        denial = policy("Deny", "s3:PutObject", Principal="*")
        send = self.root.client.send
        for self.key in (None, self.new_key()):
            send("PUT", "/data", {"policy": ""}, headers={"x-amz-ballast-policy-scope": "anonymous"}, body=denial)
            self.set("policy", self.bucket("get data policy"))
            self.assertEqual(send("PUT", "/data/key", body="x").status, 200)
            self.assertIn("anonymous requests only", self.notes("bucket set data policy file"))
            self.bucket("unset data policy")
            self.set("policy", denial)
            poll_until(lambda: send("PUT", "/data/key", body="x").status == 403, 5, "a new policy binds everybody")
        send("PUT", "/data", {"policy": ""}, headers={"x-amz-ballast-policy-scope": "anonymous"}, body=denial)
        self.assertIn("signed requests too", self.notes("policy set --bucket data file"))

    def test_edits_keep_the_transition_minimum_and_the_bucket_key(self):
        self.bucket("create data")
        (self.scratch / "store.yaml").write_text(json.dumps(
            {"buckets": [{"name": "data", "lifecycle": [{"expire_days": 3}]}]}))
        minimum = {"x-amz-transition-default-minimum-object-size": "varies_by_storage_class"}
        rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"},
                            "BucketKeyEnabled": True}]}
        self.bucket("expiry data 1d")
        self.root.client.send("PUT", "/data", {"lifecycle": ""}, headers=minimum,
                              body=self.bucket("get data lifecycle"))
        self.client.put_bucket_encryption(Bucket="data", ServerSideEncryptionConfiguration=rules)
        for self.key in (None, self.new_key()):
            for words in ("expiry data 30d", "encryption data sse-s3"):
                self.bucket(words)
            self.notes("apply store.yaml")
            headers = self.client.get_bucket_lifecycle_configuration(Bucket="data")["ResponseMetadata"]["HTTPHeaders"]
            encryption = self.client.get_bucket_encryption(Bucket="data")["ServerSideEncryptionConfiguration"]
            self.assertEqual(({name: headers[name] for name in minimum}, encryption), (minimum, rules))

    def test_a_refusal_names_the_limit_of_the_key(self):
        self.key = self.new_key("--read-only", "--bucket", "data")
        refusal = self.bucket("list", status=1)
        self.assertIn("is limited to buckets", refusal)
        self.assertNotIn("read-only", refusal)

    def test_the_list_of_users_says_who_creates_buckets(self):
        for name in ("writer", "reader", "named", "plain", "denied"):
            self.root.admin("CreateUser", {"name": name, "create_buckets": name in ("plain", "denied")})
        self.call("ballast", "policy", "attach", "readwrite", "--user", "writer")
        self.call("ballast", "policy", "attach", "readonly", "--user", "reader")
        self.root.admin("SetPolicy", {"user": "named", "policy": policy("Allow", "s3:CreateBucket")})
        self.root.admin("SetPolicy", {"user": "denied", "policy": policy("Deny", "s3:*", Resource="*")})
        rows = [re.split("  +", line) for line in self.call("ballast", "user", "list").splitlines()[1:]]
        self.assertEqual({row[0]: row[4] for row in rows}, {
            "writer": "yes (policy)", "reader": "no", "named": "yes (policy)", "plain": "yes", "denied": "no (policy)"})
        self.assertRegex(self.call("ballast", "user", "show", "writer"), "creates buckets +yes")

    def test_a_user_has_the_rights_of_s3(self):
        self.bucket("create data")
        self.root.admin("CreateUser", {"name": "alice"})
        allowed = ["s3:PutBucketVersioning", "s3:GetBucketTagging"]
        self.root.admin("SetPolicy", {"user": "alice", "policy": policy("Allow", allowed)})
        self.key = self.new_key("--user", "alice")
        self.assertEqual(self.bucket("versioning data on"), "data: versioning enabled\n")
        for words, action in (("tags data a=b", "s3:PutBucketTagging"), ("remove data", "s3:DeleteBucket"),
                              ("owner data alice", "admin:AssignBucket")):
            self.assertIn(action, self.bucket(words, status=1))
        self.assertEqual(json.loads(self.bucket("show data --json"))["documents"], {"tags": ""})
        self.assertEqual(self.http(*self.key).admin("RemoveBucket", {"bucket": "data"}).code, "PERMISSION_DENIED")
        self.client.put_bucket_policy(Bucket="data", Policy=policy("Deny", "s3:DeleteBucket", Principal="*"))
        self.assertIn("explicit Deny", self.root.admin("RemoveBucket", {"bucket": "data"}).text)
        self.key = None
        self.bucket("owner data alice")
        self.assertEqual(self.bucket("owner data"), "data: owner alice\n")

    def test_the_manual_and_its_mistakes(self):
        self.bucket("create photos")
        self.assertIn("'ballast bucket versioning photos on'",
                      self.call("ballast", "snapshot", "create", "photos", "first", status=1))
        for words in ("expiry photos 30", "expiry photos ", "expiry photos 1d --prefix ", "public photos on",
                      "retention photos compliance", "tags photos team", "unset photos "):
            self.bucket(words, status=2)
        self.assertIn("bucket photos is removed", self.call("sh", "-ec", marked("docs/s3/buckets.md", "buckets")))


class WithoutAdminApiTest(AdminCase):
    def test_create_says_what_to_do(self):
        self.start_store("--admin-api", "off")
        key = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), self.new_key()))
        self.assertRegex(self.call("ballast", "--endpoint", self.url, "bucket", "create", "data", status=1, **key),
                         "with --admin-api on, or run 'ballast' on the store's machine")
        self.call("ballast", "bucket", "create", "data")


if __name__ == "__main__":
    unittest.main()
