# SPDX-License-Identifier: Apache-2.0
"""Users, keys, groups, policies and quotas move with the data, from MinIO's disks and over S3."""

import json
import shutil
import sys
import unittest
from pathlib import Path

from botocore.exceptions import ClientError

from conda_tools import needs
from disks_case import SOURCE_KEY, SOURCE_SECRET, DisksCase, allow, change_byte

sys.path.append(str(Path(__file__).parent.parent / "minio_admin"))
from minio_admin_case import encrypt  # noqa: E402

KEYS = ("reader", "member", "disabled", "nobody", "narrow", "inherits", "switched-off", "of-root", "narrow-root")


def rights(s3):
    def allowed(call, **arguments):
        try:
            return bool(call(Bucket="data", **arguments))
        except ClientError as error:
            assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 403, error
            return False
    return (allowed(s3.get_object, Key="open"), allowed(s3.get_object, Key="secret"),
            allowed(s3.put_object, Key="open", Body=b"open"), allowed(s3.list_objects_v2))


@needs("minio")
class IdentitiesTest(DisksCase):

    def set_up_minio(self):
        """Returns what each key may do."""
        self.start_minio("disk")
        self.old.create_bucket(Bucket="data")
        for key in ("open", "secret"):
            self.old.put_object(Bucket="data", Key=key, Body=key.encode())
        self.mc("quota", "set", "m/data", "--size", "1GiB")
        self.mc("admin", "policy", "create", "m", "no-secrets",
                self.policy_file(allow("GetObject", "data/secret", "Deny")))
        self.mc("admin", "policy", "create", "m", "readonly", self.policy_file(allow("GetObject", "data/open")))
        for user, policy in (("reader", "readonly"), ("member", "readwrite"), ("disabled", "readwrite"),
                             ("nobody", None)):
            self.mc("admin", "user", "add", "m", user, f"{user}-secret")
            if policy:
                self.mc("admin", "policy", "attach", "m", policy, "--user", user)
        self.mc("admin", "user", "disable", "m", "disabled")
        self.mc("admin", "group", "add", "m", "staff", "member")
        self.mc("admin", "policy", "attach", "m", "no-secrets", "--group", "staff")
        narrow = ("--policy", self.policy_file(allow("GetObject", "data/*")))
        for key, parent, flags in (("narrow", "member", narrow), ("inherits", "member", ()),
                                   ("switched-off", "member", ()), ("of-root", SOURCE_KEY, ()),
                                   ("narrow-root", SOURCE_KEY, narrow)):
            self.mc("admin", "user", "svcacct", "add", "m", parent, "--access-key", key, "--secret-key",
                    f"{key}-secret", *flags)
        self.mc("admin", "user", "svcacct", "disable", "m", "switched-off")
        found = self.all_rights(self.minio_client)
        self.assertEqual(found["narrow"], (True, False, False, False))
        return found

    @staticmethod
    def all_rights(connect):
        return {key: rights(connect(key, f"{key}-secret")) for key in KEYS}

    def users(self):
        return {user["name"] for user in json.loads(self.call("ballast", "--json", "user", "list"))}

    def test_keys_from_the_disks_have_the_same_rights_and_no_more_after_damage(self):
        wanted = self.set_up_minio()
        self.stop_minio()
        self.start_destination()
        self.assertEqual(self.convert("disk", "--no-identities")["identities_copied"], 0)
        self.assertEqual(self.quota("data"), 1 << 30)
        shutil.copytree(self.scratch / "disk", self.scratch / "damaged")
        change_byte(self.scratch / "damaged/.minio.sys/config/iam/policydb/groups/staff.json/xl.meta", -1)
        self.assertEqual(set(self.failures(self.convert("damaged", status=1))),
                         {"config/iam/", "config/iam/policydb/groups/staff.json"})
        self.assertEqual(self.users(), set())
        self.assertEqual(set(self.notes(self.convert("disk", MINIO_ROOT_USER=""))), {"key of-root", "key narrow-root"})
        self.assertEqual(self.convert("disk")["identities_copied"], 2)
        self.assertEqual(self.all_rights(self.s3), wanted)

    def test_keys_over_s3_have_the_same_rights_and_replace_nothing(self):
        wanted = self.set_up_minio()
        self.start_destination()
        for arguments in (("data",), ("--no-identities",), ("--dry-run",)):
            self.run_import(*arguments)
        self.assertEqual((self.users(), self.quota("data")), (set(), 1 << 30))
        limited = {"BALLAST_SOURCE_KEY": "of-root", "BALLAST_SOURCE_SECRET": "of-root-secret"}
        self.call("ballast", "policy", "create", "no-secrets", self.policy_file(allow("*", "*")))
        notes = self.notes(json.loads(self.call("ballast", "--json", "import", self.source_url, **limited)))
        self.assertEqual(set(notes), {"policy no-secrets", "group staff", "user member", "key member", "key narrow",
                                      "key inherits", "key switched-off", "key of-root", "key narrow-root"})
        self.assertEqual(self.users(), {"reader", "disabled", "nobody"})
        self.assertEqual(self.run_import("data", "--identities", "--force-settings")["notes"], [])
        self.assertEqual(self.all_rights(self.s3), wanted)
        self.assertEqual(self.assert_nothing_left()["identities_copied"], 0)
        self.environment.update(BALLAST_SOURCE_KEY="inherits", BALLAST_SOURCE_SECRET="inherits-secret")
        self.assertIn("admin:ExportIAM", str(self.run_import(status=1)["failures"]))

    def test_encrypted_identity_files_need_the_root_password(self):
        self.start_minio("disk")
        # Only MinIO of 2020 and 2021 encrypts them so. This one stores the files as objects, which are then moved.
        files = {"users/alice/identity.json": {"credentials": {"accessKey": "alice", "secretKey": "alice-secret"}},
                 "policydb/users/alice.json": {"policy": "readwrite"}}
        for bucket in ("data", "files"):
            self.old.create_bucket(Bucket=bucket)
        self.old.put_object(Bucket="data", Key="open", Body=b"open")
        for name, content in files.items():
            self.old.put_object(Bucket="files", Key=name, Body=encrypt(f"{SOURCE_KEY}:{SOURCE_SECRET}", content, 0))
        self.stop_minio()
        shutil.copytree(self.scratch / "disk/files", self.scratch / "disk/.minio.sys/config/iam", dirs_exist_ok=True)
        self.start_destination()
        for password in ("", "another-password"):
            self.assert_not_started("MINIO_ROOT_PASSWORD", "disk", MINIO_ROOT_USER=SOURCE_KEY,
                                    MINIO_ROOT_PASSWORD=password)
        self.convert("disk", MINIO_ROOT_PASSWORD=SOURCE_SECRET)
        self.assertEqual(self.s3("alice", "alice-secret").get_object(Bucket="data", Key="open")["Body"].read(), b"open")


if __name__ == "__main__":
    unittest.main()
