# SPDX-License-Identifier: Apache-2.0
"""An unchanged AWS SDK gets credentials from its service account, with the values and the pod of the manual."""

import json
import re
import unittest

import yaml
from cluster_case import TOP
from kubernetes_case import KubernetesCase
from manual_blocks import marked
from s3_load import BUCKET

# Debian's boto3 is older than AWS_ENDPOINT_URL.
PYTHON = TOP / "build/deps/boto3/bin/python"
PROGRAM = f"""
import boto3
s3 = boto3.client("s3")
try:
    print(s3.get_object(Bucket="{BUCKET}", Key="given")["Body"].read().decode())
    s3.put_object(Bucket="{BUCKET}", Key="written", Body=b"by a pod")
except s3.exceptions.ClientError as error:
    print(error)
"""


@unittest.skipUnless(PYTHON.exists(), "needs micromamba, to install boto3")
class ServiceAccountsTest(KubernetesCase):

    def example(self, name):
        text = marked("docs/s3/sso.md", f"service-account-{name}")
        return yaml.safe_load(re.sub(r"\b(shop|storage)\b", self.namespace, text))

    def run_as(self, account, **variables):
        spec = self.example("pod")["spec"] | {"serviceAccountName": account}
        (container,) = spec.pop("containers")
        del container["image"]
        for variable in container["env"]:
            variable["value"] = variables.get(variable["name"], variable["value"])
        return self.run_python(PROGRAM, spec, container, python=str(PYTHON))

    def test_a_pod_has_the_rights_of_its_namespace_and_name(self):
        values = self.example("values")
        values["serviceAccountAccess"]["rules"] += [
            {"namespace": self.namespace, "name": "read*", "policies": ["readonly"]},
            {"namespace": "elsewhere", "name": "default", "policies": ["readwrite"]}]
        self.apply(*({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name}}
                     for name in ("web", "reader")))
        self.helm(values | {"replicas": 1})
        root = self.s3()
        root.put_object(Bucket=BUCKET, Key="given", Body=b"content")

        self.assertEqual(self.run_as("web"), "content\n")
        self.assertEqual(root.get_object(Bucket=BUCKET, Key="written")["Body"].read(), b"by a pod")
        self.assertRegex(self.run_as("reader"), r"^content\n.*AccessDenied.*PutObject")
        self.assertIn(f"no rule matches the service account {self.namespace}/default", self.run_as("default"))
        default_token = "/var/run/secrets/kubernetes.io/serviceaccount/token"
        self.assertIn("audience 'ballast'", self.run_as("web", AWS_WEB_IDENTITY_TOKEN_FILE=default_token))

        # The settings of a store outside the cluster.
        issuer = json.loads(self.kubectl("get", "--raw", "/.well-known/openid-configuration"))["issuer"]
        self.kubectl("exec", "--stdin", "ballast-0", "--container", "ballastd", "--", "ballast", "openid", "add",
                     "outside", "--client-id", "ballast", "--jwks-file", "/dev/stdin", "--issuer", issuer,
                     "--role-policy", "readwrite", "--require", f"sub=system:serviceaccount:{self.namespace}:default",
                     input=self.kubectl("get", "--raw", "/openid/v1/jwks"))
        self.assertEqual(self.run_as("default", AWS_ROLE_ARN="arn:aws:iam::000000000000:role/outside"), "content\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
