# SPDX-License-Identifier: Apache-2.0
"""Named policies, groups, key policies, disabling, own keys and admin actions, on one ballastd."""

import json
import subprocess
import unittest

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from access_case import policy, statement
from admin_case import PREFIX, AdminCase, admin_methods
from cluster_case import BINARIES, CALL_SECONDS, TOP
from polling import poll_until

SECRET = "a secret with spaces"
DENIED = "PERMISSION_DENIED"
RECORDS = TOP / "tests/e2e/upgrade/fixtures/records/identities.json"


def admin_policy(*actions):
    return policy({"Effect": "Allow", "Action": list(actions)})


class IdentitiesTest(AdminCase):
    def setUp(self):
        super().setUp()
        self.start_store("--buckets", "data,other")

    def ok(self, caller, method, **fields):
        outcome = caller.admin(method, fields)
        self.assertEqual(outcome.code, "OK", outcome.text)
        return outcome.responses[0]

    def refused(self, caller, method, code=DENIED, **fields):
        outcome = caller.admin(method, fields)
        self.assertEqual(outcome.code, code, f"{method} {fields}: {outcome.text}")

    def cli(self, *arguments, stdin="", status=0):
        done = subprocess.run(
            [BINARIES / "ballast", "--cluster", self.addresses["BALLAST_CLUSTER"], *arguments],
            input=stdin,
            text=True,
            capture_output=True,
            timeout=CALL_SECONDS,
            check=False,
        )
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout if status == 0 else done.stderr

    def client(self, key, secret=SECRET, token=None, service="s3"):
        client = boto3.client(
            service,
            endpoint_url=self.url,
            region_name="us-east-1",
            aws_access_key_id=key,
            aws_secret_access_key=secret,
            aws_session_token=token,
            config=Config(proxies={}, retries={"total_max_attempts": 1}),
        )
        self.addCleanup(client.close)
        return client

    def session(self, key, secret=SECRET):
        given = self.client(key, secret, service="sts").assume_role(
            RoleArn="arn:aws:iam::0:role/anything", RoleSessionName="test"
        )["Credentials"]
        return given["AccessKeyId"], given["SecretAccessKey"], given["SessionToken"]

    def writes(self, expected, *key, bucket="data"):
        client = self.client(*key)

        def outcome():
            try:
                client.put_object(Bucket=bucket, Key="k", Body=b"")
            except ClientError as error:
                return error.response["Error"]["Code"]
            return "OK"

        poll_until(lambda: outcome() == expected, CALL_SECONDS, f"{key[0]} gets {expected} in {bucket}")

    def user(self, name, *policies, **fields):
        self.ok(self.root, "CreateUser", name=name, secret=SECRET, **fields)
        self.ok(self.root, "AttachPolicies", user=name, attach=list(policies))
        return self.http(name, SECRET)

    def test_policies_and_groups_from_the_command_line(self):
        self.cli("user", "create", "alice", "--secret", SECRET)
        self.writes("AccessDenied", "alice")
        self.cli("policy", "create", "data", "-", stdin=policy(statement("Allow", "s3:PutObject", "data/*")))
        self.cli("policy", "create", "frozen", "-", stdin=policy(statement("Deny", "s3:PutObject", "*", Sid="Ice")))
        self.cli("user", "group", "add", "staff", "alice")
        self.assertEqual(self.cli("policy", "attach", "data", "--group", "staff"), "policies of staff: data\n")
        self.writes("OK", "alice")
        self.writes("AccessDenied", "alice", bucket="other")
        self.assertIn(
            "allowed: policy 'data' of group 'staff' allows it in statement 1",
            self.cli("explain", "access", "PutObject", "data/k", "--user", "alice"),
        )
        self.assertRegex(self.cli("user", "list"), r"alice .* group staff .* data: write")

        self.cli("policy", "attach", "frozen", "--user", "alice")
        self.writes("AccessDenied", "alice")
        decision = json.loads(self.cli("--json", "explain", "access", "PutObject", "data/k", "--key", "alice"))
        self.assertEqual(
            (decision["basis"], decision["policy"], decision.get("group")), ("named_policy", "frozen", None)
        )
        self.assertIn("attached to user 'alice'", self.cli("policy", "delete", "frozen", status=1))
        self.assertIn("not attached", self.cli("policy", "detach", "frzoen", "--user", "alice", status=1))
        self.cli("policy", "detach", "frozen", "--user", "alice")
        self.cli("policy", "delete", "frozen")
        self.writes("OK", "alice")

        self.cli("user", "group", "disable", "staff")
        self.cli("user", "create", "bob")
        self.cli("user", "group", "add", "staff", "bob")
        self.assertRegex(self.cli("user", "group", "list"), r"staff +disabled +data +alice bob")
        self.writes("AccessDenied", "alice")
        self.cli("user", "group", "enable", "staff")
        self.writes("OK", "alice")

        for arguments, error in (
            (("user", "group", "delete", "staff"), "has members"),
            (("user", "group", "add", "new", "alice", "nobody"), "no such user"),
            (("user", "group", "show", "new"), "no such group"),
            (("policy", "attach", "readonly", "typo", "--user", "bob"), "no such policy"),
            (("policy", "delete", "readonly"), "built in"),
        ):
            self.assertIn(error, self.cli(*arguments, status=1))
        self.assertEqual(json.loads(self.cli("--json", "user", "show", "bob"))["policies"], [])
        self.cli("user", "group", "remove", "staff", "alice", "bob")
        self.cli("user", "group", "delete", "staff")
        self.writes("AccessDenied", "alice")

    def test_disabling_ends_keys_and_their_sessions_and_a_change_keeps_the_rest(self):
        self.user("alice", "readwrite")
        narrow = policy(statement("Allow", "s3:*", "data/*"))
        self.cli(
            "key", "create", "--user", "alice", "--id", "app", "--secret", "app-secret", "--policy", "-", stdin=narrow
        )
        app = ("app", "app-secret")
        self.writes("OK", *app)
        self.cli("key", "set", "app", "--name", "backup")
        self.assertIn(narrow, self.cli("key", "show", "app"))
        self.writes("AccessDenied", *app, bucket="other")
        for noun, others in (("user", (app,)), ("key", ())):
            session = self.session("alice")
            self.writes("OK", *session)
            self.cli(noun, "disable", "alice")
            for key in (("alice",), session, *others):
                self.writes("InvalidAccessKeyId", *key)
            self.cli(noun, "enable", "alice")
            self.writes("OK", "alice")
            self.writes("InvalidToken", *session)
        self.cli("key", "set", "app", "--policy", "none")
        self.writes("OK", *app, bucket="other")

    def test_an_action_opens_exactly_the_methods_that_declare_it(self):
        document = json.loads(self.http().client.send("GET", PREFIX + "openapi.json").body)
        actions = {
            path["post"]["operationId"]: path["post"]["x-ballast-action"]
            for path in document["paths"].values()
            if "post" in path
        }
        self.assertEqual(set(actions), set(admin_methods()))
        for name in ("GetBucketSetting", "RemoveBucket", "SetBucketSetting"):
            self.assertEqual(actions.pop(name), "")  # users send the request of S3
        # They would give the cluster's own credentials or secrets, end locks, or move its writes to another store.
        self.assertEqual(
            {name for name, action in actions.items() if not action},
            {"AddDisk", "Backup", "ChangeMember", "Invite", "IssueCredentials", "JoinGroup", "ResetRecord",
             "RotateKeys", "Secure", "ReturnFromCopy", "RunSwitchStep", "SwitchToCopy", "TakeOver", "ConfirmClock",
             "ConfirmCopy"},
        )
        for name in ("CreateBucket", "CreateFork"):
            self.assertEqual(actions.pop(name), "s3:CreateBucket")  # judged once the request has been read
        self.assertEqual(actions.pop("ReportUsage"), "admin:DataUsageInfo")  # without it, a user gets their own
        self.assertEqual({actions.pop(name) for name in ("ListDeletedBuckets", "ListDeletedObjects", "Undelete")},
                         {"admin:ListDeleted", "admin:Undelete"})  # likewise
        for number, allowed in enumerate(("admin:*", "kms:*", "admin:ServerInfo", "admin:CreateUser", "admin:Unknown")):
            self.ok(self.root, "PutNamedPolicy", name=f"policy{number}", policy=admin_policy(allowed))
            caller = self.user(f"user{number}", f"policy{number}")
            opened = {name for name in actions if caller.admin_with_unknown_field(name).code != DENIED}
            self.assertEqual(opened, {name for name, action in actions.items()
                                      if action and allowed in (action, action.split(":")[0] + ":*")})

    def test_an_administrator_by_policy_does_not_reach_the_stores_own_keys(self):
        admin = self.user("admin", "consoleAdmin")
        store_key = self.exported["ACCESS_KEY_ID"]
        self.ok(admin, "CreateUser", name="bob")
        self.ok(admin, "CreateKey", user="bob", id="of-bob")
        self.refused(admin, "CreateKey")
        self.refused(admin, "UpdateKey", id=store_key, secret="taken-over")
        self.refused(admin, "RemoveKey", id=store_key)
        self.refused(admin, "CreateUser", "ALREADY_EXISTS", name=store_key, secret="taken-over")
        self.assertEqual([key["id"] for key in self.ok(admin, "ListKeys")["keys"]], ["admin", "of-bob"])
        self.assertNotIn(store_key, json.dumps(self.ok(admin, "ExportIdentities")))
        for key in ({"id": "new", "user": "ballast"}, {"id": store_key, "user": "bob"}):
            report = self.ok(admin, "ImportIdentities", identities={"keys": [{**key, "secret": "taken-over"}]})
            self.assertEqual([problem["name"] for problem in report["problems"]], [key["id"]])
        self.assertNotIn("taken-over", json.dumps(self.audited("end")))

    def test_a_policy_for_anonymous_requests_neither_binds_nor_helps_signed_ones(self):
        self.user("alice", "readwrite")
        self.user("bob")
        text = policy(
            statement("Allow", "s3:PutObject", "data/*", Principal="*"),
            statement("Deny", "s3:PutObject", "data/k", Principal="*"),
        )
        scope = {"x-amz-ballast-policy-scope": "anonymous"}
        for caller, headers, status in (
            (self.http("alice", SECRET), scope, 403),
            (self.root, scope, 204),
            (self.root, {}, 204),
        ):
            self.assertEqual(
                caller.client.send("PUT", "/data", {"policy": ""}, headers=headers, body=text).status, status
            )
        self.writes("OK", "alice")
        self.writes("AccessDenied", "bob")
        self.assertEqual(
            [self.http().client.send("PUT", path, body="x").status for path in ("/data/k", "/data/other")], [403, 200]
        )
        self.cli("policy", "set", "--bucket", "data", "-", stdin=text)
        self.writes("AccessDenied", "alice")
        self.root.client.send("PUT", "/data", {"policy": ""}, headers=scope, body=text)
        self.writes("OK", "alice")
        denial = policy(statement("Deny", "s3:PutObject", "data/*", Principal="*"))
        self.cli("apply", "-", stdin=json.dumps({"buckets": [{"name": "data", "policy": json.loads(denial)}]}))
        self.writes("AccessDenied", "alice")

    def test_stored_records_keep_their_meaning(self):
        for key, record in json.loads(RECORDS.read_text()).items():
            self.cli("put", "-", key, stdin=json.dumps(record))
        self.writes("OK", "alice")
        self.writes("OK", "alice", bucket="other")
        self.writes("OK", "narrow", "narrow-secret")
        self.writes("AccessDenied", "narrow", "narrow-secret", bucket="other")
        self.writes("InvalidAccessKeyId", "paused", "paused-secret")
        self.writes("InvalidAccessKeyId", "bob")
        self.assertEqual(self.ok(self.root, "GetKey", id="narrow")["name"], "backup")
        # As release 0.3 wrote it: the user has gained no right.
        self.refused(self.http("carol", "carol-secret"), "CreateKey", user="carol")
        self.ok(self.root, "RemoveUser", name="carol")
        self.refused(self.root, "GetKey", "NOT_FOUND", id="carol")
        self.ok(self.root, "CreateUser", name="dave")
        users = self.ok(self.root, "ExportIdentities")["users"]
        self.assertEqual([user["incarnation"] for user in users if user["name"] == "dave"], [2])


if __name__ == "__main__":
    unittest.main()
