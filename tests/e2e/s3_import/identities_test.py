# SPDX-License-Identifier: Apache-2.0
"""`ballast import` and the source's admin API, which a proxy in front of a ballastd supplies."""

import io
import json
import unittest
import zipfile

from faulty_proxy import FaultyProxy
from import_case import SOURCE_KEY, SOURCE_SECRET, ImportCase

SUBJECT = "users, access keys and policies"
USERS = [f"user{number}" for number in range(260)]  # more than one request has


def archive(**files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as bundle:
        for name, content in files.items():
            bundle.writestr(f"iam-assets/{name}.json", json.dumps(content))
    return data.getvalue()


class IdentitiesTest(ImportCase):

    def import_with(self, status, body, headers=None):
        def fault(exchange):
            if exchange.path.endswith("/export-iam"):
                exchange.status, exchange.body, exchange.headers = status, body, dict(headers or {})
        self.proxy.fault = fault
        return self.run_import(source=self.proxy.url)

    def users(self):
        return {user["name"] for user in json.loads(self.call("ballast", "--json", "user", "list"))}

    def test_takes_identities_only_from_an_admin_api_and_widens_no_right(self):
        self.start_ballastd("old")
        self.call("ballast", "key", "create", "--id", SOURCE_KEY, "--secret", SOURCE_SECRET)
        self.proxy = FaultyProxy(self, self.url)
        self.start_destination()
        refused = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": 7}]}
        export = archive(policies={"refused": refused}, groups={"staff": {"members": [USERS[-1]]}}, svcaccts={},
                         users={name: {"secretKey": f"{name}-secret", "status": "enabled"} for name in USERS},
                         user_mappings={name: {"policy": "readwrite"} for name in USERS},
                         group_mappings={"staff": {"policy": "refused"}})
        # The last is an object in a bucket named "minio".
        for response in ((404, b""), (501, b""), (403, b""), (200, export[:-30]), (200, export, {"etag": '"1"'})):
            self.assertEqual(set(self.notes(self.import_with(*response))), {SUBJECT})
        self.assertEqual(self.users(), set())
        self.assertEqual(set(self.notes(self.import_with(200, export))),
                         {"policy refused", "group staff", f"user {USERS[-1]}", f"key {USERS[-1]}"})
        self.assertEqual(self.users(), set(USERS[:-1]))
        self.s3(USERS[-2], f"{USERS[-2]}-secret").create_bucket(Bucket="theirs")
        self.call("ballast", "key", "remove", USERS[0])
        report = self.import_with(200, export)
        self.assertEqual(report["identities_copied"], 0)
        self.assertIn("removed here", self.notes(report)[f"key {USERS[0]}"])


if __name__ == "__main__":
    unittest.main()
