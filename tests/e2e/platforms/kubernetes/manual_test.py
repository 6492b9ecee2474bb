# SPDX-License-Identifier: Apache-2.0
"""Runs commands of docs/operations/kubernetes.md as they are written."""

import re
import unittest

from cluster_case import poll_until
from kubernetes_case import CHART, KubernetesCase
from manual_blocks import marked
from single_node import HELM, has_condition


class ManualTest(KubernetesCase):

    def follow(self, word):
        """Runs the block of code that is marked with this word."""
        script = marked("docs/operations/kubernetes.md", word)
        for placeholder, value in {"registry.example/ballast:VERSION": self.image, "NAMESPACE": self.namespace,
                                   "packaging/helm/ballast": str(CHART)}.items():
            script = script.replace(placeholder, value)
        self.cluster.run("bash", "-euc", f"""cd {self.scratch}
            helm() {{ {HELM} --namespace {self.namespace} "$@"; }}
            kubectl() {{ command kubectl --namespace {self.namespace} "$@"; }}
            {script}""")

    def test_one_command_installs_on_one_node_and_after_growth_not_even_a_rollback_allows_a_second_store(self):
        self.follow("install")
        self.assertIn("ballast-0", self.ballast("machine", "list"))
        helm = (HELM, "--namespace", self.namespace)
        self.cluster.run(*helm, "upgrade", "ballast", CHART, "--reuse-values", "--set", "replicas=3")
        self.cluster.run(*helm, "rollback", "ballast", "1")
        self.delete_claim(0)
        self.delete_pods(0, 1, 2)

        def log():
            return self.cluster.request("GET", f"{self.api}/pods/ballast-0/log")[1]
        poll_until(lambda: re.search("does not respond at|S3 endpoint", log()), 30, "the empty pod has decided")
        self.assertNotIn("S3 endpoint", log())

    def test_pending_pods_start_after_the_values_are_corrected(self):
        self.helm({"antiAffinity": "required"}, wait=False)
        poll_until(lambda: sorted(pod["status"]["phase"] for pod in self.pods()) == ["Pending", "Pending", "Running"],
                   30, "one pod waits for the others")
        self.helm({"antiAffinity": "preferred"}, wait=False)
        self.follow("pending")
        self.wait_ready()
        self.assertIn("ballast-2", self.ballast("machine", "list"))

    def test_an_update_is_refused_while_a_pod_is_down_and_evictions_can_apply_it(self):
        load = self.install()
        others = [self.pod(ordinal)["metadata"]["uid"] for ordinal in (1, 2)]
        with self.cluster.volume_detached(self.find("persistentvolumeclaims/data-ballast-0")["spec"]["volumeName"]):
            self.delete_pods(0)
            self.helm({"recover": "ask"}, wait=False)
            with self.assertRaisesRegex(AssertionError, "while ballast-0 is not ready"):
                self.helm({"recover": "", "podAnnotations": {"new": "yes"}}, wait=False)
            self.helm({"updateStrategy": "OnDelete"}, wait=False)
            self.assertFalse(self.evict(2))
            self.follow("evict")
        poll_until(lambda: (pod := self.pod(0)) and "new" in pod["metadata"]["annotations"]
                   and has_condition(pod, "Ready"), 60, "the evicted pod is updated")
        self.assertEqual([self.pod(ordinal)["metadata"]["uid"] for ordinal in (1, 2)], others)
        load.verify_all()
        self.helm({"updateStrategy": None}, wait=False)
        self.assertEqual(self.get("statefulset", "ballast")["spec"]["updateStrategy"]["type"], "RollingUpdate")

    def test_dropping_a_pod_is_refused_after_a_wrong_setting_and_allowed_after_its_removal(self):
        load = self.install({"replicas": 4})
        self.helm({"extraEnv": [{"name": "BALLASTD_MEMORY_BYTES", "value": "wrong"}]}, wait=False)
        poll_until(lambda: "'exitCode': 2," in str(self.pod(3)), 30, "the last pod has failed")
        with self.assertRaisesRegex(AssertionError, "would delete ballast-3"):
            self.helm({"replicas": 3}, wait=False)
        self.helm({"replicas": 4, "extraEnv": None})
        self.follow("shrink")
        self.wait_ready()
        self.assertEqual(len(self.pods()), 3)
        load.verify_all()

    def test_a_store_on_an_existing_claim_grows(self):
        self.apply({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "minio"},
                    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        load = self.install({"replicas": 1, "storage": {"existingClaim": "minio", "subPath": "export"}})
        volume = self.find("persistentvolumeclaims/minio")["spec"]["volumeName"]
        self.kubectl("patch", "pv", volume, "--patch", '{"spec":{"capacity":{"storage":"1Gi"}}}')  # below storage.size
        self.follow("move-claim")
        self.wait_ready()
        self.assertIn("ballast-2", self.ballast("machine", "list"))
        load.url = self.url()
        load.verify_all()


if __name__ == "__main__":
    unittest.main()
