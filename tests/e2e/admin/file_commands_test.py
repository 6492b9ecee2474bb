# SPDX-License-Identifier: Apache-2.0
"""cp, mv, sync, rm -r, cat, find, du and presign give the same results on a store's machine and at its endpoint."""

import json
import os
import signal
import subprocess
import time
import unittest
import urllib.request

from cluster_case import CALL_SECONDS, full_only
from polling import poll_until
from store_case import BALLASTD, StoreCase

MIB = 1 << 20
TREE = {"a.txt": b"one", "empty": b"", "sub/b c.jpg": b"two", "sub/deep/ü\n.tmp": b"three", "sub-2/d.jpg": b"four"}


class FileCommands:

    @classmethod
    def setUpClass(cls):
        cls.store = StoreCase()  # shared, because its start takes longer than a test
        cls.addClassCleanup(cls.store.doCleanups)
        cls.store.setUp()
        cls.store.start(BALLASTD, "data")
        cls.client = cls.store.s3()

    def setUp(self):
        self.bucket = self._testMethodName.replace("_", "-")[5:45].strip("-")
        self.url = f"s3://{self.bucket}"
        self.client.create_bucket(Bucket=self.bucket)
        self.scratch = self.store.scratch / self.bucket
        self.write("tree", TREE)

    def spawn(self, *arguments):
        process = subprocess.Popen(
            ["ballast", *arguments], cwd=self.scratch, text=True,
            env={"HOME": str(self.scratch), "PATH": self.store.environment["PATH"], **self.variables()},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def ballast(self, *arguments, status=0, text=""):
        process = self.spawn(*arguments)
        output = process.communicate(text, CALL_SECONDS)[0]
        self.assertEqual(process.returncode, status, output)
        return output

    def write(self, directory, files):
        for name, data in files.items():
            (self.scratch / directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.scratch / directory / name).write_bytes(data)

    def files(self, directory):
        root = self.scratch / directory
        return {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()}

    def put(self, key, data=b"x"):
        self.client.put_object(Bucket=self.bucket, Key=key, Body=data)

    def keys(self, prefix=""):
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=prefix)
        return [one["Key"].removeprefix(prefix) for page in pages for one in page.get("Contents", [])]

    def objects(self, prefix=""):
        return {key: self.client.get_object(Bucket=self.bucket, Key=prefix + key)["Body"].read()
                for key in self.keys(prefix)}

    def actions(self, *arguments):
        """What the command says that it would do, after which it is run."""
        planned = [json.loads(line) for line in self.ballast(*arguments, "--dry-run", "--json").splitlines()]
        self.assertEqual(len(self.ballast(*arguments, "--verbose").splitlines()), len(planned))
        return sorted((one["action"], one["source"].rpartition("/")[2]) for one in planned)

    def test_slashes_decide_the_names(self):
        for source, target, prefix in (("tree", "/p", "p/"), ("tree/", "/q/", "q/"), ("tree", "/r/", "r/tree/"),
                                       ("./tree/.", "/s/", "s/")):
            self.ballast("cp", "-r", source, self.url + target)
            self.assertEqual(self.objects(prefix), TREE, (source, target))
        self.ballast("cp", "tree/a.txt", "tree/sub/b c.jpg", self.url)
        self.assertEqual(self.client.head_object(Bucket=self.bucket, Key="b c.jpg")["ContentType"], "image/jpeg")
        self.ballast("cp", "-", f"{self.url}/typed", text="typed")
        self.assertEqual(self.ballast("cat", f"{self.url}/a.txt", f"{self.bucket}/typed"), "onetyped")
        self.assertEqual(self.ballast("cp", f"{self.url}/typed", "-"), "typed")

        self.put("p/folder/", b"")
        self.ballast("cp", "-r", f"{self.url}/p", "back")
        self.ballast("cp", "-r", f"{self.url}/p", "inside/")
        self.assertEqual([self.files("back"), self.files("inside/p")], [TREE, TREE])
        self.assertTrue((self.scratch / "back/folder").is_dir())
        self.ballast("cp", f"{self.url}/typed", "back")
        self.assertEqual((self.scratch / "back/typed").read_bytes(), b"typed")
        self.ballast("cp", "-r", f"{self.url}/p/sub", f"{self.url}/t")
        self.assertEqual(self.keys("t/"), ["b c.jpg", "deep/ü\n.tmp"])

    def test_mistakes_change_nothing(self):
        self.ballast("cp", "-r", "tree", f"{self.url}/p")
        self.write("other", {"a.txt": b"other"})
        self.put("dots/../escape")
        before = self.objects()
        for text, status, command in (
                ("use -r", 1, "cp tree URL/x"), ("use -r", 1, "cp URL/p x"), ("use -r", 1, "rm URL/p"),
                ("s3://BUCKET/KEY", 1, f"cp tree/a.txt {self.bucket}/"), ("s3://BUCKET/KEY", 2, "mv tree moved"),
                ("No such file", 1, "sync missing URL/p --delete"), ("no such object", 1, "cp -r URL/none x"),
                ("inside the other", 1, "mv -r URL/p URL/p/sub"), ("inside the other", 1, "sync URL/p/sub URL/p"),
                ("onto itself", 1, "mv URL/p/a.txt URL/p/"), ("overwritten", 1, "mv tree/a.txt other/a.txt URL/"),
                ("--force", 1, "sync URL/none tree --delete"), ("--force", 2, "rm -r URL/"),
                ("name a bucket", 2, "rm -r s3:// --force"), ("one by one", 2, "rm -r .ballast --force"),
                ("ucket", 1, "sync s3://typo tree --delete --force"), ("ucket", 1, "du s3://typo"),
                ("not a valid file name", 1, "mv -r URL/dots tree"), ("age", 2, "rm -r URL/p --older-than 3")):
            self.assertIn(text, self.ballast(*command.replace("URL", self.url).split(), status=status), command)
        self.assertEqual((self.objects(), self.files("tree")), (before, TREE))

    def test_sync_transfers_only_changes(self):
        steps = [("sync", "tree", f"{self.url}/p", "--delete"), ("sync", f"{self.url}/p", f"{self.url}/q", "--delete"),
                 ("sync", f"{self.url}/q", "copy", "--delete")]
        for step in steps:
            self.assertEqual(len(self.actions(*step)), len(TREE))
            self.assertEqual(self.actions(*step), [])
        self.assertEqual(self.actions("sync", "copy", f"{self.url}/q"), [])

        # The same size, and the same modification time.
        times = (self.scratch / "tree/a.txt").stat()
        self.write("tree", {"a.txt": b"ONE"})
        os.utime(self.scratch / "tree/a.txt", ns=(times.st_atime_ns, times.st_mtime_ns))
        (self.scratch / "tree/empty").unlink()
        self.write("tree", {"empty/now a directory": b"five"})
        for step in steps:
            self.assertEqual(self.actions(*step), [("copy", "a.txt"), ("copy", "now a directory"), ("remove", "empty")])
        self.assertEqual(self.files("copy"), self.files("tree"))

        self.put("p/kept.tmp")
        self.assertEqual(self.actions(*steps[0], "--exclude", "*.tmp"), [])

    def test_an_older_file_of_the_same_size_is_uploaded(self):
        for name in "new", "old":
            self.write(name, {"small": name.encode(), "large": name.encode() * (6 << 20)})
        written = time.monotonic()
        poll_until(lambda: time.monotonic() > written + 1, CALL_SECONDS, "the files are from an earlier second")
        for name in "new", "old":
            self.assertEqual(self.actions("sync", name, self.url), [("copy", "large"), ("copy", "small")])
            self.assertEqual(self.actions("sync", name, self.url), [])

    def test_a_download_stays_in_its_directory(self):
        self.write("outside", {"file": b"mine"})
        for name, target in ("folder", "../outside"), ("file", "../outside/file"):
            (self.scratch / "tree" / name).symlink_to(target)
        self.put("folder/file")
        self.put("file")
        self.assertEqual(self.ballast("mv", "-r", self.url, "tree", status=1).count("is a link"), 2)
        self.assertEqual((self.files("outside"), self.keys()), ({"file": b"mine"}, ["file", "folder/file"]))

    def test_a_closed_input_is_an_error(self):
        self.store.call("sh", "-c", f"ballast cp - {self.url}/k <&-", status=1,
                        **{"BALLAST_CLUSTER": "", **self.variables()})
        self.assertEqual(self.keys(), [])

    def test_a_marker_is_no_content(self):
        self.put("only/", b"")
        self.assertIn("--force", self.ballast("sync", f"{self.url}/only", "tree", "--delete", status=1))
        self.client.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})
        self.put("sub/deleted")
        self.ballast("rm", f"{self.url}/sub/deleted")
        self.ballast("rm", "-r", f"{self.url}/sub", "--versions", "--force", "--smaller", "1")
        self.assertEqual(self.keys("sub/"), [])
        self.ballast("undelete", f"{self.url}/sub/")
        self.assertEqual(self.keys("sub/"), ["deleted"])

    def test_a_moved_object_keeps_its_encryption_and_class(self):
        kept = {"ServerSideEncryption": "AES256", "StorageClass": "STANDARD_IA", "Metadata": {"a": "b"}}
        self.client.put_object(Bucket=self.bucket, Key="a", Body=b"x", **kept)
        self.ballast("mv", f"{self.url}/a", f"{self.url}/b")
        moved = self.client.head_object(Bucket=self.bucket, Key="b")
        self.assertEqual({name: moved.get(name) for name in kept}, kept)

    def test_delete_waits_for_a_complete_listing(self):
        self.ballast("sync", "tree", self.url)
        (self.scratch / "tree/sub").rename(self.scratch / "unmounted")
        (self.scratch / "tree/sub").symlink_to("nowhere")
        self.write("tree", {"new": b"new"})
        self.assertIn("--delete has removed nothing", self.ballast("sync", "tree", self.url, "--delete", status=1))
        self.assertEqual(self.objects(), {**TREE, "new": b"new"})

    def test_mv_removes_only_what_it_has_copied(self):
        self.ballast("mv", "-r", "tree/", f"{self.url}/p", "--exclude", "sub-2")
        self.assertEqual([path.name for path in (self.scratch / "tree").iterdir()], ["sub-2"])
        self.ballast("mv", "-r", f"{self.url}/p", f"{self.url}/q")
        self.ballast("mv", f"{self.url}/q/a.txt", f"{self.url}/renamed")
        self.write("out", {"sub": b"in the way"})
        self.ballast("mv", "-r", f"{self.url}/q", "out", status=1)
        self.assertEqual(self.keys(), ["q/sub/b c.jpg", "q/sub/deep/ü\n.tmp", "renamed"])
        self.assertEqual(self.files("out"), {"sub": b"in the way", "empty": b""})

    def test_find_du_and_rm_select_alike(self):
        self.ballast("cp", "-r", "tree/", self.url)
        for flags, found in (("--name *.jpg", ["sub-2/d.jpg", "sub/b c.jpg"]), ("--larger 4", ["sub/deep/ü\n.tmp"]),
                             ("--include sub --exclude *.tmp", ["sub/b c.jpg"]), ("--older-than 1d", []),
                             ("--newer-than 1d12h --smaller 1", ["empty"])):
            self.assertEqual(self.ballast("find", "-0", self.url, *flags.split()).split("\0")[:-1],
                             [f"{self.bucket}/{key}" for key in found], flags)
        sums = map(json.loads, self.ballast("du", self.url, "--depth", "1", "--json").splitlines())
        self.assertEqual([(one["prefix"].removeprefix(self.bucket), one["size_bytes"], one["objects"]) for one in sums],
                         [("/sub-2/", 4, 1), ("/sub/", 8, 2), ("/", 15, 5)])
        self.assertEqual(self.actions("rm", "-r", self.url, "--include", "*.txt"), [("remove", "a.txt")])
        self.ballast("rm", "-r", f"{self.url}/sub")
        self.assertEqual(self.keys(), ["empty", "sub-2/d.jpg"])

    def test_many_versions_are_removed_and_locks_hold(self):
        self.ballast("bucket", "versioning", self.bucket, "on")
        self.write("many", {f"{number}<&> x": b"x" for number in range(1100)})
        for _ in range(2):
            self.ballast("cp", "-r", "many/", f"{self.url}/p")
        self.ballast("rm", "-r", f"{self.url}/p")
        self.assertEqual((self.keys(), json.loads(self.ballast("du", self.url, "--versions", "--json"))["objects"]),
                         ([], 2200))
        self.ballast("rm", "-r", self.url, "--versions", "--force")
        self.assertEqual(self.ballast("ls", self.url, "--versions"), "")

        locked = f"{self.bucket}-locked"
        self.client.create_bucket(Bucket=locked, ObjectLockEnabledForBucket=True)
        self.client.put_object(Bucket=locked, Key="free")
        self.client.put_object(Bucket=locked, Key="held", ObjectLockLegalHoldStatus="ON")
        self.assertIn(f"{locked}/held", self.ballast("rm", "-r", locked, "--versions", "--force", status=1))
        self.assertEqual(self.ballast("ls", f"{locked}/"), f"{locked}/held\n")

    def test_a_view_is_a_source(self):
        self.ballast("bucket", "versioning", self.bucket, "on")
        self.ballast("sync", "tree", self.url)
        self.ballast("snapshot", "create", self.bucket, "then")
        self.put("a.txt", b"later")
        self.ballast("sync", f"{self.url}--snap-then", "then")
        self.ballast("cp", f"{self.url}--snap-then/a.txt", f"{self.url}/again")
        self.assertEqual((self.files("then"), self.objects()["again"]), (TREE, b"one"))
        self.assertIn("view", self.ballast("cp", "tree/a.txt", f"{self.url}--snap-then/", status=1))

    def test_links_work_without_a_key(self):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        upload = self.ballast("presign", f"{self.url}/a b+ü", "--upload").strip()
        opener.open(urllib.request.Request(upload, b"sent", {"Content-Type": "text/plain"}, method="PUT")).close()
        link = self.ballast("presign", f"{self.url}/a b+ü", "--expires", "2d").strip()
        self.assertIn("X-Amz-Expires=172800", link)
        with opener.open(link) as response:
            self.assertEqual(response.read(), b"sent")
        with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
            opener.open(link.replace("/a%20b", "/other"))
        self.assertIn("no such object", self.ballast("presign", f"{self.url}/typo", status=1))

    def test_completion_offers_buckets_folders_and_keys(self):
        self.ballast("cp", "-r", "tree/", self.url)
        for words, wanted in ((["cp", self.url[:-1]], [f"{self.url}/"]), (["cp", self.bucket], []),
                              (["cat", f"{self.bucket}/sub/"],
                               [f"{self.bucket}/sub/b c.jpg", f"{self.bucket}/sub/deep/"]),
                              (["bucket", "show", self.bucket[:-1]], [self.bucket])):
            self.assertEqual(self.ballast("--complete", *words).splitlines(), wanted, words)

    def interrupt(self, arguments, has_progress):
        process = self.spawn(*arguments, "--parallel", "1")
        while not has_progress():  # it runs in short turns, so that it cannot finish meanwhile
            self.assertIsNone(process.poll())
            process.send_signal(signal.SIGCONT)
            with self.assertRaises(subprocess.TimeoutExpired):
                process.wait(0.005)
            process.send_signal(signal.SIGSTOP)
        process.kill()
        process.communicate()

    @full_only
    def test_large_files_continue_after_a_kill(self):
        data = os.urandom(MIB) * 300
        self.write(".", {"large": data})

        def parts():
            return [part for upload in self.client.list_multipart_uploads(Bucket=self.bucket).get("Uploads", [])
                    for part in self.client.list_parts(Bucket=self.bucket, Key="large",
                                                       UploadId=upload["UploadId"]).get("Parts", [])]

        def bytes_written(*arguments):
            process = self.spawn(*arguments)
            os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            with open(f"/proc/{process.pid}/io") as counters:
                counts = dict(line.split(": ") for line in counters)
            self.assertEqual((process.communicate()[0], process.returncode), ("", 0))
            return int(counts["wchar"])

        self.interrupt(("cp", "large", self.url), parts)
        self.ballast("cp", "large", self.url)
        poll_until(lambda: not parts(), CALL_SECONDS, "the first upload was completed")
        self.assertTrue(self.objects() == {"large": data})

        def partial():
            return [path for path in self.scratch.glob(".back.*") if path.stat().st_size >= len(data) + 8]

        self.interrupt(("cp", f"{self.url}/large", "back"), partial)
        with open(partial()[0], "r+b") as file:
            file.write(b"damaged")
        self.assertLess(bytes_written("cp", f"{self.url}/large", "back"), len(data) - 60 * MIB)
        self.assertTrue((self.scratch / "back").read_bytes() == data)
        self.assertEqual(partial(), [])


class OnMachineTest(FileCommands, unittest.TestCase):

    def variables(self):
        return {"BALLAST_CLUSTER": self.store.addresses["BALLAST_CLUSTER"]}


class AtEndpointTest(FileCommands, unittest.TestCase):

    def variables(self):
        return {"BALLAST_ENDPOINT": self.store.url,
                **{f"AWS_{name}": value for name, value in self.store.exported.items()}}


if __name__ == "__main__":
    unittest.main()
