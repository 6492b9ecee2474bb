# SPDX-License-Identifier: Apache-2.0
"""Kubernetes on one node, in an enclosure. As a program, it keeps one running for several tests."""

import argparse
import contextlib
import http.client
import json
import os
import resource
import shutil
import signal
import ssl
import sys
import sysconfig
from pathlib import Path

import enclosure
from cluster_case import TOP, poll_until

PROGRAMS = TOP / "build/deps/kubernetes/bin"
UNPACKED = TOP / "build/deps/kubernetes_node"
HELM = shutil.which("helm") or TOP / "build/deps/helm/bin/helm"

NODE, NODE_ADDRESS, API_PORT = "node", "10.244.0.1", 6443
POD_SUBNET, SERVICE_SUBNET, API_SERVICE_ADDRESS = "10.244.0.0/16", "10.96.0.0/16", "10.96.0.1"
API_NAME = "kubernetes.default.svc.cluster.local"
SANDBOX_IMAGE = "localhost/sandbox:test"
VOLUME_BYTES = 4 << 30

# The kubelet would set these for the whole machine. It reads files that are mounted over them instead.
KERNEL_SETTINGS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
                   "kernel/keys/root_maxkeys": 1_000_000, "kernel/keys/root_maxbytes": 25_000_000}

PREPARE_NODE = f"""
cd "$1"
hostname {NODE}
mkdir lib log cni
mount --bind lib /var/lib
mount --bind log /var/log
echo 'nameserver {NODE_ADDRESS}' >resolv.conf
[ ! -e /etc/resolv.conf ] || mount --bind resolv.conf /etc/resolv.conf
mount --make-rshared /

# Without a fixed MAC address, a bridge changes it when pods come and go.
ip link add cni0 address 02:00:00:00:00:01 type bridge
ip address add {NODE_ADDRESS}/16 dev cni0
ip link set cni0 up
ip route add {SERVICE_SUBNET} dev cni0
echo 1 >/proc/sys/net/ipv4/ip_forward

certify() {{ openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" \\
  -subj "/CN=$1" "${{@:2}}"; }}
certify ca -addext keyUsage=keyCertSign
certify api -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \\
  -addext subjectAltName=IP:{NODE_ADDRESS},IP:{API_SERVICE_ADDRESS},DNS:kubernetes.default.svc,DNS:{API_NAME}
openssl genrsa -out accounts.key 2048
echo "$(openssl rand -hex 16),admin,admin,system:masters" >tokens.csv
"""

CONTAINERD = """
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{image}"
  restrict_oom_score_adj = true
  disable_apparmor = true
  stats_collect_period = 600
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "{unpacked}/usr/lib/cni"
  conf_dir = "{directory}/cni"
"""

# The old address of a pod stays in the cache, as in other clusters.
COREDNS = """
. {{
  bind {address}
  kubernetes cluster.local in-addr.arpa {{
    kubeconfig {kubeconfig} test
    ttl 30
  }}
  cache 30
}}
"""

# Each of the others would watch the API server for nothing.
CONTROLLERS = ("clusterrole-aggregation", "disruption", "endpoint", "endpointslice", "garbagecollector", "job",
               "namespace", "nodelifecycle", "persistentvolume-binder", "pv-protection", "pvc-protection",
               "root-ca-cert-publisher", "serviceaccount", "statefulset")


def unavailable():
    """Why Kubernetes cannot run here, or None."""
    if not all(map(os.path.exists, (PROGRAMS / "kubelet", UNPACKED, HELM))):
        return "needs Debian and micromamba, for ./dev test --stage kubernetes to fetch its programs"
    return enclosure.unavailable()


def has_condition(item, name):
    return any((each["type"], each["status"]) == (name, "True") for each in item["status"].get("conditions", []))


class Kubernetes:
    """The administrator's client. Use it in the enclosure's network."""

    def __init__(self, box):
        self.box = box
        self.directory = box.directory
        self.kubeconfig = self.directory / "kubeconfig"
        self.token = (self.directory / "tokens.csv").read_text().split(",")[0]
        self._tls = ssl.create_default_context(cafile=self.directory / "ca.crt")
        self.environment = {
            "PATH": f"{PROGRAMS}:{UNPACKED}/usr/bin:{UNPACKED}/usr/sbin:{enclosure.PATH}",
            "LD_LIBRARY_PATH": UNPACKED / "usr/lib" / sysconfig.get_config_var("MULTIARCH"),
            "HOME": self.directory, "KUBECONFIG": self.kubeconfig, "GOGC": 300}

    def run(self, *arguments, input=None):
        return self.box.run(*arguments, input=input, env=self.environment, timeout=900)

    def request(self, method, path, body=None):
        """Returns the status and the body. This takes much less processor time than kubectl."""
        with contextlib.closing(http.client.HTTPSConnection(NODE_ADDRESS, API_PORT, context=self._tls)) as connection:
            connection.request(method, path, body and json.dumps(body),
                               {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read().decode(errors="replace")

    def call(self, method, path, body=None):
        status, text = self.request(method, path, body)
        assert status < 300, f"{method} {path}: {status} {text}"
        return json.loads(text)

    def provide_volumes(self, count):
        """Adds volumes until so many are free. None is used again after its claim is deleted."""
        volumes = self.call("GET", "/api/v1/persistentvolumes")["items"]
        on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
        for _ in range(count - sum("claimRef" not in volume["spec"] for volume in volumes)):
            path = self.directory / "volumes" / f"volume-{os.urandom(4).hex()}"
            self.box.mount_disk(path / "disk", VOLUME_BYTES)
            self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": path.name}, "spec": {
                "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local",
                "local": {"path": f"{path}/disk"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}}}})

    @contextlib.contextmanager
    def volume_detached(self, name):
        """Meanwhile, no new pod can mount it."""
        path = self.directory / "volumes" / name
        away = path.rename(path.with_suffix(".detached"))
        try:
            yield
        finally:
            away.rename(path)


class _Startup:
    """Configures and starts the programs of Kubernetes."""

    def __init__(self, box):
        self.box = box
        self.directory = box.directory
        self.processes = {}
        for name, value in KERNEL_SETTINGS.items():
            box.run("mount", "--bind", self.write(Path(name).name, f"{value}\n"), f"/proc/sys/{name}")
        box.shell(PREPARE_NODE, self.directory)
        self.cluster = Kubernetes(box)
        server = {"server": f"https://{NODE_ADDRESS}:{API_PORT}", "certificate-authority": f"{self.directory}/ca.crt"}
        self.kubeconfig = self.write("kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.cluster.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]})

    def write(self, name, content):
        (self.directory / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return self.directory / name

    def start(self, program, **flags):
        arguments = (f"--{name.replace('_', '-')}={value}" for name, value in flags.items())
        self.processes[program] = self.box.start(program, program, *arguments, env=self.cluster.environment)

    def wait(self, done, what):
        def check():
            for name, process in self.processes.items():
                assert process.poll() is None, f"{name} ended:\n{(self.directory / f'{name}.log').read_text()[-3000:]}"
            with contextlib.suppress(OSError):
                return done()
        poll_until(check, 30, what)

    def control_plane(self):
        files = self.directory
        self.start("etcd", data_dir="/run/etcd", listen_peer_urls="http://127.0.0.1:2380",
                   listen_client_urls="http://127.0.0.1:2379", advertise_client_urls="http://127.0.0.1:2379")
        self.start("kube-apiserver", etcd_servers="http://127.0.0.1:2379", advertise_address=NODE_ADDRESS,
                   secure_port=API_PORT, tls_cert_file=files / "api.crt", tls_private_key_file=files / "api.key",
                   token_auth_file=files / "tokens.csv", authorization_mode="RBAC",
                   service_account_issuer=f"https://{API_NAME}", service_account_key_file=files / "accounts.key",
                   service_account_signing_key_file=files / "accounts.key", service_cluster_ip_range=SERVICE_SUBNET,
                   kubelet_preferred_address_types="InternalIP", enable_priority_and_fairness=False)
        self.wait(lambda: self.cluster.request("GET", "/readyz")[0] == 200, "the API server is ready")
        alone = {"kubeconfig": self.kubeconfig, "leader_elect": False, "secure_port": 0}
        self.start("kube-scheduler", **alone)
        self.start("kube-controller-manager", **alone, controllers=",".join(CONTROLLERS), root_ca_file=files / "ca.crt",
                   flex_volume_plugin_dir=files / "plugins", node_monitor_grace_period="10m")
        self.cluster.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"})

    def node(self):
        self.write("cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [{
            "type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
            "ipam": {"type": "host-local", "subnet": POD_SUBNET}}]})
        self.start("containerd", config=self.write("containerd.toml", CONTAINERD.format(
            image=SANDBOX_IMAGE, unpacked=UNPACKED, directory=self.directory)))
        self.wait(self.box.path("/run/containerd/containerd.sock").exists, "containerd listens")
        self.start("kubelet", kubeconfig=self.kubeconfig, node_ip=NODE_ADDRESS, config=self.write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs",
            "protectKernelDefaults": True, "failSwapOn": False, "oomScoreAdj": 0, "makeIPTablesUtilChains": False,
            "maxOpenFiles": resource.getrlimit(resource.RLIMIT_NOFILE)[1],
            "clusterDNS": [NODE_ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "",
            "imageGCHighThresholdPercent": 100, "evictionHard": {"nodefs.available": "100Mi"},
            "volumePluginDir": str(self.directory / "plugins"), "authorization": {"mode": "AlwaysAllow"},
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}}))
        self.start("kube-proxy", kubeconfig=self.kubeconfig, proxy_mode="nftables", oom_score_adj=0,
                   conntrack_max_per_core=0, conntrack_tcp_timeout_established=0, conntrack_tcp_timeout_close_wait=0)
        self.start("coredns", conf=self.write("Corefile", COREDNS.format(address=NODE_ADDRESS,
                                                                         kubeconfig=self.kubeconfig)))
        self.wait(lambda: any(has_condition(node, "Ready") and not node["spec"].get("taints")
                              for node in self.cluster.call("GET", "/api/v1/nodes")["items"]), "the node is ready")
        self.wait(lambda: API_SERVICE_ADDRESS in self.cluster.run("nft", "list", "ruleset"), "Services are routed")


@contextlib.contextmanager
def started(directory):
    """Yields a new Kubernetes, with this thread in its network. Creates the directory, and removes it afterwards."""
    directory.mkdir(mode=0o700)
    try:
        with enclosure.Enclosure(directory) as box, box.network():
            startup = _Startup(box)
            startup.control_plane()
            startup.node()
            yield startup.cluster
    finally:
        shutil.rmtree(directory)


@contextlib.contextmanager
def attached(directory):
    """Likewise for the Kubernetes that another process has started there, and which keeps running."""
    box = enclosure.RunningEnclosure(directory)
    with box.network():
        yield Kubernetes(box)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="must not exist; removed at the end")
    directory = parser.parse_args().directory.resolve()
    if reason := unavailable():
        sys.exit(reason)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt), started(directory) as cluster:
        print(f"For tests: export BALLAST_KUBERNETES={directory}\n"
              f"kubectl:   nsenter -n -t {cluster.box.pid} {PROGRAMS}/kubectl --kubeconfig {cluster.kubeconfig}\n"
              "Ctrl-C ends it.", flush=True)
        signal.pause()


if __name__ == "__main__":
    main()
