# SPDX-License-Identifier: Apache-2.0
"""`ballastd --provision` with the file that the Helm chart gives to its pods."""

import sys
import unittest

import yaml

from admin_case import AdminCase
from cluster_case import TOP
from manual_blocks import marked
from store_case import BALLASTD

sys.path.insert(0, str(TOP / "tests/e2e/cluster"))
from helm_chart import needs_helm, pod_environment, render  # noqa: E402


@needs_helm
class HelmValuesTest(AdminCase):

    def mount(self, objects, secrets):
        """Writes the pod's volume as the kubelet would, and returns the variable that names the file."""
        pod = objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]
        [mount] = [one for one in pod["containers"][0]["volumeMounts"] if one["name"] == "provision"]
        [volume] = [one for one in pod["volumes"] if one["name"] == "provision"]
        self.assertEqual(volume["projected"]["defaultMode"], 0o440)
        secrets = {**secrets, **{name: one["stringData"] for (kind, name), one in objects.items() if kind == "Secret"}}
        for source in volume["projected"]["sources"]:
            [item] = source["secret"]["items"]
            path = self.scratch / mount["mountPath"].lstrip("/") / item["path"]
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(secrets[source["secret"]["name"]][item["key"]])
        return {"BALLASTD_PROVISION": f"{self.scratch}{pod_environment(objects, 'ballast-0')['BALLASTD_PROVISION']}"}

    def test_the_documented_values_work_at_the_first_request(self):
        values = yaml.safe_load(marked("docs/operations/provisioning.md", "helm"))
        values["provision"]["buckets"].append({"name": "counted", "quota": 5_000_000_000, "tags": {"a": "<&>"}})
        secret = {"secretKeyRef": {"name": "app-credentials", "key": "token"}}
        values["provision"]["integrations"] = [
            {"name": "notify_webhook", "enable": False, "endpoint": "http://127.0.0.1:1", "auth_token": secret}]
        for password in ("the-first-password", "the-second-password"):
            variables = self.mount(render(**values), {"app-credentials": {"password": password, "token": password}})
            self.start(BALLASTD, "disk", "--access-key", "admin", "--secret-key", "admin-secret", **variables)
            app = self.s3("app", password)
            self.assertIn("VersionId", app.put_object(Bucket="uploads", Key="a"))
            self.assertEqual(app.get_bucket_tagging(Bucket="counted")["TagSet"], [{"Key": "a", "Value": "<&>"}])
            [counted] = self.http("admin", "admin-secret").admin("GetBucket", {"bucket": "counted"}).responses
            self.assertEqual(counted["quota_bytes"], 5_000_000_000)
            [listed] = self.http("admin", "admin-secret").admin("ListIntegrations").responses
            self.assertIn("auth_token", listed["integrations"][0]["secrets_set"])
            self.stop()
            self.assertNotIn(password, self.log.read_text())


if __name__ == "__main__":
    unittest.main(verbosity=2)
