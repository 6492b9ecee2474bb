# SPDX-License-Identifier: Apache-2.0
"""On a disk of MinIO, Ballast's files are in .ballast, wherever the disk is named."""

import json
import os
import shutil
import signal
import unittest

from cluster_case import TOP
from store_case import BALLASTD
from switch_case import SwitchCase, foreign_files, root_variables

NOBODY = 65534


class VolumeTest(SwitchCase):

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables())

    def volume(self, name):
        for path in (".minio.sys/format.json", "mirror/a/xl.meta", "master/log/wal/xl.meta", "security/state/xl.meta",
                     "chunkserver/identity", "shardctl/identity", "restoring/a", "server/mirror/xl.meta"):
            (self.scratch / name / path).parent.mkdir(parents=True, exist_ok=True)
            (self.scratch / name / path).write_text("MinIO's")
        return self.scratch / name

    def disks_in_use(self):
        servers = json.loads(self.call("ballast", "disk", "list", "--json"))
        return sorted(server["name"] for server in servers if server["liveness"] == "alive")

    def test_start_reload_add_and_restore_leave_the_buckets_alone(self):
        disks = [self.volume(name) for name in ("named", "reloaded", "added")]
        before = foreign_files(*disks)
        (self.scratch / "conf").write_text("disks = [named]\n")
        command = ("--listen", self.address, "--config", "conf")
        self.assertIn("was not converted", self.run_ballastd(*command, "--minio-data", "ignore"))
        self.store_files(self.client())
        (self.scratch / "conf").write_text("disks = [named, reloaded]\n")
        self.process.send_signal(signal.SIGHUP)
        self.assertIn("added/.ballast: added", self.call("ballast", "disk", "add", "added"))
        self.assertIn("already in use", self.call("ballast", "disk", "add", "added"))
        self.wait_until(lambda: self.disks_in_use() == sorted(f"{disk}/.ballast" for disk in disks), "three disks")
        self.call("ballast", "disk", "drain", "added")
        self.call("ballast", "disk", "undrain", disks[2])
        self.call("ballast", "backup", "saved")
        self.stop()
        self.assertIn("no store", self.call("ballast", "restore", "saved", "named", self.volume("unused"), status=1))
        self.call("ballast", "restore", "--force", "saved", "named", "reloaded")
        self.run_ballastd(*command)
        self.assert_files(self.client())
        self.stop()
        self.assertEqual(foreign_files(*disks), before)

        for path in (path for disk in disks for path in disk.iterdir() if path.name != ".ballast"):
            shutil.rmtree(path)
        self.assertNotIn("MinIO's", self.run_ballastd(*command))
        self.assert_files(self.client())

    def test_an_empty_disk_replaces_one_of_minio(self):
        disks = [self.volume(name) for name in ("disk1", "disk2", "disk3")]
        self.run_ballastd(*self.server("disk{1...3}", "--minio-data", "ignore"))
        self.store_files(self.client())
        disks[2].rename(self.scratch / "broken")
        disks[2].mkdir()
        self.assertIn("replaces the previous disk", self.call("ballast", "disk", "add", "disk3"))
        self.stop()
        shutil.rmtree(disks[1])
        self.assertIn("disk2/.ballast is not used", self.run_ballastd(*self.server("disk{1...3}")))
        self.stop()
        disks[1].mkdir()
        self.assertIn("disk2/.ballast was empty", self.run_ballastd(*self.server("disk{1...3}")))
        self.assert_files(self.client())
        self.assertEqual([os.listdir(disk) for disk in disks[1:]], [[".ballast"]] * 2)

    def test_a_store_directly_beside_the_files_of_minio_still_opens(self):
        self.run_ballastd(*self.server("data"))
        self.store_files(self.client())
        self.stop()
        (self.scratch / "data/.minio.sys").mkdir()
        self.assertIn("holds MinIO data, which is not served", self.run_ballastd(*self.server("data")))
        self.assert_files(self.client())
        self.assertFalse((self.scratch / "data/.ballast").exists())

    def test_the_entry_point_starts_in_the_volume(self):
        before = foreign_files(data := self.volume("data"))
        self.serve("sh", "-c", 'cd data && exec "$@"', "sh", TOP / "docker/entrypoint.sh", "minio",
                   *self.server(data), BALLASTD_MINIO_DATA="ignore")
        self.assertEqual(self.disks_in_use(), [f"{data}/.ballast"])
        self.stop()
        self.assertEqual(foreign_files(data), before)

    def test_peers_do_not_convert(self):
        refusal = self.call(BALLASTD, *self.server(self.volume("data"), "--peers", self.addresses["BALLAST_CLUSTER"]),
                            status=1)
        self.assertIn("--minio-data ignore", refusal)
        self.assertFalse((self.scratch / "data/.ballast").exists())

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_another_user_is_told_what_is_missing(self):
        self.scratch.chmod(0o755)
        shutil.copy(BALLASTD, self.scratch)
        (self.volume("data") / ".minio.sys").chmod(0o700)
        before = foreign_files(self.scratch / "data")
        command = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "./ballastd",
                   *self.server("data"))
        self.assertIn(f"install -d -o {NOBODY} data/.ballast", self.call(*command, status=1))
        self.call("install", "-d", "-o", str(NOBODY), "data/.ballast")
        self.assertIn("run it as their owner", self.call(*command, status=1))
        self.serve(*command, "--minio-data", "ignore")
        self.stop()
        self.assertIn("switched to the owner", self.run_ballastd(*self.server("data")))
        self.assertEqual(foreign_files(self.scratch / "data"), before)


if __name__ == "__main__":
    unittest.main(verbosity=2)
