# SPDX-License-Identifier: Apache-2.0
"""The Helm chart as helm renders it. deployment_test.py runs its pods, without Kubernetes."""

import base64
import http.server
import json
import re
import threading
import unittest

from cluster_case import TOP
from helm_chart import VALUES, documented_values, helm, needs_helm, pod_environment, render

PROBES = ("startupProbe", "livenessProbe", "readinessProbe")
REFERENCE = {"name": "app", "key": "password"}


def pod_template(*flags, **values):
    return render("ballast", *flags, **values)["StatefulSet", "ballast"]["spec"]["template"]


def checksum(*flags, **values):
    return pod_template(*flags, **values)["metadata"].get("annotations", {}).get("checksum/secret")


class KubernetesApi(http.server.BaseHTTPRequestHandler):
    """As much of an API server as `helm template --dry-run=server` needs to look up the server's `secrets`."""

    KINDS = {"v1": ["Secret", "Service"], "apps/v1": ["StatefulSet"], "policy/v1": ["PodDisruptionBudget"]}

    def do_GET(self):
        documents = {"/version": {"major": "1", "minor": "30", "gitVersion": "v1.30.0"}, "/api": {"versions": ["v1"]},
                     "/apis": {"groups": [{"name": name, "versions": [{"groupVersion": f"{name}/v1", "version": "v1"}]}
                                          for name in ("apps", "policy")]}}
        for version, kinds in self.KINDS.items():
            documents[f"/apis/{version}" if "/" in version else "/api/v1"] = {"groupVersion": version, "resources": [
                {"name": f"{kind.lower()}s", "kind": kind, "namespaced": True, "verbs": ["get"]} for kind in kinds]}
        for name, data in self.server.secrets.items():
            documents[f"/api/v1/namespaces/storage/secrets/{name}"] = {
                "apiVersion": "v1", "kind": "Secret",
                "data": {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}}
        path = self.path.partition("?")[0]
        self.send_response(200 if path in (*documents, "/openapi/v2") else 404)  # the latter is an empty protobuf
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(documents[path]).encode() if path in documents else b"")

    def log_message(self, *_):
        pass


@needs_helm
class HelmTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.objects = render()
        cls.stateful_set = cls.objects["StatefulSet", "ballast"]["spec"]
        cls.pod = cls.stateful_set["template"]["spec"]
        [cls.container] = cls.pod["containers"]

    def test_lint_finds_nothing(self):
        for values in ({}, documented_values(), {"existingSecret": "mine", "metrics": {"enabled": False}},
                       {"provision": {"users": [{"name": "app", "secretKeyRef": REFERENCE}]}}):
            done = helm("lint", "--strict", **values)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_missing_or_unsafe_values_are_refused(self):
        for name, value in (("image", ""), ("clusterSecret", ""), ("clusterSecret", "short"), ("secretKey", ""),
                            ("secretKey", "short"), ("replicas", 2), ("antiAffinity", "none"),
                            ("extraVolumes", [{"name": "tmp"}]), ("extraVolumeMounts", [{"name": "tls"}]),
                            ("provision", {"user": []}), ("provision", {"users": [{"name": "a", "secret": 12345678}]}),
                            ("provision", {"keys": [{"id": "a", "secretKeyRef": {"name": "app"}}]})):
            done = helm("template", "ballast", **{name: value})
            self.assertNotEqual(done.returncode, 0, name)
            self.assertIn(name, done.stderr)

    def test_pods_find_each_other_before_they_are_ready(self):
        self.assertEqual(self.stateful_set["podManagementPolicy"], "Parallel")
        headless = self.objects["Service", self.stateful_set["serviceName"]]["spec"]
        self.assertEqual((headless["clusterIP"], headless["publishNotReadyAddresses"]), ("None", True))
        environments = [pod_environment(self.objects, f"ballast-{number}") for number in range(3)]
        addresses = [f"ballast-{number}.ballast-nodes.storage.svc.cluster.local:7400" for number in range(3)]
        self.assertEqual([environment["BALLASTD_CLUSTER_ADDRESS"] for environment in environments], addresses)
        self.assertEqual(environments[0]["BALLASTD_PEERS"], ",".join(addresses))

    def test_scaling_does_not_restart_pods(self):
        larger = render(replicas=5)["StatefulSet", "ballast"]["spec"]
        self.assertEqual((larger["replicas"], larger["template"]), (5, self.stateful_set["template"]))

    def test_every_selector_matches_the_pods(self):
        [term] = self.pod["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual(term["topologyKey"], "kubernetes.io/hostname")
        budget = self.objects["PodDisruptionBudget", "ballast"]["spec"]
        self.assertEqual(budget["maxUnavailable"], 1)
        selector = self.stateful_set["selector"]["matchLabels"]
        self.assertLessEqual(selector.items(), self.stateful_set["template"]["metadata"]["labels"].items())
        self.assertEqual([term["labelSelector"]["matchLabels"], budget["selector"]["matchLabels"],
                          self.objects["Service", "ballast"]["spec"]["selector"],
                          self.objects["Service", "ballast-nodes"]["spec"]["selector"]], [selector] * 4)

    def test_the_service_and_the_probes_use_the_s3_port(self):
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        [published] = self.objects["Service", "ballast"]["spec"]["ports"]
        self.assertEqual(ports[published["targetPort"]], 9000)
        for probe, route in zip(PROBES, ("live", "live", "ready")):
            self.assertEqual(self.container[probe]["httpGet"],
                             {"path": f"/minio/health/{route}", "port": "s3", "scheme": "HTTP"})

    def test_prometheus_is_told_the_metrics_port_unless_metrics_are_disabled(self):
        self.assertEqual(pod_environment(self.objects, "ballast-0")["BALLASTD_METRICS_ADDRESS"], ":9740")
        self.assertEqual(self.stateful_set["template"]["metadata"]["annotations"]["prometheus.io/port"], "9740")
        self.assertIn({"name": "metrics", "containerPort": 9740}, self.container["ports"])
        self.assertNotIn("9740", str(render(metrics={"enabled": False})))

    def test_pods_run_as_the_user_of_the_image_and_keep_their_data_on_the_volume(self):
        user = int(re.search(r"--uid (\d+)", (TOP / "Dockerfile").read_text())[1])
        context = self.pod["securityContext"]
        self.assertEqual((context["runAsNonRoot"], context["runAsUser"], context["fsGroup"]), (True, user, user))
        self.assertEqual(self.container["securityContext"]["capabilities"], {"drop": ["ALL"]})
        [mount, _], [claim] = self.container["volumeMounts"], self.stateful_set["volumeClaimTemplates"]
        self.assertEqual(mount["name"], claim["metadata"]["name"])
        self.assertTrue(self.container["args"][-1].startswith(mount["mountPath"] + "/"))

    def test_the_temporary_directory_is_writable_and_on_disk(self):
        self.assertNotIn("TMPDIR", pod_environment(self.objects, "ballast-0"))
        self.assertIn({"name": "tmp", "mountPath": "/var/tmp"}, self.container["volumeMounts"])
        self.assertEqual(self.pod["volumes"], [{"name": "tmp", "emptyDir": {}}])

    def test_a_change_of_any_key_replaces_the_pods(self):
        sums = [checksum(), *(checksum(**{name: VALUES[name] + "2"})
                              for name in ("clusterSecret", "accessKey", "secretKey"))]
        self.assertEqual(len(set(sums)), 4)
        self.assertEqual(checksum(metrics={"enabled": False}), sums[0])

    def start_api(self):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), KubernetesApi)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def test_a_change_of_what_is_provisioned_replaces_the_pods(self):
        server = self.start_api()

        def checksum_with(password, bucket="logs", other="unrelated"):
            server.secrets = {"app": {"password": password, "other": other}}
            provision = {"buckets": [bucket], "users": [{"name": "app", "secretKeyRef": REFERENCE}]}
            template = pod_template("--dry-run=server", f"--kube-apiserver=http://127.0.0.1:{server.server_port}",
                                    provision=provision)
            return template["metadata"]["annotations"]["checksum/provision"]

        first = checksum_with("first-secret")
        self.assertEqual(checksum_with("first-secret", other="changed"), first)
        self.assertEqual(len({first, checksum_with("second-secret"), checksum_with("first-secret", "more")}), 3)

    def test_provisioned_secrets_are_only_in_a_secret(self):
        self.assertNotIn("provision", str(self.objects))
        objects = render(provision={"users": [{"name": "app", "secret": "inline-secret"}]})
        self.assertEqual([name for name, item in objects.items() if "inline-secret" in str(item)],
                         [("Secret", "ballast-provision")])

    def test_an_existing_secret_has_a_checksum_if_helm_can_read_it(self):
        self.assertIsNone(checksum(existingSecret="mine"))
        server = self.start_api()

        def checksum_with(**secrets):
            server.secrets = secrets
            return checksum("--dry-run=server", f"--kube-apiserver=http://127.0.0.1:{server.server_port}",
                            existingSecret="mine", clusterSecret="", secretKey="")

        keys = self.objects["Secret", "ballast"]["stringData"]
        self.assertIsNone(checksum_with(other=keys))
        self.assertEqual(checksum_with(mine={**keys, "unrelated": "key"}), checksum())
        self.assertNotIn(checksum_with(mine={**keys, "secret-key": "another-secret"}), (None, checksum()))

    def test_extra_volumes_are_mounted_and_a_certificate_switches_the_probes_to_https(self):
        values = documented_values()
        pod = pod_template(**values)["spec"]
        [container] = pod["containers"]
        self.assertEqual(pod["volumes"], self.pod["volumes"] + values["extraVolumes"])
        self.assertEqual(container["volumeMounts"], self.container["volumeMounts"] + values["extraVolumeMounts"])
        self.assertEqual([container[probe]["httpGet"]["scheme"] for probe in PROBES], ["HTTPS"] * 3)
        [plain] = pod_template(extraEnv=[{"name": "BALLASTD_TLS_CERTIFICATE", "value": ""}])["spec"]["containers"]
        self.assertEqual(plain["readinessProbe"], self.container["readinessProbe"])

    def test_secrets_are_only_in_the_secret(self):
        for secret in ("cluster-secret", "secret-key"):
            value = self.objects["Secret", "ballast"]["stringData"][secret]
            self.assertEqual([kind for (kind, _), item in self.objects.items() if value in str(item)], ["Secret"])

    def test_optional_values_take_effect(self):
        objects = render("s3", existingSecret="mine", clusterSecret="", secretKey="", antiAffinity="preferred",
                         storage={"className": "fast"}, extraEnv=[{"name": "BALLASTD_REGION", "value": "moon"}])
        self.assertNotIn("Secret", [kind for kind, _ in objects])
        stateful_set = objects["StatefulSet", "s3-ballast"]["spec"]
        self.assertEqual(stateful_set["volumeClaimTemplates"][0]["spec"]["storageClassName"], "fast")
        pod = stateful_set["template"]["spec"]
        [preference] = pod["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual(preference["podAffinityTerm"]["labelSelector"], stateful_set["selector"])
        variables = {variable["name"]: variable for variable in pod["containers"][0]["env"]}
        self.assertEqual(variables["BALLASTD_REGION"]["value"], "moon")
        self.assertEqual(variables["BALLASTD_CLUSTER_SECRET"]["valueFrom"]["secretKeyRef"]["name"], "mine")


if __name__ == "__main__":
    unittest.main(verbosity=2)
