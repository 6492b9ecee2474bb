# SPDX-License-Identifier: Apache-2.0
"""packaging/publish.sh with a small image and a registry on loopback."""

import json
import re
import subprocess
import sys
import unittest

from cluster_case import CALL_SECONDS, TOP, full_only
from polling import poll_until
from release_case import ARCHITECTURES, DEPS, ReleaseCase

PUBLISH = TOP / "packaging/publish.sh"
REGISTRY = DEPS / "docker-registry/usr/bin/docker-registry"


@full_only
@unittest.skipUnless((DEPS / "skopeo").exists(), "needs micromamba, to install skopeo")
class PublishTest(ReleaseCase):

    def setUp(self):
        super().setUp()
        self.environment.update(PATH=f"{DEPS}/skopeo/bin:{DEPS}/helm/bin:/usr/local/bin:/usr/bin",
                                SSL_CERT_FILE=str(self.scratch / "tls.crt"))
        for root in ARCHITECTURES.values():
            (self.scratch / root / "etc").mkdir(parents=True)
            (self.scratch / root / "etc/passwd").write_text("ballast:*:10001:10001::/data:\n")
        self.call(sys.executable, TOP / "packaging/oci_archive.py", "--dockerfile", TOP / "Dockerfile",
                  "--tag", "7.8.9", "--gzip-level", "1", "image.tar", *ARCHITECTURES.values())
        self.registry = self.start_registry()

    def start_registry(self):
        self.call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-keyout", "tls.key", "-out", "tls.crt",
                  "-subj", "/CN=registry", "-addext", "subjectAltName=IP:127.0.0.1")
        (self.scratch / "registry.yml").write_text(json.dumps({
            "version": 0.1, "storage": {"filesystem": {"rootdirectory": str(self.scratch / "stored")}},
            "http": {"addr": "127.0.0.1:0", "tls": {"certificate": "tls.crt", "key": "tls.key"}}}))
        with self.log.open("w") as log:
            process = subprocess.Popen([REGISTRY, "serve", "registry.yml"], cwd=self.scratch, env=self.environment,
                                       stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        poll_until(lambda: "listening on" in self.log.read_text(), CALL_SECONDS, "the registry listens")
        return re.search(r"listening on (127\.0\.0\.1:\d+)", self.log.read_text())[1]

    def test_the_published_chart_names_the_published_image_of_both_architectures(self):
        self.call(PUBLISH, "image.tar", f"{self.registry}/Acme/Store", "v7.8.9-rc.1")
        rendered = self.call("helm", "template", f"oci://{self.registry}/acme/store/charts/ballast",
                             "--version", "7.8.9-rc.1", "--set", "existingSecret=keys")
        image = f"{self.registry}/acme/store:7.8.9-rc.1"
        self.assertEqual(set(re.findall(r'image: "(.*)"', rendered)), {image})
        index = json.loads(self.call("skopeo", "inspect", "--raw", f"docker://{image}"))
        self.assertCountEqual([one["platform"]["architecture"] for one in index["manifests"]], ARCHITECTURES.values())

    def test_a_tag_of_another_version_publishes_nothing(self):
        for tag, message in (("v7.9.0", "the image has version 7.8.9"), ("v7.8", "is not a version")):
            self.assertIn(message, self.call(PUBLISH, "image.tar", f"{self.registry}/acme/store", tag, status=1))
        self.assertFalse((self.scratch / "stored").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
