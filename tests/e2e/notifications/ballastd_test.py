# SPDX-License-Identifier: Apache-2.0
"""The backlog of a ballastd survives a crash and a restore, and its webhooks' secrets are encrypted."""

import base64
import secrets
import shutil
import unittest

from disk_case import KEY, SECRET, DiskCase
from receiver import Receiver, rule, subscribe


class BallastdTest(DiskCase):

    def test_a_backlog_survives_a_crash_and_a_restore(self):
        disk, token, receiver = self.scratch / "disk", secrets.token_hex(16), self.enterContext(Receiver(status=503))
        self.run_on(disk, "--access-key", KEY, "--secret-key", SECRET)
        (self.scratch / "token").write_text(token)
        self.call("ballast", "webhook", "add", "hook", f"{receiver.url}/{token}", "--token-file", "token")
        record = self.call("ballast", "get", ".ballast/s3/webhooks/hook", "-")
        self.assertNotIn(token, record)
        self.assertNotIn(base64.b64encode(receiver.url.encode()).decode()[:20], record)
        self.client.create_bucket(Bucket="files")
        subscribe(self.client, "files", rule("hook"))
        sizes = {str(number): number * 1000 for number in range(20)}
        for key, size in sizes.items():
            self.client.put_object(Bucket="files", Key=key, Body=bytes(size), ServerSideEncryption="AES256")
        self.call("ballast", "backup", "store.backup")

        def objects(count):
            return {one["s3"]["object"]["key"]: one["s3"]["object"] for one in receiver.wait(count)}

        self.kill()
        receiver.respond_with(200)
        self.run_on(disk)
        self.assertEqual({key: one["size"] for key, one in objects(20).items()}, sizes)
        self.put("0")
        lost = objects(21)["0"]["sequencer"]

        self.kill()
        for name in ("master", "shardctl"):
            shutil.rmtree(disk / name)
        self.call("ballast", "restore", "store.backup", disk)
        receiver.bodies.clear()
        self.run_on(disk)
        self.call("ballast", "confirm-copy")
        self.assertEqual({key: one["size"] for key, one in objects(20).items()}, sizes)
        self.put("0", b"after the restore")
        self.assertGreater(objects(21)["0"]["sequencer"], lost)
        self.assertNotIn(token, self.log.read_text())


if __name__ == "__main__":
    unittest.main()
