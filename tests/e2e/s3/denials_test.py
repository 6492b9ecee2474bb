# SPDX-License-Identifier: Apache-2.0
"""Nothing that a denied action guards changes or shows, whichever operation and parameter a request uses.

Each operation is sent with each member of botocore's model, first with all rights. Then it is sent again under a Deny
of each action whose effects it had; with --full, of every action.
"""

import json
import re
import unittest

import boto3

import guarded_effects
import member_table
from access_probes import ALL_USERS, FRIEND
from botocore_model import FUTURE, ModelClient, installed_model, sample
from bucket_fixture import RETENTION, ProtectedFixture, SmallS3Case
from cluster_case import FULL, TOP
from raw_client import RawClient

SOURCE = (TOP / "catalog/policy/actions.cc").read_text()
ACTIONS = set(re.findall(r'\{"s3:(\w+)", k', SOURCE))
# Requests outside of the model are in access/versions_test.py and notifications/watch_test.py.
# RestoreObject has no effect to guard.
OUTSIDE_OF_MODEL = {"ReplicateDelete", "ListenBucketNotification", "ListenNotification", "RestoreObject"}
BACKDATED = {"x-amz-ballast-modified-ms": "1000"}


def variants(fixture, operation, shape):
    """Yields the members to add to the valid request. Values that can have an effect replace the samples."""
    yield {}
    old, current = fixture.old_id, fixture.current_id
    bypass = {"BypassGovernanceRetention": True}
    useful = {
        "ACL": [{"ACL": "public-read", "AccessControlPolicy": None}],
        "BypassGovernanceRetention": [bypass],
        "CopySource": [{"CopySource": f"{fixture.name}/k?versionId={old}"}],
        "Delete": [{"Delete": {"Objects": [{"Key": "k", "VersionId": one}]}, **bypass} for one in (old, current)],
        "ObjectAttributes": [{"ObjectAttributes": ["ObjectSize"]}],
        "ObjectLockMode": [{"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": FUTURE}],
        "Retention": [{"Retention": {**RETENTION, "RetainUntilDate": FUTURE.replace(year=2080)}, **bypass}],
        "Tagging": [] if operation.endswith("Tagging") else [{"Tagging": "new=tag", "TaggingDirective": "REPLACE"}],
        "VersionId": [{"VersionId": old}, {"VersionId": current, **bypass},
                      {"VersionId": old, "ACL": "public-read", "AccessControlPolicy": None}],
        **{name: [{name: f'uri="{ALL_USERS}"' if name == "GrantRead" else f'id="{FRIEND}"',
                   "AccessControlPolicy": None}] for name in member_table.PERMISSIONS}}
    for name, member in shape.members.items() if shape else ():
        if name in useful:
            yield from ({key: value for key, value in one.items() if key in shape.members} for one in useful[name])
        elif name not in shape.required_members and name != shape.serialization.get("payload"):
            yield {name: sample(member)}


class DenialsTest(SmallS3Case):
    TIMEOUT_SECONDS = 3600 if FULL else 900
    SHARDS = 8

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.create_user(FRIEND)
        cls.fixture = ProtectedFixture(cls.raw, "denials")
        cls.addClassCleanup(cls.fixture.close)
        cls.owner = ModelClient(cls.raw)
        sts = boto3.client("sts", endpoint_url=cls.raw.endpoint_url, region_name="us-east-1",
                           aws_access_key_id=cls.s3["access_key"], aws_secret_access_key=cls.s3["secret_key"])
        cls.addClassCleanup(sts.close)
        cls.sessions = {}
        for action in (None, *ACTIONS):
            statements = [{"Effect": "Allow", "Action": ["s3:*", "s3:Replicate*"], "Resource": "*"},
                          *[{"Effect": "Deny", "Action": f"s3:{action}", "Resource": "*"}] * bool(action)]
            issued = sts.assume_role(RoleArn="arn:aws:iam:::role/any", RoleSessionName="any", DurationSeconds=7200,
                                     Policy=json.dumps({"Statement": statements}))["Credentials"]
            cls.sessions[action] = (ModelClient(RawClient(cls.raw.endpoint_url, issued["AccessKeyId"],
                                                          issued["SecretAccessKey"])), issued["SessionToken"])

    def effects(self, denied, operation, number, headers):
        """The actions that guard what this variant does under the Deny. Restores the fixture."""
        fixture, shape = self.fixture, installed_model().operation_model(operation).input_shape
        parameters = {**(member_table.valid_request(fixture, operation, shape) if shape else {}),
                      **list(variants(fixture, operation, shape))[number]}
        client, token = self.sessions[denied]
        request = client.serialize(operation, {name: value for name, value in parameters.items() if value is not None})
        request["headers"].update({**headers, "x-amz-security-token": token})
        result = client.send(operation, request)
        actions = guarded_effects.shown(request, result, fixture.old_id)
        if request["method"] in ("GET", "HEAD") or (denied is None and result.status >= 400):
            return actions
        if operation == "CreateMultipartUpload" and result.status == 200:
            upload = {"Bucket": fixture.name, "Key": "k", "UploadId": result.output["UploadId"]}
            etag = self.owner.call("UploadPart", **upload, PartNumber=1, Body=b"new").output["ETag"]
            self.owner.call("CompleteMultipartUpload", **upload,
                            MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        state = fixture.snapshot(settings=request["path"].count("/") == 1)
        actions |= guarded_effects.changed(fixture, state, self.raw)
        fixture.restore(state)
        return actions

    def test_nothing_that_a_denied_action_guards_changes_or_shows(self):
        exercised = set()
        for operation in sorted(member_table.IMPLEMENTED & set(installed_model().operation_names)):
            shape = installed_model().operation_model(operation).input_shape
            trials = [(number, {}, members) for number, members in enumerate(variants(self.fixture, operation, shape))]
            if operation in member_table.CREATES.split():
                trials.append((0, BACKDATED, BACKDATED))
            plain = self.effects(None, operation, 0, {})
            for number, headers, members in trials:
                actions = self.effects(None, operation, number, headers) if members else plain
                exercised |= actions
                # A member that adds no effect is tried under the Denies of the plain request only with --full.
                ordinary = members and actions == plain and not {"VersionId", "Delete"} & members.keys()
                for denied in sorted(ACTIONS if FULL and actions else () if ordinary else actions):
                    with self.subTest(operation, members=members, denied=denied):
                        self.assertNotIn(denied, self.effects(denied, operation, number, headers))
        self.assertEqual(exercised ^ ACTIONS, OUTSIDE_OF_MODEL)


if __name__ == "__main__":
    unittest.main(verbosity=2)
