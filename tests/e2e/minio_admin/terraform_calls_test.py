# SPDX-License-Identifier: Apache-2.0
"""The calls of the Terraform provider aminueza/minio: create, read, update, delete and read again."""

import json
import unittest

from conda_tools import needs
from minio_admin_case import AdminCase, Store, allow, policy

READ = policy(allow("GetObject", "files/*"))
WRITE = policy(allow("PutObject", "files/*"))
NO_POLICY = {"Version": "", "Statement": None}
NEVER = "1970-01-01T00:00:00Z"


class TerraformCallsTest(AdminCase):

    @classmethod
    def setUpClass(cls):
        cls.root = Store(cls).start_ballast().root

    def assert_gone(self, code, message, route, **query):
        error = self.assert_refused(404, self.root.call, "GET", route, **query)
        self.assertEqual(error.code, code)
        self.assertRegex(error.message, message)

    def members(self, group, names, remove=False):
        self.root.call("PUT", "update-group-members",
                       {"group": group, "members": names, "groupStatus": "", "isRemove": remove})

    def test_user(self):
        call = self.root.call
        self.root.add_user("tf-user")
        self.assertEqual(call("GET", "user-info", accessKey="tf-user")["status"], "enabled")
        call("PUT", "set-user-status", accessKey="tf-user", status="disabled")
        call("PUT", "add-user", encrypted={"secretKey": "rotated-secret", "status": "disabled"}, accessKey="tf-user")
        self.members("tf-user-group", ["tf-user"])
        info = call("GET", "user-info", accessKey="tf-user")
        self.assertEqual((info["status"], info["memberOf"]), ("disabled", ["tf-user-group"]))
        call("DELETE", "remove-user", accessKey="tf-user")
        self.assert_gone("XMinioAdminNoSuchUser", "user does not exist", "user-info", accessKey="tf-user")
        self.assertFalse(call("GET", "group", group="tf-user-group")["members"])

    def test_group_and_membership(self):
        call = self.root.call
        self.root.add_user("tf-member")
        self.members("tf-group", None)
        call("PUT", "set-group-status", group="tf-group", status="disabled")
        self.assertEqual(call("GET", "group", group="tf-group")["status"], "disabled")
        call("PUT", "set-group-status", group="tf-group", status="enabled")
        self.members("tf-group", ["tf-member"])
        self.assertEqual(call("GET", "group", group="tf-group")["members"], ["tf-member"])
        self.assertEqual(self.refusal(self.members, "tf-group", ["absent"]).code, "XMinioAdminNoSuchUser")
        self.assertEqual(self.refusal(self.members, "tf-group", None, True).code, "XMinioAdminGroupNotEmpty")
        self.members("tf-group", ["tf-member"], True)
        call("POST", "idp/builtin/policy/attach", encrypted={"policies": ["readonly"], "group": "tf-group"})
        self.members("tf-group", None, True)
        self.assert_gone("XMinioAdminNoSuchGroup", "group does not exist", "group", group="tf-group")

    def test_policy_and_attachments(self):
        call = self.root.call
        self.root.add_user("tf-holder")
        self.members("tf-holders", None)
        for document in (READ, WRITE):
            call("PUT", "add-canned-policy", document, name="tf-policy")
            info = call("GET", "info-canned-policy", name="tf-policy", v=2)
            self.assertEqual((info["PolicyName"], info["Policy"]), ("tf-policy", document))
        for holder, route, query, field in (
                ({"user": "tf-holder"}, "user-info", {"accessKey": "tf-holder"}, "policyName"),
                ({"group": "tf-holders"}, "group", {"group": "tf-holders"}, "policy")):
            change = {"policies": ["tf-policy"], **holder}
            attached = call("POST", "idp/builtin/policy/attach", encrypted=change)["policiesAttached"]
            self.assertEqual((attached, call("GET", route, **query)[field]), (["tf-policy"], "tf-policy"))
            self.assertEqual(self.refusal(call, "DELETE", "remove-canned-policy", name="tf-policy").code,
                             "XMinioIAMPolicyInUse")
            detached = call("POST", "idp/builtin/policy/detach", encrypted=change)["policiesDetached"]
            self.assertEqual((detached, call("GET", route, **query).get(field, "")), (["tf-policy"], ""))
        call("DELETE", "remove-canned-policy", name="tf-policy")
        self.assert_gone("XMinioAdminNoSuchPolicy", "policy does not exist", "info-canned-policy",
                         name="tf-policy", v=2)

    def test_service_account(self):
        call = self.root.call
        self.root.add_user("tf-parent", "readwrite")
        key = self.root.add_key(targetUser="tf-parent", policy=NO_POLICY, name="one", expiration=NEVER).key

        def update(**fields):
            call("POST", "update-service-account", encrypted=fields, accessKey=key)
            return call("GET", "info-service-account", accessKey=key)

        info = update(newStatus="off", newPolicy=NO_POLICY)
        names = ("parentUser", "accountStatus", "impliedPolicy", "name", "expiration")
        self.assertEqual([info.get(name) for name in names], ["tf-parent", "off", True, "one", None])
        info = update(newPolicy=READ, newSecretKey="rotated-secret", newDescription="text")
        self.assertEqual((info["impliedPolicy"], json.loads(info["policy"]), info["description"]),
                         (False, READ, "text"))
        self.assertTrue(update(newPolicy=NO_POLICY)["impliedPolicy"])
        listed = call("GET", "list-service-accounts", user="tf-parent")["accounts"]
        self.assertEqual([one["accessKey"] for one in listed], [key])
        call("DELETE", "delete-service-account", accessKey=key)
        self.assert_gone("XMinioInvalidIAMCredentials",
                         r"^The specified service account is not found \(Specified service account does not exist\)$",
                         "info-service-account", accessKey=key)

    def test_quota(self):
        call = self.root.call
        self.root.send("PUT", "/tf-quota")
        for size in (1 << 20, 1 << 40, 0):
            call("PUT", "set-bucket-quota", {"quota": 0, "size": size, **({"quotatype": "hard"} if size else {})},
                 bucket="tf-quota")
            self.assertEqual(call("GET", "get-bucket-quota", bucket="tf-quota")["size"], size)
        self.root.send("DELETE", "/tf-quota")
        self.assert_gone("NoSuchBucket", "does not exist", "get-bucket-quota", bucket="tf-quota")


@needs("minio")
class TerraformCallsOnMinioTest(TerraformCallsTest):
    """Shows that the expectations are MinIO's."""

    @classmethod
    def setUpClass(cls):
        cls.root = Store(cls).start_minio().root


if __name__ == "__main__":
    unittest.main()
