# SPDX-License-Identifier: Apache-2.0
"""AssumeRoleWithWebIdentity, and the commands for providers."""

import base64
import hashlib
import hmac
import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from email.utils import parsedate_to_datetime
from urllib.parse import urlencode

import boto3
from botocore.config import Config
from mock_provider import CLIENT_ID, CLIENT_SECRET, MockProvider, SigningKey, encode, openssl
from openid_case import Credentials, OpenIdCase, eventually

from console_case import fetch
from system_records import fields_of


class StsTest(OpenIdCase):
    def test_boto3_gets_the_policies_of_the_claim(self):
        self.put_policy("team:a.rw")
        self.assertEqual(self.add_provider(), f"arn:minio:iam:::role/{self.name}\n")
        self.listed_providers()
        options = {"endpoint_url": self.store.url, "region_name": "us-east-1", "config": Config(proxies={})}
        sts = boto3.client("sts", aws_access_key_id="unused", aws_secret_access_key="unused", **options)
        self.addCleanup(sts.close)
        result = sts.assume_role_with_web_identity(
            RoleArn="arn:aws:iam::123456789012:role/anything",
            RoleSessionName="job",
            WebIdentityToken=self.provider.token(sub="a<b>&c", policy="unknown, team:a.rw") + "\n",
            DurationSeconds=900,
        )
        self.assertEqual(result["SubjectFromWebIdentityToken"], "a<b>&c")
        keys = result["Credentials"]
        responded = parsedate_to_datetime(result["ResponseMetadata"]["HTTPHeaders"]["date"])
        self.assertLessEqual((keys["Expiration"] - responded).total_seconds(), 900)
        session = boto3.Session(keys["AccessKeyId"], keys["SecretAccessKey"], keys["SessionToken"])
        s3 = session.client("s3", **options)
        self.addCleanup(s3.close)
        s3.put_object(Bucket=self.name, Key="a", Body=b"data")
        self.assertEqual(s3.get_object(Bucket=self.name, Key="a")["Body"].read(), b"data")
        with self.assertRaisesRegex(s3.exceptions.ClientError, "AccessDenied"):
            s3.create_bucket(Bucket="another")
        self.assertEqual(self.admin("ListUsers")["users"], [])

    def test_the_parameters_may_be_in_the_query_without_a_role(self):
        self.add_provider()
        self.listed_providers()
        query = {"Action": "AssumeRoleWithWebIdentity", "WebIdentityToken": self.provider.token(policy="readonly")}
        reply = fetch(f"{self.store.url}/?{urlencode(query)}&WebIdentityRefreshToken=unused", "POST")
        self.assertIn(b"<SessionToken>", reply.body)

    def test_wrong_tokens_get_no_credentials(self):
        self.add_provider()
        claims = self.provider.claims(policy="readwrite")
        self.session(self.key.sign(claims))
        symmetric = encode({"alg": "HS256"}) + "." + encode(claims)
        header, _, signature = self.provider.token(policy="readonly").split(".")
        for token in (
            "",
            symmetric + "." + encode(hmac.digest(CLIENT_SECRET.encode(), symmetric.encode(), "sha256")),
            f"{encode({'alg': 'none'})}.{encode(claims)}.",
            f"{header}.{encode(claims)}.{signature}",
            self.key.sign(claims | {"aud": "other"}),
            self.key.sign(claims | {"iss": self.provider.issuer + "/"}),
        ):
            self.assert_refused(self.sts(token), 400, "InvalidIdentityToken")
        self.assert_refused(self.sts(self.key.sign(claims | {"exp": 1})), 400, "ExpiredToken")
        self.assert_refused(self.sts(self.provider.token(policy="unknown")), 403, "AccessDenied", "names no policy")
        self.assert_refused(self.sts(self.key.sign(claims), **{"PolicyArns.member.1.arn": "a"}), 400, "ValidationError")

    def test_a_session_cannot_be_widened(self):
        self.add_provider()
        session = self.session(self.provider.token(policy="writeonly"))
        self.assertEqual(session.status("PUT", self.bucket + "/a"), 200)
        text, tag = session.token.split(".")
        widened = base64.urlsafe_b64decode(text + "==").replace(b"writeonly", b"readwrite")
        changed = Credentials(self.store.url, session.key, session.secret, f"{encode(widened)}.{tag}")
        self.assertEqual(changed.status("GET", self.bucket + "/a"), 400)
        # A key's holder can compute the tokens of its sessions, but an identity in them counts for nothing.
        self.admin("CreateUser", name="local")
        key = self.admin("CreateKey", user="local")
        derived = hmac.digest(b"STS " + key["secret"].encode(), str(key["created_unix_ms"]).encode(), "sha256")
        for parent, status in (("openid:" + self.name, 400), (key["id"], 403)):
            text = widened.replace(b"openid:" + self.name.encode(), parent.encode())
            secret, tag = (hmac.digest(derived, kind + text, "sha256") for kind in (b"secret\n", b"token\n"))
            made = Credentials(self.store.url, session.key, encode(secret[:30]), f"{encode(text)}.{encode(tag)}")
            self.assertEqual(made.status("GET", self.bucket + "/a"), status)
        self.assertEqual(made.status("GET", "/"), 200)
        self.admin("RemoveUser", name="local")

    def test_a_session_is_narrowed_by_its_policy_and_makes_no_key(self):
        self.add_provider()
        token = self.provider.token(policy="consoleAdmin")
        policy = json.dumps({"Statement": [{"Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"}]})
        narrowed = self.session(token, Policy=policy)
        self.assertEqual([narrowed.status(method, self.bucket + "/a") for method in ("PUT", "GET")], [200, 403])
        self.assertEqual(narrowed.admin("ListUsers").code, "PERMISSION_DENIED")
        session = self.session(token)
        self.assertEqual(session.admin("ListUsers").code, "OK")
        self.assertEqual(session.admin("CreateKey").code, "PERMISSION_DENIED")

    def test_claims_are_condition_keys_and_headers_are_not(self):
        self.put_policy("home", "${jwt:preferred_username}/*", Condition={"StringEquals": {"jwt:groups": "staff"}})
        self.add_provider()
        staff = self.session(self.provider.token(policy="home", preferred_username="ann", groups=["a", "staff"]))
        self.assertEqual([staff.status("PUT", f"{self.bucket}/{name}/a") for name in ("ann", "bob")], [200, 403])
        headers = {"groups": "staff", "preferred_username": "ann", "x-amz-meta-groups": "staff"}
        wildcard = {"preferred_username": "*", "groups": "staff"}
        for claims in ({"preferred_username": "ann"}, {"groups": "staff"}, wildcard):
            session = self.session(self.provider.token(policy="home", **claims))
            self.assertEqual(session.status("PUT", self.bucket + "/ann/a", **headers), 403)

    def test_denies_hold_as_in_minio(self):
        self.add_provider()
        self.listed_providers()
        self.put_policy("external", Effect="Deny", Condition={"ForAnyValue:StringEquals": {"aws:groups": "ext"}})
        self.put_policy("closed", Effect="Deny")
        for policy, group, status in (("external", "ext", 403), ("external", "in", 200), ("own,closed", "in", 403)):
            with self.subTest(policy=policy, group=group):
                session = self.session(self.provider.token(policy=["readwrite", policy], groups=[group]))
                self.assertEqual(session.status("PUT", self.bucket + "/a"), status)
        for name, network in (("here", "127.0.0.0/8"), ("elsewhere", "10.0.0.0/8")):
            condition = {"IpAddress": {"aws:SourceIp": network}}
            self.put_policy(name, Effect="Deny", Action="sts:AssumeRoleWithWebIdentity", Condition=condition)
        self.session(self.provider.token(policy="readwrite,elsewhere"))
        self.assert_refused(self.sts(self.provider.token(policy="readwrite,here")), 403, "AccessDenied")
        self.assertIn("denies it", self.log_in(policy="readwrite,here")[1])

    def test_a_token_with_many_groups_works(self):
        groups = [f"{number:036}" for number in range(200)]
        self.admin("PutUserGroup", name=groups[150], create=True)
        self.admin("AttachPolicies", group=groups[150], attach=["readwrite"])
        self.add_provider("--groups-claim", "groups")
        token = self.provider.token(groups=groups)
        self.assertGreater(len(token), 8192)
        self.assertEqual(self.session(token).status("PUT", self.bucket + "/a"), 200)
        self.assertEqual(self.log_in(groups=groups)[0].s3("GET", self.bucket + "/a").status, 200)

    def test_a_role_needs_conditions_and_its_arn(self):
        (self.scratch / "jwks").write_text(json.dumps({"keys": [self.key.jwk]}))
        self.provider.issuer += "/"
        flags = ["--issuer", self.provider.issuer, "--jwks-file", "jwks", "--role-policy", "writeonly"]
        refused = self.store.call("ballast", "openid", "add", "ci", "--client-id", CLIENT_ID, *flags, status=1)
        self.assertIn("--any-subject", refused)
        self.add_provider(*flags, "--require", "sub=repo:acme/*", "--require", "sub=bot", discovery=False)
        token = self.provider.token(sub="repo:acme/app", policy="readwrite")
        minio_role = "arn:minio:iam:us-east-1::role/" + encode(hashlib.sha1(CLIENT_ID.encode()).digest())
        eventually("the endpoint lists the provider", lambda: self.sts(token, RoleArn=minio_role).status == 200)
        session = self.session(token, RoleArn=minio_role)
        self.assertEqual([session.status(method, self.bucket + "/a") for method in ("PUT", "GET")], [200, 403])
        unknown_role = self.sts(token, RoleArn="arn:minio:iam:::role/other")
        self.assert_refused(unknown_role, 400, "InvalidIdentityToken", "RoleArn")
        self.assert_refused(self.sts(self.provider.token(sub="repo:other/app")), 403, "AccessDenied", "'sub'")
        self.assertIn("sub = repo:acme/* or bot", self.store.call("ballast", "openid", "list"))
        self.assertEqual(self.provider.paths, [])

    def test_new_keys_of_the_provider_are_fetched(self):
        self.add_provider()
        old = self.provider.token(policy="readonly")
        self.session(old)
        self.provider.key = SigningKey(self.scratch / "next-key")
        token = self.provider.token(policy="readonly")
        eventually("the new key is accepted", lambda: self.sts(token).status == 200)
        self.assert_refused(self.sts(old), 400, "InvalidIdentityToken")

    def test_userinfo_supplies_claims(self):
        self.provider.overrides["/userinfo"] = lambda: (200, {"sub": "subject", "policy": "readwrite"})
        self.add_provider("--claim-userinfo")
        self.assert_refused(self.sts(self.provider.token()), 400, "InvalidIdentityToken", "access token")
        session = self.session(self.provider.token(), WebIdentityAccessToken="access")
        self.assertEqual(session.status("PUT", self.bucket + "/a"), 200)

    def test_https_needs_a_trusted_certificate(self):
        certificate = self.scratch / "provider.pem"
        names = ["-subj", "/CN=provider", "-addext", "subjectAltName=IP:127.0.0.1"]
        openssl("req", "-x509", "-key", self.key.path, *names, "-out", certificate)
        self.provider = MockProvider(self.key, certificate=certificate)
        self.addCleanup(self.provider.close)
        self.assertIn("certificate", self.add_provider())
        token = self.provider.token(policy="readonly")
        self.assert_refused(self.sts(token), 400, "IDPCommunicationError", "certificate")
        self.assertNotIn("warning", self.add_provider("--replace", "--ca-file", certificate))
        eventually("the token is accepted", lambda: self.sts(token).status == 200)

    def test_a_broken_provider_is_named_and_delays_no_access_key(self):
        self.provider.overrides["/keys"] = lambda: (200, "x" * 2_000_000)
        self.assertIn("exceeds 1 MiB", self.add_provider())
        arrived, released = threading.Event(), threading.Event()
        self.addCleanup(released.set)
        self.provider.overrides["/keys"] = lambda: (arrived.set(), released.wait(), (500, {}))[-1]
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.sts, self.provider.token())
            self.assertTrue(arrived.wait(60))
            self.assertEqual(self.root.status("PUT", self.bucket + "/a"), 200)
            self.assert_refused(waiting.result(), 400, "IDPCommunicationError", "cannot fetch the key set: Timeout")
        self.assertRegex(self.store.log.read_text(), f"openid.provider_failed provider={self.name} .*Timeout")

    def test_replacing_or_removing_ends_the_sessions(self):
        self.add_provider()
        token = self.provider.token(policy="readwrite")
        session = self.session(token)
        self.add_provider("--replace", "--require", "sub=subject")
        eventually("the session has ended", lambda: session.status("PUT", self.bucket + "/a") == 400)
        session = self.session(token)
        self.store.call("ballast", "openid", "remove", self.name)
        eventually("the session has ended", lambda: session.status("PUT", self.bucket + "/a") == 403)
        self.assertIn("no such OpenID provider", self.store.call("ballast", "openid", "remove", self.name, status=1))

    def test_only_its_own_action_configures_providers(self):
        actions = ["admin:ConfigUpdate", "admin:CreateUser", "admin:ListOpenIdProviders"]
        policy = json.dumps({"Statement": [{"Effect": "Allow", "Action": actions}]})
        self.admin("PutNamedPolicy", name="ops", policy=policy)
        self.add_provider()
        session = self.session(self.provider.token(policy="ops"))
        self.assertEqual(session.admin("ListOpenIdProviders").responses[0]["providers"][0]["name"], self.name)
        for method in ("PutOpenIdProvider", "RemoveOpenIdProvider"):
            self.assertEqual(session.admin(method, {"name": self.name}).code, "PERMISSION_DENIED")

    def test_secrets_are_sealed_and_not_logged(self):
        self.add_provider()
        session = self.session(self.provider.token(policy="readwrite"))
        self.sts(self.provider.token(aud="other"))
        self.log_in(policy="readwrite")
        self.log_in(policy="unknown")
        self.admin("PutOpenIdProvider", name=self.name, config_url=self.provider.config_url, client_id=CLIENT_ID,
                   client_secret=CLIENT_SECRET, replace=True)
        record = f".ballast/access_keys/.openid/{self.name}"
        stored = fields_of(self.store.call("ballast", "get", record, "-"))
        self.assertNotIn(CLIENT_SECRET.encode(), base64.b64decode(stored["sealed_secrets"]))
        self.assertNotIn("openid", self.store.call("ballast", "key", "list").replace("openid-login", ""))
        details = [line.get("detail") for line in self.store.audited("end-of-secrets")]
        self.assertIn(f"provider {self.name}, subject subject, session {session.key}", details)
        texts = [path.read_text() for path in (self.store.log, self.store.audit_log, self.scratch / "access.log")]
        texts += [json.dumps(stored), self.store.call("ballast", "openid", "list", "--json")]
        for secret in (CLIENT_SECRET, session.secret, session.token, *self.provider.issued):
            self.assertNotIn(secret[-40:], "".join(texts))


if __name__ == "__main__":
    unittest.main()
