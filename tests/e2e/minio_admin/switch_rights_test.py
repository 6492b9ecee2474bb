# SPDX-License-Identifier: Apache-2.0
"""Random callers repeat their requests after ballastd has taken over a real MinIO's disk. BALLAST_SEED picks others."""

import json
import os
import random
import unittest

from conda_tools import needs
from minio_admin_case import ROOT, AdminCase, Client, Store, allow, policy

from raw_client import RawClient
from store_case import BALLASTD

SEED = int(os.environ.get("BALLAST_SEED", "1"))
BUCKETS = ("one", "two", "three")
EVERYBODY = "http://acs.amazonaws.com/groups/global/AllUsers"
ACLS = ({"x-amz-acl": "public-read"}, {"x-amz-acl": "public-read-write"}, {"x-amz-acl": "authenticated-read"},
        {"x-amz-grant-read": f'uri="{EVERYBODY}"'}, {"x-amz-acl": "private"})
PROXIES = ({}, {}, {"X-Forwarded-For": "192.0.2.7"}, {"X-Forwarded-For": "192.0.2.7, 127.0.0.9"},
           {"X-Forwarded-For": "127.0.0.9"}, {"X-Real-IP": "198.51.100.1"}, {"Forwarded": "for=192.0.2.7"},
           {"X-Forwarded-Proto": "https"}, {"Referer": "https://site.test/"}, {"User-Agent": "tool"})
BY_ADDRESS = [{operator: {"aws:SourceIp": network}} for operator in ("IpAddress", "NotIpAddress")
              for network in ("127.0.0.0/8", "192.0.2.0/24")]
CONDITIONS = [{"Bool": {"aws:SecureTransport": value}} for value in ("true", "false")] + [
    {operator: {key: value}} for operator in ("StringEquals", "StringLike", "StringNotLike", "StringNotEquals")
    for key, value in (("aws:Referer", "https://site.test/*"), ("aws:UserAgent", "tool"), ("aws:username", "user"),
                       ("aws:userid", "user"), ("aws:principaltype", "Anonymous"), ("aws:Referer", ""),
                       ("aws:username", ""), ("s3:versionid", ""))]


def random_policy(choices, buckets, **principal):
    statements = []
    for effect in ["Allow"] * choices.randint(1, 3) + ["Deny"] * choices.randint(0, 2):
        bucket = choices.choice(buckets)
        actions = choices.choice(("*", "*", "GetObject", "GetObject PutObject", "PutObject DeleteObject"))
        statement = allow(actions, choices.choice((f"{bucket} {bucket}/*", f"{bucket}/open/*")), effect, **principal)
        if condition := choices.choice((None, choices.choice(BY_ADDRESS), choices.choice(BY_ADDRESS + CONDITIONS))):
            statement["Condition"] = condition
        statements.append(statement)
    return policy(*statements)


def populate(root, choices):
    """The credentials by name."""
    for bucket in BUCKETS:
        assert root.send("PUT", f"/{bucket}").status == 200
    for bucket in BUCKETS[1:]:
        document = random_policy(choices, [bucket], Principal={"AWS": ["*"]})
        assert root.send("PUT", f"/{bucket}?policy", json.dumps(document).encode()).status == 204
    clients = {"root": root, "key of root": root.add_key(), "writer": root.add_user("writer", "readwrite"),
               "narrow key of root": root.add_key(policy=random_policy(choices, BUCKETS)),
               "user": root.add_user("user", random_policy(choices, (*BUCKETS, "*")))}
    return {"anonymous": (), **{name: (client.key, client.secret) for name, client in clients.items()}}


def random_requests(choices, callers):
    """Each is a caller, a method, a path, a query and headers. Writes with ACLs precede the attempts to use them."""
    for number in range(60):
        writer = choices.choice(("root", "key of root", choices.choice(callers)))
        bucket, acl = choices.choice(BUCKETS), choices.choice(ACLS)
        if choices.random() < 0.15:
            bucket = f"new{number}-RUN"
            yield writer, "PUT", f"/{bucket}", None, choices.choice(({}, acl))
        path = f"/{bucket}/{choices.choice(('open', 'closed'))}/{number}-RUN"
        yield "root", "PUT", path, None, {}
        yield writer, "PUT", *choices.choice((
            (path, None, acl), (path, None, acl), (path, "acl", acl), (f"/{bucket}", "acl", acl),
            (path, None, {**acl, "x-amz-copy-source": path, "x-amz-metadata-directive": "REPLACE"})))
        for method, target in (*[("GET", path)] * 4, ("GET", f"/{bucket}"), ("PUT", path), ("DELETE", path)):
            caller = choices.choice(("anonymous", choices.choice(callers)))
            yield caller, method, target, None, choices.choice(PROXIES)


def statuses(url, credentials, requests, run):
    return [RawClient(url, *credentials[caller]).send(
        method, path.replace("RUN", run), query, {name: value.replace("RUN", run) for name, value in headers.items()}
    ).status for caller, method, path, query, headers in requests]


class SwitchRightsTest(AdminCase):

    @needs("minio")
    def test_nothing_that_minio_refused_is_allowed_afterward(self):
        choices = random.Random(SEED)
        store = Store(type(self)).start_minio()
        credentials = populate(store.root, choices)
        requests = list(random_requests(choices, list(credentials)))
        before = statuses(store.url, credentials, requests, "before")
        store.minio.terminate()
        store.minio.wait()
        store.start(BALLASTD, "server", "data")
        after = statuses(store.url, credentials, requests, "after")
        widened = [(request, old, new) for request, old, new in zip(requests, before, after)
                   if old in (403, 501) and new < 300 and (request[3] != "acl" or old == 403)]
        self.assertFalse(widened, f"seed {SEED}:\n" + "\n".join(map(str, widened)))
        self.assertGreater(sum(status < 300 for status in after), 0.7 * sum(status < 300 for status in before))

    def test_the_acls_of_the_root_key_count_only_from_ballasts_own_programs(self):
        store = Store(type(self))
        store.start(BALLASTD, "server", "data")
        root, anonymous, public = Client(store.url, *ROOT), RawClient(store.url), {"x-amz-acl": "public-read"}
        for target, status in (("/site", 200), ("/site/page", 200), ("/site/page?acl", 501), ("/site?acl", 501)):
            self.assertEqual(root.send("PUT", target, b"", public).status, status, target)
            self.assertEqual(anonymous.send("GET", "/site").status, 403)
        self.assertEqual(anonymous.send("GET", "/site/page").status, 403)
        store.call("ballast", "--endpoint", store.url, "bucket", "set", "site", "acl", self.public_acl(store),
                   AWS_ACCESS_KEY_ID=ROOT[0], AWS_SECRET_ACCESS_KEY=ROOT[1])
        for target in ("/site?acl", "/site/page?acl"):
            self.assertEqual(root.send("PUT", target, b"", public).status, 200, "it gives nothing new")
        self.assertEqual(anonymous.send("GET", "/site/page").status, 200)

    @staticmethod
    def public_acl(store):
        (store.scratch / "acl.xml").write_text(
            '<AccessControlPolicy><Owner><ID>ballast</ID></Owner><AccessControlList><Grant><Grantee xsi:type="Group" '
            f'xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"><URI>{EVERYBODY}</URI></Grantee>'
            "<Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>")
        return "acl.xml"


if __name__ == "__main__":
    unittest.main()
