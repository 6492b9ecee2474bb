# SPDX-License-Identifier: Apache-2.0
"""The Helm chart as helm renders it. deployment_test.py and pods_test.py run its pods, without Kubernetes."""

import base64
import http.server
import json
import re
import shutil
import tempfile
import threading
import unittest
from pathlib import Path

import yaml

from cluster_case import TOP
from helm_chart import CHART, VALUES, documented_values, helm, needs_helm, pod_environment, render

PROBES = ("startupProbe", "livenessProbe", "readinessProbe")
REFERENCE = {"name": "app", "key": "password"}
DEFAULTS_OF_1_0 = {
    "image": "", "imagePullPolicy": "IfNotPresent", "imagePullSecrets": [], "replicas": 3, "existingSecret": "",
    "clusterSecret": "", "accessKey": "admin", "secretKey": "", "buckets": [], "provision": {},
    "storage": {"size": "100Gi", "className": ""}, "service": {"type": "ClusterIP", "port": 9000},
    "metrics": {"enabled": True, "port": 9740}, "antiAffinity": "required", "topologyKey": "kubernetes.io/hostname",
    "clusterDomain": "cluster.local", "resources": {"requests": {"cpu": "250m", "memory": "512Mi"}},
    "nodeSelector": {}, "tolerations": [], "extraEnv": [], "extraVolumes": [], "extraVolumeMounts": []}


def pod_template(*flags, **values):
    return render("ballast", *flags, **values)["StatefulSet", "ballast"]["spec"]["template"]


def checksum(*flags, **values):
    return pod_template(*flags, **values)["metadata"].get("annotations", {}).get("checksum/secret")


class KubernetesApi(http.server.BaseHTTPRequestHandler):
    """As much of an API server as `helm template --dry-run=server` needs to look up `secrets` and `objects`."""

    KINDS = {"v1": ["Secret", "Service", "ConfigMap", "Pod", "PersistentVolumeClaim"], "apps/v1": ["StatefulSet"],
             "policy/v1": ["PodDisruptionBudget"]}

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
        for (kind, name), fields in self.server.objects.items():
            root, version = ("apis", "apps/v1") if kind == "StatefulSet" else ("api", "v1")
            documents[f"/{root}/{version}/namespaces/storage/{kind.lower()}s/{name}"] = {
                "apiVersion": version, "kind": kind, **fields}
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

    def test_the_schema_names_each_wrong_value(self):
        done = helm("template", "ballast", replica=1, storage={"size": "100GB", "volume": 2}, userId="auto",
                    service={"type": "Balancer"}, recover="yes", rejoin=["ballast-0"], podLabels={"tier": 1},
                    console={"ingress": {"hosts": ["https://a.example"]}}, resources={"limits": {"memory": "1GiB"}},
                    shutdown={"timeoutSeconds": "30s"}, extraEnv=[{"name": "A", "value": True}],
                    serviceAccountAccess={"rules": [{"namespace": "a", "name": "b", "policies": ["c;*/*=d"]}]})
        for name in ("replica", "storage.size", "volume", "userId", "service.type", "recover", "rejoin.0",
                     "podLabels.tier", "console.ingress.hosts.0", "resources.limits.memory", "extraEnv.0.value",
                     "shutdown.timeoutSeconds", "serviceAccountAccess.rules.0.policies.0"):
            self.assertRegex(done.stderr, rf"\b{name}\b")

    def test_values_that_cannot_work_are_refused(self):
        ingress = {"enabled": True, "hosts": ["s3.example"]}
        for text, values in (("existingClaim needs replicas=1", {"storage": {"existingClaim": "minio"}}),
                             ("ingress.hosts needs", {"ingress": {"enabled": True}}),
                             ("host name of its own", {"ingress": ingress, "console": {"ingress": ingress}}),
                             ("metrics.port", {"metrics": {"port": 9000}}),
                             ("metrics.port", {"metrics": {"port": 7403}, "storage": {"volumes": 2}}),
                             ("buckets", {"buckets": ["abc:foo"]}),
                             ("256Mi, not 255Mi", {"resources": {"limits": {"memory": "255Mi"}}}),
                             ("256Mi, not 512m", {"resources": {"limits": {"memory": "512m"}}}),
                             ("storage.size: 100 is", {"storage": {"size": 100}}),
                             ("storage.subPath", {"storage": {"subPath": "../x"}}),
                             ("console.pod", {"console": {"pod": 3}}),
                             ("podLabels", {"podLabels": {"app.kubernetes.io/name": "s3"}}),
                             ("data2 is taken", {"storage": {"volumes": 2}, "extraVolumes": [{"name": "data2"}]})):
            self.assertIn(text, helm("template", "ballast", **values).stderr)

    def test_an_upgrade_from_1_0_changes_no_immutable_field(self):
        immutable = {name: value for name, value in self.stateful_set.items()
                     if name not in ("replicas", "template", "minReadySeconds", "updateStrategy")}
        self.assertEqual(immutable, {
            "serviceName": "ballast-nodes", "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": {"app.kubernetes.io/name": "ballast", "app.kubernetes.io/instance": "ballast"}},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {
                "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "100Gi"}}}}]})
        self.assertEqual(self.container["args"], ["ballastd", "/data/disk"])

    def test_reused_values_of_1_0_get_the_new_defaults(self):
        chart = shutil.copytree(CHART, Path(self.enterContext(tempfile.TemporaryDirectory()), "ballast"))
        (chart / "values.yaml").write_text(yaml.safe_dump(DEFAULTS_OF_1_0))  # as --reuse-values does
        self.assertEqual(render(chart=chart), self.objects)
        (chart / "templates/all.yaml").write_text('{{ include "ballast.completeValues" . }}kind: Values\n'
                                                  "metadata: {name: all}\nvalues: {{ toJson .Values }}")
        defaults = yaml.safe_load((CHART / "values.yaml").read_text())
        self.assertEqual(render(chart=chart, userId=0)["Values", "all"]["values"], {**defaults, **VALUES, "userId": 0})
        self.assertIn("ignoredBefore", helm("template", "ballast", chart=chart, ignoredBefore=1).stderr)

    def test_scaling_and_recovery_change_the_next_start_and_restart_no_pod(self):
        self.assertEqual(pod_environment(self.objects, "ballast-0")["BALLASTD_BOOTSTRAP_ALONE"], "false")
        for replicas, peers, alone in ((1, 3, "true"), (5, 5, "false")):
            objects = render(replicas=replicas, recover="ask", rejoin=[2, 10_000_001])
            self.assertEqual(objects["StatefulSet", "ballast"]["spec"], {**self.stateful_set, "replicas": replicas})
            variables = pod_environment(objects, "ballast-0")
            self.assertEqual(len(variables["BALLASTD_PEERS"].split(",")), peers)
            self.assertEqual([variables[f"BALLASTD_{name}"] for name in ("BOOTSTRAP_ALONE", "RECOVER_ONCE", "REJOIN")],
                             [alone, "ask", "2,10000001"])

    def test_one_pod_creates_no_store_beside_the_volumes_of_others(self):
        server = self.start_api()
        for phase, alone in (("Pending", "true"), ("Bound", "false")):
            server.objects = {("PersistentVolumeClaim", "data-ballast-2"): {"status": {"phase": phase}}}
            objects = render("ballast", *server.flags, replicas=1)
            self.assertEqual(pod_environment(objects, "ballast-0")["BALLASTD_BOOTSTRAP_ALONE"], alone)

    def test_a_value_forbids_one_pod_to_create_a_store(self):
        objects = render(replicas=1, bootstrapAlone=False)
        self.assertEqual(pod_environment(objects, "ballast-0")["BALLASTD_BOOTSTRAP_ALONE"], "false")

    def test_shrinking_is_refused_until_the_nodes_are_removed(self):
        server = self.start_api()
        container = {"name": "ballastd", "started": False, "lastState": {"terminated": {"exitCode": 2}}}
        server.objects = {("StatefulSet", "ballast"): {"spec": {"replicas": 5}},
                          ("PersistentVolumeClaim", "data-ballast-4"): {"status": {"phase": "Bound"}},
                          ("Pod", "ballast-4"): {"status": {"containerStatuses": [container]}}}
        refusal = helm("template", "ballast", "--is-upgrade", *server.flags).stderr
        self.assertIn("ballast machine remove ballast-4", refusal)
        container["lastState"]["terminated"]["message"] = "W ballastd.removal_complete\nballastd: locked out"
        self.assertEqual(render("ballast", "--is-upgrade", *server.flags), self.objects)

    def test_quantities_may_have_any_notation(self):
        for size in ("256Mi", "0.25Gi", "1G", 1 << 28):
            template = pod_template(resources={"limits": {"memory": size}}, storage={"size": size},
                                    buckets=["abc:public", "def"])
            self.assertEqual(template["spec"]["containers"][0]["resources"]["limits"], {"memory": size})

    def test_an_upgrade_cannot_move_the_pods_away_from_their_data(self):
        server = self.start_api()
        storage = {"existingClaim": "minio", "subPath": "export"}
        server.objects = render(replicas=1, storage=storage)
        upgrade = ("ballast", "--is-upgrade", *server.flags)
        self.assertEqual(render(*upgrade, replicas=1, storage=storage), server.objects)
        for key, value in (("existingClaim", "other"), ("subPath", "")):
            self.assertIn(f'storage.{key} must remain "{storage[key]}"',
                          helm("template", *upgrade, replicas=1, storage={**storage, key: value}).stderr)

    def test_no_update_begins_above_a_pod_that_is_down(self):
        server = self.start_api()
        ready = {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
        unready = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}
        stopping = {**ready, "metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}

        def refusal(*pods, **values):
            server.objects = {("StatefulSet", "ballast"): self.objects["StatefulSet", "ballast"],
                              **{("Pod", f"ballast-{number}"): pod for number, pod in enumerate(pods) if pod}}
            return helm("template", "ballast", "--is-upgrade", *server.flags, **values).stderr

        for down in (unready, stopping, None):
            self.assertIn("stop ballast-2 while ballast-1 is not ready", refusal(ready, down, ready, image="new"))
        self.assertEqual(refusal(ready, ready, unready, image="corrected"), "")
        self.assertEqual(refusal(unready, ready, ready, image="new", updateStrategy="OnDelete"), "")
        self.assertEqual(refusal(unready, ready, ready, recover="ask", rejoin=[1], replicas=5), "")

    def test_a_stopping_pod_leaves_the_service_and_has_time_for_its_transfers(self):
        longer = render(shutdown={"delaySeconds": 4, "timeoutSeconds": 600})
        for objects, delay, timeout in ((self.objects, 8, 25), (longer, 4, 600)):
            variables = pod_environment(objects, "ballast-0")
            self.assertEqual((variables["BALLASTD_SHUTDOWN_DELAY"], variables["BALLASTD_SHUTDOWN_TIMEOUT"]),
                             (f"{delay}s", f"{timeout}s"))
            pod = objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]
            self.assertGreaterEqual(pod["terminationGracePeriodSeconds"], delay + timeout + 10)
            live, ready = (pod["containers"][0][probe] for probe in PROBES[1:])
            self.assertLessEqual(ready["periodSeconds"] * ready["failureThreshold"] + 2, delay)
            self.assertGreater(live["periodSeconds"] * (live["failureThreshold"] - 1), timeout)

    def test_every_volume_has_a_claim_and_a_mount(self):
        storage = {"existingClaim": "minio", "subPath": "export", "volumes": 2, "size": "1Ti", "className": "hdd",
                   "metadata": {"size": "20Gi", "className": "ssd"}}
        spec = render(replicas=1, storage=storage)["StatefulSet", "ballast"]["spec"]
        self.assertEqual([(claim["metadata"]["name"], claim["spec"]["storageClassName"],
                           claim["spec"]["resources"]["requests"]["storage"])
                          for claim in spec["volumeClaimTemplates"]],
                         [("data2", "hdd", "1Ti"), ("metadata", "ssd", "20Gi")])
        pod = spec["template"]["spec"]
        self.assertIn({"name": "data", "persistentVolumeClaim": {"claimName": "minio"}}, pod["volumes"])
        [container] = pod["containers"]
        self.assertEqual(container["args"], ["ballastd", "/data/disk", "/data2/disk", "--metadata", "/metadata/disk"])
        self.assertEqual([(mount["mountPath"], mount.get("subPath")) for mount in container["volumeMounts"][:3]],
                         [("/data", "export"), ("/data2", "export"), ("/metadata", None)])

    def test_the_platform_can_choose_the_user_and_the_pods_can_be_adapted(self):
        template = pod_template(userId="platform", podSecurityContext={"supplementalGroups": [7]},
                                containerSecurityContext={"readOnlyRootFilesystem": False},
                                podLabels={"team": "data"}, podAnnotations={"prometheus.io/scrape": "false"})
        self.assertEqual(set(template["spec"]["securityContext"]),
                         {"runAsNonRoot", "fsGroupChangePolicy", "seccompProfile", "supplementalGroups"})
        self.assertEqual(template["spec"]["containers"][0]["securityContext"],
                         {**self.container["securityContext"], "readOnlyRootFilesystem": False})
        self.assertEqual(template["metadata"]["labels"]["team"], "data")
        self.assertEqual(template["metadata"]["annotations"]["prometheus.io/scrape"], "false")

    def test_each_ingress_leads_to_its_port_and_the_console_to_one_pod(self):
        objects = render(**documented_values("ingress"))
        for name, host, port in (("ballast", "s3.example.org", "s3"),
                                 ("ballast-console", "console.example.org", "console")):
            [rule] = objects["Ingress", name]["spec"]["rules"]
            self.assertEqual((rule["host"], rule["http"]["paths"][0]["backend"]["service"]),
                             (host, {"name": name, "port": {"name": port}}))
            [published] = objects["Service", name]["spec"]["ports"]
            self.assertEqual((published["name"], published["targetPort"]), (port, port))
        self.assertEqual(objects["Service", "ballast-console"]["spec"]["selector"],
                         {**self.stateful_set["selector"]["matchLabels"],
                          "statefulset.kubernetes.io/pod-name": "ballast-0"})
        self.assertEqual(pod_environment(objects, "ballast-0")["BALLASTD_PUBLIC_URL"], "https://s3.example.org")
        self.assertNotIn("Ingress", [kind for kind, _ in self.objects])

    def test_pods_get_a_token_only_to_admit_service_accounts(self):
        self.assertFalse(self.pod["automountServiceAccountToken"])
        objects = render(serviceAccountAccess={"rules": [{"namespace": "shop", "name": "web", "policies": ["a", "b"]},
                                                         {"namespace": "ci-*", "name": "*", "policies": ["c"]}]})
        self.assertTrue(objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]["automountServiceAccountToken"])
        variables = pod_environment(objects, "ballast-0")
        self.assertEqual((variables["BALLASTD_SERVICE_ACCOUNTS"], variables["BALLASTD_SERVICE_ACCOUNT_AUDIENCE"]),
                         ("shop/web=a,b;ci-*/*=c", "ballast"))

    def test_pods_can_log_in_to_vault_with_a_service_account_of_their_own(self):
        self.assertNotIn("serviceAccountName", self.pod)
        for account, name in (({"create": True}, "ballast"), ({"name": "existing"}, "existing")):
            objects = render(serviceAccount={**account, "mountToken": True})
            pod = objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]
            self.assertEqual((pod["serviceAccountName"], pod["automountServiceAccountToken"]), (name, True))
            self.assertEqual(("ServiceAccount", name) in objects, "create" in account)

    def test_new_rules_replace_the_pods_and_an_outdated_pod_restores_no_old_ones(self):
        old, new = (render(serviceAccountAccess={"rules": [{"namespace": "a", "name": name, "policies": ["p"]}]})
                    for name in ("old", "new"))
        pods = ("StatefulSet", "ballast")
        self.assertNotEqual(old[pods]["spec"]["template"], new[pods]["spec"]["template"])
        for before, after, rules in ((old, new, "a/new=p"), (old, self.objects, ""), (self.objects, new, None)):
            variables = pod_environment({**after, pods: before[pods]}, "ballast-0")
            self.assertEqual(variables.get("BALLASTD_SERVICE_ACCOUNTS"), rules)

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
        for probe, route in zip(PROBES, ("live", "live", "ready?gate=true")):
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
        server.secrets, server.objects = {}, {}
        server.flags = ("--dry-run=server", f"--kube-apiserver=http://127.0.0.1:{server.server_port}")
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def test_a_change_of_what_is_provisioned_replaces_the_pods(self):
        server = self.start_api()

        def checksum_with(password, bucket="logs", other="unrelated"):
            server.secrets = {"app": {"password": password, "other": other}}
            provision = {"buckets": [bucket], "users": [{"name": "app", "secretKeyRef": REFERENCE}]}
            template = pod_template(*server.flags, provision=provision)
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
            return checksum(*server.flags, existingSecret="mine", clusterSecret="", secretKey="")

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
