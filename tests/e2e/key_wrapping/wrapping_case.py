# SPDX-License-Identifier: Apache-2.0
"""A ballastd whose keys a real Vault wraps."""

import base64
import os
import sys
import tempfile
from pathlib import Path

from store_case import BALLASTD
from vault_server import VaultServer

sys.path.append(str(Path(__file__).parent.parent / "minio_switch"))
from switch_case import ROOT, SwitchCase, root_variables  # noqa: E402

CONTENT = b"converted plaintext\n" * 1000


class WrappingCase(SwitchCase):

    @classmethod
    def setUpClass(cls):
        cls.vault = VaultServer(cls.enterClassContext(
            tempfile.TemporaryDirectory(dir=os.environ.get("BALLAST_SCRATCH"))))
        cls.addClassCleanup(cls.vault.close)

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables(), BALLASTD_COMPRESSION="off")
        self.login = self.vault.variables()
        self.disks = ["d1", "d2"]

    def command(self, wrap, *flags):
        return self.server(*self.disks, *(("--sealing-key-wrap", wrap) if wrap else ()), *flags)

    def run_with(self, wrap, *flags, **variables):
        return self.run_ballastd(*self.command(wrap, *flags), **variables)

    def refusal(self, wrap, *flags, status=1, **variables):
        before = self.key_files()
        text = self.call(BALLASTD, *self.command(wrap, *flags), status=status, **variables)
        self.assertEqual(self.key_files(), before)
        return text

    def key_files(self):
        return {path: path.read_text() for disk in self.disks for path in (self.scratch / disk).rglob("security/*key*")}

    def put(self):
        self.client().create_bucket(Bucket="files")
        self.client().put_object(Bucket="files", Key="encrypted", Body=CONTENT, ServerSideEncryption="AES256")

    def assert_readable(self):
        self.assertEqual(self.client().get_object(Bucket="files", Key="encrypted")["Body"].read(), CONTENT)

    def sealing_key(self):
        return bytes.fromhex(self.call("ballast", "sealing-key", "export", "-").splitlines()[1])

    def leaks(self, pattern, *sealing_keys):
        """The names of the files that hold a secret in any usual encoding. The store must be stopped."""
        secrets = (*sealing_keys, ROOT[1].encode(), self.login["MINIO_KMS_VAULT_TOKEN"].encode(), CONTENT[:30])
        forms = [b"PRIVATE KEY", *(form for secret in secrets
                                   for form in (secret, secret.hex().encode(), base64.b64encode(secret)[:-4]))]
        files = [path for disk in self.scratch.glob(pattern) for path in disk.rglob("*") if path.is_file()]
        self.assertGreater(len(files), 5)
        return {path.name for path in files if any(map(path.read_bytes().__contains__, forms))}
