# SPDX-License-Identifier: Apache-2.0
"""Installs in a clean Debian 12 and 13: from the tarball, from the .deb, and from a clone of the last commit."""

import os
import re
import shutil
import unittest

from cluster_case import TOP, full_only
from debian_root import DebianRoot, output
from store_case import StoreCase


@full_only
@unittest.skipUnless(os.geteuid() == 0 and shutil.which("debootstrap"), "needs root and debootstrap")
class Debian12Test(StoreCase):
    VERSION = 12
    TIMEOUT_SECONDS = 3600

    def start_service(self, root):
        """Runs the unit's command with its user and environment; the root has no running systemd."""
        unit = dict(re.findall(r"^(\w+)=-?(.*)", root.run("cat /lib/systemd/system/ballast.service"), re.M))
        greeting = self.start(*root.command(
            "set -a; . {EnvironmentFile}; exec setpriv --reuid {User} --regid {Group} --init-groups "
            "--no-new-privs --pdeathsig keep {ExecStart}".format(**unit), **self.addresses))
        key, secret = re.findall("=(.*)", root.run("cat /etc/ballast/credentials"))
        self.assertNotIn(secret, greeting)
        return self.s3(key, secret)

    def test_packages_store_files_and_removal_keeps_them(self):
        root = DebianRoot(self.scratch / "root", self.VERSION)
        for package in self.make_packages():
            shutil.copy(package, root.path / "tmp")
        root.run("tar -xf /tmp/*.tar.gz -C /opt")
        self.start(*root.command("exec /opt/ballast-*/bin/ballastd /srv/disk", **self.addresses))
        self.store_files(self.s3())
        self.stop()

        root.run("rm -r /opt/ballast-*; apt-get update; apt-get install -y /tmp/*.deb")
        root.run("test -L /etc/systemd/system/multi-user.target.wants/ballast.service")
        self.assertEqual(root.run("stat -c '%a %U' /etc/ballast/credentials /var/lib/ballast"),
                         "600 root\n700 ballast\n")
        self.store_files(self.start_service(root))
        root.run("ballast put /bin/bash bash; ballast get bash - | cmp - /bin/bash", **self.addresses)
        self.stop()

        settings = root.run("echo 'region = moon' >>/etc/ballast/ballastd.conf; cat /etc/ballast/*")
        root.run("dpkg -i /tmp/*.deb; dpkg --remove ballast; test ! -e /usr/bin/ballastd; dpkg -i /tmp/*.deb")
        self.assertEqual(root.run("cat /etc/ballast/*"), settings)
        root.run("echo MINIO_KMS_SECRET_KEY=k >>/etc/ballast/credentials; dpkg --purge ballast")
        root.run("sed -i /KMS/d /etc/ballast/credentials; dpkg -i /tmp/*.deb")
        root.run("dpkg --purge ballast; test ! -e /etc/ballast; dpkg -i /tmp/*.deb")
        self.assert_files(self.start_service(root))
        self.stop()

    def test_dev_serve_works_in_a_fresh_clone(self):
        cache = output("ccache", "--get-config", "cache_dir").strip()
        root = DebianRoot(self.scratch / "root", self.VERSION, cache)
        shutil.copy(shutil.which("micromamba") or self.skipTest("needs micromamba"), root.path / "usr/bin")
        output("git", "clone", "--bare", "--depth=1", f"file://{TOP}", root.path / "srv/ballast.git")
        root.run("apt-get update; apt-get install -y --no-install-recommends git; "
                 "git clone file:///srv/ballast.git /opt/ballast")
        environment = {**self.addresses, "CCACHE_MAXSIZE": output("ccache", "--get-config", "max_size").strip(),
                       "CMAKE_BUILD_PARALLEL_LEVEL": os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", "")}
        self.start(*root.command("cd /opt/ballast; exec ./dev serve", **environment))
        self.store_files(self.s3())
        self.assertIn("files/large", root.run("/opt/ballast/build/release/bin/ballast ls", **self.addresses))
        self.stop()
        self.assertEqual(root.run("cd /opt/ballast; test -d data/chunkserver; git status --porcelain"), "")

        self.start(*root.command("cd /srv; exec /opt/ballast/dev serve one two", **environment))
        root.run("test -d /srv/one/chunkserver; test -d /srv/two/chunkserver")
        self.stop()


class Debian13Test(Debian12Test):
    VERSION = 13


if __name__ == "__main__":
    unittest.main(verbosity=2)
