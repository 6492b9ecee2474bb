# SPDX-License-Identifier: Apache-2.0
"""MinIO's flags and variables mean the same, or are named as ignored."""

import re
import unittest

from store_case import BALLASTD
from switch_case import ROOT, SwitchCase, root_variables


def ignored(greeting):
    return set(re.search(r"these settings of MinIO are ignored: (.*)", greeting).group(1).split(", "))


class SettingsTest(SwitchCase):

    def make_certificate(self, directory):
        (self.scratch / directory).mkdir(parents=True)
        self.certificate = str(self.scratch / directory / "public.crt")
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                  "/CN=store", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{directory}/private.key",
                  "-out", self.certificate)
        self.url = f"https://{self.address}"

    def test_variables_apply_and_the_others_are_named_without_their_values(self):
        greeting = self.run_ballastd(
            "--json", "--compat", *self.server("data", "--ftp", "address=:8021", "--ftp=x", "--console-address", ":0"),
            **root_variables(), MINIO_SITE_REGION="eu-home-1", MINIO_REGION_NAME="other", MINIO_DOMAIN="a.test,b.test",
            MINIO_SERVER_URL="https://s3.test", MINIO_OPTS="--console-address :0", MINIO_SUBNET_API_KEY="k:swordfish",
            MINIO_DEFAULT_BUCKETS="closed,site:download,drop:upload,open:public")
        self.assertEqual(ignored(greeting),
                         {"--ftp", "--json", "MINIO_SUBNET_API_KEY", "MINIO_REGION_NAME", "MINIO_UPDATE"})
        self.assertNotRegex(greeting, f"swordfish|8021|{ROOT[1]}|\nconsole ")
        s3 = self.client(region="eu-home-1")
        self.assertEqual(s3.get_bucket_location(Bucket="site")["LocationConstraint"], "eu-home-1")
        allowed = {}
        for bucket in self.buckets():
            s3.put_object(Bucket=bucket, Key="key", Body=b"text")
            allowed[bucket] = self.status(f"/{bucket}/key"), self.status(f"/{bucket}/new", "PUT")
        self.assertEqual(allowed, {"closed": (403, 403), "site": (200, 403), "drop": (403, 200), "open": (200, 200)})
        self.assertEqual(self.status("/key", Host="site.b.test"), 200)
        self.assertIn("site", self.call("ballast", "--endpoint", self.url, "bucket", "list",
                                        AWS_ACCESS_KEY_ID=ROOT[0], AWS_SECRET_ACCESS_KEY=ROOT[1]))

        s3.delete_bucket_policy(Bucket="open")
        self.stop()
        greeting = self.run_ballastd(*self.server("data", "--region", "mine", "--console-address", "127.0.0.1:0"),
                                     MINIO_BROWSER="on", MINIO_SITE_REGION="eu-home-1", MINIO_OPTS="--quiet",
                                     MINIO_DEFAULT_BUCKETS="open:public")
        self.assertEqual(ignored(greeting), {"MINIO_OPTS", "MINIO_SITE_REGION", "MINIO_UPDATE"})
        self.assertRegex(greeting, r"\nconsole +http")
        self.assertEqual(self.status("/open/key"), 403)

    def test_certificates_come_from_the_named_or_the_default_directory(self):
        self.make_certificate(".minio/certs")
        (self.scratch / ".minio/certs/other.test").mkdir()
        (self.scratch / ".minio/certs/other.test/public.crt").touch()
        self.assertIn("certs: other.test/", self.run_ballastd(*self.server("data"), **root_variables()))
        self.stop()
        self.make_certificate("named")
        self.serve(BALLASTD, "-S", "named", "--quiet", *self.server("data"), **root_variables())
        self.assertEqual(self.buckets(), [])
        self.stop()
        self.assertEqual([line.split()[0] for line in self.output.read_text().splitlines()], ["note"])
        self.certificate = str((self.scratch / "named/public.crt").rename(self.scratch / "named/fullchain.pem"))
        for command in (self.server("data", "-S", "named"), ("data", "-S", "none")):
            self.assertIn("no fullchain.pem with privkey.pem", self.call(BALLASTD, *command, status=2))
        (self.scratch / "named/private.key").rename(self.scratch / "named/privkey.pem")
        self.run_ballastd(*self.server("data", "-S", "named"))
        self.assertEqual(self.buckets(), [])
        self.stop()
        self.url = f"http://{self.address}"
        self.assertIn("TLS is off: none has no public.crt", self.run_ballastd(*self.server("data", "--certs-dir=none")))
        self.stop()
        self.assertIn("MINIO_BROWSER", ignored(self.run_ballastd("data", "--listen", self.address)))

    def test_the_file_of_variables_takes_precedence_and_names_the_volumes(self):
        (self.scratch / "minio.env").write_bytes(
            b'\xef\xbb\xbf# root\r\nexport MINIO_ROOT_USER=from-file\r\n\r\nMINIO_ROOT_PASSWORD="a=b #c d"\r\n'
            b"MINIO_VOLUMES='disk{1...2}'\r\nMINIO_SCANNER_SPEED=slow")
        greeting = self.run_ballastd(*self.server("unused"), **root_variables(), MINIO_CONFIG_ENV_FILE="minio.env")
        self.assertEqual(ignored(greeting), {"MINIO_SCANNER_SPEED", "MINIO_UPDATE"})
        self.assertEqual(self.working(ROOT, ("from-file", "a=b #c d")), [("from-file", "a=b #c d")])
        self.stop()
        self.assertEqual(sorted(path.parent.name for path in self.scratch.glob("*/chunkserver")), ["disk1", "disk2"])
        greeting = self.run_ballastd(*self.server("disk1", "disk2"), MINIO_VOLUMES="elsewhere",
                                     MINIO_CONFIG_ENV_FILE="missing")
        self.assertEqual(ignored(greeting), {"MINIO_CONFIG_ENV_FILE", "MINIO_UPDATE", "MINIO_VOLUMES"})

    def test_the_default_credentials_of_minio_work_only_if_they_are_given(self):
        default = ("minioadmin", "minioadmin")
        greeting = self.run_ballastd(*self.server("data"))
        self.assertIn("default credentials (minioadmin) are not created", greeting)
        generated = tuple(re.search(rf"{name} key +(\S+)", greeting).group(1) for name in ("access", "secret"))
        self.assertEqual(self.working(default, generated), [generated])
        self.stop()
        self.run_ballastd(*self.server("data"), **root_variables(default))
        self.assertEqual(self.working(default, generated), [default, generated])

    def test_a_file_and_a_provider_are_applied_before_the_first_health_check_passes(self):
        (self.scratch / "store.yaml").write_text(
            "buckets: [files]\nusers:\n  - {name: app, secret: app-secret, policies: [readwrite]}\n")
        self.serve(BALLASTD, *self.server("data", "--provision", "store.yaml"), MINIO_IDENTITY_OPENID_CLIENT_ID="web",
                   MINIO_IDENTITY_OPENID_CONFIG_URL=f"{self.url}/.well-known/openid-configuration")
        self.assertEqual(self.buckets(("app", "app-secret")), ["files"])
        self.assertIn("default", self.call("ballast", "openid", "list"))
        self.stop()
        greeting = self.output.read_text()
        self.assertEqual(ignored(greeting), {"MINIO_UPDATE"})
        self.assertRegex(greeting, r"secret key +\S+  \(shown this once\)")
        self.assertNotIn("secret key", self.run_ballastd(*self.server("data", "--provision", "store.yaml")))
        self.assertNotIn("default", self.call("ballast", "openid", "list"))

    def test_mistakes_are_named_before_anything_is_formatted(self):
        (self.scratch / "bad.env").write_text("# comment\nswordfish\n")
        (self.scratch / "bad.yaml").write_text("buckets:\n  - name: a/b\n")
        for cause, variables in {"MINIO_BROWSER must be": {"MINIO_BROWSER": "swordfish"},
                                 "MINIO_SERVER_URL must be": {"MINIO_SERVER_URL": "swordfish"},
                                 "MINIO_CONFIG_ENV_FILE: line 2": {"MINIO_CONFIG_ENV_FILE": "bad.env"},
                                 "8 to 128": root_variables(("admin", "swordfish" * 15)),
                                 "'site:everybody': the access": {"MINIO_DEFAULT_BUCKETS": "site:everybody"},
                                 "--minio-data must be": {"BALLASTD_MINIO_DATA": "move"},
                                 "bad.yaml:2:": {"BALLASTD_PROVISION": "bad.yaml"},
                                 "MINIO_IDENTITY_OPENID": {"MINIO_IDENTITY_OPENID_CONFIG_URL": "swordfish"},
                                 }.items():
            error = self.call(BALLASTD, *self.server("data"), status=2, **variables)
            self.assertIn(cause, error)
            self.assertNotIn("swordfish", error)
        self.assertFalse((self.scratch / "data").exists())
        self.assertNotIn("--ftp", self.call(BALLASTD, "--help"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
