# SPDX-License-Identifier: Apache-2.0
"""Tests of the Helm chart on Kubernetes. A class starts its own, unless BALLAST_KUBERNETES names a running one."""

import json
import os
import re
import sys
import tempfile
import unittest
from pathlib import Path

import images
import single_node
from cluster_case import BINARIES, TOP, poll_until
from conda_tools import OFFLINE
from pod_logs import PodLogs
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, s3_client
from service_load import Service, ServiceLoad
from single_node import HELM, SANDBOX_IMAGE, has_condition

CHART = TOP / "packaging/helm/ballast"
RELEASE = "ballast"
FREE_VOLUMES = 10


def merged(values, changes):
    """None removes a value."""
    result = {**values, **changes}
    for name, change in changes.items():
        if change is None:
            del result[name]
        elif isinstance(change, dict):
            result[name] = merged(values.get(name, {}), change)
    return result


class KubernetesCase(unittest.TestCase):
    """Each case has a namespace of its own, and runs in the node's network. Pods of the release go by their ordinal."""

    TIMEOUT_SECONDS = 3600

    @classmethod
    def setUpClass(cls):
        if reason := single_node.unavailable():
            raise unittest.SkipTest(reason)
        if running := os.environ.get("BALLAST_KUBERNETES"):
            cls.cluster = cls.enterClassContext(single_node.attached(running))
        else:
            directory = Path("/var/tmp", f"ballast-kubernetes-{os.urandom(4).hex()}")
            cls.cluster = cls.enterClassContext(single_node.started(directory))
        images.load_sandbox(cls.cluster)
        cls.image = images.load_ballast(cls.cluster, BINARIES)

    def setUp(self):
        self.namespace = f"test-{os.urandom(3).hex()}"
        self.api = f"/api/v1/namespaces/{self.namespace}"
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory(dir=self.cluster.directory)))
        self.values = {"image": self.image, "clusterSecret": "secret-of-the-cluster", "accessKey": ACCESS_KEY,
                       "secretKey": SECRET_KEY, "buckets": [BUCKET], "antiAffinity": "preferred",
                       "resources": {"requests": {"cpu": "100m"}}}
        self.cluster.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.addCleanup(self.cluster.call, "DELETE", self.api)
        self.logs = PodLogs(self.cluster, self.namespace, TOP / "build/reports/kubernetes" / self._testMethodName)
        self.addCleanup(self.logs.close)
        self.addCleanup(lambda: self.logs.add("state", self.kubectl("get", "pods,pvc,pdb,events", "-o", "wide")))
        print(f"namespace {self.namespace}, logs in {self.logs.directory}", flush=True)
        self.cluster.provide_volumes(FREE_VOLUMES)
        poll_until(lambda: self.find("serviceaccounts/default"), 10, "the namespace accepts pods")

    def kubectl(self, *arguments, input=None):
        return self.cluster.run("kubectl", "--namespace", self.namespace, *arguments, input=input)

    def get(self, kind, name):
        return json.loads(self.kubectl("get", kind, name, "--output", "json"))

    def apply(self, *manifests):
        self.kubectl("apply", "--filename", "-", input="\n".join(map(json.dumps, manifests)))

    def find(self, path):
        """An object of the core API, such as pods/NAME, or None."""
        status, text = self.cluster.request("GET", f"{self.api}/{path}")
        self.assertIn(status, (200, 404), text)
        return json.loads(text) if status == 200 else None

    def pod(self, ordinal):
        return self.find(f"pods/{RELEASE}-{ordinal}")

    def pods(self):
        return self.find("pods?labelSelector=statefulset.kubernetes.io/pod-name")["items"]

    def delete_pods(self, *ordinals):
        """Returns when they have ended. kubectl can wait forever for a pod that is created again under its name."""
        def ids():
            return {pod["metadata"]["uid"] for pod in map(self.pod, ordinals) if pod}
        before = ids()
        self.kubectl("delete", "--wait=false", "--ignore-not-found",
                     *(f"pod/{RELEASE}-{ordinal}" for ordinal in ordinals))
        poll_until(lambda: not before & ids(), 60, f"pods {ordinals} end")

    def helm(self, values=None, wait=True, chart=CHART):
        """Installs or upgrades the release, with these changes to the earlier values."""
        self.values = merged(self.values, values or {})
        self.cluster.run(HELM, "upgrade", "--install", "--namespace", self.namespace, RELEASE, chart, "--values", "-",
                         input=json.dumps(self.values))
        if wait:
            self.wait_ready()

    def wait_ready(self):
        """Waits until exactly the wanted pods exist, and all are up to date and ready."""
        def settled():
            owner = self.cluster.call("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{RELEASE}")
            pods = self.pods()
            return (owner["status"].get("observedGeneration") == owner["metadata"]["generation"]
                    and len(pods) == owner["spec"]["replicas"]
                    and all(has_condition(pod, "Ready") and "deletionTimestamp" not in pod["metadata"]
                            and pod["metadata"]["labels"]["controller-revision-hash"]
                            == owner["status"]["updateRevision"] for pod in pods))
        poll_until(settled, 90, "all pods are up to date and ready")

        def routed():
            rules = self.cluster.run("nft", "list", "ruleset")
            return all(f"/{RELEASE}/tcp/s3__{pod['status']['podIP']}/" in rules for pod in self.pods())
        poll_until(routed, 10, "the Service uses all pods")

    def url(self):
        return f"http://{self.find(f'services/{RELEASE}')['spec']['clusterIP']}:9000"

    def s3(self):
        client = s3_client(Service(self.url()))
        self.addCleanup(client.close)
        return client

    def install(self, values=None):
        """Installs the release and stores some objects. Returns the load that knows them."""
        self.helm(values)
        load = ServiceLoad(self.url())
        load.store()
        return load

    def execute(self, *command, pod=0):
        return self.kubectl("exec", f"{RELEASE}-{pod}", "--container", "ballastd", "--", *command)

    def ballast(self, *arguments, pod=0):
        return self.execute("ballast", "--timeout", "10m", *arguments, pod=pod)

    def evict(self, ordinal, dry_run=False):
        """Returns whether the disruption budget allows it."""
        name = f"{RELEASE}-{ordinal}"
        status, text = self.cluster.request("POST", f"{self.api}/pods/{name}/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name},
            "deleteOptions": {"dryRun": ["All"] if dry_run else []}})
        self.assertIn(status, (201, 429), text)
        return status == 201

    def delete_claim(self, ordinal):
        """Takes effect when its pod has ended. Returns the name of its volume."""
        claim = self.cluster.call("DELETE", f"{self.api}/persistentvolumeclaims/data-{RELEASE}-{ordinal}")
        return claim["spec"]["volumeName"]

    def assert_no_restarts(self):
        for pod in self.pods():
            for container in pod["status"]["containerStatuses"]:
                self.assertEqual(container["restartCount"], 0, f"{pod['metadata']['name']}: {container['lastState']}")
        peaks = [int(re.search(r"VmHWM:\s*(\d+)", self.execute("cat", "/proc/1/status", pod=ordinal))[1]) >> 10
                 for ordinal in range(len(self.pods()))]
        print(f"no restarts; peak resident memory of the pods in MiB: {peaks}", flush=True)

    def start_program(self, command, spec=None, container=None):
        """Starts a program of this machine in a pod, with these additions to the pod. Returns pods/NAME."""
        spec, container = dict(spec or {}), dict(container or {})
        for index, path in enumerate({"/usr", str(Path(command[0]).parents[1])}):
            spec["volumes"] = [*spec.get("volumes", []), {"name": f"host{index}", "hostPath": {"path": path}}]
            container["volumeMounts"] = [*container.get("volumeMounts", []),
                                         {"name": f"host{index}", "mountPath": path, "readOnly": True}]
        container["env"] = [*({"name": name, "value": value} for name, value in OFFLINE.items()),
                            *container.get("env", [])]
        container.setdefault("resources", {"requests": {"cpu": "100m"}})  # without one, other pods would starve it
        pod = self.cluster.call("POST", f"{self.api}/pods", {"metadata": {"generateName": "program-"}, "spec": {
            "restartPolicy": "Never", **spec,
            "containers": [{"name": "program", "image": SANDBOX_IMAGE, "command": command, **container}]}})
        return f"pods/{pod['metadata']['name']}"

    def run_python(self, code, spec=None, container=None, python=sys.executable):
        """Returns the output of a pod, which must succeed."""
        pod = self.start_program([python, "-c", code], spec, container)
        poll_until(lambda: self.find(pod)["status"]["phase"] in ("Succeeded", "Failed"), 30, f"{pod} ends")
        output = self.cluster.request("GET", f"{self.api}/{pod}/log")[1]
        self.assertEqual(self.find(pod)["status"]["phase"], "Succeeded", output)
        return output
