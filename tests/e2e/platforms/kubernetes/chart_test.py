# SPDX-License-Identifier: Apache-2.0
"""The chart on Kubernetes: updates, evictions and scaling under load; existing claims, user ids and recovery."""

import contextlib
import json
import os
import re
import subprocess
import unittest
import urllib.request
from pathlib import Path

import conda_tools
import images
from cluster_case import TOP, poll_until
from kubernetes_case import CHART, RELEASE, KubernetesCase
from machines import has_designed_voters
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, SIZES_WITH_STRIPES, s3_client
from service_load import Service, ServiceLoad
from single_node import HELM, has_condition

PREVIOUS_COMMIT = "b38ab038"
PREVIOUS = Path(os.environ.get("BALLAST_PREVIOUS_BIN")
                or TOP / "build/releases" / PREVIOUS_COMMIT / "build/release/bin")
LITTLE_MEMORY = {"resources": {"requests": {"memory": "256Mi"}, "limits": {"memory": "256Mi"}}}


class ChartTest(KubernetesCase):

    def pod_ids(self):
        return {pod["metadata"]["uid"] for pod in self.pods()}

    def wait_for_members(self, count):
        """Waits until the first pods are the whole cluster, with all votes and full redundancy."""
        def complete():
            with contextlib.suppress(AssertionError):
                self.ballast("status", "--check")
                nodes = json.loads(self.ballast("--json", "machine", "list"))["nodes"]
                return len(nodes) == count and has_designed_voters(dict(enumerate(nodes)))
        poll_until(complete, 60, f"{count} pods are a healthy cluster", pause_seconds=5)

    def wait_for_message(self, ordinal, pattern):
        """Returns the last match in the logs of that pod and its predecessors."""
        log = self.logs.directory / f"{RELEASE}-{ordinal}.log"
        poll_until(lambda: re.search(pattern, log.read_text()), 30, f"{log.name} has {pattern!r}")
        return re.findall(pattern, log.read_text())[-1]

    def roll(self):
        before = self.pod_ids()
        self.kubectl("rollout", "restart", f"statefulset/{RELEASE}")
        self.wait_ready()
        self.assertFalse(before & self.pod_ids())

    def evict_all(self, delete_volumes):
        """Waits for nothing but the disruption budget, as the replacement of a node pool does."""
        before, deleted = self.pod_ids(), set()
        for ordinal in range(len(before)):
            poll_until(lambda: self.evict(ordinal, dry_run=True), 60, f"the budget lets pod {ordinal} go")
            if delete_volumes:
                deleted.add(self.delete_claim(ordinal))
            poll_until(lambda: self.evict(ordinal), 60, f"pod {ordinal} is evicted")
        self.wait_ready()
        self.assertFalse(before & self.pod_ids())
        claims = self.find("persistentvolumeclaims")["items"]
        self.assertFalse(deleted & {claim["spec"]["volumeName"] for claim in claims})

    def test_upgrade_from_1_1_loses_nothing_and_no_request_fails(self):
        files = subprocess.run(["git", "archive", PREVIOUS_COMMIT, "packaging/helm", "docker", "Dockerfile"], cwd=TOP,
                               stdout=subprocess.PIPE, check=True)
        self.assertTrue(PREVIOUS.exists(), "BALLAST_PREVIOUS_BIN must have the programs of 1.1")
        subprocess.run(["tar", "-x", "-C", self.scratch], input=files.stdout, check=True)
        self.helm({"image": images.load_ballast(self.cluster, PREVIOUS, self.scratch)},
                  chart=self.scratch / "packaging/helm/ballast")
        self.wait_for_members(3)
        load = ServiceLoad(self.url())
        load.store()
        with load.during("upgrade"):
            self.cluster.run(HELM, "upgrade", "--namespace", self.namespace, RELEASE, CHART, "--reuse-values",
                             "--set", f"image={self.image}")
            self.wait_ready()
        with load.during("rolling update"):
            self.roll()
        with load.during("evictions with new volumes"):
            self.evict_all(delete_volumes=True)
            self.wait_for_members(3)
        self.assert_no_restarts()

    def test_evictions_as_fast_as_the_budget_allows_fail_no_request(self):
        load = self.install()
        with load.during("evictions with new volumes"):
            self.evict_all(delete_volumes=True)
        with load.during("evictions with the same volumes"):
            self.evict_all(delete_volumes=False)
            self.wait_for_members(3)
        self.assert_no_restarts()

    def test_a_failed_volume_blocks_evictions_until_its_data_is_rebuilt(self):
        """The stripes use all six volumes, so the rebuild waits for a new one."""
        load = self.install({"storage": {"volumes": 2}})
        self.wait_for_members(3)
        load.store([max(SIZES_WITH_STRIPES)] * 6)
        with load.during("a failed volume"):
            self.execute("mv", "/data2/disk", "/data2/failed")
            poll_until(lambda: not any(self.evict(ordinal, dry_run=True) for ordinal in (1, 2)), 30,
                       "the pods with the remaining fragments must stay")
        self.assertEqual([self.evict(ordinal, dry_run=True) for ordinal in (1, 2)], [False, False])
        with load.during("its replacement, and the next eviction"):
            self.kubectl("delete", "--wait=false", f"pvc/data2-{RELEASE}-0", f"pod/{RELEASE}-0")
            self.kubectl("delete", "--wait=false", f"pvc/data-{RELEASE}-1", f"pvc/data2-{RELEASE}-1")
            poll_until(lambda: self.evict(1), 60, "pod 1 is evicted")
            self.wait_ready()
        self.assert_no_restarts()

    def test_scaling_from_1_to_3_to_5_to_3_pods_of_256_mib_fails_no_request(self):
        load = self.install({"replicas": 1, **LITTLE_MEMORY})
        first = self.pod_ids()
        for count in (3, 5):
            with load.during(f"growth to {count}"):
                self.helm({"replicas": count})
                self.wait_for_members(count)
        self.assert_no_restarts()
        with self.assertRaisesRegex(AssertionError, "ballast (node|machine) remove"):
            self.helm({"replicas": 3}, wait=False)
        with load.during("reduction to 3"):
            for ordinal in (4, 3):
                self.ballast("machine", "remove", f"{RELEASE}-{ordinal}")
                poll_until(lambda: "ballastd.removal_complete" in str(self.pod(ordinal)), 30, "it has exited")
            self.helm({"replicas": 3})
            self.wait_for_members(3)
        self.assert_no_restarts()
        self.assertLess(first, self.pod_ids())
        with load.during("a new volume for the pod that once ran alone"):
            self.delete_claim(0)
            poll_until(lambda: self.evict(0), 60, "pod 0 is evicted")
            self.wait_ready()
            self.wait_for_members(3)

    def test_parallel_uploads_kill_no_pod_of_256_mib(self):
        load = self.install({"replicas": 3, **LITTLE_MEMORY})
        load.store([24 << 20] * 20, parallel=20)
        load.verify_all()
        self.assert_no_restarts()

    def test_one_pod_serves_s3_and_the_console_and_can_be_evicted(self):
        load = self.install({"replicas": 1, "antiAffinity": None})
        self.evict_all(delete_volumes=False)
        load.verify_all()
        console = self.find(f"services/{RELEASE}-console")["spec"]["clusterIP"]
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{console}:9001/") as page:
            self.assertIn(b"<title>Ballast", page.read())
        self.assert_no_restarts()

    def test_a_user_id_that_the_platform_chooses_can_use_several_volumes(self):
        """The patch stands for OpenShift's admission, which adds ids that the image does not know."""
        user = 1000680000
        self.kubectl("label", "namespace", self.namespace, "pod-security.kubernetes.io/enforce=restricted")
        self.helm({"replicas": 1, "userId": "platform", "storage": {"volumes": 2, "metadata": {"size": "1Gi"}}},
                  wait=False)
        self.assertNotRegex(json.dumps(self.get("statefulset", RELEASE)["spec"]), '"(runAsUser|runAsGroup|fsGroup)"')
        self.kubectl("patch", "statefulset", RELEASE, "--patch", json.dumps(
            {"spec": {"template": {"spec": {"securityContext": {"runAsUser": user, "fsGroup": user}}}}}))
        self.kubectl("delete", "pods", "--all", "--wait=false")
        self.wait_ready()
        self.assertEqual(self.execute("id", "-u"), f"{user}\n")
        self.assertEqual(len(self.find("persistentvolumeclaims")["items"]), 3)
        load = ServiceLoad(self.url())
        load.store()
        self.roll()
        load.verify_all()
        self.wait_for_members(1)

    def fill_claim_with_minio(self, claim):
        """Runs MinIO with the user id and the layout of its own chart. Returns the load that knows its objects."""
        self.apply({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": claim},
                    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        variables = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_BROWSER": "off",
                     "HOME": "/dev/shm"}
        pod = self.start_program(
            [conda_tools.find("minio"), "server", "/export"],
            {"securityContext": {"runAsUser": 1000, "runAsGroup": 1000, "fsGroup": 1000},
             "volumes": [{"name": "export", "persistentVolumeClaim": {"claimName": claim}}]},
            {"env": [{"name": name, "value": value} for name, value in variables.items()],
             "volumeMounts": [{"name": "export", "mountPath": "/export"}],
             "readinessProbe": {"httpGet": {"path": "/minio/health/cluster", "port": 9000}, "periodSeconds": 1}})
        poll_until(lambda: has_condition(self.find(pod), "Ready"), 30, "MinIO is ready")
        load = ServiceLoad(f"http://{self.find(pod)['status']['podIP']}:9000")
        with contextlib.closing(s3_client(Service(load.url))) as s3:
            s3.create_bucket(Bucket=BUCKET)
        load.store()
        self.kubectl("delete", pod)
        return load

    @unittest.skipUnless(conda_tools.find("minio"), "needs micromamba, for ./dev test --full to install minio")
    def test_an_existing_claim_of_minio_keeps_its_objects(self):
        load = self.fill_claim_with_minio("minio")
        self.helm({"replicas": 1, "buckets": None, "storage": {"existingClaim": "minio"}, "userId": 1000, "extraEnv": [
            {"name": "MINIO_ROOT_USER", "value": "$(BALLASTD_ACCESS_KEY)"},
            {"name": "MINIO_ROOT_PASSWORD", "value": "$(BALLASTD_SECRET_KEY)"}]})
        load.url = self.url()
        load.verify_all()
        load.store(SIZES_WITH_STRIPES)
        self.roll()
        load.verify_all()
        self.assertEqual(len(self.find("persistentvolumeclaims")["items"]), 1)

    def test_values_recover_a_lost_majority_and_let_a_locked_out_pod_rejoin(self):
        """Pod 0 loses its volume, and pod 1 cannot mount its own until pod 2 has recovered alone."""
        load = self.install()
        self.wait_for_members(3)
        name = self.find(f"persistentvolumeclaims/data-{RELEASE}-1")["spec"]["volumeName"]
        with self.cluster.volume_detached(name):
            self.helm({"recover": "ask"})
            self.delete_claim(0)
            self.delete_pods(0, 1, 2)
            self.helm({"recover": self.wait_for_message(2, r"--recover-once (\w+)")}, wait=False)
            self.delete_pods(2)
            poll_until(lambda: (pod := self.pod(2)) and has_condition(pod, "Ready"), 60, "the survivor is ready")
        self.helm({"rejoin": [int(self.wait_for_message(1, r"--rejoin (\d+)"))]})
        self.ballast("settings", "--min-replicas", "2")
        self.wait_for_members(3)
        load.verify_all()
        with load.during("rolling update with both values still set"):
            self.roll()
            self.wait_for_members(3)


if __name__ == "__main__":
    unittest.main()
