# SPDX-License-Identifier: Apache-2.0
"""A ballastd and a Vault."""

import json
import os
import subprocess

from botocore.exceptions import ClientError

from cluster_case import CALL_SECONDS, poll_until
from encryption_case import EncryptionCase, content, encoded, refusal
from vault_server import VaultServer

DATA = content(100_000)
KMS = {"ServerSideEncryption": "aws:kms"}
WITH_FILE = ("--encryption-key-file", "master.key")


def kms(key_id):
    return {**KMS, "SSEKMSKeyId": key_id}


class VaultCase(EncryptionCase):
    HAS_MASTER_KEY = False

    def start_vault(self, name="vault", **options):
        vault = VaultServer(self.scratch / name, **options)
        self.addCleanup(vault.close)
        return vault

    def write_key_file(self):
        (self.scratch / "master.key").write_text(f"file:{encoded(os.urandom(32))}\n")

    def add(self, entry, *flags, status=0, **settings):
        return self.ballast("integration", "add", entry, *(f"{key}={value}" for key, value in settings.items()), *flags,
                            status=status)

    def connect(self, vault, entry="kms_vault", *flags, **settings):
        return self.add(entry, *flags, **{"endpoint": vault.url, "key_name": "ballast", "token": vault.token(),
                                          **settings})

    def finding(self):
        """The text of KEY_SERVICE_UNAVAILABLE, or nothing."""
        done = subprocess.run(["ballast", "--json", "status"], cwd=self.scratch, env=self.environment, check=False,
                              capture_output=True, timeout=CALL_SECONDS)
        return "".join(text for one in json.loads(done.stdout)["findings"]
                       if "KEY_SERVICE_UNAVAILABLE" in (text := json.dumps(one)))

    def read_error(self, key):
        try:
            self.assert_reads(key, DATA)
        except ClientError as error:
            self.assertEqual(error.response["ResponseMetadata"]["HTTPStatusCode"], 503, error)
            return error.response["Error"]["Message"]
        return ""

    def await_readable(self, *keys):
        poll_until(lambda: not any(map(self.read_error, keys)), CALL_SECONDS, f"{keys} are readable")

    def await_refused(self, key, cause):
        poll_until(lambda: cause in self.read_error(key), CALL_SECONDS, f"{key} gets 503 with '{cause}'")

    def assert_no_write(self, mode):
        self.assertEqual(refusal(self.put, "refused", DATA, **mode)[0], 503)
        self.assertEqual(refusal(self.head, "refused")[0], 404)
