# SPDX-License-Identifier: Apache-2.0
"""What the admin service does, and what it logs, by gRPC and by HTTP."""

import base64
import http.client
import json
import subprocess
import unittest
from urllib.parse import urlsplit

import grpc

from admin_case import PREFIX, AdminCase, admin_methods
from cluster_case import CALL_SECONDS

POLICY = json.dumps({"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/*"}]})
SECRET = "a-supplied-secret"
TOKEN = "a-webhook-token"
JWKS = """{"keys": [{"kty": "EC", "crv": "P-256", "x": "axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",
                    "y": "T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"}]}"""


def scenario(disk, public_key, empty_unix_ms):
    """(method, request, code). Those that fail need more than one machine, and have tests of their own."""
    return [
        ("Describe", {}),
        ("GetStatus", {}),
        ("GetSettings", {}),
        ("UpdateSettings", {"scrub_days": 9}),
        ("SetProtection", {"bucket": "files", "survive": 1}),
        ("GetProtection", {}),
        ("WatchProtection", {}),
        ("SetReplicas", {"key": "files/", "replicas": 1}),
        ("Backup", {}),
        ("ChangeConfig", {"set_lines": f"audit_webhook enable=off auth_token={TOKEN}"}),
        ("ShowConfig", {}),
        ("PutIntegration", {"entry": "notify_webhook:unused", "skip_test": True, "values": [
            {"key": "endpoint", "value": "http://127.0.0.1:1"}, {"key": "auth_token", "value": TOKEN}]}),
        ("ListIntegrations", {}),
        ("TestIntegration", {"entry": "kms_vault"}, "NOT_FOUND"),
        ("RemoveIntegration", {"entry": "notify_webhook:unused"}),
        ("RestartNodes", {"dry_run": True}),
        ("ListServers", {}),
        ("LabelServers", {"servers": [disk], "label": "fast"}),
        ("SetClass", {"definition": {"name": "GLACIER", "label": "fast", "survive": 0}}),
        ("ListClasses", {}),
        ("RemoveClass", {"name": "GLACIER"}),
        ("DrainServers", {"servers": [disk]}),
        ("UndrainServers", {"servers": [disk]}),
        ("RemoveServers", {"servers": ["nowhere"]}, "NOT_FOUND"),
        ("ReclaimSpace", {}),
        ("CheckBalance", {}),
        ("PlanRebalance", {"moves": 3}),
        ("StartRebalance", {}),
        ("WatchMaintenance", {"task": "TASK_REBALANCE"}),
        ("StopRebalance", {}),
        ("ListCopies", {}),
        ("RepairAll", {}),
        ("Fsck", {"deep": True}),
        ("PurgeQuarantined", {"chunk": "all"}),
        ("Explain", {"key": "files/large"}),
        ("ExplainShard", {"shard": 1}),
        ("Secure", {}),
        ("Invite", {"address": "127.0.0.1", "valid": "5m"}),
        ("ListNodes", {}),
        ("MayStop", {"node": "1"}),
        ("RemoveNode", {"node": "1"}, "FAILED_PRECONDITION"),
        ("WatchNodeRemoval", {"id": 1}, "FAILED_PRECONDITION"),
        ("ListMembers", {"group": 1}),
        ("ChangeMember", {"group": 9, "change": "CHANGE_REMOVE", "node_id": 2}, "NOT_FOUND"),
        ("IssueCredentials", {"public_key": public_key, "role": "client"}),
        ("ListCredentials", {}),
        ("GetKeyRotation", {}),
        ("RotateKeys", {"from_phase": "ROTATION_PHASE_SEALING"}),
        ("RevokeCredentials", {"id": "nobody"}, "NOT_FOUND"),
        ("GetShardMap", {"shards": [0]}),
        ("JoinGroup", {"group": {"group_id": 2}}, "INVALID_ARGUMENT"),
        ("RemoveGroup", {"group": 1}, "FAILED_PRECONDITION"),
        ("SetGroupWeight", {"group": 1, "weight": 2}),
        ("MoveShard", {"shard": 0, "group": 1}),
        ("CancelShardMove", {"shard": 0}, "FAILED_PRECONDITION"),
        ("ListMigrations", {}),
        ("WatchMigrations", {}),
        ("CreatePool", {"pool": "caches"}),
        ("AddPoolServers", {"pool": "caches", "servers": ["a", "b"], "weight": 2}),
        ("DrainPoolServers", {"pool": "caches", "servers": ["a"]}),
        ("UndrainPoolServers", {"pool": "caches", "servers": ["a"]}),
        ("RemovePoolServers", {"pool": "caches", "servers": ["b"]}),
        ("RouteKeys", {"pool": "caches", "keys": ["k"]}),
        ("GetPool", {"pool": "caches"}),
        ("ListPools", {}),
        ("DeletePool", {"pool": "caches"}),
        ("CreateUser", {"name": "alice"}),
        ("CreateKey", {"user": "alice", "id": "alices", "secret": SECRET, "expires": "2d"}),
        ("SetPolicy", {"user": "alice", "policy": POLICY}),
        ("GetPolicy", {"user": "alice"}),
        ("ListKeys", {}),
        ("ListUsers", {}),
        ("ExplainAccess", {"action": "GetObject", "resource": "files/small", "user": "alice"}),
        ("UpdateKey", {"id": "alices", "secret": SECRET + "2", "name": "laptop"}),
        ("GetKey", {"id": "alices"}),
        ("UpdateUser", {"name": "alice", "secret": SECRET}),
        ("SetUserLimits", {"name": "alice", "limits": {"requests_per_second": 1000}}),
        ("GetUser", {"name": "alice"}),
        ("PutNamedPolicy", {"name": "files", "policy": POLICY}),
        ("GetNamedPolicy", {"name": "files"}),
        ("ListNamedPolicies", {}),
        ("PutUserGroup", {"name": "staff", "create": True}),
        ("AttachPolicies", {"group": "staff", "attach": ["files"]}),
        ("GetUserGroup", {"name": "staff"}),
        ("ListUserGroups", {}),
        ("ImportIdentities", {"identities": {"users": [{"name": "bob", "secret": SECRET}]}}),
        ("ExportIdentities", {}),
        ("RemoveUserGroup", {"name": "staff"}),
        ("RemoveNamedPolicy", {"name": "files"}),
        ("RemovePolicy", {"user": "alice"}),
        ("RemoveKey", {"id": "alices"}),
        ("RemoveUser", {"name": "alice"}),
        ("AssignBucket", {"user": "ballast", "bucket": "files"}),
        ("CreateBucket", {"bucket": "files"}),
        ("RemoveBucket", {"bucket": "files"}, "FAILED_PRECONDITION"),
        ("SetBucketSetting", {"bucket": "files", "setting": "cors", "remove": True}),
        ("GetBucketSetting", {"bucket": "files", "setting": "cors"}),
        ("SetQuota", {"bucket": "files", "quota": "1GiB"}),
        ("SetBucketLimits", {"bucket": "files", "limits": {"requests_per_second": 1000}}),
        ("SetBucketCompression", {"bucket": "files", "compression": "on"}),
        ("SetBucketClass", {"bucket": "files", "storage_class": "STANDARD"}),
        ("GetBucket", {"bucket": "files"}),
        ("ListBuckets", {}),
        ("ReportUsage", {"by": "user"}),
        ("SetUndoWindow", {"bucket": "files", "window": "7d"}),
        ("ListDeletedObjects", {"target": "files"}),
        ("ListDeletedBuckets", {}),
        ("Undelete", {"target": "files"}),
        ("Rewind", {"target": "files", "to_unix_ms": empty_unix_ms}),
        ("CreateSnapshot", {"bucket": "files", "name": "empty"}),
        ("ListSnapshots", {}),
        ("AddView", {"name": "earlier", "bucket": "files", "snapshot": "empty"}),
        ("ListViews", {}),
        ("RemoveView", {"name": "earlier"}),
        ("CreateFork", {"name": "trial", "parent": "files", "snapshot": "empty"}),
        ("DetachFork", {"bucket": "trial"}),
        ("RemoveSnapshot", {"bucket": "files", "name": "empty"}),
        ("AddWebhook", {"name": "hook", "url": f"http://127.0.0.1:1/{TOKEN}", "token": TOKEN}),
        ("ListWebhooks", {}),
        ("RemoveWebhook", {"name": "hook"}),
        ("AddDestination", {"name": "far", "settings": {
            "url": "http://127.0.0.1:1", "access_key_id": "key", "secret_access_key": SECRET}}),
        ("SetDestination", {"name": "far", "settings": {"secret_access_key": SECRET + "2"}}),
        ("ListDestinations", {}),
        ("RemoveDestination", {"name": "far"}),
        ("AddReplication", {"bucket": "files", "destination": "far"}, "NOT_FOUND"),
        ("ListReplication", {}),
        ("GetReplication", {}),
        ("WaitForReplication", {}, "FAILED_PRECONDITION"),
        ("VerifyReplication", {}, "FAILED_PRECONDITION"),
        ("PruneCopy", {}, "FAILED_PRECONDITION"),
        ("ForgetSource", {"source": "home"}, "NOT_FOUND"),
        ("RemoveReplication", {"bucket": "files"}, "NOT_FOUND"),
        ("PutOpenIdProvider", {"name": "sso", "issuer": "i", "jwks": JWKS, "client_id": "a", "client_secret": TOKEN}),
        ("AttachLdapPolicies", {"group": "cn=staff,dc=test", "attach": ["readonly"], "skip_lookup": True}),
        ("ListLdapPolicies", {}),
        ("CreateLdapKey", {"user": "alice", "key": {"secret": SECRET}}, "NOT_FOUND"),
        ("ListLdapKeys", {}),
        ("EndLdapSessions", {"user": "alice"}, "NOT_FOUND"),
        ("ListOpenIdProviders", {}),
        ("RemoveOpenIdProvider", {"name": "sso"}),
        ("ReceiveSettings", {"source": "other", "buckets": [{"name": "files"}]}),
        ("PromoteCopy", {}),
        ("DemoteCopy", {}),
        ("GetSwitchState", {}),
        ("SwitchToCopy", {}, "INVALID_ARGUMENT"),
        ("ReturnFromCopy", {}, "INVALID_ARGUMENT"),
        ("RunSwitchStep", {}, "INVALID_ARGUMENT"),
        ("TakeOver", {}, "FAILED_PRECONDITION"),
        ("ResetRecord", {"key": ".ballast/s3/buckets/files"}, "FAILED_PRECONDITION"),
        ("GetClock", {}),
        ("ConfirmClock", {"unix_ms": 1}, "FAILED_PRECONDITION"),
        ("ConfirmCopy", {}),
        ("RecordOrigin", {"source": "other", "entries": [{"name": "user bob", "digests": '{"exists": ""}'}]}),
        ("RotateEncryption", {}),
        ("GetEncryption", {}),
        ("ListKmsKeys", {}),
        ("CreateKmsKey", {"name": "new"}, "FAILED_PRECONDITION"),
    ]


class MethodsTest(AdminCase):
    def setUp(self):
        super().setUp()
        self.start_store(disks=2)

    def run_scenario(self, caller, origin):
        s3 = self.s3()
        self.store_files(s3)
        s3.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        key = subprocess.run(
            ["openssl", "ecparam", "-name", "prime256v1", "-genkey"], capture_output=True, check=True
        ).stdout
        public_key = subprocess.run(["openssl", "pkey", "-pubout"], input=key, capture_output=True, check=True).stdout
        s3.put_object(Bucket="files", Key="gone")
        s3.delete_object(Bucket="files", Key="gone")
        created_unix_ms = json.loads(self.call("ballast", "bucket", "usage", "--json"))["buckets"][0]["created_unix_ms"]
        steps = scenario(str(self.scratch / "disk2"), public_key.decode(), created_unix_ms)
        self.assertEqual({step[0] for step in steps} | {"AddDisk", "FollowLog", "Trace"}, set(admin_methods()))
        results = {}
        for name, request, *code in steps:
            outcome = caller.admin(name, request)
            self.assertEqual(outcome.code, next(iter(code), "OK"), f"{name}: {outcome.text}")
            results[name] = outcome.responses

        reads = ("Describe", "Get", "List", "Watch", "Wait", "Explain", "Check", "Plan", "Route", "Fsck", "May",
                 "Report")
        changes = [step for step in steps if not step[0].startswith(reads)]
        lines = [line for line in self.audited("marker") if line["origin"] != "s3"]
        self.assertEqual(
            [(line["origin"], line["status"] == 200) for line in lines], [(origin, len(step) == 2) for step in changes]
        )
        self.assertEqual([line["admin_method"] for line in lines], [step[0] for step in changes])
        created = next(line for line in lines if line["operation"] == "ballast key create")
        self.assertEqual(created["detail"], '{"user":"alice","expires":"2d","id":"alices"} created alices')
        self.assertNotRegex(self.audit_log.read_text(), f"{SECRET}|{TOKEN}")
        self.assertEqual(json.loads(self.call("ballast", "settings", "--json"))["scrub_days"], 9)
        self.assertEqual(s3.list_objects_v2(Bucket="files")["KeyCount"], 0)
        return results

    def test_every_method_by_grpc(self):
        results = self.run_scenario(self.grpc(), "grpc")
        self.assertEqual(results["GetBucket"][0].quota_bytes, 1 << 30)
        self.assertEqual(results["Rewind"][-1].result.deleted, 4)
        self.assertEqual(self.grpc().admin("AddDisk", {"path": str(self.scratch / "disk3")}).code, "OK")
        self.assertEqual(self.grpc().admin("Trace", limit=1).responses[0].event, "keepalive")
        self.assertEqual(len(self.grpc().admin("FollowLog", limit=1).responses), 1)

    def test_every_method_by_http(self):
        results = self.run_scenario(self.root, "api")
        self.assertEqual(results["GetBucket"][0]["quota_bytes"], 1 << 30)
        self.assertEqual(results["RouteKeys"][0]["routes"][0]["servers"], ["a"])
        self.assertTrue(results["ExplainAccess"][0]["allowed"])
        self.assertEqual(results["CreateKey"][0]["secret"], "")
        backup = self.scratch / "backup"
        backup.write_bytes(b"".join(base64.b64decode(piece["data"]) for piece in results["Backup"]))
        self.assertIn("3 objects", self.call("ballast", "restore", backup, "--dry-run"))

    def test_bad_requests_get_a_clear_error_and_change_nothing(self):
        for body, text in (
            ('{"name": "alice", "emial": "a@b"}', "unknown field 'emial'"),
            ('{"name": 3}', "'name' must be a string"),
            ('{"name": "alice", "create_buckets": "yes"}', "true or false"),
            ('["alice"]', "JSON object"),
            ('{"name": "alice"', "not valid JSON"),
            ("[" * 100000, "nested too deeply"),
            (b'{"name": "\xff"}', "not valid JSON"),
            ('{"x": [' + "{}," * 30000 + "{}]}", "unknown field 'x'"),
            ('{"x": [' + "{}," * 300000 + "{}]}", "values"),
            (json.dumps({"name": "alice", "email": "a" * (1 << 20)}), "larger than 1 MiB"),
        ):
            outcome = self.root.post("CreateUser", body)
            self.assertEqual(outcome.code, "INVALID_ARGUMENT", text)
            self.assertIn(text, outcome.text)
        for name, request, text in (
            ("UpdateSettings", {"scrub_days": -1}, "whole number from 0"),
            ("UpdateSettings", {"scrub_days": 1.5}, "whole number from 0"),
            ("JoinGroup", {"group": {"masters": [{"port": 1}]}}, "unknown field 'group.masters.port'"),
            ("SetQuota", {"bucket": "b", "quota": "1", "quota_bytes": 2}, "excludes"),
            ("WatchMaintenance", {"task": "REST"}, "one of TASK_UNSPECIFIED"),
            ("CreateKey", {"user": ""}, "must not be empty"),
            ("SetBucketSetting", {"bucket": "b", "remove": True}, "'setting' must be one of"),
            ("SetBucketSetting", {"bucket": "b", "setting": "policy", "document": ""}, "is required"),
            ("Rewind", {"target": "b"}, "to_unix_ms"),
        ):
            self.assertIn(text, self.root.admin(name, request).text)
        self.assertEqual(self.root.admin("CreateUsers").code, "UNIMPLEMENTED")
        self.assertIn(
            "larger than 1", self.grpc().admin("CreateUser", {"name": "alice", "email": "a" * (1 << 20)}).text
        )
        self.assertIn("not a valid", self.grpc().send(admin_methods()["CreateUser"], [b"\x0a\x7f"]).text)
        self.assertEqual(self.root.admin("ListUsers").responses[0]["users"], [])
        self.assertEqual(len(self.root.admin("ListKeys").responses[0]["keys"]), 1)

    def test_a_change_of_one_record_is_one_entry_of_the_log(self):
        def applied():
            return self.root.admin("GetStatus").responses[0]["members"][0]["status"]["applied_index"]

        def entries_of_a_change(number):
            before = applied()
            self.assertEqual(self.root.admin("PutNamedPolicy", {"name": f"p{number}", "policy": POLICY}).code, "OK")
            return applied() - before

        self.assertEqual(min(map(entries_of_a_change, range(10))), 1)  # background jobs add entries now and then

    def test_the_signature_must_cover_the_body(self):
        body = b'{"name": "alice"}'
        for options in ({"presigned": True}, {"headers": {"x-amz-content-sha256": "UNSIGNED-PAYLOAD"}}):
            self.assertEqual(self.root.client.send("POST", PREFIX + "CreateUser", body=body, **options).status, 403)
        self.assertEqual(self.root.admin("ListUsers").responses[0]["users"], [])

    def test_a_stream_ends_with_its_key(self):
        key = self.new_key()
        target, headers = self.http(*key).client.sign("POST", PREFIX + "Trace")
        connection = http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=CALL_SECONDS)
        self.addCleanup(connection.close)
        connection.request("POST", target, headers=dict(headers))
        stream = connection.getresponse()
        self.assertEqual(json.loads(stream.readline())["result"]["event"], "keepalive")
        self.call("ballast", "key", "remove", key[0])
        lines = [json.loads(line) for line in stream]
        self.assertIn("ballast key remove", [line["result"]["operation"] for line in lines[:-1]])
        self.assertEqual(lines[-1]["error"]["code"], "PERMISSION_DENIED")

    def test_a_server_stops_although_a_stream_is_open(self):
        stream = self.grpc().open(admin_methods()["Trace"], [b""])
        next(stream)
        self.stop()
        self.assertRaises(grpc.RpcError, list, stream)
        self.assertEqual(stream.code().name, "UNAVAILABLE")

    def test_it_serves_its_openapi_document(self):
        reply = self.http().client.send("GET", PREFIX + "openapi.json")
        calls = [path["post"] for path in json.loads(reply.body)["paths"].values() if "post" in path]
        self.assertCountEqual([call["operationId"] for call in calls], admin_methods())


if __name__ == "__main__":
    unittest.main()
