# SPDX-License-Identifier: Apache-2.0
"""What a 403 and a JSON syntax error tell the caller, through each interface."""

import base64
import hashlib
import json
import re
import unittest

from admin_case import AdminCase
from object_caller import ObjectCaller

MADMIN = {"User-Agent": "madmin-go"}
BROKEN = '\n{"Statement": [\n  {"Sid": "hunter2" "hunter2": 1}\n]}\n'
SECRET_TAG = {"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}}


def statement(effect, action, keys="/*", **more):
    return {"Effect": effect, "Action": action, "Resource": f"arn:aws:s3:::data{keys}", **more}


class ErrorTextsTest(AdminCase):
    def setUp(self):
        super().setUp()
        self.start_store()
        self.root.client.send("PUT", "/data")

    def user(self, name, *statements, **fields):
        self.assertEqual(self.root.admin("CreateUser", {"name": name, **fields}).code, "OK")
        policy = json.dumps({"Statement": statements})
        self.assertEqual(self.root.admin("SetPolicy", {"user": name, "policy": policy}).code, "OK")
        return self.new_key("--user", name)

    def denial(self, key, *request, **options):
        reply = self.http(*key).client.send(*request, **options)
        self.assertEqual(reply.status, 403)
        return re.search("<Code>AccessDenied</Code><Message>(.*)</Message>", reply.body.decode())[1]

    def test_a_403_names_the_action_and_a_deny(self):
        alice = self.user("alice", statement("Allow", "s3:PutObject", "/own/*"),
                          statement("Deny", "s3:DeleteObject", "/kept"), statement("Deny", "admin:ListUsers"))
        missing = "access denied: the request needs s3:{}, but no policy, ownership or grant allows it".format
        denied = "access denied: the request needs s3:DeleteObject, but the user's policy denies it (explicit Deny)"
        copy = {"x-amz-copy-source": "/data/kept"}
        self.assertEqual(self.denial(alice, "PUT", "/data/a", headers=copy), missing("PutObject"))
        self.assertEqual(self.denial(alice, "PUT", "/data/own/a", headers=copy), missing("GetObject"))
        self.assertEqual(self.denial(alice, "GET", "/data/a", "versionId=null"), missing("GetObjectVersion"))
        self.assertEqual(self.denial((), "PUT", "/data/a"), "access denied: the request is not signed")
        self.assertIn("s3:PutObject, but the access key is read-only",
                      self.denial(self.new_key("--read-only"), "PUT", "/data/a"))
        caller = self.http(*alice)
        body = b"<Delete><Object><Key>a</Key></Object><Object><Key>kept</Key></Object></Delete>"
        digest = {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()}
        entries = caller.client.send("POST", "/data", "delete", digest, body).body.decode()
        self.assertEqual(re.findall("<Message>(.*?)</Message>", entries), [missing("DeleteObject"), denied])
        self.assertIn(missing("PutObject"), ObjectCaller(self.grpc().channel, alice).put("data/a").text)
        self.assertRegex(caller.admin("CreateUser", {"name": "bob"}).text, "admin:CreateUser$")
        minio = caller.client.send("GET", "/minio/admin/v3/list-users", headers=MADMIN)
        for text in (caller.admin("ListUsers").text, json.loads(minio.body)["Message"]):
            self.assertIn("admin:ListUsers; the user's policy denies it (explicit Deny)", text)
        migrated = self.user("migrated", statement("Allow", "s3:PutBucketAcl", ""), minio_rules=True)
        self.assertEqual(self.denial(migrated, "PUT", "/data", "acl"), missing("PutBucketPolicy"))
        self.assertEqual(self.denial(migrated, "DELETE", "/data/a", "versionId=null"), missing("DeleteObject"))

    def test_a_403_does_not_reveal_whether_a_key_exists(self):
        self.root.client.send("PUT", "/data/there", headers={"x-amz-tagging": "secret=yes"})
        policy = {"Statement": [statement("Deny", "s3:GetObject", Principal="*", Condition=SECRET_TAG)]}
        self.assertEqual(self.root.client.send("PUT", "/data", "policy", body=json.dumps(policy)).status, 204)
        writes = statement("Allow", "s3:PutObject")
        for key in ((), self.user("writer", writes), self.user("reader", writes, statement("Allow", "s3:GetObject")),
                    self.user("blind", writes, statement("Deny", "s3:ListBucket", ""))):
            self.assertEqual(*(
                (self.denial(key, "GET", path), self.denial(key, "GET", path, "tagging"),
                 self.denial(key, "PUT", "/data/copy", headers={"x-amz-copy-source": path}))
                for path in ("/data/there", "/data/absent")))
            self.assertEqual("s3:GetObject" in self.denial(key, "GET", "/data/there"), bool(key))
        lister = self.user("lister", statement("Allow", "s3:ListBucket", ""))
        self.assertIn("explicit Deny", self.denial(lister, "GET", "/data/there"))

    def test_a_json_error_names_its_line_and_quotes_nothing(self):
        (self.scratch / "broken").write_text(BROKEN)
        (self.scratch / "store.yaml").write_text("buckets: [{name: data, policy_file: broken}]")
        self.root.admin("CreateUser", {"name": "alice"})
        texts = [self.call("ballast", *words.split(), status=1) for words in (
            "policy set --bucket data broken", "policy set --user alice broken", "policy create named broken",
            "key create --user alice --policy broken", "apply broken", "apply store.yaml",
            "openid add sso --issuer i --client-id c --jwks-file broken")]
        texts.append(self.root.post("CreateUser", BROKEN).text)
        for path, query in (("/data", "policy"), ("/minio/admin/v3/add-canned-policy", "name=named"),
                            ("/minio/admin/v3/set-bucket-quota", "bucket=data")):
            texts.append(self.root.client.send("PUT", path, query, MADMIN, BROKEN).body.decode())
        for text in texts:
            self.assertRegex(text, r"(line 3,|broken:3: invalid JSON in) column 29: .*expected ',' or '}'")
            self.assertNotIn("hunter2", text)
        self.assertIn("line 3, column 29", self.call("ballast", "bucket", "set", "data", "cors", "broken", status=1))


if __name__ == "__main__":
    unittest.main()
