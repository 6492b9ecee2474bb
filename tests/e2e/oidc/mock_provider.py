# SPDX-License-Identifier: Apache-2.0
"""An OpenID provider on loopback that signs whatever claims a test asks for."""

import base64
import hashlib
import json
import secrets
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlencode, urlsplit

CLIENT_ID = "store"
CLIENT_SECRET = "the-client-secret"


def encode(data):
    if isinstance(data, dict):
        data = json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments, data=None):
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


class SigningKey:
    def __init__(self, path):
        self.path = path
        openssl("genrsa", "-out", path, "2048")
        modulus = openssl("rsa", "-in", path, "-noout", "-modulus").decode().split("=")[1]
        self.jwk = {"kty": "RSA", "kid": path.name, "e": "AQAB", "n": encode(bytes.fromhex(modulus))}

    def sign(self, claims):
        signed = encode({"alg": "RS256", "kid": self.jwk["kid"]}) + "." + encode(claims)
        return signed + "." + encode(openssl("dgst", "-sha256", "-sign", self.path, data=signed.encode()))


class MockProvider(ThreadingHTTPServer):
    """Its issuer is a public name that differs from the address at which the store reaches it."""

    def __init__(self, key, issuer="https://id.example/realm", certificate=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.key, self.issuer = key, issuer
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate, key.path)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url = f"http{'s' if certificate else ''}://127.0.0.1:{self.server_port}"
        self.config_url = self.url + "/.well-known/openid-configuration"
        self.paths = []  # of the requests so far
        self.issued = []  # every token and code
        self.codes = {}
        self.overrides = {}  # path: a function that returns the status and the body
        self.bearer_token = None  # which every request needs
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """The store closes connections that are too slow or send too much."""

    def claims(self, **claims):
        return {"iss": self.issuer, "aud": CLIENT_ID, "sub": "subject", "exp": 2**40, **claims}

    def token(self, **claims):
        self.issued.append(self.key.sign(self.claims(**claims)))
        return self.issued[-1]

    def authorize(self, url, **claims):
        """Logs a user in at the store's URL, and returns the query with which the browser returns."""
        query = dict(parse_qsl(urlsplit(url).query))
        code = secrets.token_hex()
        self.issued.append(code)
        self.codes[code] = query, {"nonce": query["nonce"], **claims}
        return urlencode({"code": code, "state": query["state"]})

    def redeem(self, authorization, form):
        if authorization != "Basic " + base64.b64encode(f"{CLIENT_ID}:{CLIENT_SECRET}".encode()).decode():
            return 401, {"error": "invalid_client", "error_description": "wrong secret"}
        query, claims = self.codes.pop(form["code"], ({}, {}))
        challenge = encode(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (query.get("code_challenge"), query.get("redirect_uri")) != (challenge, form["redirect_uri"]):
            return 400, {"error": "invalid_grant"}
        return 200, {"id_token": self.token(**claims), "access_token": "access"}

    def document(self, path):
        if path == "/keys":
            return 200, {"keys": [self.key.jwk]}
        if self.url + path != self.config_url:
            return 404, {}
        return 200, {
            "issuer": self.issuer,
            "jwks_uri": self.url + "/keys",
            "authorization_endpoint": self.url + "/authorize",
            "token_endpoint": self.url + "/token",
            "userinfo_endpoint": self.url + "/userinfo",
        }


class Handler(BaseHTTPRequestHandler):
    def respond(self, usual):
        self.server.paths.append(self.path)
        status, body = self.server.overrides.get(self.path, usual)()
        if self.server.bearer_token and self.headers["Authorization"] != "Bearer " + self.server.bearer_token:
            status, body = 401, {}
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        self.respond(lambda: self.server.document(self.path))

    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        self.respond(lambda: self.server.redeem(self.headers["Authorization"], form))

    def log_message(self, *arguments):
        pass
