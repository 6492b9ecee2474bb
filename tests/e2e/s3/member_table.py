# SPDX-License-Identifier: Apache-2.0
"""What the S3 endpoint does with each input member of each operation that it implements."""

import datetime

import member_probes as probes
from botocore_model import FUTURE
from bucket_fixture import KEYS, OBJECTS, PARTS
from member_probes import (ALGORITHMS, ALL_USERS, OWNER, STRANGER, changes, checked, etag, expires, grants, harmless,
                           leaves, modified, preflight, refused, refused_acl, selects, shows, stored_header)

# Operations that report a setting which cannot be set, and the error code that means "not set", if there is one.
NEVER_SET = {
    "GetBucketAccelerateConfiguration": None, "GetBucketLogging": None, "GetBucketNotification": None,
    "GetBucketNotificationConfiguration": None, "GetBucketRequestPayment": None,
    "GetBucketVersioning": None, "GetBucketEncryption": "ServerSideEncryptionConfigurationNotFoundError",
    "GetBucketOwnershipControls": "OwnershipControlsNotFoundError", "GetBucketPolicy": "NoSuchBucketPolicy",
    "GetBucketReplication": "ReplicationConfigurationNotFoundError", "GetBucketWebsite": "NoSuchWebsiteConfiguration",
    "GetObjectLockConfiguration": "ObjectLockConfigurationNotFoundError",
    "GetPublicAccessBlock": "NoSuchPublicAccessBlockConfiguration", "GetBucketPolicyStatus": "NoSuchBucketPolicy",
}
IMPLEMENTED = {*NEVER_SET, *"""
    ListBuckets CreateBucket HeadBucket DeleteBucket GetBucketLocation GetBucketAcl PutBucketAcl GetBucketCors
    PutBucketCors DeleteBucketCors GetBucketTagging PutBucketTagging DeleteBucketTagging GetBucketLifecycle
    PutBucketLifecycle GetBucketLifecycleConfiguration PutBucketLifecycleConfiguration DeleteBucketLifecycle
    PutObject GetObject HeadObject CopyObject DeleteObject DeleteObjects GetObjectAcl PutObjectAcl GetObjectAttributes
    GetObjectTagging PutObjectTagging DeleteObjectTagging ListObjects ListObjectsV2 ListObjectVersions
    CreateMultipartUpload UploadPart UploadPartCopy CompleteMultipartUpload AbortMultipartUpload ListParts
    ListMultipartUploads""".split()}
# Only the host name tells these from ListBuckets and from a form upload.
OTHER_HOST = {"ListDirectoryBuckets", "WriteGetObjectResponse"}

PAST = datetime.datetime(2001, 1, 1, tzinfo=datetime.timezone.utc)
FUTURE_TEXT = "Fri, 01 Jan 2100 00:00:00 GMT"
OWNER_GRANT = {"Grantee": {"Type": "CanonicalUser", "ID": OWNER}, "Permission": "FULL_CONTROL"}
RULE = {"ID": "new", "Status": "Enabled", "Expiration": {"Date": FUTURE}}


def policy(*grant_list):
    return {"Owner": {"ID": OWNER}, "Grants": list(grant_list)}


def valid_request(fixture, operation, shape):
    """The members of a request that succeeds on the fixture and, if it is a write, changes its state."""
    required = {
        "Bucket": fixture.name, "Key": "k", "UploadId": fixture.upload_id, "PartNumber": 3,
        "CopySource": f"{fixture.name}/source", "Delete": {"Objects": [{"Key": "k"}]}, "ObjectAttributes": ["ETag"],
        "Tagging": {"TagSet": [{"Key": "new", "Value": "tag"}]},
        "CORSConfiguration": {"CORSRules": [{"AllowedOrigins": ["https://new.example"], "AllowedMethods": ["PUT"]}]},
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
    bucket = t.fixture.missing if t.operation == "CreateBucket" else t.fixture.name
    return {one["Key"]: one["Value"] for one in t.call(operation, Bucket=bucket).output["TagSet"]}


def part_etags(t, result):
    return {one["PartNumber"]: one["ETag"] for one in t.call("ListParts", UploadId=t.fixture.upload_id).output["Parts"]}


def with_part(number, data):
    return {number: probes.md5_etag(data) for number, data in {**PARTS, number: data}.items()}


def first_rule(operation, rules, name):
    return lambda t, result: t.call(operation).output[rules][0].get(name)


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
NO_VERSIONS = "Objects have no older versions and no delete markers."
K_REMOVED = {"object k": "removed", "content k": "removed", "tags k": "removed", "acl k": "removed"}
PUBLIC_POLICY = policy({"Grantee": {"Type": "Group", "URI": ALL_USERS}, "Permission": "READ"}, OWNER_GRANT)

# Rows of (operations, members, probe, ...). The first row that names an operation and a member applies.
ROWS = [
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
    (ANY, "BypassGovernanceRetention", harmless("No object can be locked.")),
    (ANY, "OptionalObjectAttributes", harmless("No object is archived, so none has a restore status.")),
    (CREATES, "StorageClass", harmless("All objects are stored alike.", "STANDARD_IA"), refused("COLD", [400])),
    (CREATES, "BucketKeyEnabled", harmless("False asks for no encryption.", False), refused(True)),
    (ANY, "ServerSideEncryption SSEKMSKeyId SSEKMSEncryptionContext SSECustomerKey SSECustomerKeyMD5 "
          "CopySourceSSECustomerKey CopySourceSSECustomerKeyMD5", refused()),
    (ANY, "SSECustomerAlgorithm CopySourceSSECustomerAlgorithm", refused("AES256")),
    (ANY, "ObjectLockMode ObjectLockRetainUntilDate ObjectLockLegalHoldStatus ObjectLockEnabledForBucket", refused()),
    ("PutObject", "WriteOffsetBytes", refused(len(OBJECTS["k"]))),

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
    ("ListObjectVersions", "VersionIdMarker", harmless(NO_VERSIONS, "null", KeyMarker="k")),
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
    (ANY, "ACL", grants("private", False), grants("public-read", True), refused_acl("public-read-write"),
     refused_acl("public-ready", [400])),
    (ANY, "GrantRead", grants(f'uri="{ALL_USERS}"', True), refused_acl(f'id="{STRANGER}"'),
     refused_acl(f'uri="{ALL_USERS}", id="{STRANGER}"')),
    (ANY, "GrantFullControl", grants(f'id="{OWNER}"', False), refused_acl(f'id="{STRANGER}"'),
     refused_acl(f'uri="{ALL_USERS}"')),
    (ANY, "GrantReadACP GrantWrite GrantWriteACP", refused_acl(f'id="{STRANGER}"'), refused_acl(f'uri="{ALL_USERS}"')),
    (ANY, f"{GRANTEE}.ID", grants(OWNER, False), refused(STRANGER)),
    (ANY, f"{GRANTEE}.URI", grants(ALL_USERS, True, AccessControlPolicy=PUBLIC_POLICY),
     refused_acl(ALL_USERS.replace("All", "Authenticated"), AccessControlPolicy=PUBLIC_POLICY)),
    (ANY, f"{GRANTEE}.Type", grants("Group", True, AccessControlPolicy=PUBLIC_POLICY),
     refused_acl("CanonicalUser", [400, 501], AccessControlPolicy=PUBLIC_POLICY)),
    (ANY, f"{GRANTEE}.EmailAddress", refused("a@b.example", siblings={"Type": "AmazonCustomerByEmail"})),
    (ANY, "AccessControlPolicy.Grants.Permission", grants("READ", True, AccessControlPolicy=PUBLIC_POLICY),
     refused_acl("WRITE", AccessControlPolicy=PUBLIC_POLICY), refused("READ_ALL", [400, 501])),
    (ANY, "AccessControlPolicy.Owner.ID", checked(STRANGER, [400, 403, 501], OWNER)),
    (ANY, f"{GRANTEE}.DisplayName AccessControlPolicy.Owner.DisplayName", harmless("The ID identifies the account.")),

    # CreateBucket.
    (ANY, "CreateBucketConfiguration.LocationConstraint", harmless("There is one region, whatever its name.")),
    (ANY, "ObjectOwnership", harmless("One account owns all buckets and objects.")),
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
    (LIFECYCLE, within(f"{RULES}.Filter", "Tag.Key Tag.Value ObjectSizeGreaterThan ObjectSizeLessThan"), refused()),
    (LIFECYCLE, within(f"{RULES}.Filter.And", "Tags.Key Tags.Value ObjectSizeGreaterThan ObjectSizeLessThan"),
     refused()),
    (LIFECYCLE, within(RULES, "Transition.Date Transition.Days Transitions.Date Transitions.Days"),
     refused(siblings={"StorageClass": "GLACIER"})),
    (LIFECYCLE, within(RULES, "Transition.StorageClass Transitions.StorageClass"), refused(siblings={"Days": 30})),
    (LIFECYCLE, f"{RULES}.Expiration.ExpiredObjectDeleteMarker", harmless(NO_VERSIONS, siblings={}),
     expires(True, {}, keys=[])),
    (LIFECYCLE, within(f"{RULES}.NoncurrentVersionExpiration", "NoncurrentDays NewerNoncurrentVersions"),
     harmless(NO_VERSIONS, siblings={"NoncurrentDays": 30})),
    *((LIFECYCLE, within(f"{RULES}.{name}", "NoncurrentDays NewerNoncurrentVersions StorageClass"),
       harmless(NO_VERSIONS, siblings={"NoncurrentDays": 30, "StorageClass": "GLACIER"}))
      for name in ("NoncurrentVersionTransition", "NoncurrentVersionTransitions")),
    (LIFECYCLE, "TransitionDefaultMinimumObjectSize", harmless("It applies only to transitions, which are refused.")),
]


def probes_of(operation, member):
    """Empty if the table does not cover the member."""
    return next((row[2:] for row in ROWS if member in row[1].split() and operation in row[0].split()), ())
