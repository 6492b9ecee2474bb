# SPDX-License-Identifier: Apache-2.0
"""The set of files of a release, and its image as skopeo and umoci read it."""

import json
import re
import shutil
import unittest

from cluster_case import TOP, full_only
from release_case import (ARCHITECTURES, DEPS, DIST, KEY, NATIVE, OTHER, QEMU, QEMU_CPU, SECRET, ReleaseCase, inside,
                          needs_root)

SKOPEO = DEPS / "skopeo/bin/skopeo"
UMOCI = DEPS / "umoci/usr/bin/umoci"
ACTIONLINT = DEPS / "actionlint/bin/actionlint"
IMAGE_USER = 10001


@full_only
class FilesTest(ReleaseCase):

    def test_every_file_has_its_checksum(self):
        verified = self.call("env", "-C", DIST, "sha256sum", "--check", "--strict", "SHA256SUMS")
        self.assertCountEqual([re.sub(r"\d+\.\d+\.\d+(\+git\d+)?", "V", line) for line in verified.splitlines()],
                              [f"{name}: OK" for name in (
                                  "ballast-V-linux-x86_64.tar.gz", "ballast-V-linux-aarch64.tar.gz",
                                  "ballast_V_amd64.deb", "ballast_V_arm64.deb", "ballast-V-oci.tar")])

    @unittest.skipUnless(ACTIONLINT.exists(), "needs micromamba, to install actionlint")
    def test_the_workflows_are_valid(self):
        self.assertEqual(self.call(ACTIONLINT, *TOP.glob(".github/workflows/*.yml")), "")

    def test_a_repeated_cross_build_keeps_its_precompiled_headers(self):
        build = ("cmake", "--build", TOP / "build" / ARCHITECTURES[OTHER], "--target", "precompiled_base")
        self.call(*build)
        self.assertNotIn("Precompiling", self.call(*build))

    def test_each_deb_has_the_programs_and_libraries_of_its_tarball(self):
        for processor, architecture in ARCHITECTURES.items():
            (deb,) = DIST.glob(f"*_{architecture}.deb")
            self.assertEqual(self.call("dpkg-deb", "--field", deb, "Architecture"), f"{architecture}\n")
            self.call("dpkg-deb", "--extract", deb, architecture)
            prefix = self.unpack(processor, self.scratch / processor)
            for directory in ("bin", "lib", "share/doc/ballast/licenses"):
                self.call("diff", "-r", "--no-dereference", prefix / directory, f"{architecture}/usr/{directory}")
            self.assertTrue((prefix / "share/man/man1/ballastd.1").exists())


@full_only
@needs_root
@unittest.skipUnless(SKOPEO.exists(), "needs micromamba, to install skopeo")
class ImageTest(ReleaseCase):

    def unpack_image(self, processor):
        """The root and the runtime configuration. Both tools verify the digests."""
        (archive,) = DIST.glob("*-oci.tar")
        self.call(SKOPEO, "--insecure-policy", "--tmpdir", self.scratch, "--override-arch", ARCHITECTURES[processor],
                  "copy", f"oci-archive:{archive}", "oci:layout:one")
        self.call(UMOCI, "unpack", "--image", "layout:one", "bundle")
        return self.scratch / "bundle/rootfs", json.loads((self.scratch / "bundle/config.json").read_text())

    def enter(self, root, process, *command):
        return inside(root, *command, user=process["user"]["uid"], directory=process["cwd"])

    def test_the_entry_point_serves_its_volume_as_its_user(self):
        root, config = self.unpack_image(NATIVE)
        process = config["process"]
        self.assertEqual((process["user"]["uid"], process["user"]["gid"]), (IMAGE_USER, IMAGE_USER))
        self.assertEqual(process["args"], ["ballast-entrypoint", "ballastd"])
        self.assertIn("/data", [mount["destination"] for mount in config["mounts"]])
        self.assertIn("9000/tcp", config["annotations"]["org.opencontainers.image.exposedPorts"])
        self.environment.update(variable.split("=", 1) for variable in process["env"])

        self.start(*self.enter(root, process, *process["args"]))
        self.store_files(self.s3(KEY, SECRET))
        self.assertEqual((root / "data/chunkserver").stat().st_uid, IMAGE_USER)
        self.call(*self.enter(root, process, "curl", "-f", f"{self.url}/minio/health/ready"))
        self.call(*self.enter(root, process, "env", f"MC_HOST_local={self.url}", "mc", "ready", "local"))
        self.assertIn("ballast", self.call(*self.enter(root, process, "minio", "--version")))
        self.assertIn("files/large", self.call(*self.enter(root, process, "ballast-entrypoint", "ballast", "ls")))
        self.stop()

        self.call(*self.enter(root, process, "sh", "-ec", "touch /tmp/file; test ! -w /usr/local/bin/ballastd"))
        self.assertEqual(self.call("find", root, "-type", "f", "-perm", "/6000"), "")
        authorities = self.call(*self.enter(root, process, "openssl", "storeutl", "-noout", "-certs",
                                            "/etc/ssl/certs/ca-certificates.crt"))
        self.assertGreater(int(authorities.split()[-1]), 100)

    def test_the_entry_point_forms_a_cluster_of_the_separate_programs(self):
        """As docker-compose.yml does, which takes the script through its other tools."""
        root, config = self.unpack_image(NATIVE)
        self.environment.update(variable.split("=", 1) for variable in config["process"]["env"])
        host, port = self.addresses["BALLAST_CLUSTER"].split(":")
        controller, master, server = (f"{host}:{int(port) + offset}" for offset in range(3))
        self.environment.update(
            BALLAST_SHARDCTL_LISTEN=controller, BALLAST_SHARDCTL_VOTERS=f"1={controller}", BALLAST_JOIN="yes",
            BALLAST_MASTER_LISTEN=master, BALLAST_MASTER_VOTERS=f"1={master}", BALLAST_MASTER_SHARDCTL=controller,
            BALLAST_CHUNKSERVER_LISTEN=server, BALLAST_CHUNKSERVER_SHARDCTL=controller)
        script = """
            for program in shardctl master chunkserver; do ballast-entrypoint $program & done
            trap 'kill $(jobs -p); wait' EXIT
            until ballast --timeout 5s put --replicas 1 /usr/bin/bash copy; do [ $SECONDS -lt 200 ]; sleep 1; done
            [ "$(ballast get copy - | sha256sum)" = "$(sha256sum </usr/bin/bash)" ]"""
        self.call(*self.enter(root, config["process"], "bash", "-ec", script))

    def test_the_other_architecture_has_all_that_its_programs_need(self):
        root, config = self.unpack_image(OTHER)
        self.assertEqual(config["annotations"]["org.opencontainers.image.architecture"], ARCHITECTURES[OTHER])
        shutil.copy(QEMU, root / "qemu")
        emulated = self.enter(root, config["process"], "/qemu", *QEMU_CPU)
        self.start(*emulated, "/usr/local/bin/ballastd", "/data")
        self.store_files(self.s3(KEY, SECRET))
        self.call(*emulated, "/usr/bin/curl", "-f", f"{self.url}/minio/health/ready")
        self.stop()
        self.assertRegex(self.call(*emulated, "/bin/sh", "/usr/local/bin/ballast-entrypoint", "/qemu",
                                   "/usr/local/bin/ballast", "--version"), r"^ballast \d")


if __name__ == "__main__":
    unittest.main(verbosity=2)
