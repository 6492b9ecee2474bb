# SPDX-License-Identifier: Apache-2.0
"""Every method of the protos, by each way, as each kind of caller."""

import json
import unittest

import boto3
from botocore.config import Config

from admin_case import AdminCase, Outcome, admin_methods
from cluster_case import CALL_SECONDS
from console_case import Page, console_url
from polling import poll_until

ALL = set(admin_methods())
# Written out, so that a mistaken option in the protos fails here.
READ = {name for name in ALL if name.startswith(("Get", "List", "Watch", "Wait", "Explain", "May"))} | {
    "Describe",
    "CheckBalance",
    "PlanRebalance",
    "ReportUsage",
    "RouteKeys",
}
CLIENT = {
    "Describe",
    "GetStatus",
    "GetSettings",
    "GetProtection",
    "ListClasses",
    "WatchProtection",
    "SetReplicas",
    "ListServers",
    "CheckBalance",
    "WatchMaintenance",
    "GetShardMap",
    "ListMigrations",
    "WatchMigrations",
    "ListPools",
    "GetPool",
    "RouteKeys",
    "ListUsers",
    "GetPolicy",
    "CreateBucket",
    "ListBuckets",
    "GetBucket",
    "GetBucketSetting",
    "ListSnapshots",
    "ListViews",
    "Rewind",
    "ListReplication",
    "WaitForReplication",
}
ADMINISTRATOR_ONLY = {
    "ResetRecord",
    "ConfirmClock",
    "ConfirmCopy",
    "Backup",
    "ExportIdentities",
    "Trace",
    "FollowLog",
    "RestartNodes",
    "ReclaimSpace",
    "StartRebalance",
    "StopRebalance",
    "RepairAll",
    "PurgeQuarantined",
    "Invite",
    "Secure",
    "RotateKeys",
    "IssueCredentials",
    "RevokeCredentials",
    "RemoveGroup",
    "SetGroupWeight",
    "MoveShard",
    "CancelShardMove",
    "CreatePool",
    "DeletePool",
    "AddPoolServers",
    "RemovePoolServers",
    "DrainPoolServers",
    "UndrainPoolServers",
}
BY_S3 = {"CreateBucket", "CreateFork"}  # authorized by S3's rules, after the request was read
OWN = {"ReportUsage"}  # shows only the caller's own
UNDO = {"ListDeletedObjects", "ListDeletedBuckets", "Undelete"}  # only in the caller's own buckets
REMOTE = ALL - {"AddDisk"}


class ConsoleCaller:
    def __init__(self, url, key):
        self.page = Page(url)
        self.page.log_in(*key)

    def admin_with_unknown_field(self, name):
        reply = self.page.post(f"/api/admin/{name}", colour="red")
        codes = {400: "INVALID_ARGUMENT", 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED"}
        return Outcome(codes[reply.status], reply.json["message"], [])


class RightsTest(AdminCase):
    def expect(self, who, caller, allowed, refusal="PERMISSION_DENIED"):
        """A request is read only after the right was checked, so an unknown field shows it and changes nothing."""
        for name in sorted(ALL):
            outcome = caller.admin_with_unknown_field(name)
            with self.subTest(caller=who, method=name):
                self.assertEqual(outcome.code, "INVALID_ARGUMENT" if name in allowed else refusal, outcome.text)
                self.assertEqual("unknown field" in outcome.text, name in allowed, outcome.text)

    def test_each_caller_may_call_exactly_its_methods(self):
        console = console_url(self.start_store())
        self.call("ballast", "secure")
        for role in ("client", "node", "administrator"):
            self.call("ballast", "credentials", "--role", role, "--out", role)
        revoked = json.loads(
            self.call("ballast", "credentials", "--json", "--role", "administrator", "--out", "revoked")
        )
        self.call("ballast", "credentials", "revoke", revoked["id"])
        self.call("ballast", "user", "create", "alice")
        everything = {"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}
        self.assertEqual(self.root.admin("SetPolicy", {"user": "alice", "policy": json.dumps(everything)}).code, "OK")
        root = self.new_key()
        keys = {
            "unrestricted": (root, REMOTE),
            "read-only": (self.new_key("--read-only"), READ),
            "of one bucket": (self.new_key("--bucket", "photos"), BY_S3),
            "of a user who may do everything": (self.new_key("--user", "alice"), BY_S3 | OWN | UNDO),
        }
        sts = boto3.client(
            "sts",
            endpoint_url=self.url,
            region_name="us-east-1",
            aws_access_key_id=root[0],
            aws_secret_access_key=root[1],
            config=Config(proxies={}),
        )
        self.addCleanup(sts.close)
        session = sts.assume_role(RoleArn="arn:aws:iam::0:role/anything", RoleSessionName="test")["Credentials"]
        before = self.audited("before")

        self.expect("local user", self.grpc(), ALL)
        self.expect("administrator", self.grpc("administrator"), REMOTE)
        self.expect("node", self.grpc("node"), REMOTE - ADMINISTRATOR_ONLY)
        self.expect("client", self.grpc("client"), CLIENT)
        for who, (key, allowed) in keys.items():
            self.expect(who, self.http(*key), allowed)
            self.expect(who + " in the console", ConsoleCaller(console, key), allowed)
        self.expect(
            "session", self.http(session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"]),
            BY_S3 | OWN,
        )
        self.expect("anonymous", self.http(), set(), "UNAUTHENTICATED")
        self.expect("wrong secret", self.http(root[0], "not the secret"), set(), "UNAUTHENTICATED")
        self.expect("no login", ConsoleCaller(console, (root[0], "not the secret")), set(), "UNAUTHENTICATED")
        self.wait_for_revocation()

        lines = self.audited("after")[len(before) + 1:]
        self.assertEqual([line for line in lines if line["status"] == 200 and line["operation"] != "ConsoleLogin"], [])
        viewer = [
            line for line in lines if line.get("access_key") == keys["read-only"][0][0] and line["origin"] == "api"
        ]
        self.assertEqual([line["status"] for line in viewer], [403] * len(ALL - READ))

    def wait_for_revocation(self):
        poll_until(
            lambda: self.grpc("revoked").admin("Describe").code == "UNAUTHENTICATED",
            CALL_SECONDS,
            "the certificate is refused",
        )

    def test_a_client_does_not_get_the_servers_rights_to_its_own_records(self):
        self.start_store()
        self.call("ballast", "secure")
        self.call("ballast", "credentials", "--out", "client")
        outcome = self.grpc("client").admin("SetReplicas", {"key": ".ballast/", "replicas": 1})
        self.assertEqual(outcome.code, "PERMISSION_DENIED")

    def test_keys_cannot_administer_a_store_whose_console_is_off(self):
        for flags, code in (
            (["--console-address", "off"], "PERMISSION_DENIED"),
            (["--admin-api", "off"], "PERMISSION_DENIED"),
            (["--console-address", "off", "--admin-api", "on"], "OK"),
        ):
            self.start_store("--access-key", "operator", "--secret-key", "operator-secret", *flags)
            self.assertEqual(self.http("operator", "operator-secret").admin("Describe").code, code)
            self.call("ballast", "free")
            self.stop()


if __name__ == "__main__":
    unittest.main()
