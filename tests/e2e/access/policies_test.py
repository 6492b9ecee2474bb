# SPDX-License-Identifier: Apache-2.0
"""Policies, ACLs and ownership, through S3."""

import unittest

from access_case import AccessCase, policy, statement
from raw_client import RawClient
from s3_errors import error_code

ALL_USERS = "uri=http://acs.amazonaws.com/groups/global/AllUsers"
# The required members of operations, other than Bucket and Key.
MEMBERS = {
    "UploadId": "u0000000000000001", "PartNumber": 1, "ObjectAttributes": ["ETag"], "Tagging": {"TagSet": []},
    "Delete": {"Objects": [{"Key": "k"}]}, "Policy": "{}", "PublicAccessBlockConfiguration": {},
    "OwnershipControls": {"Rules": []}, "CORSConfiguration": {"CORSRules": []}, "VersioningConfiguration": {},
    "ServerSideEncryptionConfiguration": {"Rules": []}, "Id": "a", "AccelerateConfiguration": {},
    "BucketLoggingStatus": {}, "NotificationConfiguration": {}, "WebsiteConfiguration": {},
}


class PoliciesTest(AccessCase):

    def publish(self, bucket, *statements):
        self.root.put_bucket_policy(Bucket=bucket, Policy=policy(*[{"Principal": "*", **one} for one in statements]))

    def test_every_operation_is_denied_to_a_user_without_rights(self):
        bucket = self.new_bucket("k", ObjectLockEnabledForBucket=True)
        _, _, stranger = self.new_user()
        values = {**MEMBERS, "Bucket": bucket, "CopySource": f"{bucket}/k"}
        tried = set()
        for method, name in stranger.meta.method_to_api_mapping.items():
            shape = stranger.meta.service_model.operation_model(name).input_shape
            required = set(shape.required_members if shape else ())
            if "Bucket" not in required or not required <= {*values, "Key"}:
                continue
            tried.add(name)
            for client in (stranger, self.anonymous):
                for key in ("k", "missing") if "Key" in required else ("",):
                    arguments = {member: values.get(member, key) for member in required}
                    if name == "PutObjectAcl":
                        arguments["ACL"] = "public-read"
                    with self.subTest(name, key=key):
                        self.assertIn(error_code(getattr(client, method), **arguments), ("AccessDenied", "403"))
        self.assertGreater(len(tried), 70)
        self.assertEqual(stranger.list_buckets()["Buckets"], [])

    def test_a_variable_confines_each_user_to_a_directory(self):
        bucket = self.new_bucket("other/k")
        name, _, s3 = self.new_user(
            statement("Allow", "s3:*", bucket + "/${aws:username}/*"),
            statement("Allow", "s3:ListBucket", bucket, Condition={"StringLike": {"s3:prefix": "${aws:username}/*"}}))
        s3.put_object(Bucket=bucket, Key=f"{name}/k", Body=b"mine")
        self.assertEqual(s3.list_objects_v2(Bucket=bucket, Prefix=f"{name}/")["KeyCount"], 1)
        self.assertEqual(error_code(s3.list_objects_v2, Bucket=bucket), "AccessDenied")
        self.assertEqual(error_code(s3.get_object, Bucket=bucket, Key=f"{name}/missing"), "NoSuchKey")
        target = {"Bucket": bucket, "Key": f"{name}/copy"}
        part = {"UploadId": s3.create_multipart_upload(**target)["UploadId"], "PartNumber": 1}
        for key in ("other/k", "other/missing"):
            self.assertEqual(error_code(s3.get_object, Bucket=bucket, Key=key), "AccessDenied")
            self.assertEqual(error_code(s3.copy_object, **target, CopySource=f"{bucket}/{key}"), "AccessDenied")
            self.assertEqual(error_code(s3.upload_part_copy, **target, **part, CopySource=f"{bucket}/{key}"),
                             "AccessDenied")
        result = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "other/k"}, {"Key": f"{name}/k"}]})
        self.assertEqual([(one["Key"], one["Code"]) for one in result["Errors"]], [("other/k", "AccessDenied")])
        self.assertEqual([one["Key"] for one in self.root.list_objects(Bucket=bucket)["Contents"]], ["other/k"])

    def test_a_public_prefix_cannot_be_listed_and_hides_old_versions(self):
        bucket = self.new_bucket("public/k", "secret", ObjectLockEnabledForBucket=True)
        self.publish(bucket, statement("Allow", "s3:GetObject", f"{bucket}/public/*"))
        self.assertTrue(self.root.get_bucket_policy_status(Bucket=bucket)["PolicyStatus"]["IsPublic"])
        raw = RawClient(self.url)
        version = raw.send("GET", f"/{bucket}/public/k").headers["x-amz-version-id"]
        self.assertEqual(raw.send("GET", f"/{bucket}/public/k").body, b"public/k")
        for path in ("", "/secret", "/public/missing"):
            self.assertEqual(raw.send("GET", f"/{bucket}{path}").status, 403)
        self.root.delete_object(Bucket=bucket, Key="public/k")
        deleted = raw.send("GET", f"/{bucket}/public/k")
        self.assertEqual((deleted.status, deleted.headers["x-amz-delete-marker"]), (403, None))
        self.assertEqual(raw.send("GET", f"/{bucket}/public/k", {"versionId": version}).status, 403)

    def test_a_deny_of_deleting_versions_binds_the_stores_keys(self):
        bucket = self.new_bucket("k", ObjectLockEnabledForBucket=True)
        named = {"Key": "k", "VersionId": self.root.head_object(Bucket=bucket, Key="k")["VersionId"]}
        self.publish(bucket, statement("Deny", ["s3:DeleteObjectVersion", "s3:*Policy"], [bucket, f"{bucket}/*"]))
        self.assertEqual(error_code(self.root.delete_object, Bucket=bucket, **named), "AccessDenied")
        self.assertEqual(len(self.root.delete_objects(Bucket=bucket, Delete={"Objects": [named]})["Errors"]), 1)
        self.root.delete_object(Bucket=bucket, Key="k")
        self.root.delete_bucket_policy(Bucket=bucket)
        self.root.delete_object(Bucket=bucket, **named)

    def test_headers_give_no_right_of_an_address_or_a_transport(self):
        bucket = self.new_bucket("near", "far", "tls")
        conditions = {"near": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}},
                      "far": {"IpAddress": {"aws:SourceIp": "192.0.2.1"}},
                      "tls": {"Bool": {"aws:SecureTransport": "true"}}}
        self.publish(bucket, *[statement("Allow", "s3:GetObject", f"{bucket}/{key}", Condition=condition)
                               for key, condition in conditions.items()])
        claims = {"X-Forwarded-For": "192.0.2.1", "X-Real-IP": "192.0.2.1", "X-Forwarded-Proto": "https"}
        for headers, statuses in (({}, [200, 403, 403]), (claims, [403, 403, 403])):
            self.assertEqual([RawClient(self.url).send("GET", f"/{bucket}/{key}", headers=headers).status
                              for key in conditions], statuses)

    def test_an_upload_needs_the_rights_for_its_acl_and_tags(self):
        bucket = self.new_bucket()
        _, _, s3 = self.new_user(statement("Allow", "s3:PutObject", f"{bucket}/*"))
        target = {"Bucket": bucket, "Key": "k"}
        self.assertEqual(error_code(s3.put_object, **target, ACL="public-read"), "AccessDenied")
        self.assertEqual(error_code(s3.put_object, **target, Tagging="a=b"), "AccessDenied")
        s3.put_object(**target, ACL="private")
        self.assertEqual(error_code(s3.get_object, **target), "AccessDenied")

    def test_a_refused_policy_leaves_the_earlier_one(self):
        bucket = self.new_bucket()
        good = statement("Allow", "s3:ListBucket", bucket, Principal="*")
        self.publish(bucket, good)
        stored = self.root.get_bucket_policy(Bucket=bucket)["Policy"]
        for text in ("{", policy(*[good] * 500), policy({**good, "Condition": {"Equals": {"s3:prefix": "a"}}})):
            self.assertEqual(error_code(self.root.put_bucket_policy, Bucket=bucket, Policy=text), "MalformedPolicy")
        self.assertEqual(self.root.get_bucket_policy(Bucket=bucket)["Policy"], stored)

    def test_a_public_bucket_of_the_store_publishes_only_its_current_objects(self):
        bucket = self.new_bucket("plain", ACL="public-read", ObjectLockEnabledForBucket=True)
        old = self.root.put_object(Bucket=bucket, Key="marked", ACL="public-read")["VersionId"]
        self.root.put_object(Bucket=bucket, Key="marked", ACL="public-read")
        self.root.put_object(Bucket=bucket, Key="private", ACL="private")
        get = self.anonymous.get_object
        self.assertEqual([error_code(get, Bucket=bucket, Key=key) for key in ("plain", "marked", "private", "none")],
                         ["ok", "ok", "AccessDenied", "NoSuchKey"])
        self.assertEqual(error_code(get, Bucket=bucket, Key="marked", VersionId=old), "AccessDenied")
        for listing in (self.anonymous.list_object_versions, self.anonymous.list_multipart_uploads):
            self.assertEqual(error_code(listing, Bucket=bucket), "AccessDenied")
        self.root.put_bucket_acl(Bucket=bucket, ACL="private")
        self.assertEqual(error_code(get, Bucket=bucket, Key="marked"), "AccessDenied")

    def test_grants_belong_to_one_object_and_can_be_withdrawn(self):
        bucket = self.new_bucket()
        name, _, s3 = self.new_user(flags=["--email", "grantee@example.org"])
        target = {"Bucket": bucket, "Key": "k"}
        self.root.put_object(**target, GrantRead='emailAddress="Grantee@example.org"')
        self.assertEqual([grant["Grantee"]["ID"] for grant in self.root.get_object_acl(**target)["Grants"]], [name])
        self.root.copy_object(Bucket=bucket, Key="copy", CopySource=target)
        self.assertEqual([error_code(s3.get_object, Bucket=bucket, Key=key) for key in ("k", "copy")],
                         ["ok", "AccessDenied"])
        self.root.copy_object(**target, CopySource=target, ACL="private")
        self.assertEqual(error_code(s3.get_object, **target), "AccessDenied")
        self.root.put_object_acl(**target, GrantRead=ALL_USERS)
        self.assertEqual(error_code(self.anonymous.get_object, **target), "ok")
        self.root.put_object_acl(**target, ACL="private")
        self.assertEqual(error_code(self.anonymous.get_object, **target), "AccessDenied")
        self.assertEqual(error_code(self.root.put_object_acl, **target, GrantRead="id=nobody"), "InvalidArgument")

    def test_the_writer_owns_an_object_until_ownership_is_enforced(self):
        owner_name, _, owner = self.new_user(flags=["--create-buckets"])
        writer_name, _, writer = self.new_user(flags=["--create-buckets"])
        bucket = self.new_bucket(client=owner, GrantWrite=f"id={writer_name}")
        self.assertEqual(error_code(writer.create_bucket, Bucket=bucket), "BucketAlreadyExists")
        target = {"Bucket": bucket, "Key": "k"}
        upload = {**target, "UploadId": writer.create_multipart_upload(**target)["UploadId"]}
        etag = writer.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]
        writer.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})

        def state():
            return (owner.list_objects(Bucket=bucket)["Contents"][0]["Owner"]["ID"],
                    error_code(owner.get_object, **target), error_code(writer.get_object, **target))

        self.assertEqual(state(), (writer_name, "AccessDenied", "ok"))
        enforce = {"Bucket": bucket, "OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}}
        self.assertEqual(error_code(owner.put_bucket_ownership_controls, **enforce),
                         "InvalidBucketAclWithObjectOwnership")
        owner.put_bucket_acl(Bucket=bucket, ACL="private")
        owner.put_bucket_ownership_controls(**enforce)
        self.assertEqual(state(), (owner_name, "ok", "AccessDenied"))
        self.assertEqual(error_code(owner.put_object_acl, **target, ACL="public-read"), "AccessControlListNotSupported")

    def test_the_block_refuses_new_public_access_and_ends_the_existing(self):
        bucket = self.new_bucket("k", ACL="public-read")
        public = policy(statement("Allow", "s3:GetObject", f"{bucket}/*", Principal="*"))
        self.root.put_bucket_policy(Bucket=bucket, Policy=public)
        settings = ("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets")
        block = dict.fromkeys(settings, True)
        self.root.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=block)
        self.assertEqual(self.root.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"], block)
        self.assertEqual({error_code(self.anonymous.get_object, Bucket=bucket, Key="k"),
                          error_code(self.root.put_bucket_policy, Bucket=bucket, Policy=public),
                          error_code(self.root.put_object, Bucket=bucket, Key="j", ACL="public-read")},
                         {"AccessDenied"})
        self.root.delete_public_access_block(Bucket=bucket)
        self.assertEqual(error_code(self.anonymous.get_object, Bucket=bucket, Key="k"), "ok")


if __name__ == "__main__":
    unittest.main()
