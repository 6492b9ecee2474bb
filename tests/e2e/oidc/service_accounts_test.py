# SPDX-License-Identifier: Apache-2.0
"""Credentials for Kubernetes service accounts, with a mock of the API server."""

import json
import unittest
from pathlib import Path

from mock_provider import MockProvider, SigningKey, openssl
from openid_case import ROOT, Credentials, StsCaller, eventually

from store_case import BALLASTD, StoreCase
from system_records import fields_of

KEYS = "/openid/v1/jwks"
RECORD = ".ballast/access_keys/.openid/kubernetes"


class ServiceAccountsTest(StsCaller, StoreCase):
    name = "kubernetes"

    def setUp(self):
        super().setUp()
        self.store = self
        self.pod = self.scratch / "pod"
        self.pod.mkdir()
        key = SigningKey(self.scratch / "key")
        self.write_authority(key)
        self.api = MockProvider(key, "https://kubernetes.default.svc", self.pod / "ca.crt")
        self.addCleanup(self.api.close)
        self.api.overrides[KEYS] = lambda: self.api.document("/keys")
        self.replace_own_token("first")
        self.environment.update(ROOT, KUBERNETES_SERVICE_HOST="127.0.0.1", BALLASTD_SERVICE_ACCOUNT_DIR="pod",
                                KUBERNETES_SERVICE_PORT=str(self.api.server_port), BALLASTD_BUCKETS="data")

    def write_authority(self, key):
        names = ["-subj", "/CN=" + key.path.name, "-addext", "subjectAltName=IP:127.0.0.1"]
        openssl("req", "-x509", "-key", key.path, *names, "-out", self.pod / "ca.crt")

    def replace_own_token(self, token):
        (self.pod / "token").write_text(token)
        self.api.bearer_token = token

    def token(self, account, audience="ballast"):
        return self.api.token(sub="system:serviceaccount:" + account, aud=[audience])

    def serve(self, rules, **variables):
        self.start(BALLASTD, "disk", BALLASTD_SERVICE_ACCOUNTS=rules, **variables)

    def status(self, session, method):
        """The store's address changes when it restarts."""
        return Credentials(self.url, session.key, session.secret, session.token).status(method, "/data/a")

    def test_pods_get_the_policies_of_their_rules_beside_a_provider_for_people(self):
        people = MockProvider(self.api.key)
        self.addCleanup(people.close)
        self.serve("shop/web=readwrite;team-*/*=own;shop/typo=missing", MINIO_IDENTITY_OPENID_CLIENT_ID="ballast",
                   MINIO_IDENTITY_OPENID_CONFIG_URL=people.config_url)
        own = {"Effect": "Allow", "Action": "s3:*",
               "Resource": "arn:aws:s3:::data/${jwt:namespace}/${jwt:serviceaccount}"}
        policy = {"name": "own", "policy": json.dumps({"Version": "2012-10-17", "Statement": [own]})}
        self.assertEqual(Credentials(self.url, *ROOT.values()).admin("PutNamedPolicy", policy).code, "OK")
        self.session(people.token(aud="ballast", policy="readonly"), RoleArn="")
        self.assertEqual(self.api.paths, [])

        for role in ("arn:aws:iam::000000000000:role/kubernetes", "arn:aws:iam::123456789012:role/app", ""):
            self.assertEqual(self.status(self.session(self.token("shop:web"), RoleArn=role), "PUT"), 200)
        team = self.session(self.token("team-a:job"))
        self.assertEqual([team.status("PUT", "/data/" + key) for key in ("team-a/job", "team-b/job", "team-a/db")],
                         [200, 403, 403])
        self.assertEqual(self.api.paths, ["/.well-known/openid-configuration", KEYS])

        self.assert_refused(self.sts(self.token("other:web")), 403, "AccessDenied", "service account other/web")
        self.assert_refused(self.sts(self.token("shop:typo")), 403, "AccessDenied", "policies exists")
        self.assert_refused(self.sts(self.token("shop:web", self.api.issuer)), 400, "InvalidIdentityToken", "audience")
        namesake = people.token(aud="ballast", sub="system:serviceaccount:shop:web")
        self.assert_refused(self.sts(namesake), 400, "InvalidIdentityToken", "issuer")

        # The store's own token is not for the provider that takes over the name.
        self.call("ballast", "openid", "add", self.name, "--replace", "--client-id", "other",
                  "--config-url", people.config_url)
        self.assertNotIn("pod_directory", fields_of(self.call("ballast", "get", RECORD, "-")))

    def test_running_sessions_follow_the_rules_and_need_no_api_server(self):
        self.serve("shop/kept=readwrite;shop/narrowed=readwrite;shop/removed=readwrite")
        sessions = [self.session(self.token("shop:" + name)) for name in ("kept", "narrowed", "removed")]
        self.stop()
        self.api.overrides[KEYS] = lambda: (403, {})
        self.serve("shop/kept=readwrite;shop/narrowed=readonly")
        self.assertEqual([self.status(session, "PUT") for session in sessions], [200, 403, 403])
        self.assertEqual([self.status(session, "GET") for session in sessions], [200, 200, 403])
        self.assert_refused(self.sts(self.token("shop:kept")), 400, "IDPCommunicationError", "ClusterRole")
        self.stop()
        self.serve("")
        self.assertEqual(self.status(sessions[0], "GET"), 403)

    def test_a_withdrawal_that_fails_at_the_start_is_repeated(self):
        self.serve("shop/web=readwrite")
        session = self.session(self.token("shop:web"))
        obstacle = ".ballast/s3/withdrawn_openid/kubernetes"
        (self.scratch / "damaged").write_text("ballast-record ?")
        self.call("ballast", "put", self.scratch / "damaged", obstacle)
        self.stop()
        self.serve("")
        self.assertEqual(self.status(session, "PUT"), 200)
        self.call("ballast", "rm", obstacle)
        eventually("the access ends", lambda: self.status(session, "PUT") == 403)

    def test_the_signing_key_the_authority_and_the_own_token_rotate_without_a_restart(self):
        self.serve("shop/web=readwrite")
        self.session(self.token("shop:web"))
        self.api.key = SigningKey(self.scratch / "next-key")
        self.write_authority(self.api.key)
        self.replace_own_token("second")
        token = self.token("shop:web")
        eventually("the old certificate is refused", lambda: b"certificate" in self.sts(token).body)
        self.api.socket.context.load_cert_chain(self.pod / "ca.crt", self.api.key.path)
        eventually("the new key is accepted", lambda: self.sts(token).status == 200)

    def test_stored_rules_are_listed_until_no_present_node_has_them(self):
        self.serve("")
        self.call("ballast", "put", Path(__file__).resolve().with_name("kubernetes_provider.json"), RECORD)
        self.assertIn("client id  ballast\n  pods       ci-*/*=readonly\n  pods       shop/web=uploads,reports\n",
                      self.call("ballast", "openid", "list"))
        self.stop()
        self.serve("")
        self.assertIn("no OpenID providers", self.call("ballast", "openid", "list"))

    def test_a_wrong_setting_is_named_before_a_disk_is_touched(self):
        self.environment["BALLASTD_SERVICE_ACCOUNTS"] = "shop/web=readwrite"
        for name, value, message in (("BALLASTD_SERVICE_ACCOUNTS", "web=a", "'web=a' must be NAMESPACE/NAME="),
                                     ("BALLASTD_SERVICE_ACCOUNT_DIR", "absent", "automountServiceAccountToken"),
                                     ("KUBERNETES_SERVICE_HOST", "", "outside a pod")):
            self.assertIn(message, self.call(BALLASTD, "disk", status=2, **{name: value}))
        self.assertFalse((self.scratch / "disk").exists())


if __name__ == "__main__":
    unittest.main()
