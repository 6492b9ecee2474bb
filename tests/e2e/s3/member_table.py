# SPDX-License-Identifier: Apache-2.0
"""What the S3 endpoint does with each input member of each operation that it implements."""

import datetime

import access_probes as access
import encryption_probes as encryption
import member_probes as probes
import version_probes as versions
from access_probes import ALL_USERS, AUTHENTICATED, FRIEND, OWNER, STRANGER, grants, refused_acl
from botocore_model import FUTURE
from bucket_fixture import (DEFAULT_ENCRYPTION, KEYS, OBJECTS, OLD_CONTENT, PARTS, RETENTION, TARGET, WEBHOOK,
                            policy_text)
from member_probes import (ALGORITHMS, changes, checked, etag, expires, harmless, leaves, modified, preflight, refused,
                           selects, shows, stored_header)
from version_probes import current_id, old_id

# Operations that report a setting which a BucketFixture lacks, and the error code that means so, if there is one.
NOT_SET = {
    "GetBucketAccelerateConfiguration": None, "GetBucketLogging": None, "GetBucketNotification": None,
    "GetBucketNotificationConfiguration": None, "GetBucketRequestPayment": None,
    "GetBucketVersioning": None, "GetBucketEncryption": "ServerSideEncryptionConfigurationNotFoundError",
    "GetBucketOwnershipControls": "OwnershipControlsNotFoundError", "GetBucketPolicy": "NoSuchBucketPolicy",
    "GetBucketReplication": "ReplicationConfigurationNotFoundError",
    "GetObjectLockConfiguration": "ObjectLockConfigurationNotFoundError",
    "GetPublicAccessBlock": "NoSuchPublicAccessBlockConfiguration",
}
# Operations whose valid request needs a ProtectedFixture.
NEED_PROTECTION = {*"""
    PutObjectLockConfiguration GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold
    GetBucketPolicyStatus DeleteBucketPolicy DeleteBucketOwnershipControls DeletePublicAccessBlock
    PutBucketReplication DeleteBucketReplication""".split()}
IMPLEMENTED = {*NOT_SET, *NEED_PROTECTION, *"""
    ListBuckets CreateBucket HeadBucket DeleteBucket GetBucketLocation GetBucketAcl PutBucketAcl GetBucketCors
    PutBucketCors DeleteBucketCors GetBucketTagging PutBucketTagging DeleteBucketTagging GetBucketLifecycle
    PutBucketLifecycle GetBucketLifecycleConfiguration PutBucketLifecycleConfiguration DeleteBucketLifecycle
    PutObject GetObject HeadObject CopyObject DeleteObject DeleteObjects GetObjectAcl PutObjectAcl GetObjectAttributes
    GetObjectTagging PutObjectTagging DeleteObjectTagging ListObjects ListObjectsV2 ListObjectVersions
    CreateMultipartUpload UploadPart UploadPartCopy CompleteMultipartUpload AbortMultipartUpload ListParts
    ListMultipartUploads PutBucketVersioning PutBucketEncryption DeleteBucketEncryption PutBucketPolicy
    PutBucketOwnershipControls PutPublicAccessBlock PutBucketNotification
    PutBucketNotificationConfiguration GetBucketWebsite PutBucketWebsite DeleteBucketWebsite""".split()}
# Only the host name tells these from ListBuckets and from a form upload.
OTHER_HOST = {"ListDirectoryBuckets", "WriteGetObjectResponse"}

PAST = datetime.datetime(2001, 1, 1, tzinfo=datetime.timezone.utc)
FUTURE_TEXT = "Fri, 01 Jan 2100 00:00:00 GMT"
OWNER_GRANT = {"Grantee": {"Type": "CanonicalUser", "ID": OWNER}, "Permission": "FULL_CONTROL"}
RULE = {"ID": "new", "Status": "Enabled", "Expiration": {"Date": FUTURE}}
ROUTED_SITE = {"IndexDocument": {"Suffix": "new.html"}, "RoutingRules": [{"Redirect": {"HostName": "a.test"}}]}
REPLICATING = {"Status": "Enabled", "Destination": {"Bucket": TARGET}}
REPLICATED = {"Role": "", "Rules": [{**REPLICATING, "Filter": {"Prefix": "new/"}}]}
POSTED, DELETED = "s3:ObjectCreated:Post", "s3:ObjectRemoved:Delete"


def policy(*grant_list):
    return {"Owner": {"ID": OWNER}, "Grants": list(grant_list)}


def valid_request(fixture, operation, shape):
    """The members of a request that succeeds on the fixture and, if it is a write, changes its state."""
    required = {
        "Bucket": fixture.name, "Key": "k", "UploadId": fixture.upload_id, "PartNumber": 3,
        "CopySource": f"{fixture.name}/source", "Delete": {"Objects": [{"Key": "k"}]}, "ObjectAttributes": ["ETag"],
        "Tagging": {"TagSet": [{"Key": "new", "Value": "tag"}]},
        "CORSConfiguration": {"CORSRules": [{"AllowedOrigins": ["https://new.example"], "AllowedMethods": ["PUT"]}]},
        "VersioningConfiguration": {"Status": "Enabled"}, "ServerSideEncryptionConfiguration": DEFAULT_ENCRYPTION,
        "Policy": policy_text("new", "s3:GetObject", f"{fixture.name}/new/*"),
        "OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerPreferred"}]},
        "PublicAccessBlockConfiguration": {"BlockPublicAcls": True},
        "WebsiteConfiguration": {"IndexDocument": {"Suffix": "new.html"}},
        "ReplicationConfiguration": REPLICATED,
    }
    return {**{name: required[name] for name in shape.required_members if name in required}, **{
        "CreateBucket": {"Bucket": fixture.missing},
        "DeleteBucket": {"Bucket": fixture.empty},
        "PutObject": {"Body": b"new"},
        "UploadPart": {"Body": b"new"},
        "CompleteMultipartUpload": {"MultipartUpload": {"Parts": fixture.parts[:1]}},
        "PutBucketAcl": {"AccessControlPolicy": policy(OWNER_GRANT)},
        "PutObjectAcl": {"AccessControlPolicy": policy(OWNER_GRANT)},
        "PutBucketLifecycle": {"LifecycleConfiguration": {"Rules": [{**RULE, "Prefix": ""}]}},
        "PutBucketLifecycleConfiguration": {"LifecycleConfiguration": {"Rules": [{**RULE, "Filter": {}}]}},
        "PutObjectLockConfiguration": {"ObjectLockConfiguration": {"ObjectLockEnabled": "Enabled", "Rule": {
            "DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}},
        "PutBucketNotification": {"NotificationConfiguration": {"QueueConfiguration": {
            "Id": "new", "Queue": WEBHOOK, "Events": [POSTED]}}},
        "PutBucketNotificationConfiguration": {"NotificationConfiguration": {"QueueConfigurations": [{
            "Id": "new", "QueueArn": WEBHOOK, "Events": [POSTED],
            "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": "new/"}]}}}]}},
        "PutObjectRetention": {"Retention": {**RETENTION, "RetainUntilDate": FUTURE}},
        "PutObjectLegalHold": {"LegalHold": {"Status": "ON"}},
    }.get(operation, {})}


# Views of a result, or of the state that a request leaves.

def listed(result):
    return [entry.get("Key") or entry.get("Name") or entry.get("Prefix") or entry["PartNumber"]
            for kind in ("CommonPrefixes", "Contents", "Versions", "Uploads", "Buckets", "Parts")
            for entry in result.output.get(kind, [])]


def header(name):
    return lambda result: result.headers[name]


def tags(t, result):
    operation = "GetBucketTagging" if "Bucket" in t.operation else "GetObjectTagging"
    return {one["Key"]: one["Value"] for one in t.call(operation, Bucket=t.bucket()).output["TagSet"]}


def part_etags(t, result):
    return {one["PartNumber"]: one["ETag"] for one in t.call("ListParts", UploadId=t.fixture.upload_id).output["Parts"]}


def with_part(number, data):
    return {number: probes.md5_etag(data) for number, data in {**PARTS, number: data}.items()}


def subscription(name):
    return first_rule("GetBucketNotificationConfiguration", "QueueConfigurations", name)


def website(value, **others):
    return leaves(value, lambda t, result: f">{value}</{t.member.split('.')[-1]}>".encode() in t.state()["website"],
                  True, **others)


def replicates(value, text, siblings=None):
    """The stored rules have `text` only with the member."""
    def probe(t):
        t.call(t.operation, ReplicationConfiguration=REPLICATED)
        t.case.assertNotIn(text.encode(), t.state()["replication"])
        t.accepts(value, siblings)
        t.case.assertIn(text.encode(), t.state()["replication"])
    return probe


def tag_filter(holder):
    """The valid request has no tag to vary, so this sends a whole one."""
    def probe(t):
        tag = {"Key": "name", "Value": "text"}
        chosen = {"Tag": tag} if holder == "Tag" else {"And": {"Prefix": "new/", "Tags": [tag]}}
        t.call(t.operation, ReplicationConfiguration={"Role": "", "Rules": [{**REPLICATING, "Filter": chosen}]})
        t.case.assertEqual(t.call("GetBucketReplication").output["ReplicationConfiguration"]["Rules"][0]["Filter"],
                           chosen)
    return probe


def key_filter(name, value):
    return {"Key": {"FilterRules": [{"Name": name, "Value": value}]}}


def first_rule(operation, rules, name):
    return lambda t, result: t.call(operation).output[rules][0].get(name)


def transitions(value, **siblings):
    """The transition is stored. erasure/classes_test.py shows what it does."""
    def probe(t):
        *_, action, name = t.member.split(".")
        view = first_rule("GetBucketLifecycleConfiguration", "Rules", action.removesuffix("s") + "s")
        leaves(value, view, [{**siblings, name: value}], siblings)(t)
    return probe


def checksums(prefix=""):
    return " ".join(f"{prefix}Checksum{algorithm}" for algorithm in ALGORITHMS)


def within(parent, names):
    return " ".join(f"{parent}.{name}" for name in names.split())


ANY = " ".join(IMPLEMENTED)
READS = "GetObject HeadObject"
CREATES = "PutObject CopyObject CreateMultipartUpload"
COPIES = "CopyObject UploadPartCopy"
LISTS = "ListObjects ListObjectsV2 ListObjectVersions"
COMPLETE = "CompleteMultipartUpload"
LIFECYCLE = "PutBucketLifecycle PutBucketLifecycleConfiguration"
RULES = "LifecycleConfiguration.Rules"
GRANTEE = "AccessControlPolicy.Grants.Grantee"
NOTIFICATION = "NotificationConfiguration"
REPLICATION = "ReplicationConfiguration.Rules"
KEY_FILTER = "Filter.Key.FilterRules.Name Filter.Key.FilterRules.Value"
ENCRYPTION_RULE = "ServerSideEncryptionConfiguration.Rules"
DEFAULT_RETENTION = "ObjectLockConfiguration.Rule.DefaultRetention"
K_REMOVED = {"object k": "removed", "content k": "removed", "tags k": "removed", "acl k": "removed"}
PUBLIC_POLICY = policy({"Grantee": {"Type": "Group", "URI": ALL_USERS}, "Permission": "READ"}, OWNER_GRANT)
FRIEND_POLICY = policy({"Grantee": {"Type": "CanonicalUser", "ID": FRIEND}, "Permission": "READ"}, OWNER_GRANT)
PERMISSIONS = {"GrantRead": "READ", "GrantWrite": "WRITE", "GrantReadACP": "READ_ACP", "GrantWriteACP": "WRITE_ACP",
               "GrantFullControl": "FULL_CONTROL"}

# Rows of (operations, members, probe, ...). The first row that names an operation and a member applies.
ROWS = [
    # A successful PutBucketEncryption takes a second, so one probe sends the valid values of all its members.
    ("PutBucketEncryption", "Bucket", refused("no-such-bucket", [404])),
    ("PutBucketEncryption", "ExpectedBucketOwner", refused(STRANGER, [403])),
    ("PutBucketEncryption", "ContentMD5", refused(probes.checksum("MD5", b"other"), ["BadDigest"])),
    ("PutBucketEncryption", "ChecksumAlgorithm", probes.wrong_body_checksums),
    (ANY, f"{ENCRYPTION_RULE}.ApplyServerSideEncryptionByDefault.SSEAlgorithm", encryption.encrypts_by_default,
     refused("aws:kms"), refused("DES", [400])),
    (ANY, f"{ENCRYPTION_RULE}.ApplyServerSideEncryptionByDefault.KMSMasterKeyID", refused(outcomes=[400]),
     refused(siblings={"SSEAlgorithm": "aws:kms"})),
    (ANY, f"{ENCRYPTION_RULE}.BucketKeyEnabled", refused(True, [400], {})),  # It is only a cache of KMS keys.
    (ANY, f"{ENCRYPTION_RULE}.BlockedEncryptionTypes.EncryptionType", refused(["DES"], [400])),

    # Addresses.
    ("CreateBucket", "Bucket", changes("another", {"bucket another": "added"})),
    (ANY, "Bucket", selects("no-such-bucket", 404)),
    ("PutObject CopyObject", "Key", changes("new", {"object new": "added"})),
    ("CreateMultipartUpload", "Key", changes("new", {"upload new other": "added"})),
    ("DeleteObject", "Key", changes("dir/a", {"object dir/a": "removed"})),
    (ANY, "Key", selects("no-such-key", 404)),
    (ANY, "UploadId", selects("no-such-upload", "NoSuchUpload")),
    (ANY, "VersionId", checked("1", [400, 404], "null")),
    (ANY, "ExpectedBucketOwner ExpectedSourceBucketOwner", checked(STRANGER, [403], OWNER)),

    # Features that do not exist.
    (ANY, "RequestPayer", harmless("Requests are not billed.")),
    (ANY, "MFA", harmless("No bucket can require MFA.", "serial 123456")),
    (ANY, "VersioningConfiguration.MFADelete", refused("Enabled"), refused("On", [400]),
     harmless("It is never enabled.", "Disabled")),
    (ANY, "Token", harmless("Object lock can be enabled without a token.")),
    (ANY, "ConfirmRemoveSelfBucketAccess", harmless("The owner keeps access to the policy.", True)),
    (ANY, "OptionalObjectAttributes", harmless("No object is archived, so none has a restore status.")),
    (CREATES, "StorageClass", stored_header("x-amz-storage-class", "STANDARD_IA"), refused("COLD", [400])),
    (CREATES, "BucketKeyEnabled", harmless("It is only a cache of KMS keys.", ServerSideEncryption="AES256"),
     leaves(False, encryption.algorithm, None)),
    (CREATES, "SSEKMSKeyId SSEKMSEncryptionContext", refused("e30=", ServerSideEncryption="aws:kms"),
     refused(outcomes=[400]), refused(outcomes=[400], ServerSideEncryption="AES256")),
    ("PutObject", "WriteOffsetBytes", refused(len(OBJECTS["k"]))),

    # Encryption.
    (CREATES, "ServerSideEncryption", leaves("AES256", encryption.algorithm, "AES256"), refused("aws:kms"),
     refused("DES", [400]), refused("AES256", [400], **encryption.CUSTOMER_KEY)),
    (CREATES, " ".join(encryption.CUSTOMER_KEY), encryption.encrypts_with_customer_key),
    (ANY, " ".join(encryption.CUSTOMER_KEY), encryption.needs_customer_key),
    (COPIES, " ".join(encryption.SOURCE_KEY), encryption.needs_source_key),

    # Versioning and object lock, in a bucket that has neither.
    (ANY, "VersioningConfiguration.Status", versions.versioning_status, refused("enabled", [400])),
    (ANY, "ObjectLockEnabledForBucket", versions.enables_lock(True), versions.enables_lock(False)),
    (ANY, "BypassGovernanceRetention", harmless("Nothing in the bucket is locked.")),
    (CREATES, "ObjectLockMode", refused("GOVERNANCE", ["InvalidRequest"], ObjectLockRetainUntilDate=FUTURE)),
    (CREATES, "ObjectLockLegalHoldStatus", refused("ON", ["InvalidRequest"])),

    # Conditions.
    (ANY, "IfMatch", checked('"other"', [412], etag("k"))),
    (READS, "IfNoneMatch", checked(etag("k"), [304], '"other"')),
    (f"PutObject CopyObject {COMPLETE}", "IfNoneMatch", probes.only_if_absent),
    (READS, "IfModifiedSince", checked(modified("k"), [304], PAST)),
    (READS, "IfUnmodifiedSince", checked(PAST, [412], modified("k"))),
    (COPIES, "CopySourceIfMatch", checked(etag("k"), [412], etag("source"))),
    (COPIES, "CopySourceIfNoneMatch", checked(etag("source"), [412], etag("k"))),
    (COPIES, "CopySourceIfModifiedSince", checked(modified("source"), [412], PAST)),
    (COPIES, "CopySourceIfUnmodifiedSince", checked(PAST, [412], modified("source"))),
    ("DeleteObject", "IfMatchSize", checked(0, [412], len(OBJECTS["k"]))),
    ("DeleteObject", "IfMatchLastModifiedTime", checked(FUTURE, [412], modified("k"))),
    ("AbortMultipartUpload", "IfMatchInitiatedTime", checked(FUTURE, [412], probes.initiated)),

    # Checksums.
    (ANY, "ContentMD5", probes.content_md5),
    ("PutObject UploadPart", checksums(), probes.body_checksum),
    ("CopyObject", "ChecksumAlgorithm", probes.copy_checksum_algorithm),
    ("CreateMultipartUpload", "ChecksumAlgorithm", probes.upload_checksum_algorithm),
    (ANY, "ChecksumAlgorithm", probes.body_checksum_algorithm),
    ("CreateMultipartUpload", "ChecksumType", probes.upload_checksum_type),
    (COMPLETE, "ChecksumType", probes.completed_checksum_type),
    (COMPLETE, checksums(), probes.completed_checksum),
    (COMPLETE, checksums("MultipartUpload.Parts."), probes.completed_part_checksum),
    (READS, "ChecksumMode", probes.checksum_mode),

    # Writing objects and parts.
    ("PutObject UploadPart", "Body", probes.body),
    ("PutObject UploadPart", "ContentLength", checked(2, [400], 3)),
    (CREATES, "CacheControl", stored_header("Cache-Control", "no-store")),
    (CREATES, "ContentDisposition", stored_header("Content-Disposition", "attachment")),
    (CREATES, "ContentEncoding", stored_header("Content-Encoding", "gzip")),
    (CREATES, "ContentLanguage", stored_header("Content-Language", "de")),
    (CREATES, "ContentType", stored_header("Content-Type", "text/new")),
    (CREATES, "Expires", stored_header("Expires", FUTURE, FUTURE_TEXT)),
    (CREATES, "Metadata", stored_header("x-amz-meta-new", {"new": "value"}, "value")),
    (CREATES, "WebsiteRedirectLocation", stored_header("x-amz-website-redirect-location", "/other")),
    (CREATES, "Tagging", probes.stored_tags),
    ("CopyObject", "CopySource", selects("model/no-such-key", "NoSuchKey"),
     leaves("model/dir/a", lambda t, result: t.stored(result).body, OBJECTS["dir/a"])),
    ("CopyObject", "MetadataDirective", refused("MERGE", [400]),
     leaves("COPY", lambda t, result: t.stored(result).headers["x-amz-meta-of"], "s", Metadata={"of": "new"}),
     leaves("REPLACE", lambda t, result: t.stored(result).headers["x-amz-meta-of"], "new", Metadata={"of": "new"})),
    ("CopyObject", "AnnotationDirective", harmless("Objects have no annotations.", "EXCLUDE")),
    ("CopyObject", "TaggingDirective", refused("MERGE", [400]),
     leaves("COPY", tags, {"of": "s"}, Tagging="a=1"), leaves("REPLACE", tags, {"a": "1"}, Tagging="a=1")),
    ("UploadPart", "PartNumber", leaves(7, part_etags, with_part(7, b"new")), refused(10001, [400])),
    ("UploadPartCopy", "PartNumber", leaves(7, part_etags, with_part(7, OBJECTS["source"])), refused(0, [400])),
    ("UploadPartCopy", "CopySource", leaves("model/dir/a", part_etags, with_part(3, OBJECTS["dir/a"]))),
    ("UploadPartCopy", "CopySourceRange", leaves("bytes=2-4", part_etags, with_part(3, OBJECTS["source"][2:5]))),
    (COMPLETE, "MultipartUpload.Parts.ETag", selects('"other"', "InvalidPart")),
    (COMPLETE, "MultipartUpload.Parts.PartNumber", probes.completed_part_number),
    (COMPLETE, "MpuObjectSize", checked(1, [400], len(PARTS[1]))),
    ("PutObjectTagging PutBucketTagging", "Tagging.TagSet.Key", leaves("a b", tags, {"a b": "tag"})),
    ("PutObjectTagging PutBucketTagging", "Tagging.TagSet.Value", leaves("ü", tags, {"new": "ü"})),

    # DeleteObjects.
    (ANY, "Delete.Objects.Key", changes("dir/a", {"object dir/a": "removed"}), changes("k", K_REMOVED)),
    (ANY, "Delete.Objects.VersionId", checked("1", ["NoSuchVersion"], "null")),
    (ANY, "Delete.Objects.ETag", checked('"other"', ["PreconditionFailed"], etag("k"))),
    (ANY, "Delete.Objects.LastModifiedTime", checked(FUTURE, ["PreconditionFailed"], modified("k"))),
    (ANY, "Delete.Objects.Size", checked(0, ["PreconditionFailed"], len(OBJECTS["k"]))),
    (ANY, "Delete.Quiet", shows(True, lambda result: "Deleted" in result.output, False)),

    # Reading objects.
    (READS, "Range", shows("bytes=2-4", header("Content-Range"), "bytes 2-4/10")),
    (READS, "PartNumber", shows(2, header("Content-Length"), str(len(PARTS[2])), Key="parts")),
    (READS, "ResponseCacheControl", shows("no-store", header("Cache-Control"), "no-store")),
    (READS, "ResponseContentDisposition", shows("attachment", header("Content-Disposition"), "attachment")),
    (READS, "ResponseContentEncoding", shows("gzip", header("Content-Encoding"), "gzip")),
    (READS, "ResponseContentLanguage", shows("de", header("Content-Language"), "de")),
    (READS, "ResponseContentType", shows("text/new", header("Content-Type"), "text/new")),
    (READS, "ResponseExpires", shows(FUTURE, header("Expires"), FUTURE_TEXT)),
    ("GetObjectAttributes", "ObjectAttributes", refused(["Colour"], [400]),
     leaves(["ObjectSize"], lambda t, result: [*map(result.output.get, ["ObjectSize", "ETag"])], [10, None])),
    ("GetObjectAttributes", "MaxParts", probes.attribute_parts([1])),
    ("GetObjectAttributes", "PartNumberMarker", probes.attribute_parts([2])),

    # Listings.
    (LISTS, "Prefix", shows("dir/", listed, KEYS[:2])),
    (LISTS, "Delimiter", shows("/", listed, ["dir/", *KEYS[2:]])),
    (LISTS, "MaxKeys", shows(1, listed, KEYS[:1])),
    (LISTS, "Marker StartAfter KeyMarker", shows("k", listed, KEYS[3:])),
    (f"{LISTS} ListMultipartUploads", "EncodingType", refused("base64", [400]),
     shows("url", lambda result: b"%C3%BC" in result.body, True)),
    ("ListObjectsV2", "ContinuationToken", probes.continues("MaxKeys", "NextContinuationToken", listed)),
    ("ListObjectsV2", "FetchOwner", shows(True, lambda result: "Owner" in result.output["Contents"][0], True)),
    ("ListObjectVersions", "VersionIdMarker", harmless("Each key has one version.", "null", KeyMarker="k")),
    ("ListMultipartUploads", "Prefix", shows("k", listed, ["k", "k"])),
    ("ListMultipartUploads", "Delimiter", shows("/", listed, ["dir/", "k", "k"])),
    ("ListMultipartUploads", "MaxUploads", shows(1, listed, ["dir/ü"])),
    ("ListMultipartUploads", "KeyMarker", shows("dir/ü", listed, ["k", "k"])),
    ("ListMultipartUploads", "UploadIdMarker", probes.upload_id_marker),
    ("ListParts", "MaxParts", shows(1, listed, [1])),
    ("ListParts", "PartNumberMarker", shows(1, listed, [2])),
    ("ListBuckets", "Prefix", shows("model-", listed, ["model-empty"])),
    ("ListBuckets", "MaxBuckets", shows(1, listed, ["model"])),
    ("ListBuckets", "ContinuationToken", probes.continues("MaxBuckets", "ContinuationToken", listed)),
    ("ListBuckets", "BucketRegion", shows("eu-west-1", listed, []),
     leaves("us-east-1", lambda t, result: listed(result), ["model", "model-empty"])),

    # Access control.
    (ANY, "ACL", grants("private"), grants("public-read", (ALL_USERS, "READ")),
     grants("public-read-write", (ALL_USERS, "READ"), (ALL_USERS, "WRITE")),
     grants("authenticated-read", (AUTHENTICATED, "READ")), refused_acl("public-ready")),
    (ANY, "GrantRead", grants(f'uri="{ALL_USERS}", id="{FRIEND}"', (ALL_USERS, "READ"), (FRIEND, "READ")),
     refused_acl(f'uri="{ALL_USERS}", id="{STRANGER}"')),
    (ANY, "GrantFullControl", grants(f'id="{OWNER}"'), grants(f'id="{FRIEND}"', (FRIEND, "FULL_CONTROL")),
     refused_acl(f'id="{STRANGER}"')),
    *((ANY, member, grants(f'id="{FRIEND}"', (FRIEND, PERMISSIONS[member])), refused_acl(f'id="{STRANGER}"'))
      for member in ("GrantReadACP", "GrantWrite", "GrantWriteACP")),
    (ANY, f"{GRANTEE}.ID", grants(OWNER), grants(FRIEND, (FRIEND, "FULL_CONTROL")), refused_acl(STRANGER)),
    (ANY, f"{GRANTEE}.URI", refused_acl(f"{ALL_USERS}Else", AccessControlPolicy=PUBLIC_POLICY),
     *(grants(group, (group, "READ"), AccessControlPolicy=PUBLIC_POLICY) for group in (ALL_USERS, AUTHENTICATED))),
    (ANY, f"{GRANTEE}.Type", grants("Group", (ALL_USERS, "READ"), AccessControlPolicy=PUBLIC_POLICY),
     refused_acl("CanonicalUser", AccessControlPolicy=PUBLIC_POLICY)),
    (ANY, f"{GRANTEE}.EmailAddress",
     grants(f"{FRIEND}@example.test", (FRIEND, "FULL_CONTROL"), siblings={"Type": "AmazonCustomerByEmail"}),
     refused("nobody@example.test", ["UnresolvableGrantByEmailAddress"], {"Type": "AmazonCustomerByEmail"})),
    (ANY, "AccessControlPolicy.Grants.Permission", refused_acl("READ_ALL"),
     *(grants(name, (FRIEND, name), AccessControlPolicy=FRIEND_POLICY) for name in PERMISSIONS.values())),
    (ANY, "AccessControlPolicy.Owner.ID", checked(FRIEND, [403], OWNER)),
    (ANY, f"{GRANTEE}.DisplayName AccessControlPolicy.Owner.DisplayName", harmless("The ID identifies the account.")),
    ("PutBucketPolicy", "Policy", access.bucket_policy, refused("{", ["MalformedPolicy"]),
     refused(policy_text("new", "s3:GetObject", "another/*"), ["MalformedPolicy"])),
    (ANY, "ObjectOwnership OwnershipControls.Rules.ObjectOwnership", refused("Nobody", [400]),
     access.owners("ObjectWriter", FRIEND, FRIEND), access.owners("BucketOwnerPreferred", FRIEND, OWNER),
     access.owners("BucketOwnerEnforced", OWNER, OWNER)),
    (ANY, within("PublicAccessBlockConfiguration", " ".join(access.BLOCKS)), access.blocks(True), access.blocks(False)),

    # CreateBucket.
    (ANY, "CreateBucketConfiguration.LocationConstraint", harmless("There is one region, whatever its name.")),
    (ANY, "BucketNamespace", harmless("Bucket names are global.", "global"), refused("account-regional", [400, 501])),
    (ANY, within("CreateBucketConfiguration", "Location.Type Location.Name Bucket.DataRedundancy Bucket.Type"),
     refused(outcomes=[400, 501])),
    (ANY, "CreateBucketConfiguration.Tags.Key", leaves("a", tags, {"a": "1"}, {"Value": "1"})),
    (ANY, "CreateBucketConfiguration.Tags.Value", leaves("2", tags, {"b": "2"}, {"Key": "b"})),

    # CORS.
    (ANY, "CORSConfiguration.CORSRules.ID", leaves("name", first_rule("GetBucketCors", "CORSRules", "ID"), "name")),
    (ANY, "CORSConfiguration.CORSRules.AllowedOrigins",
     preflight(["http://b.test"], {"Origin": "http://b.test"}, "Access-Control-Allow-Origin", "http://b.test")),
    (ANY, "CORSConfiguration.CORSRules.AllowedMethods", refused(["FETCH"], [400]),
     preflight(["DELETE"], {"Access-Control-Request-Method": "DELETE"}, "Access-Control-Allow-Methods", "DELETE")),
    (ANY, "CORSConfiguration.CORSRules.AllowedHeaders",
     preflight(["x-a"], {"Access-Control-Request-Headers": "x-a"}, "Access-Control-Allow-Headers", "x-a")),
    (ANY, "CORSConfiguration.CORSRules.ExposeHeaders", preflight(["x-b"], {}, "Access-Control-Expose-Headers", "x-b")),
    (ANY, "CORSConfiguration.CORSRules.MaxAgeSeconds", preflight(77, {}, "Access-Control-Max-Age", "77")),

    # Notifications.
    (ANY, within(NOTIFICATION, "QueueConfiguration.Id QueueConfigurations.Id"), leaves("a", subscription("Id"), "a")),
    (ANY, within(NOTIFICATION, "QueueConfiguration.Queue QueueConfigurations.QueueArn"),
     checked("arn:minio:sqs::missing:webhook", ["InvalidArgument"], "arn:aws:sqs:us-east-1:1:unused")),
    (ANY, within(NOTIFICATION, "QueueConfiguration.Events QueueConfigurations.Events"),
     leaves([DELETED], subscription("Events"), [DELETED]), refused(["s3:ObjectRestore:*"], ["InvalidArgument"])),
    (ANY, f"{NOTIFICATION}.QueueConfiguration.Event", leaves(DELETED, subscription("Events"), [POSTED, DELETED])),
    (ANY, f"{NOTIFICATION}.QueueConfigurations.Filter.Key.FilterRules.Name", refused("infix", ["InvalidArgument"]),
     leaves("suffix", subscription("Filter"), key_filter("suffix", "new/"))),
    (ANY, f"{NOTIFICATION}.QueueConfigurations.Filter.Key.FilterRules.Value", refused("*", ["InvalidArgument"]),
     leaves(" ü", subscription("Filter"), key_filter("prefix", " ü"))),
    *((ANY, within(f"{NOTIFICATION}.{kind}", f"Id Event Events {members}"), refused()) for kind, members in (
        ("TopicConfiguration", "Topic"), ("TopicConfigurations", f"TopicArn {KEY_FILTER}"),
        ("CloudFunctionConfiguration", "CloudFunction InvocationRole"),
        ("LambdaFunctionConfigurations", f"LambdaFunctionArn {KEY_FILTER}"))),
    (ANY, f"{NOTIFICATION}.EventBridgeConfiguration", refused({})),
    (ANY, "SkipDestinationValidation", harmless("No test event is sent.", True)),

    # Replication.
    (ANY, "ReplicationConfiguration.Role", harmless("The key of the destination is used.", "arn:aws:iam::1:role/any")),
    (ANY, f"{REPLICATION}.ID", replicates("mine", "<ID>mine<")),
    (ANY, f"{REPLICATION}.Priority", replicates(7, "<Priority>7<")),
    (ANY, f"{REPLICATION}.Status", replicates("Disabled", "</ID><Status>Disabled<"), refused("Maybe", [400])),
    (ANY, f"{REPLICATION}.Prefix", replicates("old/", "<Prefix>old/<", REPLICATING), refused("old/", [400])),
    (ANY, f"{REPLICATION}.Filter.Prefix", replicates("old/", "<Prefix>old/<")),
    (ANY, within(f"{REPLICATION}.Filter.Tag", "Key Value"), tag_filter("Tag")),
    (ANY, within(f"{REPLICATION}.Filter.And", "Prefix Tags.Key Tags.Value"), tag_filter("And")),
    (ANY, f"{REPLICATION}.Destination.Bucket", selects("arn:aws:s3:::other", "XMinioAdminRemoteTargetNotFoundError")),
    (ANY, f"{REPLICATION}.Destination.StorageClass", checked("GLACIER", [501], "STANDARD")),
    *((ANY, f"{REPLICATION}.{holder}{name}.Status", replicates(value, f"<{name}><Status>{value}<"),
       refused("Maybe", [400]))
      for holder, name, value in (("", "DeleteMarkerReplication", "Enabled"),
                                  ("", "ExistingObjectReplication", "Disabled"),
                                  ("SourceSelectionCriteria.", "ReplicaModifications", "Disabled"))),
    (ANY, f"{REPLICATION}.SourceSelectionCriteria.SseKmsEncryptedObjects.Status",
     harmless("They are always replicated.", "Enabled")),
    (ANY, within(REPLICATION, "Destination.Metrics.Status Destination.ReplicationTime.Status"),
     checked("Enabled", [501], "Disabled")),
    (ANY, within(f"{REPLICATION}.Destination", "Account AccessControlTranslation.Owner ReplicationTime.Time.Minutes "
                 "EncryptionConfiguration.ReplicaKmsKeyID Metrics.EventThreshold.Minutes"), refused()),

    # Lifecycle.
    (LIFECYCLE, f"{RULES}.ID", expires("name", rule="name")),
    (LIFECYCLE, f"{RULES}.Status", expires("Enabled"), expires("Disabled", keys=[]), refused("enabled", [400])),
    (LIFECYCLE, f"{RULES}.Prefix", expires("k", RULE, keys=["k"])),
    (LIFECYCLE, within(RULES, "Filter.Prefix Filter.And.Prefix"), expires("k", keys=["k"])),
    (LIFECYCLE, f"{RULES}.Expiration.Date", expires(FUTURE.replace(year=2099), date=FUTURE.replace(year=2099))),
    (LIFECYCLE, f"{RULES}.Expiration.Days", expires(3, {}, days=3), refused(3, [400], {"Date": FUTURE})),
    (LIFECYCLE, f"{RULES}.AbortIncompleteMultipartUpload.DaysAfterInitiation",
     leaves(3, first_rule("GetBucketLifecycleConfiguration", "Rules", "AbortIncompleteMultipartUpload"),
            {"DaysAfterInitiation": 3})),
    (LIFECYCLE, within(f"{RULES}.Filter", "Tag.Key And.Tags.Key"), expires("of", {"Value": "k"}, keys=["k"]),
     expires("other", {"Value": "k"}, keys=[])),
    (LIFECYCLE, within(f"{RULES}.Filter", "Tag.Value And.Tags.Value"), expires("s", {"Key": "of"}, keys=["source"])),
    (LIFECYCLE, within(f"{RULES}.Filter", "ObjectSizeGreaterThan And.ObjectSizeGreaterThan"),
     expires(len(OBJECTS["k"]), keys=["source"]), refused(-1, [400])),
    (LIFECYCLE, within(f"{RULES}.Filter", "ObjectSizeLessThan And.ObjectSizeLessThan"),
     expires(len(OBJECTS["source"]), keys=["k"]), refused(-1, [400])),
    (LIFECYCLE, within(RULES, "Transition.Date Transitions.Date"), transitions(FUTURE, StorageClass="GLACIER")),
    (LIFECYCLE, within(RULES, "Transition.Days Transitions.Days"), transitions(30, StorageClass="GLACIER"),
     refused(-1, [400], {"StorageClass": "GLACIER"})),
    (LIFECYCLE, within(RULES, "Transition.StorageClass Transitions.StorageClass"), transitions("GLACIER", Days=30),
     refused("STANDARD", [400], {"Days": 30})),
    (LIFECYCLE, f"{RULES}.Expiration.ExpiredObjectDeleteMarker", expires(True, {}, keys=[]), refused(True, [400])),
    *((LIFECYCLE, f"{RULES}.{name}.{member}", transitions(value, NoncurrentDays=30, StorageClass="GLACIER"))
      for name in ("NoncurrentVersionTransition", "NoncurrentVersionTransitions")
      for member, value in (("NoncurrentDays", 3), ("NewerNoncurrentVersions", 3), ("StorageClass", "STANDARD_IA"))),
    (LIFECYCLE, "TransitionDefaultMinimumObjectSize", refused("small", [400]),
     shows("varies_by_storage_class", header("x-amz-transition-default-minimum-object-size"),
           "varies_by_storage_class")),

    # Websites. website_test.py shows what the stored members do.
    (ANY, "WebsiteConfiguration.IndexDocument.Suffix", website("a.html"), refused("a/b", [400])),
    (ANY, "WebsiteConfiguration.ErrorDocument.Key", website("a/error.html"), refused("", [400])),
    *((ANY, f"WebsiteConfiguration.RedirectAllRequestsTo.{name}", refused(value, [400]),
       website(value, WebsiteConfiguration={"RedirectAllRequestsTo": {"HostName": "a.test"}}))
      for name, value in (("HostName", "b.test"), ("Protocol", "https"))),
    *((ANY, f"WebsiteConfiguration.RoutingRules.{name}", website(value, WebsiteConfiguration=ROUTED_SITE))
      for name, value in (("Condition.HttpErrorCodeReturnedEquals", "404"), ("Condition.KeyPrefixEquals", "a/"),
                          ("Redirect.HostName", "b.test"), ("Redirect.HttpRedirectCode", "302"),
                          ("Redirect.Protocol", "https"), ("Redirect.ReplaceKeyPrefixWith", "b/"),
                          ("Redirect.ReplaceKeyWith", "b"))),
]

# The same for a ProtectedFixture. These probes run in addition to those above.
PROTECTED_ROWS = [
    ("DeleteBucketPolicy", "Bucket", changes("protected", {"policy": "removed"}), selects("no-such-bucket", 404)),
    ("DeleteBucketOwnershipControls", "Bucket", changes("protected", {"ownershipControls": "removed"}),
     selects("no-such-bucket", 404)),
    ("DeletePublicAccessBlock", "Bucket", changes("protected", {"publicAccessBlock": "removed"}),
     selects("no-such-bucket", 404)),
    (ANY, "VersioningConfiguration.Status", refused("Suspended", ["InvalidBucketState"])),

    # Versions.
    (READS, "VersionId", shows(old_id, header("Content-Length"), str(len(OLD_CONTENT))), versions.unknown_version),
    ("GetObjectAttributes", "VersionId", shows(old_id, lambda result: result.output["ObjectSize"], len(OLD_CONTENT),
                                               ObjectAttributes=["ObjectSize"]), versions.unknown_version),
    ("GetObjectTagging", "VersionId", shows(old_id, lambda result: result.output["TagSet"][0]["Value"], "old"),
     versions.unknown_version),
    *((f"Get{setting}", "VersionId", versions.reads_old(f"Put{setting}", member, value), versions.unknown_version)
      for setting, member, value in (("ObjectAcl", "AccessControlPolicy", PUBLIC_POLICY),
                                     ("ObjectRetention", "Retention", {**RETENTION, "RetainUntilDate": FUTURE}),
                                     ("ObjectLegalHold", "LegalHold", {"Status": "ON"}))),
    ("PutObjectAcl", "VersionId", changes(old_id, {"old k": "changed"}, AccessControlPolicy=PUBLIC_POLICY),
     versions.unknown_version),
    ("PutObjectTagging DeleteObjectTagging PutObjectRetention PutObjectLegalHold", "VersionId",
     changes(old_id, {"old k": "changed"}), versions.unknown_version),
    ("DeleteObject DeleteObjects", "VersionId Delete.Objects.VersionId", refused(current_id, ["AccessDenied"]),
     changes(old_id, {"versions k": "changed", "old k": "removed"}),
     changes(None, {**K_REMOVED, "lock k": "removed", "versions k": "changed"})),
    ("CopyObject", "CopySource", leaves(versions.old_source, lambda t, result: t.stored(result).body, OLD_CONTENT)),
    ("UploadPartCopy", "CopySource", leaves(versions.old_source, part_etags, with_part(3, OLD_CONTENT))),
    ("ListObjectVersions", "VersionIdMarker", shows(current_id, listed, KEYS[2:], KeyMarker="k"),
     refused(current_id, [400])),

    # Locks. No probe may set a COMPLIANCE retention on a version, since the fixture could not be restored.
    (CREATES, "ObjectLockMode", versions.locks("GOVERNANCE", ObjectLockRetainUntilDate=FUTURE),
     refused("FOREVER", [400], ObjectLockRetainUntilDate=FUTURE), refused("GOVERNANCE", [400])),
    (CREATES, "ObjectLockRetainUntilDate", versions.locks(FUTURE.replace(year=2099), ObjectLockMode="GOVERNANCE"),
     refused(PAST, [400], ObjectLockMode="GOVERNANCE"), refused(FUTURE, [400])),
    (CREATES, "ObjectLockLegalHoldStatus", versions.locks("ON"), versions.locks("OFF"), refused("MAYBE", [400])),
    (CREATES, "ObjectLockEventHold", refused("ON")),
    (CREATES, "ObjectLockEventHoldDurationDays ObjectLockEventHoldDurationYears", refused(1)),
    (ANY, "Retention.EventHold", refused("ON", [400])),
    (ANY, within("Retention.EventHoldDuration", "Days Years"), refused(1, [400])),
    (ANY, within(f"{DEFAULT_RETENTION}.DefaultEventHold", "Days Years"), refused(1, [400])),
    (ANY, "BypassGovernanceRetention", versions.bypasses_governance),
    (ANY, "Retention.Mode", versions.retention_mode, refused("governance", [400])),
    (ANY, "Retention.RetainUntilDate", leaves(FUTURE, versions.retained_until, FUTURE), refused(PAST, [400]),
     refused(FUTURE.replace(year=2089), ["AccessDenied"])),
    (ANY, "LegalHold.Status", versions.legal_hold, refused("MAYBE", [400])),
    (ANY, "ObjectLockConfiguration.ObjectLockEnabled", checked("Disabled", [400], "Enabled")),
    (ANY, f"{DEFAULT_RETENTION}.Mode", versions.default_mode, refused("FOREVER", [400])),
    (ANY, f"{DEFAULT_RETENTION}.Days", versions.retains_by_default(3, days=3), refused(0, [400])),
    (ANY, f"{DEFAULT_RETENTION}.Years", versions.retains_by_default(4, days=1461), refused(1, [400])),

    # Lifecycle.
    (LIFECYCLE, f"{RULES}.NoncurrentVersionExpiration.NoncurrentDays", versions.sweeps(15, kept=2), refused(0, [400])),
    (LIFECYCLE, f"{RULES}.NoncurrentVersionExpiration.NewerNoncurrentVersions",
     versions.sweeps(2, kept=3, siblings={"NoncurrentDays": 1}), refused(101, [400], {"NoncurrentDays": 1})),
    (LIFECYCLE, f"{RULES}.Expiration.ExpiredObjectDeleteMarker", versions.removes_sole_markers),
]


def _find(rows, operation, member):
    return next((row[2:] for row in rows if member in row[1].split() and operation in row[0].split()), ())


def probes_of(operation, member, protected):
    """The probes for a ProtectedFixture or for a plain one. Both are empty if the tables do not cover the member."""
    if operation in NEED_PROTECTION:
        return (_find(PROTECTED_ROWS, operation, member) or _find(ROWS, operation, member)) if protected else ()
    return _find(PROTECTED_ROWS if protected else ROWS, operation, member)
