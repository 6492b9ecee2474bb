# SPDX-License-Identifier: Apache-2.0
"""Mocks of four providers, written from their documentation. The real services were not tried.

Each rule names its source. "Reported" marks a third party's report, and "assumed" what no source that was read says.
In everything else a mock is assumed to behave like MockStore.
"""

import os

from mock_store import MODE, SSE, MockStore, error

KMS_KEY = SSE + "-aws-kms-key-id"
CREATIONS = ("PutObject", "CreateMultipartUpload")

# From version 1.36, boto3 would give every object a checksum, which B2 refuses.
os.environ["AWS_REQUEST_CHECKSUM_CALCULATION"] = "when_required"


def header_with(request, *prefixes):
    return next((name for name in request.headers if name.startswith(prefixes)), None)


def limit_metadata(request, bytes_max):
    if bytes_max < sum(len(name.removeprefix("x-amz-meta-") + value) for name, value in request.headers.items()
                       if name.startswith("x-amz-meta-")):
        raise error(400, "MetadataTooLarge", "Your metadata headers exceed the maximum allowed metadata size.")


class Amazon(MockStore):
    """Amazon S3, with ACLs disabled ("bucket owner enforced").

    [api] The S3 API reference, as shipped in botocore 1.29.27 (data/s3/2006-03-01/service-2.json)
    [metadata] github.com/awsdocs/amazon-s3-userguide, doc_source/UsingMetadata.md
    """

    SERVER = "AmazonS3"
    kms_keys = ()

    def apply_rules(self, request, bucket):
        headers = request.headers
        # [api] Error: PermanentRedirect. Assumed: the names of the element and the header.
        if bucket and bucket.region != "us-east-1":
            raise error(301, "PermanentRedirect", "The bucket must be addressed using the specified endpoint.",
                        {"x-amz-bucket-region": bucket.region}, Endpoint=f"s3.{bucket.region}.example.invalid")
        # [api] PutObject and PutObjectAcl: such a bucket takes no other ACL.
        if request.key and headers.get("x-amz-acl") not in (None, "bucket-owner-full-control"):
            raise error(400, "AccessControlListNotSupported", "The bucket does not allow ACLs")
        # [api] PutObject: a retention needs Content-MD5. Assumed: the code.
        if request.operation == "PutObject" and MODE in headers and "content-md5" not in headers:
            raise error(400, "InvalidRequest", "Content-MD5 is required with Object Lock parameters")
        # [metadata] 2 KB for all names and values. [api] Error: MetadataTooLarge.
        limit_metadata(request, 2048)
        # Assumed: the code for an unknown key.
        if headers.get(KMS_KEY) not in (None, *self.kms_keys):
            raise error(400, "KMS.NotFoundException", "Invalid keyId")
        # [api] ServerSideEncryptionByDefault: the default applies only if the request names no encryption.
        if request.operation in CREATIONS and SSE not in headers and bucket.kms_key:
            headers.update({SSE: "aws:kms", KMS_KEY: bucket.kms_key})

    def content(self, body, headers):
        version = super().content(body, headers)
        # [api] Object, ETag: with SSE-KMS it is not the MD5.
        if headers.get(SSE) == "aws:kms":
            version.etag = f'"{os.urandom(16).hex()}"'
        return version


class R2(MockStore):
    """Cloudflare R2.

    [api] github.com/cloudflare/cloudflare-docs at 08c05cdd, src/content/docs/r2/api/s3/api.mdx
    [limits] the same at 003617a1, src/content/docs/r2/platform/limits.mdx
    [parts] developers.cloudflare.com/r2/objects/multipart-objects
    [errors] developers.cloudflare.com/r2/api/error-codes
    """

    features = set()

    def apply_rules(self, request, bucket):
        # [api] Not implemented: versioning, object lock, tagging and bucket ACLs.
        # Assumed: the status, and that the other operations on versions, locks and ACLs are missing with them.
        if any(word in request.operation for word in ("Version", "Lock", "Retention", "Hold", "Tagging", "Acl")):
            raise error(501, "NotImplemented", f"{request.operation} not implemented")
        # [api] Not implemented in PutObject, CreateMultipartUpload and CreateBucket.
        # Reported: 501 for tags, github.com/velero-io/velero-plugin-for-aws/pull/303. Assumed for the others.
        if name := header_with(request, "x-amz-tagging", "x-amz-acl", "x-amz-grant-", "x-amz-object-lock-", SSE,
                               "x-amz-bucket-object-lock-enabled", "x-amz-website-redirect-location"):
            raise error(501, "NotImplemented", f"Header '{name}' not implemented")
        # [limits] 8,192 bytes. Assumed: Amazon's code.
        limit_metadata(request, 8192)

    def check_parts(self, sizes):
        super().check_parts(sizes)
        # [parts] All but the last have one size, and the last is not larger.
        # Reported: the error, github.com/CapSoftware/Cap/issues/2275.
        if len(set(sizes[:-1])) > 1 or sizes[-1] > sizes[0]:
            raise error(400, "InvalidPart", "All non-trailing parts must have the same length.")

    def unknown_key(self):
        return error(401, "Unauthorized")  # [errors] 10002


class B2(MockStore):
    """Backblaze B2.

    [api] www.backblaze.com/docs/cloud-storage-s3-compatible-api
    [files] www.backblaze.com/b2/docs/files.html
    """

    features = {"versions", "locks", "parts"}

    def apply_rules(self, request, bucket):
        # Reported: github.com/Intrinsec/s3proxy/issues/34 for tags, and in March 2025
        # github.com/diced/zipline/issues/746 for checksums.
        if name := header_with(request, "x-amz-tagging", "x-amz-checksum-"):
            raise error(400, "InvalidArgument", f"Unsupported header '{name}' received for this API call.")
        # Reported in the first of these: it has no tags at all. Assumed: the status.
        if request.operation in ("PutObjectTagging", "DeleteObjectTagging"):
            raise error(501, "NotImplemented")
        # Reported for PutObject: github.com/sathinduga/obsidian-s3-sync-and-backup/issues/78. Assumed for other writes.
        if request.method not in ("GET", "HEAD") and header_with(request, "if-match", "if-none-match"):
            raise error(501, "NotImplemented", "A header you provided implies functionality that is not implemented")
        # [api] An object has the ACL of its bucket, and no other is accepted. Assumed: the code.
        acl = request.headers.get("x-amz-acl")
        if request.key and acl not in (None, "public-read" if bucket.public else "private"):
            raise error(400, "InvalidArgument", f"Unsupported value for canned acl '{acl}'")
        # [api] It encrypts with keys that it manages. Assumed: it refuses SSE-KMS.
        if request.headers.get(SSE) == "aws:kms":
            raise error(400, "InvalidArgument", "Unsupported encryption")
        # [files] Names have no control characters. Assumed: the code.
        if request.operation in CREATIONS and any(letter < " " or letter == "\x7f" for letter in request.key):
            raise error(400, "InvalidRequest", "File names must not contain control characters")

    def on_create_bucket(self, request, bucket):
        super().on_create_bucket(request, bucket)
        self.buckets[request.bucket].versioning = "Enabled"  # [files] Each upload of a name adds a version.


class Wasabi(MockStore):
    """Wasabi.

    [rest] docs.wasabi.com/docs/rest-api-introduction
    [encryption] wasabi.com/wp-content/themes/wasabi/docs/API_Guide/topics/Object_Server-Side_Encryption.htm
    [lock] docs.wasabi.com/v1/docs/object-lock-overview
    """

    # [rest] Unlike elsewhere, these transient errors have a status below 500. Hooks can return them.
    THROTTLED = error(403, "RequestRateLimitExceeded", "Your account exceeded the limit for PUT requests.")
    DISCONNECTED = error(410, "ConnectionClosed")

    def apply_rules(self, request, bucket):
        # [encryption] It encrypts whatever is requested, and supports neither the header nor KMS.
        # Assumed: it ignores the headers rather than refusing them.
        while name := header_with(request, SSE):
            del request.headers[name]
        # [lock] Only a new bucket can get object lock. Assumed: the code.
        if request.operation == "PutObjectLockConfiguration" and not bucket.locks:
            raise error(409, "InvalidBucketState", "Object Lock cannot be enabled on existing buckets")
