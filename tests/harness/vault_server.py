# SPDX-License-Identifier: Apache-2.0
"""A real Vault on loopback, with the transit key and the policy of docs/s3/encryption.md."""

import http.client
import json
import re
import signal
import ssl
import subprocess
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS, TOP
from conda_tools import OFFLINE
from local_cluster import free_ports
from manual_blocks import marked
from polling import ClusterError, poll_until

VAULT = TOP / "build/deps/vault/bin/vault"


def documented_policy():
    return re.search(r"<<EOF\n(.*?)EOF", marked("docs/s3/encryption.md", "vault"), re.S)[1]


class VaultServer:
    """It has file storage, because `server -dev` loses its keys when it stops."""

    def __init__(self, directory, tls=False):
        if not VAULT.exists():
            raise unittest.SkipTest("needs conda-forge's vault in build/deps/vault")
        self.directory = Path(directory).resolve()
        self.directory.mkdir(parents=True, exist_ok=True)
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"
        self.ca_file = self.directory / "vault.crt" if tls else None
        self.process, self.root_token, self.unseal_key, self.keys = None, "", None, []
        listener = {"address": self.address, "tls_disable": not tls}
        if tls:
            key = self.directory / "vault.key"
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                            "-subj", "/CN=vault", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                            "-out", self.ca_file], check=True, capture_output=True)
            listener.update(tls_cert_file=str(self.ca_file), tls_key_file=str(key))
        (self.directory / "vault.json").write_text(json.dumps({
            "storage": {"file": {"path": str(self.directory / "vault-data")}}, "listener": {"tcp": listener},
            "api_addr": self.url, "disable_mlock": True, "disable_clustering": True}))
        try:
            self.start()
            self.call("POST", "sys/mounts/transit", {"type": "transit"})
            self.call("POST", "sys/auth/approle", {"type": "approle"})
            self.create_key("ballast")
        except BaseException:
            self.close()
            raise

    def request(self, method, path, body=None, token=None):
        """The status and the JSON of the response."""
        if self.ca_file:
            connection = http.client.HTTPSConnection(self.address, timeout=CALL_SECONDS,
                                                     context=ssl.create_default_context(cafile=self.ca_file))
        else:
            connection = http.client.HTTPConnection(self.address, timeout=CALL_SECONDS)
        try:
            connection.request(method, "/v1/" + path.removeprefix("/v1/"), None if body is None else json.dumps(body),
                               {"X-Vault-Token": self.root_token if token is None else token})
            response = connection.getresponse()
            return response.status, json.loads(response.read() or "{}")
        finally:
            connection.close()

    def call(self, method, path, body=None):
        status, response = self.request(method, path, body)
        if status >= 300:
            raise ClusterError(f"Vault: {method} {path}: {status} {response}")
        return response

    def create_key(self, name, **options):
        self.call("POST", f"transit/keys/{name}", options)
        self.allow(*self.keys, name)

    def delete_key(self, name):
        self.call("POST", f"transit/keys/{name}/config", {"deletion_allowed": True})
        self.call("DELETE", f"transit/keys/{name}")

    def allow(self, *keys):
        """Makes the policy "ballast" cover exactly these keys."""
        self.keys = keys
        lines = {line.replace("/ballast", f"/{key}") for line in documented_policy().splitlines() for key in keys}
        self.call("PUT", "sys/policies/acl/ballast", {"policy": "\n".join(sorted(lines))})

    def token(self, **options):
        return self.call("POST", "auth/token/create",
                         {"policies": ["ballast"], "no_default_policy": True, **options})["auth"]["client_token"]

    def approle(self, name="ballast", **options):
        path = f"auth/approle/role/{name}"
        self.call("POST", path, {"token_policies": ["ballast"], "token_no_default_policy": True, **options})
        return (self.call("GET", f"{path}/role-id")["data"]["role_id"],
                self.call("POST", f"{path}/secret-id")["data"]["secret_id"])

    def variables(self, suffix="", **settings):
        """A setting with the value None is left out."""
        settings = {"endpoint": self.url, "key_name": "ballast", "token": self.token(), "capath": self.ca_file,
                    **settings}
        return {f"MINIO_KMS_VAULT_{key.upper()}{suffix}": str(value) for key, value in settings.items() if value}

    def _health(self):
        if self.process.poll() is not None:
            raise ClusterError("Vault ended: " + (self.directory / "vault.log").read_text()[-2000:])
        try:
            return self.request("GET", "sys/health")[0]
        except OSError:
            return None

    def start(self):
        with open(self.directory / "vault.log", "ab") as log:
            self.process = subprocess.Popen(
                [VAULT, "server", "-config", self.directory / "vault.json"], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, env={**OFFLINE, "HOME": str(self.directory), "DBUS_SESSION_BUS_ADDRESS": "disabled:"})
        poll_until(self._health, CALL_SECONDS, "Vault listens")
        if self.unseal_key is None:
            created = self.call("PUT", "sys/init", {"secret_shares": 1, "secret_threshold": 1})
            self.root_token, self.unseal_key = created["root_token"], created["keys"][0]
        self.unseal()

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    close = stop

    def seal(self):
        self.call("PUT", "sys/seal")

    def unseal(self):
        self.call("PUT", "sys/unseal", {"key": self.unseal_key})
        poll_until(lambda: self._health() == 200, CALL_SECONDS, "Vault is active")

    def pause(self):
        """It accepts connections, and never responds."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
