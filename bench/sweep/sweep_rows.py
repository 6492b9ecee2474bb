# SPDX-License-Identifier: Apache-2.0
"""What ./dev bench sweep times. $n is a row's size, and $b a bucket. $new is an unused name, and $number an unused
number. Every other $NAME is a fixture of sweep_cases.py."""

import dataclasses
import hashlib
import json

from sweep_cases import SECRET, VERSIONING, identity_archive, policy
from sweep_client import PAYLOAD, SIGNED_CHUNKS, UNSIGNED, UNSIGNED_CHUNKS, Headers, encode
from sweep_steps import (Steps, api, ballast, console, form, gateway, kibibyte, local, mc, mebibytes, minio_api, s3,
                         unsigned)


@dataclasses.dataclass(frozen=True)
class Row:
    """One operation, with a step for each interface."""

    name: str
    steps: Steps
    size: int = 0  # the usual one
    linear: bool = False  # whether the job grows with the size
    needs: str = ""  # fixtures that the steps do not name
    before: Steps = dataclasses.field(default_factory=list)  # not timed
    expect: str = ""  # a part of every step's output
    cpu: bool = False  # the figure is the server's CPU seconds per GiB, and the size is in MiB


def setting(name: str, target: str, document: str, on_minio: bool = True, removable: bool = True) -> list[Row]:
    put = s3(f"PUT /{target}", document, on_minio=on_minio)
    return [Row(f"Put{name}", put), Row(f"Get{name}", s3(f"GET /{target}", on_minio=on_minio)),
            *[Row(f"Delete{name}", s3(f"DELETE /{target}", on_minio=on_minio), before=put)] * removable]


def acl(name: str, target: str) -> list[Row]:
    """MinIO responds to these, but stores no ACL."""
    return [Row(f"Put{name}Acl", s3(f"PUT /{target}?acl", "", {"x-amz-acl": "private"}, on_minio=False)),
            Row(f"Get{name}Acl", s3(f"GET /{target}?acl", on_minio=False))]


def checked_put(name: str, payload: str, algorithm: str = "") -> Row:
    headers: Headers = {PAYLOAD: payload}
    if algorithm:
        headers[f"x-amz-checksum-{algorithm}"] = f"${algorithm}"
    if payload in (SIGNED_CHUNKS, UNSIGNED_CHUNKS):
        headers["x-amz-trailer"] = f"x-amz-checksum-{algorithm}"
    return Row(f"PUT of $n MiB, {name}", s3("PUT /$b/$new", mebibytes, headers), 5, cpu=True)


def encrypted(name: str, write: Headers, read: Headers, on_minio: bool = True) -> list[Row]:
    put = s3("PUT /$b/$new", mebibytes, {PAYLOAD: UNSIGNED, **write}, on_minio=on_minio)
    return [Row(f"PUT of $n MiB with {name}", put, 3, True),
            Row(f"GET of $n MiB with {name}", s3("GET /$b/$new", "", read, on_minio=on_minio), 3, True, before=put)]


def with_users(name: str, steps: Steps, linear: bool = False, expect: str = "") -> Row:
    return Row(f"{name}, with $n users", steps, 30, linear, "$users", expect=expect)


def with_buckets(name: str, steps: Steps, linear: bool = False, expect: str = "") -> Row:
    return Row(f"{name}, with $n buckets", steps, 30, linear, "$buckets", expect=expect)


def with_objects(name: str, steps: Steps, linear: bool = False, expect: str = "") -> Row:
    return Row(f"{name}, with $n objects", steps, 500, linear, "$filled", expect=expect)


def with_servers(name: str, linear: bool = False, **body: str) -> Row:
    return Row(f"{name}, with $n servers", gateway(type=name, **body), 20, linear, "$servers")


TAGS = "<Tagging><TagSet><Tag><Key>name</Key><Value>$new</Value></Tag></TagSet></Tagging>"
ENCRYPTION = ("<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256"
              "</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
POLICY = json.dumps(policy("$b/$new"))
SSE = "x-amz-server-side-encryption"
SSE_C = {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": encode(bytes(32)),
         f"{SSE}-customer-key-md5": encode(hashlib.md5(bytes(32)).digest()), "x-forwarded-proto": "https"}
PUT_SMALL = s3("PUT /$b/$new", kibibyte)
PUT_VALUE = gateway(type="write", key="$new", value="$value")
ENCRYPT_BUCKET = s3("PUT /$b?encryption", ENCRYPTION)
CREATE_BUCKET = s3("PUT /$new")

# How the summary names a group, unless by its key.
TITLES = {"objects": "small objects", "versions": "versions and locks", "settings": "bucket settings",
          "multipart": "multipart uploads", "content": "large objects, also encrypted",
          "checksums": "the server's CPU time for checksums", "transfers": "transfers by commands",
          "identities": "users, keys and policies", "store": "status and administration"}

GROUPS = {
    "objects": [
        Row("PUT of 1 KiB", PUT_SMALL + console("PUT /$b/$new", kibibyte) + mc("cp $file s/$b/$new") +
            ballast("put $file $b/$new")),
        Row("GET of 1 KiB", s3("GET /$small") + console("GET /$small") + mc("cp s/$small $new") +
            ballast("get $small $new")),
        Row("HeadObject", s3("HEAD /$small") + mc("stat s/$small") + ballast("stat $small")),
        Row("DeleteObject", s3("DELETE /$b/$new") + mc("rm s/$b/$new") + ballast("rm $b/$new"), before=PUT_SMALL),
        Row("CopyObject of 1 KiB", s3("PUT /$b/$new", "", {"x-amz-copy-source": "$small"})),
        Row("PUT with If-None-Match", s3("PUT /$b/$new", kibibyte, {"if-none-match": "*"})),
        Row("GET with If-None-Match", s3("GET /$small", "", {"if-none-match": "*"})),
        Row("presigned PUT", unsigned("PUT /$b/$new", kibibyte, presign=True)),
        Row("presigned GET", unsigned("GET /$small", presign=True)),
        Row("anonymous GET", unsigned("GET /$public")),
        Row("form upload of 1 KiB", form(kibibyte)),
        Row("AssumeRole", s3("POST /", "Action=AssumeRole&Version=2011-06-15",
                             {"content-type": "application/x-www-form-urlencoded"})),
        Row("GET in an STS session", s3("GET /$small", keys="$session")),
        Row("GetObjectAttributes", s3("GET /$small?attributes", "", {"x-amz-object-attributes": "ETag,ObjectSize"})),
        *acl("Object", "$small"),
        *setting("ObjectTagging", "$small?tagging", TAGS),
        Row("DeleteObjects of $n keys", s3("POST /$doomed?delete", "$deletion"), 100, True, expect="<Deleted>"),
    ],
    "versions": [
        Row("ListObjectVersions of a key with $n versions", s3("GET /$history?versions") +
            mc("ls --versions s/$history") + ballast("ls --versions $history/"), 50, True, expect="key"),
        Row("PUT of a key with $n versions", s3("PUT /$history/key", kibibyte), 50),
        Row("GET of one of $n versions", s3("GET /$history/key?versionId=$version"), 50),
        Row("DELETE of one of $n versions", s3("DELETE /$history/key?versionId=$version"), 50),
        Row("DELETE that adds a marker", s3("DELETE /$versioned/$new"), before=s3("PUT /$versioned/$new")),
        Row("ListObjectsV2 past $n delete markers", s3("GET /$marked?list-type=2"), 100, True, expect="last"),
        Row("PUT with a retention", s3("PUT /$lock_bucket/$new", "text", {
            "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": "2100-01-01T00:00:00Z"})),
        *setting("ObjectRetention", "$lockable?retention", "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>"
                 "2100-01-01T00:00:00Z</RetainUntilDate></Retention>", removable=False),
        *setting("ObjectLegalHold", "$lockable?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>",
                 removable=False),
        Row("list $n deleted objects", api("ListDeletedObjects", '{"target": "$emptied"}'), 100, True, expect="d0000"),
        Row("undelete $n objects", api("Undelete", '{"target": "$emptied"}'), 100, True),
        Row("rewind $n objects", api("Rewind", '{"target": "$emptied", "to_unix_ms": $now}'), 100, True),
    ],
    "settings": [
        Row("HeadBucket", s3("HEAD /$b")),
        Row("GetBucketLocation", s3("GET /$b?location")),
        *acl("Bucket", "$b"),
        Row("PutBucketVersioning", s3("PUT /$new?versioning", VERSIONING) + mc("version enable s/$new") +
            local("bucket versioning $new on"), before=CREATE_BUCKET),
        Row("GetBucketVersioning", s3("GET /$versioned?versioning")),
        Row("GetBucketPolicyStatus", s3("GET /$b?policyStatus"),
            before=s3("PUT /$b?policy", json.dumps(policy("$b", Principal="*")))),
        *setting("BucketPolicy", "$b?policy", json.dumps(policy("$b/$new", Principal="*"))),
        *setting("BucketTagging", "$b?tagging", TAGS),
        *setting("BucketLifecycle", "$b?lifecycle", "<LifecycleConfiguration><Rule><ID>$new</ID><Status>Enabled"
                 "</Status><Filter/><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"),
        Row("PutBucketEncryption", s3("PUT /$new?encryption", ENCRYPTION), before=CREATE_BUCKET),
        Row("GetBucketEncryption", s3("GET /$b?encryption"), before=ENCRYPT_BUCKET),
        Row("DeleteBucketEncryption", s3("DELETE /$b?encryption"), before=ENCRYPT_BUCKET),
        *setting("ObjectLockConfiguration", "$lock_bucket?object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>"
                 "Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode>"
                 "<Days>$number</Days></DefaultRetention></Rule></ObjectLockConfiguration>", removable=False),
        *setting("BucketNotification", "$b?notification", "<NotificationConfiguration/>", removable=False),
        *setting("BucketCors", "$b?cors", "<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod>"
                 "<AllowedOrigin>http://$new</AllowedOrigin></CORSRule></CORSConfiguration>", on_minio=False),
        *setting("BucketWebsite", "$b?website", "<WebsiteConfiguration><IndexDocument><Suffix>$new</Suffix>"
                 "</IndexDocument></WebsiteConfiguration>", on_minio=False),
        *setting("PublicAccessBlock", "$b?publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicAcls>true"
                 "</BlockPublicAcls></PublicAccessBlockConfiguration>", on_minio=False),
        *setting("BucketOwnershipControls", "$b?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>"
                 "BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>", on_minio=False),
    ],
    "listings": [
        with_objects("ListObjects, 100 keys", s3("GET /$filled?max-keys=100"), expect="d0000/1"),
        with_objects("ListObjectsV2, 100 keys", s3("GET /$filled?list-type=2&max-keys=100") +
                     console("GET /$filled?list-type=2&max-keys=100"), expect="d0000/1"),
        with_objects("ListObjectsV2, 500 keys with metadata", s3("GET /$filled?list-type=2&max-keys=500&metadata=true"),
                     expect="d0000/1"),
        with_objects("ListObjectsV2, one directory", s3("GET /$filled?list-type=2&delimiter=/&prefix=d0000/"),
                     expect="d0000/1"),
        with_objects("ListObjectsV2, a missing prefix", s3("GET /$filled?list-type=2&max-keys=1&prefix=none/")),
        with_objects("ListObjectVersions, 100 keys", s3("GET /$filled?versions&max-keys=100"), expect="d0000/1"),
        with_objects("list all directories", s3("GET /$filled?list-type=2&delimiter=/") + mc("ls s/$filled") +
                     ballast("ls --delimiter / $filled/"), True, "d0000/"),
        with_objects("list all objects", mc("ls -r s/$filled") + ballast("ls -l $filled/"), True, "d0000/1"),
        with_objects("usage", mc("du s/$filled") + ballast("bucket usage $filled"), True),
        with_objects("take a snapshot", api("CreateSnapshot", '{"bucket": "$filled", "name": "$new"}')),
        with_objects("list the snapshots", api("ListSnapshots", '{"bucket": "$filled"}')),
        with_objects("fsck", local("fsck"), True),
        with_objects("backup", local("backup $new"), True),
    ],
    "multipart": [
        Row("CreateMultipartUpload", s3("POST /$b/$new?uploads")),
        Row("UploadPart of 1 KiB", s3("PUT /$upload&partNumber=1", kibibyte)),
        Row("UploadPart of $n MiB", s3("PUT /$upload&partNumber=1", mebibytes, {PAYLOAD: UNSIGNED}), 5, True),
        Row("UploadPartCopy of $n MiB", s3("PUT /$upload&partNumber=1", "", {"x-amz-copy-source": "$large"}), 5, True),
        Row("CompleteMultipartUpload of $n parts",
            s3("POST /$large_parts", "<CompleteMultipartUpload>$part_list</CompleteMultipartUpload>"), 3, True),
        Row("ListParts of $n parts", s3("GET /$listed_parts"), 50, True, expect="<Part>"),
        Row("AbortMultipartUpload of $n parts", s3("DELETE /$small_parts"), 50, True),
        Row("ListMultipartUploads of $n uploads", s3("GET /$open_uploads?uploads&prefix=key"), 50, True,
            expect="<Upload>"),
    ],
    "content": [
        Row("CopyObject of $n MiB", s3("PUT /$b/$new", "", {"x-amz-copy-source": "$large"}), 3, True),
        Row("replace the metadata of $n MiB", s3("PUT /$large", "", {
            "x-amz-copy-source": "$large", "x-amz-metadata-directive": "REPLACE", "x-amz-meta-name": "$new"}), 3),
        Row("PutObjectTagging of $n MiB", s3("PUT /$large?tagging", TAGS), 3),
        Row("PUT of $n MiB", s3("PUT /$b/$new", mebibytes, {PAYLOAD: UNSIGNED}) + console("PUT /$b/$new", mebibytes),
            3, True),
        Row("GET of $n MiB", s3("GET /$large") + console("GET /$large"), 3, True),
        Row("form upload of $n MiB", form(mebibytes), 3, True),
        *encrypted("SSE-S3", {SSE: "AES256"}, {}),
        *encrypted("SSE-C", SSE_C, SSE_C, on_minio=False),  # MinIO would need TLS
    ],
    "checksums": [
        checked_put("unsigned", UNSIGNED),
        checked_put("signed SHA-256 and CRC32", "", "crc32"),
        checked_put("signed SHA-256 that is also the checksum", "", "sha256"),
        checked_put("aws-chunked with a trailing CRC32", UNSIGNED_CHUNKS, "crc32"),
        checked_put("aws-chunked with a trailing CRC32C", UNSIGNED_CHUNKS, "crc32c"),
        checked_put("aws-chunked with a trailing CRC64NVME", UNSIGNED_CHUNKS, "crc64nvme"),
        checked_put("signed chunks with a trailing CRC32", SIGNED_CHUNKS, "crc32"),
    ],
    "transfers": [
        Row("upload $n small files", mc("cp -q -r $tree s/$b/$new") + ballast("put -r $tree $b/$new"), 50, True),
        Row("download $n small files", mc("cp -q -r s/$filled $new/") + ballast("get -r $filled $new"), 50, True),
        Row("remove $n objects", mc("rm -r --force s/$doomed") + ballast("rm $doomed_keys"), 50, True),
        Row("upload $n MiB", mc("cp -q $file s/$b/$new") + ballast("put $file $b/$new"), 8, True),
        Row("download $n MiB", mc("cp -q s/$large $new") + ballast("get $large $new"), 8, True),
        Row("copy $n MiB", mc("cp -q s/$large s/$b/$new") + ballast("cp $large $b/$new"), 8, True),
    ],
    "identities": [
        with_users("list the users", minio_api("GET list-users") +
                   console("ListUsers", '{"omit_rights": true}') + mc("admin user list s"), True),
        with_users("list all access keys", api("ListKeys") +
                   console("ListKeys", '{"omit_rights": true, "with_creators": true}') +
                   mc("admin accesskey list s --all") + local("key list"), True, "user0-key"),
        with_users("list a user's access keys", minio_api("GET list-service-accounts?user=user0") +
                   api("ListKeys", '{"user": "user0"}')),
        with_users("list the policies", minio_api("GET list-canned-policies") + console("ListNamedPolicies", "{}") +
                   mc("admin policy list s") + local("policy list"), True, "user-team0"),
        with_users("list the groups", minio_api("GET groups") + console("ListUserGroups", "{}"), True, "user-team0"),
        with_users("export the identities", minio_api("GET export-iam") + api("ExportIdentities"), True),
        with_users("show a user", minio_api("GET user-info?accessKey=user0") + api("GetUser", '{"name": "user0"}')),
        with_users("show an access key", minio_api("GET info-service-account?accessKey=user0-key") +
                   api("GetKey", '{"id": "user0-key"}')),
        with_users("show a group", minio_api("GET group?group=user-team0") +
                   api("GetUserGroup", '{"name": "user-team0"}')),
        with_users("show a policy", minio_api("GET info-canned-policy?name=user-team0") +
                   api("GetNamedPolicy", '{"name": "user-team0"}')),
        with_users("a user's GET", s3("GET /$small", keys=f"user0-key {SECRET}")),
        with_users("create a user", api("CreateUser", f'{{"name": "$new", "secret": "{SECRET}"}}') +
                   mc(f"admin user add s $new {SECRET}") + local(f"user create $new --secret {SECRET}")),
        with_users("create an access key", api("CreateKey", '{"user": "user1"}') +
                   mc("admin accesskey create s user1") + local("key create --user user1")),
        with_users("create a policy", minio_api("PUT add-canned-policy?name=$new", POLICY) +
                   mc("admin policy create s $new $policy_file") + local("policy create $new $policy_file")),
        with_users("attach a policy",
                   minio_api("PUT set-user-or-group-policy?policyName=readonly&userOrGroup=$user&isGroup=false") +
                   api("AttachPolicies", '{"user": "$user", "attach": ["readonly"]}')),
        with_users("add a user to a group",
                   minio_api("PUT update-group-members", '{"group": "user-team0", "members": ["$user"]}')),
        with_users("disable a user", minio_api("PUT set-user-status?accessKey=$user&status=disabled")),
        with_users("remove an access key", minio_api("DELETE delete-service-account?accessKey=$user-key") +
                   api("RemoveKey", '{"id": "$user-key"}')),
        with_users("remove a user", minio_api("DELETE remove-user?accessKey=$user") +
                   api("RemoveUser", '{"name": "$user"}')),
        Row("remove a policy, with $n users", minio_api("DELETE remove-canned-policy?name=$new"), 30, needs="$users",
            before=minio_api("PUT add-canned-policy?name=$new", POLICY)),
    ],
    "store": [
        Row("start the command", mc("--version") + local("--version")),
        Row("health check", unsigned("GET /minio/health/ready")),
        Row("load the console's script", console("GET /console.js")),
        Row("show the configuration", minio_api("GET get-config-kv?key=api") + api("ShowConfig", '{"entry": "api"}')),
        Row("list the disks", console("ListServers", "{}") + local("disk list")),
        Row("list the machines", console("ListNodes", "{}") + local("machine list")),
        with_buckets("status", minio_api("GET info") + api("GetStatus") + console("GetStatus", "{}") +
                     mc("admin info s") + ballast("status")),
        with_buckets("usage of all buckets", minio_api("GET datausageinfo") + api("ListBuckets") +
                     console("ListBuckets", "{}"), True),
        with_buckets("list the buckets", mc("ls s") + ballast("bucket list"), True, "tenant0"),
        with_buckets("show a bucket", api("GetBucket", '{"bucket": "$buckets"}') + mc("stat s/$buckets") +
                     local("bucket show $buckets")),
        with_buckets("set a quota", minio_api("PUT set-bucket-quota?bucket=$buckets",
                                              '{"quota": 1000000000, "quotatype": "hard"}')),
        with_buckets("show a quota", minio_api("GET get-bucket-quota?bucket=$buckets")),
        with_buckets("create a bucket", CREATE_BUCKET + mc("mb s/$new") + local("bucket create $new")),
        Row("import $n users", minio_api("PUT import-iam", lambda case: identity_archive(case["new"], case.n)), 20,
            True),
    ],
    "gateway": [
        Row("write $n KiB", PUT_VALUE, 4, True),
        Row("read $n KiB", gateway(type="read", key="$new"), 4, True, before=PUT_VALUE),
        Row("cas of $n KiB", gateway(type="cas", key="$new", to="$new", **{"from": "$value"}), 4, True,
            before=PUT_VALUE),
        with_servers("server_status", True),
        with_servers("rebalance_check", True),
        with_servers("get_server", True, key="$new"),
        with_servers("add_server", True, server="$new"),
    ],
}
