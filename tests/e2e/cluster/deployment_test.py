# SPDX-License-Identifier: Apache-2.0
"""The compose file, the Helm chart and the Debian service form clusters. Their commands and environments run on
machines in namespaces, without a container engine, Kubernetes or systemd. The first two also cover --peers."""

import contextlib
import http.client
import os
import re
import shutil
import ssl
import unittest
from pathlib import Path

import boto3
import yaml
from botocore.config import Config
from botocore.exceptions import ClientError

import machines_case
from cluster_case import TOP, full_only
from helm_chart import documented_values, needs_helm, pod_environment, render
from hosts import run
from machines import TIMEOUT_SECONDS, health, publish
from machines_case import NOBODY, MachinesCase, can_change_user, contents, wipe
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, s3_client

ENTRY_POINT = TOP / "docker/entrypoint.sh"


class ComposeTest(MachinesCase):
    SERVICES = yaml.safe_load((TOP / "docker-compose.cluster.yml").read_text())["services"]
    DOT_ENV = {"BALLAST_CLUSTER_SECRET": "the secret of this cluster", "BALLAST_S3_KEY": ACCESS_KEY,
               "BALLAST_S3_SECRET": SECRET_KEY}
    running = {}

    def up(self, machine, **overrides):
        """As in Docker, a service's name resolves only after its container has started."""
        self.running[machine.name] = machine.host
        publish(self.running)
        variables = {"MINIO_KMS_SECRET_KEY": "", **self.DOT_ENV, **overrides}
        environment = {name: re.sub(r"\$\{(\w+)[^}]*\}", lambda match: variables[match[1]], value)
                       for name, value in self.SERVICES[machine.name]["environment"].items()}
        machine.spawn("ballastd", ENTRY_POINT, "ballastd", env={**environment, "BALLAST_DATA": str(machine.disks[0])})

    def wait_healthy(self, *machines):
        for machine in machines:
            machine.wait_serving()
            url = self.SERVICES[machine.name]["healthcheck"]["test"][-1]
            route = url.removeprefix("http://localhost:9000/minio/health/")
            self.wait_for(f"{machine} is healthy", lambda: health(machine, route) == 200)

    def test_1_secrets_have_no_default_and_each_node_has_its_own_volume_and_port(self):
        for name, service in self.SERVICES.items():
            self.assertEqual((service["hostname"], service["volumes"]), (name, [f"{name}:/data", "/var/tmp"]))
            for variable in ("BALLASTD_CLUSTER_SECRET", "BALLASTD_SECRET_KEY"):
                self.assertRegex(service["environment"][variable], r"^\$\{\w+:\?[^}]*\}$")
        self.assertEqual(len({service["ports"][0] for service in self.SERVICES.values()}), 3)

    def test_2_the_cluster_forms_when_the_first_peer_starts_last(self):
        nodes = [self.machine(name) for name in self.SERVICES]
        for node in reversed(nodes[1:]):
            self.up(node)
            self.wait_for(f"{node} says that it waits", node.log)
        self.assertEqual([health(node) for node in nodes], [0] * 3)
        self.up(nodes[0])
        self.wait_healthy(*nodes)
        s3_client(nodes[2]).create_bucket(Bucket=BUCKET)
        self.load.add(*nodes)
        self.wait_for_voters(nodes)
        self.load.advance()
        self.wait_for_redundancy(nodes[1])

    def test_3_the_wiped_first_peer_founds_no_new_cluster_and_rejoins_only_with_the_secret(self):
        nodes = self.named(self.SERVICES)
        first = nodes[0]
        cluster_id, old_id = first.status()["cluster_id"], first.nodes()[first.name]["id"]
        self.kill(first)
        wipe(first)
        self.up(first, BALLAST_CLUSTER_SECRET="the secret of another cluster")
        self.assertEqual(first.wait_exit(), 1)
        self.assertIn("secret", first.log().splitlines()[-1])
        self.assertEqual(contents(first.disks[0]), {})
        self.assertEqual(nodes[1].nodes()[first.name]["id"], old_id)

        self.up(first)
        self.wait_healthy(first)
        self.load.add(first)
        self.assertEqual(first.status()["cluster_id"], cluster_id)
        self.assertNotEqual(self.wait_for_voters(nodes)[first.name]["id"], old_id)
        self.wait_for_redundancy(first)
        self.load.verify(first)

    @full_only
    def test_4_all_containers_restart(self):
        nodes = self.named(self.SERVICES)
        self.load.finish()
        for node in nodes:
            node.stop()
        for node in nodes[1:]:
            self.up(node)
        self.wait_healthy(*nodes[1:])
        self.up(nodes[0])
        self.wait_healthy(nodes[0])
        self.load.verify(nodes[0])


@full_only
@needs_helm
class HelmPodsTest(MachinesCase):
    pods = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.objects = render(shutdown={"delaySeconds": 0})

    def schedule(self, number):
        """Starts a pod. If it ran before, it keeps its name and its volume and gets a new IP address."""
        name = f"ballast-{number}"
        pod = self.machine(name)
        if name in self.pods:
            pod.disks = self.pods[name].disks
        self.pods[name] = pod
        spec = self.objects["StatefulSet", "ballast"]["spec"]
        [container] = spec["template"]["spec"]["containers"]
        pod.spawn("ballastd", ENTRY_POINT, *(word.replace("/data", str(pod.disks[0])) for word in container["args"]),
                  env=pod_environment(self.objects, name))
        # DNS learns of a pod after it has started.
        self.load.advance(3)
        publish({f"{name}.{spec['serviceName']}.storage.svc.cluster.local": pod.host
                 for name, pod in self.pods.items()})
        return pod

    def wait_ready(self, *pods):
        for pod in pods:
            pod.wait_serving()
            self.wait_for(f"{pod} is ready", lambda: health(pod, "live") == health(pod, "ready") == 200)
            self.load.add(pod)
        self.wait_for_voters(list(self.pods.values()))

    def test_1_three_pods_form_a_cluster_and_a_fourth_joins(self):
        self.wait_ready(*[self.schedule(number) for number in range(3)])
        self.wait_ready(self.schedule(3))
        self.load.advance()

    def test_2_the_leader_returns_at_another_ip_address(self):
        name = self.pods["ballast-0"].leader()
        node_id = self.pods[name].nodes()[name]["id"]
        self.load.release(self.pods[name])
        self.pods[name].stop()
        self.pods[name].set_link(up=False)
        self.pods[name].home.rename(self.scratch / "deleted")
        pod = self.schedule(name[-1])
        self.wait_ready(pod)
        self.assertEqual(pod.nodes()[name]["id"], node_id)
        self.wait_for_redundancy(pod)
        self.load.verify(pod)


@full_only
@needs_helm
@unittest.skipUnless(can_change_user(), "needs root")
class HelmVolumesTest(MachinesCase):
    """The manual's example of TLS and a key file, with the chart's user, mounts and file modes."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pods = [cls.machine(f"ballast-{number}") for number in range(4)]
        publish({f"{pod}.ballast-nodes.storage.svc.cluster.local": pod.host for pod in cls.pods})
        cls.secrets = Path("/run/kubernetes-secrets")
        for name in ("ballast-tls", "ballast-encryption"):
            (cls.secrets / name).mkdir(parents=True)
        (cls.secrets / "ballast-encryption/master.key").write_text(os.urandom(32).hex() + "\n")
        cls.certificate = str(cls.secrets / "ballast-tls/tls.crt")
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
            "/CN=ballast", "-addext", "subjectAltName=" + ",".join(f"IP:{pod.host}" for pod in cls.pods),
            "-out", cls.certificate, "-keyout", cls.secrets / "ballast-tls/tls.key")

    def volume_directory(self, pod, volume, group):
        """As the kubelet makes it: owned by root and the fsGroup, with a Secret's files behind symbolic links."""
        directory = pod.disks[0].with_name(volume["name"])
        if not directory.exists():
            directory.mkdir()
            os.chown(directory, 0, group)
            directory.chmod(0o2775)
            if secret := volume.get("secret"):
                for file in shutil.copytree(self.secrets / secret["secretName"], directory / "..data").iterdir():
                    os.chown(file, 0, group)
                    file.chmod(secret["defaultMode"])
                    (directory / file.name).symlink_to(f"..data/{file.name}")
        return directory

    def start(self, pods, **values):
        objects = render(**documented_values(), **values, shutdown={"delaySeconds": 0})
        spec = objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]
        [container], context = spec["containers"], spec["securityContext"]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        for pod in pods:
            os.chown(pod.disks[0], 0, context["fsGroup"])
            pod.disks[0].chmod(0o2775)
            script = [f"mount --bind -o ro {path} {path}" for path in ("/tmp", "/var/tmp")]  # readOnlyRootFilesystem
            for mount in container["volumeMounts"][1:]:
                source = self.volume_directory(pod, volumes[mount["name"]], context["fsGroup"])
                script.append(f"mount --bind --mkdir -o {'ro' if mount.get('readOnly') else 'rw'} {source} "
                              f"{mount['mountPath']}")
            script.append(f"exec setpriv --reuid={context['runAsUser']} --regid={context['runAsGroup']} "
                          '--clear-groups --pdeathsig=KILL -- "$@"')
            pod.spawn("ballastd", "unshare", "--mount", "sh", "-ec", "\n".join(script), "sh",
                      *(word.replace("/data", str(pod.disks[0])) for word in container["args"]),
                      env={**self.programs_for_all_users(), **pod_environment(objects, pod.name),
                           "BALLASTD_MEMORY_BYTES": "256MiB"})  # in place of a container's limit
        for pod in pods:
            pod.wait_serving()
            for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                self.wait_for(f"the {probe} of {pod} passes", lambda: self.passes(pod, container[probe]["httpGet"]))

    def connect(self, pod):
        return http.client.HTTPSConnection(pod.host, 9000, timeout=TIMEOUT_SECONDS,
                                           context=ssl.create_default_context(cafile=self.certificate))

    def passes(self, pod, probe):
        self.assertEqual(probe["scheme"], "HTTPS")
        with contextlib.closing(self.connect(pod)) as connection:
            connection.request("GET", probe["path"])
            return connection.getresponse().status == 200

    def client(self, pod, secret=SECRET_KEY):
        return boto3.client("s3", endpoint_url=f"https://{pod.host}:9000", verify=self.certificate,
                            region_name="us-east-1", aws_access_key_id=ACCESS_KEY, aws_secret_access_key=secret,
                            config=Config(signature_version="s3v4", proxies={}))

    def test_1_pods_serve_https_and_encrypt_with_the_key_file(self):
        self.start(self.pods[:3])
        self.wait_for_voters(self.pods[:3])
        self.client(self.pods[0]).put_object(Bucket=BUCKET, Key="a", Body=b"text", ServerSideEncryption="AES256")
        self.assertEqual(self.client(self.pods[1]).get_object(Bucket=BUCKET, Key="a")["Body"].read(), b"text")
        self.pods[0].output("ballast", "encryption", "status", "--encryption-key-file",
                            self.secrets / "ballast-encryption/master.key")

    def test_2_uploads_beyond_the_memory_budget_use_the_temporary_volume(self):
        pod = self.pods[0]

        def open_files():
            return pod.run("ls", "-l", f"/proc/{pod.processes['ballastd'].pid}/fd").stdout

        url = self.client(pod).generate_presigned_url("put_object", {"Bucket": BUCKET, "Key": "large"})
        for _ in range(24):
            connection = self.enterContext(contextlib.closing(self.connect(pod)))
            connection.request("PUT", url.partition(":9000")[2], bytes(2 << 20), {"Content-Length": str(64 << 20)})
        self.wait_for("an upload is in a file", open_files, lambda files: "/var/tmp/#" in files)

    def test_3_new_secrets_apply_after_a_rolling_restart(self):
        values = {"secretKey": "the-new-secret-key", "clusterSecret": "the new secret of this cluster"}
        for pod in reversed(self.pods[:3]):
            pod.stop()
            self.start([pod], **values)
        self.start(self.pods[3:], **values)
        for pod in self.pods:
            client = self.client(pod, values["secretKey"])
            self.assertEqual(client.get_object(Bucket=BUCKET, Key="a")["Body"].read(), b"text")
            self.assertRaisesRegex(ClientError, "SignatureDoesNotMatch", self.client(pod).list_buckets)


@unittest.skipUnless(can_change_user(), "needs root")
class DebianServiceTest(MachinesCase):

    def start_service(self, machine, secret, token=None):
        """With the credentials that the package generates for each machine."""
        text = (TOP / "packaging/debian/ballastd.conf").read_text().replace("/var/lib/ballast", str(machine.disks[0]))
        if token:
            text = re.sub(r"(?m)^# join = .*", f"join = {token}", text)
        config = machine.disks[0].with_name("ballastd.conf")
        config.write_text(text)
        for path in (config, machine.disks[0]):
            os.chown(path, NOBODY, NOBODY)
        command = re.search(r"(?m)^ExecStart=/usr/bin/(.*)", (TOP / "packaging/debian/ballast.service").read_text())[1]
        machine.spawn("ballastd", *command.replace("/etc/ballast", str(config.parent)).split(), user=NOBODY,
                      env={**self.programs_for_all_users(), "BALLASTD_ACCESS_KEY": "admin",
                           "BALLASTD_SECRET_KEY": secret})
        machine.wait_serving()

    def test_a_new_installation_joins_and_leaves_the_access_key_of_the_cluster_alone(self):
        a, b = self.machine("a"), self.machine("b")
        self.start_service(a, "secret-of-a")
        self.start_service(b, "secret-of-b")
        b.stop()
        wipe(b)
        for token in (a.invite(), None):
            self.start_service(b, "secret-of-b", token)
            self.wait_for_voters([b, a])
            s3_client(b, "admin", "secret-of-a").list_buckets()
            b.stop()
        a.stop()
        self.start_service(a, "new-secret-of-a")
        s3_client(a, "admin", "new-secret-of-a").list_buckets()


if __name__ == "__main__":
    machines_case.main()
