# SPDX-License-Identifier: Apache-2.0
"""Proxies, web pages, a converted policy and a policy for one bucket give nobody more than was meant."""

import json
import os
import random
import re
import unittest

from access_case import policy, statement
from cluster_case import CALL_SECONDS, poll_until, scaled
from console_case import fetch
from raw_client import RawClient
from store_case import BALLASTD, StoreCase

SEED = int(os.environ.get("BALLAST_SEED", "1"))
ROOT, ALICE = ("root", "secret-of-root"), ("alice", "secret-of-alice")
HOSTS = ("127.1.0.1", "127.1.1.1", "127.2.0.1", "127.3.0.1")
NETWORKS = ("127.1.0.0/16", "127.1.1.0/24", "127.2.0.0/15")
LOOPBACK = {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
WEBSITE = "<WebsiteConfiguration><IndexDocument><Suffix>key</Suffix></IndexDocument></WebsiteConfiguration>"
ALLOWED = "Access-Control-Allow-Origin"


class WideningTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.store = StoreCase()
        cls.addClassCleanup(cls.store.doCleanups)
        cls.store.setUp()
        greeting = cls.store.start(
            BALLASTD, "disk", "--access-key", ROOT[0], "--secret-key", ROOT[1], "--website-address", "127.0.0.1:0",
            "--website-domain", "web.test", "--cors-origin", "*,https://named.test")
        cls.site = "http://127.0.0.1:" + re.search(r"websites +\S+:(\d+)", greeting).group(1)
        cls.store.call("ballast", "user", "create", ALICE[0], "--secret", ALICE[1])

    def send(self, caller, method, path, query=None, body="", headers=None, source="127.0.0.1"):
        target, signed = RawClient(self.store.url, *caller).sign(method, path, query, None, body.encode())
        return fetch(self.store.url + target, method, body, {**dict(signed), **(headers or {})}, source)

    def admin(self, caller, method, **fields):
        return self.send(caller, "POST", f"/.ballast/admin/v1/{method}", body=json.dumps(fields)).status

    def publish(self, bucket, *statements, **headers):
        self.send(ROOT, "PUT", f"/{bucket}")
        self.send(ROOT, "PUT", f"/{bucket}/key")
        reply = RawClient(self.store.url, *ROOT).send("PUT", f"/{bucket}", "policy", headers, policy(*statements))
        self.assertEqual(reply.status, 204, reply.body)

    def await_status(self, status, *request):
        poll_until(lambda: self.send(*request).status == status, CALL_SECONDS, f"{request}: {status}")

    def test_a_proxy_gives_a_client_only_what_both_have(self):
        choices = random.Random(SEED)
        seen = set()
        for number in range(scaled(6, 60)):
            bucket = f"proxied{number}"
            self.send(ROOT, "PUT", f"/{bucket}")
            self.assertEqual(self.send(ROOT, "PUT", f"/{bucket}", "website", WEBSITE).status, 200)
            self.publish(bucket, *[
                statement(effect, "s3:*", [bucket, f"{bucket}/*"], Principal="*", Condition={
                    choices.choice(("IpAddress", "NotIpAddress")): {"aws:SourceIp": choices.choice(NETWORKS)}})
                for effect in ["Allow"] * choices.randint(1, 2) + ["Deny"] * (number % 2)])
            setting = json.dumps({"bucket": bucket, "setting": "versioning"})
            requests = {
                "read": lambda **via: self.send((), "GET", f"/{bucket}/key", **via),
                "write": lambda **via: self.send(ALICE, "PUT", f"/{bucket}/new", **via),
                "admin": lambda **via: self.send(ROOT, "POST", "/.ballast/admin/v1/GetBucketSetting", body=setting,
                                                 **via),
                "page": lambda headers, source: fetch(
                    self.site + "/key", headers={"Host": f"{bucket}.web.test", **headers}, source=source)}
            for name, request in requests.items():
                direct = {host: request(headers={}, source=host).status == 200 for host in HOSTS}
                for _ in range(4):
                    *clients, proxy = choices.sample(HOSTS, choices.choice((2, 2, 3)))
                    headers = choices.choice((
                        {"X-Forwarded-For": ", ".join(clients)},
                        {"X-Real-IP": clients[0], "X-Forwarded-For": clients[-1]},
                        {"Forwarded": ", ".join(f"for={client};proto=http" for client in clients)}))
                    allowed = request(headers=headers, source=proxy).status == 200
                    self.assertEqual(allowed, all(direct[host] for host in (*clients, proxy)),
                                     f"seed {SEED}: {name} of {bucket} from {proxy} with {headers}")
                    seen.add((name, direct[proxy]))
        self.assertEqual(len(seen), 2 * len(requests), f"each request must be both allowed and refused: {seen}")

    def test_a_page_of_any_origin_gets_nothing_because_of_the_browsers_address(self):
        self.publish("intranet", statement("Allow", "s3:*", "intranet/*", Principal="*", Condition=LOOPBACK),
                     statement("Allow", "s3:*", "intranet/open", Principal="*",
                               Condition={"IpAddress": {"aws:SourceIp": "0.0.0.0/0"}}))
        for origin, method, key, status, readable in (
                ("https://any.test", "GET", "key", 200, False), ("https://any.test", "DELETE", "key", 403, True),
                ("https://any.test", "PUT", "open", 200, True), ("https://any.test", "GET", "open", 200, True),
                ("https://named.test", "GET", "key", 200, True), ("https://named.test", "PUT", "key", 200, True),
                (self.store.url, "PUT", "key", 200, True)):
            reply = self.send((), method, f"/intranet/{key}", headers={"Origin": origin})
            self.assertEqual((reply.status, ALLOWED in reply.headers), (status, readable), (origin, method, key))

    def test_a_deny_after_a_policy_from_minio_applies_to_users(self):
        self.assertEqual(self.admin(ROOT, "SetPolicy", user="alice", policy=policy(
            statement("Allow", "s3:GetObject", "converted/*"))), 200)
        everybody = statement("Deny", "s3:GetObject", "converted/*", Principal="*")
        for deletes, denial in ((True, everybody), (False, {**everybody, "Principal": {"AWS": "alice"}}),
                                (False, {**everybody, "Condition": {"StringEquals": {"aws:username": "alice"}}})):
            dormant = {**everybody, "Principal": {"AWS": "bob"}}
            self.publish("converted", everybody, dormant, **{"x-amz-ballast-policy-scope": "anonymous"})
            self.publish("converted", {**everybody, "Sid": "Edited"}, dormant)
            self.await_status(200, ALICE, "GET", "/converted/key")
            if deletes:
                self.assertEqual(self.send(ROOT, "DELETE", "/converted", "policy").status, 204)
            self.publish("converted", denial)
            self.assertEqual(self.send(ALICE, "GET", "/converted/key").status, 403, denial)

    def test_an_administrator_of_one_bucket_does_not_administer_the_store(self):
        lead = ("lead", "secret-of-lead")
        self.send(ROOT, "PUT", "/team")
        self.store.call("ballast", "user", "create", lead[0], "--secret", lead[1])
        self.assertEqual(self.admin(ROOT, "SetPolicy", user="lead", policy=policy(
            statement("Allow", ["s3:*", "admin:*"], ["team", "team/*"]))), 200)
        poll_until(lambda: self.admin(lead, "ListSnapshots", bucket="team") == 200, CALL_SECONDS, "the policy applies")
        self.assertEqual(self.admin(lead, "AttachPolicies", user="lead", attach=["readwrite"]), 403)
        self.assertEqual(self.admin(lead, "ListUsers"), 403)

    def test_a_request_that_makes_a_policy_too_costly_is_refused(self):
        self.publish("costly", statement("Allow", "s3:*", "costly/*", Principal="*",
                                         Condition={"StringNotLike": {"aws:Referer": "*" + "?a" * 7500 + "b*"}}))
        self.assertEqual(self.send((), "GET", "/costly/key", headers={"Referer": "a" * 100}).status, 200)
        for headers in ({"Referer": "a" * 30000}, {"X-Forwarded-For": ",".join(f"10.0.0.{n}" for n in range(17))}):
            reply = self.send((), "GET", "/costly/key", headers=headers)
            self.assertEqual((reply.status, b"too much work" in reply.body), (403, True))


if __name__ == "__main__":
    unittest.main()
