# SPDX-License-Identifier: Apache-2.0
"""Logins to a real Vault, and what the connection test reports."""

import base64
import json
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cluster_case import CALL_SECONDS, full_only, poll_until
from local_cluster import free_ports
from vault_case import DATA, KMS, VaultCase, kms

ACCOUNT = "system:serviceaccount:storage:ballast"


def pod_token(serial):
    """Vault leaves its signature to the API server."""
    claims = {"iss": "kubernetes/serviceaccount", "sub": ACCOUNT, "aud": ["vault"], "exp": 4_000_000_000, "iat": 1,
              "nbf": 1, "kubernetes.io": {"namespace": "storage", "serviceaccount": {"name": "ballast", "uid": "1"}}}
    return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=")
                    for part in ({"alg": "RS256"}, claims, serial))


class LoginTest(VaultCase):

    def serve_json(self, respond):
        """The URL of a server that calls `respond(request, body)` for a status and a body."""
        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
                status, response = respond(self, body)
                self.send_response_only(status)
                self.end_headers()
                self.wfile.write(json.dumps(response).encode())

            do_GET = do_POST

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def test_each_login_outlives_its_first_token(self):
        vault = self.start_vault(tls=True)
        jwt, token_file = self.scratch / "jwt", self.scratch / "token"
        reviewed = []

        def review(request, body):
            reviewed.append(body["spec"]["token"])
            return 201, {**body, "status": {"authenticated": reviewed[-1] == jwt.read_text(), "audiences": ["vault"],
                                            "user": {"username": ACCOUNT, "uid": "1"}}}

        vault.call("POST", "sys/auth/clusters/one", {"type": "kubernetes"})
        vault.call("POST", "auth/clusters/one/config", {
            "kubernetes_host": self.serve_json(review), "disable_local_ca_jwt": True,
            "kubernetes_ca_cert": vault.ca_file.read_text()})
        vault.call("POST", "auth/clusters/one/role/store", {
            "bound_service_account_names": "ballast", "bound_service_account_namespaces": "storage",
            "audience": "vault", "token_policies": "ballast", "token_max_ttl": "2s"})
        role, secret = vault.approle(token_max_ttl="2s")
        jwt.write_text(pod_token(1))
        token_file.write_text(first := vault.token())
        logins = {"pod": {"kubernetes_role": "store", "kubernetes_token_file": jwt, "auth_mount": "clusters/one"},
                  "role": {"approle_id": role, "approle_secret": secret}, "agent": {"token_file": token_file},
                  "periodic": {"token": vault.token(period="1h")}}
        variables = {}
        for name, login in logins.items():
            vault.create_key(name)
            variables |= vault.variables(f"_{name}", key_name=name, cache_ttl="1s", **{"token": None, **login})
        self.serve("disk", **variables)
        for name in logins:
            self.put(name, DATA, **kms(name))

        jwt.write_text(pod_token(2))
        vault.call("POST", "auth/token/revoke", {"token": first})
        self.await_refused("agent", "refuses the token")
        token_file.write_text(vault.token() + "\n")
        poll_until(lambda: reviewed.count(pod_token(2)) > 1, CALL_SECONDS, "two more logins")
        self.await_readable(*logins)
        self.assertIn("last_renewal", vault.call("POST", "auth/token/lookup", logins["periodic"])["data"])
        vault.call("POST", "auth/approle/role/ballast/secret-id/destroy", {"secret_id": secret})
        self.await_refused("role", "approle_secret")
        self.assertEqual(self.files_with(secret.encode()), [])

    @full_only
    def test_the_connection_test_names_what_is_wrong(self):
        vault = self.start_vault(tls=True)
        vault.create_key("signing", type="ed25519")
        vault.allow("ballast", "signing", "missing")
        vault.call("PUT", "sys/policies/acl/writer", {
            "policy": 'path "transit/keys/*" {capabilities=["read"]}\npath "transit/enc*" {capabilities=["update"]}'})
        self.serve("disk")
        trusted = {"tls_ca": vault.ca_file.read_text()}
        for cause, settings in (
                ("certificate", {"tls_ca": ""}),
                ("certificate", {"endpoint": vault.url.replace("127.0.0.1", "localhost")}),
                ("scheme", {"endpoint": vault.url.replace("https", "http")}),
                ("cannot connect", {"endpoint": f"https://127.0.0.1:{free_ports(1)[0]}"}),
                ("refuses the token", {"token": "swordfish"}),
                ("approle_secret", {"token": "", "approle_id": vault.approle()[0], "approle_secret": "swordfish"}),
                ("transit/decrypt/ballast", {"token": vault.token(policies=["writer"], no_default_policy=False)}),
                ("check mount", {"mount": "other", "token": vault.root_token}),
                ("does not exist", {"extra_keys": "missing"}), ("aes256-gcm96", {"key_name": "signing"})):
            with self.subTest(settings=settings):
                self.assertIn(cause, message := self.connect(vault, status=1, **{**trusted, **settings}))
                self.assertNotIn("swordfish", message)
        self.connect(vault, tls_skip_verify="on")
        self.connect(vault, tls_skip_verify="off", **trusted)

    @full_only
    def test_every_request_has_the_namespace_and_the_mount(self):
        vault = self.start_vault()
        namespaces, dropped = {}, []

        def forward(request, body):  # the free edition of Vault has no namespaces
            namespaces[request.path] = request.headers["X-Vault-Namespace"]
            body = body and {name: value for name, value in body.items() if name not in dropped}
            return vault.request(request.command, request.path.replace("team/kms", "transit"), body,
                                 request.headers.get("X-Vault-Token", ""))

        role, secret = vault.approle()
        self.serve("disk", **vault.variables(endpoint=self.serve_json(forward), namespace="a/b/", mount="/team/kms",
                                             token=None, approle_id=role, approle_secret=secret))
        self.put("k", DATA, **KMS)
        self.assertEqual(set(namespaces.values()), {"a/b"})
        self.assertLessEqual({"/v1/auth/approle/login", "/v1/team/kms/decrypt/ballast"}, set(namespaces))
        dropped.append("associated_data")
        self.assertIn("Vault 1.13", self.ballast("integration", "test", "kms_vault", status=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
