# SPDX-License-Identifier: Apache-2.0
"""The procedures of docs/operations/kubernetes.md, with the chart's pods as processes in network namespaces."""

import re
import shutil
import signal
from pathlib import Path

import machines_case
from cluster_case import TOP, full_only
from helm_chart import documented_values, needs_helm, pod_environment, render
from hosts import run
from machines import health, publish
from machines_case import MachinesCase, contents, wipe
from s3_load import BUCKET, s3_client

BODY = b"pods" * 5000


@needs_helm
class PodsCase(MachinesCase):
    VOLUMES = ("/data",)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pods = [cls.machine(f"ballast-{number}", disk_count=len(cls.VOLUMES)) for number in range(3)]
        cls.values = {"shutdown": {"delaySeconds": 0}}
        cls.set_name_sources("files")
        run("mount", "--bind", "/run/nsswitch.conf", "/etc/nsswitch.conf")

    @staticmethod
    def set_name_sources(sources):
        """No name server runs, so with "dns" it is not known whether an unpublished name exists."""
        Path("/run/nsswitch.conf").write_text(f"hosts: {sources}\n")

    @classmethod
    def upgrade(cls, **values):
        cls.values.update(values)
        cls.objects = render(**cls.values)

    def publish(self, *pods):
        publish({f"{pod}.ballast-nodes.storage.svc.cluster.local": pod.host for pod in pods})

    def launch(self, pod, **variables):
        [container] = self.objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]["containers"]
        mounts = dict(zip(self.VOLUMES, pod.disks))
        words = [re.sub(r"^/\w+", lambda match: str(mounts[match[0]]), word) for word in container["args"]]
        (pod.home / "ballastd.log").write_text("")
        pod.spawn("ballastd", TOP / "docker/entrypoint.sh", *words,
                  env={**pod_environment(self.objects, pod.name), "HOME": str(pod.disks[0]), **variables})

    def start(self, *pods):
        for pod in pods:
            self.launch(pod)
        for pod in pods:
            pod.wait_serving()

    def wait_ready(self, *pods):
        for pod in pods:
            self.wait_for(f"{pod} is ready", lambda: health(pod, "ready?gate=true") == 200)

    def wait_logged(self, pod, pattern):
        return self.wait_for(f"{pod} logs {pattern}", lambda: re.search(pattern, pod.log() + pod.greeting()))

    def install(self, pods, **values):
        self.upgrade(replicas=len(pods), **values)
        self.publish(*pods)
        self.start(*pods)
        self.wait_ready(*pods)
        s3_client(pods[0]).put_object(Bucket=BUCKET, Key="a", Body=BODY)

    def assert_serves(self, pod):
        self.assertEqual(s3_client(pod).get_object(Bucket=BUCKET, Key="a")["Body"].read(), BODY)


class GrowthTest(PodsCase):

    def assert_creates_no_store(self, pod):
        self.launch(pod)
        self.wait_logged(pod, "ballastd.waits|S3 endpoint")
        pod.kill()
        self.assertEqual(contents(pod.disks[0] / "disk"), {})

    def test_1_one_pod_serves_and_grows_without_a_restart(self):
        self.install(self.pods[:1])
        self.publish(*self.pods)
        self.launch(self.pods[1])  # as after kubectl scale
        self.assertEqual(self.wait_logged(self.pods[1], "helm upgrade|S3 endpoint")[0], "helm upgrade")
        self.assertEqual(self.pods[1].wait_exit(), 2)
        self.assertEqual(contents(self.pods[1].disks[0] / "disk"), {})
        self.upgrade(replicas=3)
        self.start(*self.pods[1:])
        self.wait_for_voters(self.pods)
        self.wait_for_redundancy(self.pods[0])
        self.assert_serves(self.pods[2])

    def test_2_an_empty_first_pod_waits_although_the_others_have_no_address(self):
        self.kill(*self.pods)
        wipe(self.pods[0])
        self.publish(self.pods[0])
        self.assert_creates_no_store(self.pods[0])

    def test_3_with_the_values_of_one_pod_it_waits_for_stopped_pods_and_for_the_name_server(self):
        self.upgrade(replicas=1)
        self.set_name_sources("files dns")
        self.assert_creates_no_store(self.pods[0])
        self.set_name_sources("files")
        self.publish(self.pods[0], self.pods[2])
        self.assert_creates_no_store(self.pods[0])

    @full_only
    def test_4_it_joins_when_they_return(self):
        self.upgrade(replicas=3)
        self.publish(*self.pods)
        self.start(*self.pods)
        self.wait_for_voters(self.pods)
        self.assert_serves(self.pods[0])

    @full_only
    def test_5_three_empty_pods_of_five_create_no_store(self):
        more = [self.machine(f"ballast-{number}") for number in (3, 4)]
        self.upgrade(replicas=5)
        self.publish(*self.pods, *more)
        self.start(*more)
        self.wait_for_voters(self.pods + more)
        self.kill(*self.pods)
        for pod in self.pods:
            wipe(pod)
        for pod in self.pods[1:]:
            self.launch(pod)
            self.wait_logged(pod, "ballastd.waits")
        self.assert_creates_no_store(self.pods[0])


@full_only
class RecoveryTest(PodsCase):

    def ask_for_code(self, pod):
        self.launch(pod)
        code = self.wait_logged(pod, r"--recover-once (\w+)|recovered:")[1]
        pod.kill()
        self.assertIsNotNone(code, "it has recovered")
        return code

    def test_1_a_code_is_void_on_another_pod_and_after_the_outage(self):
        self.install(self.pods)
        self.wait_for_voters(self.pods)
        self.wait_for_redundancy(self.pods[0])
        self.kill(*self.pods)
        self.upgrade(recover="ask")
        self.upgrade(recover=self.ask_for_code(self.pods[2]))
        self.assertNotEqual(self.ask_for_code(self.pods[1]), self.values["recover"])
        self.start(*self.pods[:2])
        self.start(self.pods[2])
        self.wait_for_redundancy(self.pods[2])
        self.kill(*self.pods)
        self.assertNotEqual(self.ask_for_code(self.pods[2]), self.values["recover"])

    def test_2_one_pod_continues_and_an_empty_one_joins(self):
        empty, _, survivor = self.pods
        wipe(empty)
        self.launch(empty)
        self.upgrade(recover=self.ask_for_code(survivor))
        self.start(survivor)
        self.assertIn("recovered:", survivor.greeting())
        empty.wait_serving()
        self.assert_serves(empty)
        self.wait_ready(survivor, empty)

    def test_3_a_locked_out_pod_rejoins_only_by_its_id(self):
        pod = self.pods[1]
        self.upgrade(rejoin=[99])
        for _ in range(2):  # the first start learns that it is locked out
            self.launch(pod)
            self.assertEqual(pod.wait_exit(), 2)
            self.assertNotIn("removal_complete", pod.log())
        self.upgrade(rejoin=[99, int(re.search(r"--rejoin (\d+)$", pod.log())[1])])
        self.start(pod)
        self.assertNotIn(self.wait_for_voters(self.pods)[pod.name]["id"], self.values["rejoin"])
        self.wait_ready(*self.pods)
        self.assert_serves(pod)

    def test_4_a_code_that_is_left_in_the_values_does_not_recover_again(self):
        self.kill(*self.pods)
        self.assertNotEqual(self.ask_for_code(self.pods[2]), self.values["recover"])


@full_only
class RemovalTest(PodsCase):

    def test_only_a_pod_whose_data_has_moved_says_so_at_every_exit(self):
        first, _, last = self.pods
        self.install(self.pods)
        self.wait_for_voters(self.pods)
        first.output("ballast", "settings", "--default-replicas", "2", "--min-replicas", "1")
        first.output("ballast", "machine", "remove", last.name)
        self.assertEqual((last.wait_exit(), "ballastd.removal_complete" in last.log()), (2, True))
        security = last.disks[0] / "disk/security"  # later releases must read this form
        self.assertEqual((security / "removed.pem").read_text(), (security / "cert.pem").read_text())
        self.launch(last)
        self.assertEqual((last.wait_exit(), "ballastd.removal_complete" in last.log()), (2, True))

        self.upgrade(rejoin=[int(re.search(r"--rejoin (\d+)$", last.log())[1])])
        self.start(last)
        self.wait_for_voters(self.pods)
        last.stop()
        first.output("ballast", "machine", "remove", last.name, "--force")
        for _ in range(2):  # the first start learns that it is locked out
            self.launch(last)
            self.assertEqual((last.wait_exit(), "ballastd.removal_complete" in last.log()), (2, False))


@full_only
class VolumesTest(PodsCase):
    VOLUMES = ("/data", "/data2", "/metadata")

    def test_each_volume_of_a_pod_can_be_replaced(self):
        self.install(self.pods, **documented_values("storage"))
        pod = self.pods[0]
        for volumes in (*([volume] for volume in pod.disks), pod.disks[:2], pod.disks):
            self.wait_for_voters(self.pods)
            self.wait_for_redundancy(pod)
            pod.stop()
            for volume in volumes:
                for directory in volume.iterdir():
                    shutil.rmtree(directory)
            self.start(pod)
            self.wait_ready(pod)
            self.assert_serves(pod)
            self.assertEqual([(volume / "disk/chunkserver").exists() for volume in pod.disks], [True, True, False])
            self.assertTrue((pod.disks[2] / "disk/master").exists())


@full_only
class MinioVolumeTest(PodsCase):

    def test_no_pod_joins_before_the_conversion_has_ended(self):
        first, *others = self.pods
        run("tar", "--no-same-owner", "--strip-components=1", "-C", first.disks[0], "-xf",
            TOP / "tests/e2e/minio_switch/fixtures/disks.tar.xz", "closed")
        self.upgrade(**documented_values("existing-claim"))
        self.assertNotIn("volumeClaimTemplates", self.objects["StatefulSet", "ballast"]["spec"])
        self.publish(first)
        self.launch(first, BALLAST_TEST_CRASH_AT="conversion_copied")
        self.assertEqual(first.wait_exit(), -signal.SIGKILL, first.log())
        self.assertFalse((first.disks[0] / ".ballast/security/cert.pem").exists())  # so it cannot admit any

        self.upgrade(replicas=3, storage={})
        self.publish(*self.pods)
        self.start(*others, first)
        self.wait_for_voters(self.pods)
        converted = s3_client(others[1], "alice", "alice-secret").get_object(Bucket="files", Key="plain")
        self.assertEqual(converted["Body"].read(), b"converted plaintext\n" * 1000)
        self.assertFalse((first.disks[0] / "disk").exists())


if __name__ == "__main__":
    machines_case.main()
