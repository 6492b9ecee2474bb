# SPDX-License-Identifier: Apache-2.0
"""Probes for ACLs, policies, ownership and the public access block. They observe what other callers may do."""

from bucket_fixture import policy_text

ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers"
AUTHENTICATED = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"
OWNER, STRANGER = "ballast", "111122223333"  # No account has the second ID.
ANONYMOUS, FRIEND, OUTSIDER = "anonymous", "friend", "outsider"  # Callers besides OWNER; the last two are users.
BLOCKS = "BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"
_MEMBERS = {ALL_USERS: (ANONYMOUS, FRIEND, OUTSIDER), AUTHENTICATED: (FRIEND, OUTSIDER), FRIEND: (FRIEND,)}


def _may(t, caller, *request):
    response = t.send_as(caller, *request)
    t.case.assertIn(response.status, (200, 204, 403), response.body)
    return response.status != 403


def _without_policy(t):
    """A request states its ACL in headers or in the body, not in both."""
    return {} if t.member.startswith("AccessControlPolicy") else {"AccessControlPolicy": None}


def refused_acl(value, **others):
    return lambda t: t.rejects(value, [400], **_without_policy(t), **others)


def grants(value, *expected, siblings=None, **others):
    """The bucket or object reports and enforces exactly these (grantee, permission), besides those of its owner.

    If none is expected, it starts out public.
    """
    def probe(t):
        on_object = "Bucket" not in t.operation
        path = f"/{t.bucket()}/k" if on_object else f"/{t.bucket()}"
        if not expected and t.operation != "CreateBucket":
            t.call("PutBucketAcl", ACL="public-read")
            if t.operation == "PutObjectAcl":  # an earlier probe may have closed the object
                t.call("PutObjectAcl", ACL="public-read")
            t.fixture.await_anonymous_status(path, 200)
        result = t.accepts(value, siblings, **_without_policy(t), **others)
        if on_object:
            t.stored(result)
        acl = t.call("GetObjectAcl" if on_object else "GetBucketAcl", Bucket=t.bucket())
        reported = [(one["Grantee"].get("URI") or one["Grantee"]["ID"], one["Permission"])
                    for one in acl.output["Grants"]]
        t.case.assertCountEqual([grant for grant in reported if grant[0] != OWNER], expected)

        requests = {"READ": ("GET", path), "READ_ACP": ("GET", path, "acl"),
                    "WRITE_ACP": ("PUT", path, "acl", None, acl.body)}
        if not on_object:  # WRITE means nothing on an object.
            requests["WRITE"] = "DELETE", f"{path}/no-such-key"
        allowed = {(caller, name) for grantee, permission in expected for caller in _MEMBERS[grantee]
                   for name in requests if permission in (name, "FULL_CONTROL")}
        t.case.assertEqual({(caller, name) for caller in _MEMBERS[ALL_USERS] for name, request in requests.items()
                            if _may(t, caller, *request)}, allowed)
    return probe


def bucket_policy(t):
    text = policy_text("one", "s3:GetObject", f"{t.bucket()}/k")
    t.accepts(text)
    t.case.assertEqual(t.call("GetBucketPolicy").body.decode(), text)
    t.case.assertTrue(t.call("GetBucketPolicyStatus").output["PolicyStatus"]["IsPublic"])
    t.case.assertEqual([_may(t, ANONYMOUS, "GET", f"/{t.bucket()}{key}") for key in ("/k", "/source", "")],
                       [True, False, False])
    t.call("DeleteBucketPolicy")
    t.case.assertFalse(_may(t, ANONYMOUS, "GET", f"/{t.bucket()}/k"))


def owners(value, of_plain, of_given):
    """Who owns an object that a user writes without an ACL, and with bucket-owner-full-control."""
    def probe(t):
        t.accepts(value)
        bucket = t.bucket()
        t.case.assertEqual(t.call("GetBucketOwnershipControls", Bucket=bucket).output["OwnershipControls"]["Rules"],
                           [{"ObjectOwnership": value}])
        t.call("PutBucketPolicy", Bucket=bucket, Policy=policy_text(
            "friend", "s3:PutObject", f"{bucket}/*", principal=f"arn:aws:iam:::user/{FRIEND}"))
        for headers, owner in (({}, of_plain), ({"x-amz-acl": "bucket-owner-full-control"}, of_given)):
            t.case.assertTrue(_may(t, FRIEND, "PUT", f"/{bucket}/k", None, headers))
            t.case.assertEqual(t.call("GetObjectAcl", Bucket=bucket).output["Owner"]["ID"], owner, headers)
        acl = t.send_as(OWNER, "PUT", f"/{bucket}/k", "acl", {"x-amz-acl": "public-read"})
        t.case.assertEqual(acl.code, "AccessControlListNotSupported" if value == "BucketOwnerEnforced" else None)
    return probe


def blocks(value):
    """The setting has its own effect if it is true, and none of the other three."""
    def probe(t):
        bucket, setting = t.bucket(), t.member.split(".")[1]
        text = policy_text("public", "s3:GetObject", f"{bucket}/source")
        t.call("PutObjectAcl", ACL="public-read")
        t.call("PutBucketPolicy", Policy=text)
        t.accepts(value, {})
        statuses = [t.send_as(OWNER, "PUT", f"/{bucket}/k", "acl", {"x-amz-acl": "public-read"}).status,
                    t.send_as(ANONYMOUS, "GET", f"/{bucket}/k").status,
                    t.send_as(OWNER, "PUT", f"/{bucket}", "policy", body=text).status,
                    t.send_as(ANONYMOUS, "GET", f"/{bucket}/source").status]
        expected = {name: value and name == setting for name in BLOCKS}
        t.case.assertEqual(statuses, [403 if blocked else success
                                      for blocked, success in zip(expected.values(), (200, 200, 204, 200))])
        t.case.assertEqual(t.call("GetPublicAccessBlock").output["PublicAccessBlockConfiguration"], expected)
    return probe
