# SPDX-License-Identifier: Apache-2.0
"""A real MinIO is set up and used; ballastd then starts with its command line, environment and volume."""

import datetime
import os
import re
import shutil
import signal
import socket
import subprocess
import unittest
from pathlib import Path

from botocore.exceptions import BotoCoreError, ClientError

from cluster_case import CALL_SECONDS
from conda_tools import find, needs
from disk_case import flip_bit
from s3_errors import error_code
from store_case import BALLASTD
from switch_case import ROOT, SwitchCase, foreign_files, root_variables

KEYS = {name: (name, f"{name}-secret") for name in ("gallery", "analyst", "auditor", "uploader", "former", "intern",
                                                    "thumbnails", "gallery-ci", "backup", "viewer")}
PROBED = (("photos", "originals/cat"), ("photos", "cat"), ("reports", "analyst/q1"), ("reports", "gallery/q1"),
          ("site", "public/page"), ("site", "draft"), ("security", "state"), ("security", "open"))
MEANINGS = {"200": "ok",
            **dict.fromkeys(("403", "AccessDenied", "InvalidAccessKeyId", "SignatureDoesNotMatch"), "refused")}
COMPARED = ("ETag", "ContentType", "Metadata", "LastModified", "ObjectLockMode", "ObjectLockRetainUntilDate",
            "ObjectLockLegalHoldStatus", "TagCount")


def versions(s3):
    """Of all buckets, newest first within a key."""
    found = {}
    for bucket in (bucket["Name"] for bucket in s3.list_buckets()["Buckets"]):
        found[bucket] = []
        for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 1}):
            for entry in page.get("Versions", []) + page.get("DeleteMarkers", []):
                facts = {name: entry[name] for name in ("Key", "IsLatest", "LastModified")}
                if "ETag" in entry:
                    read = s3.get_object(Bucket=bucket, Key=entry["Key"], VersionId=entry["VersionId"])
                    facts.update({name: read.get(name) for name in COMPARED}, body=hash(read["Body"].read()))
                found[bucket].append(facts)
    return found


class MinioCase(SwitchCase):

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables(), STORE_URL=self.url)
        self.environment["PATH"] = f"{Path(find('mc')).parent}:{self.environment['PATH']}"
        self.environment["MC_HOST_m"] = self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@")


@needs("minio")
class SwitchTest(MinioCase):

    def run_applications(self):
        gallery, root = self.client(KEYS["gallery"]), self.client()
        for body in (b"", b"small", os.urandom(300_000)):
            gallery.put_object(Bucket="photos", Key="cat", Body=body, ContentType="image/png", Metadata={"by": "me"},
                               Tagging="album=pets")
        gallery.delete_object(Bucket="photos", Key="cat")
        self.client(KEYS["gallery-ci"]).put_object(Bucket="photos", Key="ünï code+%", Body=b"from a service account")
        (self.scratch / "film").write_bytes(os.urandom(9 << 20))
        gallery.upload_file(str(self.scratch / "film"), "photos", "originals/film")
        self.client(KEYS["analyst"]).put_object(Bucket="reports", Key="analyst/q2", Body=b"figures")
        for bucket in ("mirror", "master", "security"):
            self.client(KEYS["uploader"]).put_object(Bucket=bucket, Key="log/wal", Body=bucket.encode())
        self.client(KEYS["backup"]).put_object(
            Bucket="records", Key="ledger", Body=b"kept", ObjectLockMode="COMPLIANCE", ObjectLockLegalHoldStatus="ON",
            ObjectLockRetainUntilDate=datetime.datetime(2090, 1, 1, tzinfo=datetime.timezone.utc))
        for bucket, key in PROBED:
            root.put_object(Bucket=bucket, Key=key, Body=b"probed")

    def rights(self):
        """What every key, and anybody, may do."""
        seen = {}
        for name, pair in {**KEYS, "wrong": ("gallery", "wrong-secret")}.items():
            s3 = self.client(pair)
            for bucket, key in PROBED:
                scratch = {"Bucket": bucket, "Key": f"{key}-{name}"}
                prefix = key[:key.rfind("/") + 1]
                seen[name, "get", bucket, key] = error_code(s3.get_object, Bucket=bucket, Key=key)
                seen[name, "list", bucket, prefix] = error_code(s3.list_objects_v2, Bucket=bucket, Prefix=prefix)
                seen[name, "put", bucket, key] = error_code(s3.put_object, **scratch, Body=b"new")
                seen[name, "delete", bucket, key] = error_code(s3.delete_object, **scratch)
            seen[name, "create"] = error_code(s3.create_bucket, Bucket=f"of-{name}")
            error_code(self.client().delete_bucket, Bucket=f"of-{name}")
            seen[name, "policy"] = error_code(s3.get_bucket_policy, Bucket="site")
            seen[name, "versioning"] = error_code(s3.put_bucket_versioning, Bucket="photos",
                                                  VersioningConfiguration={"Status": "Enabled"})
            host = self.url.replace("//", f"//{pair[0]}:{pair[1]}@")
            seen[name, "admin"] = self.call(
                "sh", "-c", "mc admin user list k >/dev/null 2>&1 && printf ok || printf 403", MC_HOST_k=host)
        for bucket, key in PROBED:
            for method, path in (("GET", key), ("GET", ""), ("PUT", f"{key}-anybody")):
                seen["anybody", method, bucket, path] = str(self.status(f"/{bucket}/{path}", method))
        return {request: MEANINGS.get(result, result) for request, result in seen.items()}

    def settings(self):
        s3 = self.client()
        return (s3.get_bucket_versioning(Bucket="photos")["Status"], s3.get_bucket_tagging(Bucket="reports")["TagSet"],
                s3.get_object_lock_configuration(Bucket="records")["ObjectLockConfiguration"],
                self.call("mc", "quota", "info", "m/reports"))

    def test_the_script_the_applications_and_their_rights_continue(self):
        command = self.server("disk{1...4}")
        init = ("sh", Path(__file__).with_name("init.sh"))
        self.environment["MINIO_CI_CD"] = "on"  # lets MinIO use directories of the root file system
        self.run_minio(*command)
        self.call(*init)
        self.call(*init)
        self.run_applications()
        rights = self.rights()
        self.assertGreater(min(list(rights.values()).count(result) for result in ("ok", "refused")), 50)
        stored, settings = versions(self.client()), self.settings()
        self.stop()
        disks = sorted(self.scratch.glob("disk?"))
        files = foreign_files(*disks)

        greeting = self.run_ballastd(*command)
        self.assertIn("converted MinIO's data: buckets 7,", greeting)
        self.assertNotIn("empty store", greeting)
        self.assertEqual(versions(self.client()), stored)
        self.assertEqual(self.settings(), settings)
        self.assertEqual(self.rights().items() ^ rights.items(), set())
        self.call(*init)
        self.assertEqual(self.rights().items() ^ rights.items(), set())
        self.run_applications()

        self.client().delete_object(Bucket="site", Key="draft")
        self.call("mc", "admin", "user", "remove", "m", "auditor")
        self.stop()
        self.assertIn("are no longer read", self.run_ballastd(*command))
        self.assertEqual(error_code(self.client().get_object, Bucket="site", Key="draft"), "NoSuchKey")
        self.assertEqual(error_code(self.client(KEYS["auditor"]).get_object, Bucket="site", Key="public/page"),
                         "InvalidAccessKeyId")
        self.stop()
        self.assertEqual(foreign_files(*disks), files)
        self.run_minio(*command)
        self.assertEqual(versions(self.client()), stored)
        self.client().put_object(Bucket="site", Key="meanwhile", Body=b"late")
        self.call("mc", "admin", "user", "disable", "m", "analyst")
        self.call("mc", "anonymous", "set", "none", "m/site/public")
        revoked = self.rights()
        self.assertNotEqual(revoked, rights)
        self.stop()
        for _ in range(2):
            greeting = self.run_ballastd(*command)
            self.assertRegex(greeting, r"is NOT in this store.*import --from-disks \S+.*brings back")
            changed = {request for request, result in self.rights().items() if result != revoked[request]}
            self.assertEqual({request for request in changed if "auditor" not in request and "draft" not in request},
                             set())
            self.assertEqual(error_code(self.client(KEYS["auditor"]).get_object, Bucket="site", Key="public/page"),
                             "InvalidAccessKeyId")
            self.assertEqual(error_code(self.client().get_object, Bucket="site", Key="draft"), "NoSuchKey")
            self.stop()


@needs("minio")
class ParityTest(MinioCase):

    def test_a_copy_of_eight_disks_keeps_their_parity(self):
        command = self.server("d{1...8}")
        self.run_minio(*command, MINIO_CI_CD="1")  # accepts the root file system
        self.client().create_bucket(Bucket="files")
        self.client().put_object(Bucket="files", Key="key", Body=os.urandom(200_000))
        self.stop()
        self.assertIn("erasure coding is set to 4+4", self.run_ballastd(*command))


@needs("minio")
class OneDiskTest(MinioCase):

    def fill(self, objects, pair=ROOT, flags=()):
        """Leaves MinIO running."""
        self.command = (*flags, *self.server("data"))
        self.data = self.scratch / "data"
        self.run_minio(*self.command)
        s3 = self.client(pair)
        s3.create_bucket(Bucket="files")
        s3.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        for number in range(objects):
            s3.put_object(Bucket="files", Key=f"key{number // 2}", Body=os.urandom(number * 3001 % 200_000))
        return versions(s3)

    def test_a_conversion_that_is_killed_or_stopped_resumes(self):
        stored = self.fill(200)
        self.call("mc", "admin", "user", "add", "m", *KEYS["auditor"])
        self.call("mc", "admin", "policy", "attach", "m", "readwrite", "--user", "auditor")
        self.assertIn("is still running on", self.refusal("--listen", "127.0.0.1:0", self.data))
        self.stop()
        with socket.create_server(("127.0.0.1", int(self.address.split(":")[1]))):
            self.assertIn("nothing was converted", self.refusal(*self.command))
        self.assertFalse((self.data / ".ballast").exists())
        files = foreign_files(self.data)

        for step in ("formatted", "conversion_begun"):
            self.crash_at(step, *self.command)
        self.launch(BALLASTD, *self.command, BALLAST_TEST_PAUSE_AT="conversion_copied")
        self.wait_until((self.data / ".ballast/chunkserver/containers").exists, "objects are being copied")
        self.process.kill()
        self.process.wait()
        self.launch(BALLASTD, *self.command, BALLAST_TEST_PAUSE_AT="conversion_begun")
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.process.terminate()
        self.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.process.wait(CALL_SECONDS), 0, self.output.read_text())
        self.crash_at("conversion_copied", *self.command)
        self.crash_at("conversion_recorded", *self.command)
        self.run_ballastd(*self.command)
        self.assertEqual(versions(self.client(KEYS["auditor"])), stored)
        self.assertNotIn("conversion", self.call("ballast", "key", "list"))
        self.assertEqual(foreign_files(self.data), files)

    def test_settings_arrive_although_the_next_start_does_not_consume(self):
        self.fill(4)
        self.call("mc", "anonymous", "set", "download", "m/files")
        self.stop()
        self.crash_at("conversion_copied", *self.command, "--minio-data", "consume")
        self.assertEqual(list(self.data.glob("files/*/xl.meta")), [])
        self.assertNotIn("--force-settings", self.run_ballastd(*self.command))
        self.assertEqual(self.status("/files/key1"), 200)

    def test_clients_get_503_until_the_end(self):
        stored = self.fill(100)
        self.stop()
        (self.scratch / "store.yaml").write_text(
            "buckets: [files]\nusers:\n  - {name: auditor, secret: auditor-secret, policies: [readwrite]}\n")
        self.launch(BALLASTD, *self.command, "--provision", "store.yaml")
        s3, seen = self.client(KEYS["auditor"], attempts=1), set()

        def listed():
            if not (live := self.status("/minio/health/live")):
                return False
            ready = self.status("/minio/health/ready")
            try:
                listing = s3.list_object_versions(Bucket="files")
            except (ClientError, BotoCoreError) as error:  # or the port changes hands
                seen.add((live, ready, error.response["Error"]["Code"]) if isinstance(error, ClientError) else None)
                return False
            self.assertEqual(len(listing["Versions"]), len(stored["files"]))
            return True
        self.wait_until(listed, "the bucket is served")
        self.assertEqual(seen - {None}, {(200, 503, "ServiceUnavailable")})

    def test_random_etags_are_not_taken_for_damage(self):
        stored = self.fill(4, flags=["--no-compat"])
        self.stop()
        self.run_ballastd(*self.command)
        self.assertEqual([version["body"] for version in versions(self.client())["files"]],
                         [version["body"] for version in stored["files"]])

    def test_damage_is_named_and_needs_the_flag(self):
        del self.environment["MINIO_ROOT_USER"], self.environment["MINIO_ROOT_PASSWORD"]
        default = ("minioadmin", "minioadmin")
        stored = self.fill(8, default)
        self.client(default).put_object(Bucket="files", Key="rotten", Body=os.urandom(1 << 20))
        self.call("mc", "admin", "user", "add", "m", *KEYS["auditor"],
                  MC_HOST_m=self.url.replace("//", "//minioadmin:minioadmin@"))
        self.stop()
        original = (self.data / "files/key0/xl.meta").read_bytes()
        (self.data / "files/key0/xl.meta").write_bytes(original[:40])
        self.assertRegex(self.refusal(*self.command), "files/key0.*--skip-unconvertible")
        self.assertFalse((self.data / ".ballast").exists())
        (self.data / "files/key0/xl.meta").write_bytes(original)
        flip_bit(next(self.data.glob("files/rotten/*/part.1")), 1000)
        self.assertRegex(self.refusal(*self.command), "files/rotten.*--skip-unconvertible")
        greeting = self.run_ballastd(*self.command, "--skip-unconvertible")
        self.assertIn("NOT converted: 1", greeting)
        generated = tuple(re.search(rf"{name} key +(\S+)", greeting).group(1) for name in ("access", "secret"))
        self.assertEqual(self.working(default, generated), [generated])
        self.assertEqual(versions(self.client(generated)), stored)

    def test_a_conversion_does_not_continue_after_minio_has_run_again(self):
        self.fill(8)
        self.stop()
        self.crash_at("conversion_copied", *self.command)
        self.run_minio(*self.command)
        self.call("mc", "rm", "--force", "--versions", "m/files/key1")
        stored = versions(self.client())
        self.stop()
        self.assertIn("begin again: empty data/.ballast", self.refusal(*self.command))
        (self.data / ".minio.sys").rename(self.scratch / "aside")
        self.assertIn("its files are gone", self.refusal(*self.command))
        (self.scratch / "aside").rename(self.data / ".minio.sys")
        shutil.rmtree(self.data / ".ballast")
        self.run_ballastd(*self.command)
        self.assertEqual(versions(self.client()), stored)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_copy_that_does_not_fit_needs_the_flag_that_consumes(self):
        self.fill(0)
        for number in range(50):
            self.client().put_object(Bucket="files", Key=f"large{number}", Body=os.urandom(4 << 20))
        stored = versions(self.client())
        self.stop()
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        (self.scratch / "small").mkdir()
        self.serve("unshare", "--mount", "sh", "-ec", """
            mount -t tmpfs -o size=420m none small; cp -a data/. small
            "$@" && exit 1
            "$@" --minio-data consume & wait""", "sh", BALLASTD, *self.server("small"))
        self.addCleanup(os.killpg, self.process.pid, signal.SIGKILL)
        self.assertRegex(self.output.read_text(), "does not fit.*--minio-data consume")
        self.assertEqual(versions(self.client()), stored)
        self.assertEqual(list(Path(f"/proc/{self.process.pid}/cwd/small").glob("files/*/xl.meta")), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
