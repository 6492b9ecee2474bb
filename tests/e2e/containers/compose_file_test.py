# SPDX-License-Identifier: Apache-2.0
"""Dockerfile, docker-compose.yml and the image's entry point, checked without an engine: what they name
exists, and what the programs need is there. Run by Debian's Python, for its python3-yaml."""

import functools
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

from cluster_case import BINARIES, TOP, without_sanitizers

PORTS = {"shardctl": 7400, "master": 7500, "chunkserver": 7600}


def read(path):
    return (TOP / path).read_text()


def kind(service):
    return re.sub(r"\d+$|-[a-z]$", "", service)


@functools.cache
def help_text(*command):
    return subprocess.run([BINARIES / command[0], *command[1:], "--help"], text=True, timeout=30,
                          capture_output=True, check=True).stdout


def shell(script, *arguments, **environment):
    """Runs it with the functions of ./dev image."""
    return subprocess.run(["bash", "-euc", f". scripts/lib.sh; . scripts/image.sh; {script}", "bash", *arguments],
                          cwd=TOP, env={**os.environ, **environment}, text=True, capture_output=True)


def copied_paths():
    return [source for line in re.findall(r"^COPY (?!--from)(.*)$", read("Dockerfile"), re.M)
            for source in line.split()[:-1]]


class BothComposeFilesTest(unittest.TestCase):
    FILES = [yaml.safe_load(read(name))["services"] for name in ("docker-compose.yml", "docker-compose.cluster.yml")]

    def test_one_service_builds_the_image_before_any_other_needs_it(self):
        """Compose 1.29 ignores pull_policy, and builds or pulls in the order of the dependencies."""
        def needed(services, name):
            return {name}.union(*(needed(services, other) for other in services[name].get("depends_on", ())))

        for services in self.FILES:
            [builder] = [name for name, service in services.items() if "build" in service]
            self.assertNotIn("profiles", services[builder])
            for name, service in services.items():
                self.assertEqual((service["image"], service["pull_policy"]), (services[builder]["image"], "never"))
                self.assertIn(builder, needed(services, name), name)

    def test_services_that_upload_have_a_volume_for_temporary_files(self):
        services = {**self.FILES[0], **self.FILES[1]}
        for name in ("s3gateway", "client", "replicated", *self.FILES[1]):
            self.assertIn("/var/tmp", services[name]["volumes"], name)


class ComposeFileTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.file = yaml.safe_load(read("docker-compose.yml"))
        cls.services = {name: service for name, service in cls.file["services"].items() if name != "image"}
        cls.clients = ("client", "replicated")
        cls.servers = {n: s for n, s in cls.services.items() if n not in (*cls.clients, "s3gateway")}
        cls.clusters = [{n for n, s in cls.servers.items() if s.get("profiles") == profiles}
                        for profiles in (None, ["replicated"])]

    def cluster_of(self, name):
        """The servers of the cluster that a service belongs to."""
        return self.clusters[1 if self.services[name].get("profiles") == ["replicated"] else 0]

    def test_there_are_a_small_cluster_and_a_replicated_one(self):
        small, replicated = (sorted(map(kind, cluster)) for cluster in self.clusters)
        self.assertEqual(small, ["chunkserver"] * 4 + ["master", "shardctl"])
        self.assertEqual(replicated, ["chunkserver"] * 5 + ["master"] * 3 + ["shardctl"] * 3)
        for key in set(self.file) - {"services", "volumes"}:
            self.assertRegex(key, "^x-")

    def test_up_starts_the_small_cluster_and_clients_start_theirs(self):
        for name in self.servers:
            self.assertEqual(self.services[name]["restart"], "unless-stopped")
            self.assertEqual(self.services[name]["command"], [kind(name)])
        for client in self.clients:
            self.assertEqual(self.services[client]["profiles"], [client])
            self.assertEqual(self.services[client]["restart"], "no")
        self.assertEqual(set(self.services["replicated"]["depends_on"]), self.clusters[1])

    def test_health_checks_ask_the_port_that_is_listened_on(self):
        self.assertIn("HOST:PORT", help_text("ballast", "health"))
        for name, service in self.servers.items():
            port = PORTS[kind(name)]
            self.assertEqual(service["healthcheck"]["test"],
                             ["CMD", "ballast", "health", f"127.0.0.1:{port}"])
            listen = service["environment"][f"BALLAST_{kind(name).upper()}_LISTEN"]
            self.assertEqual(listen, f"0.0.0.0:{port}")

    def test_every_variable_is_a_flag_of_the_program_or_of_the_entry_point(self):
        entry = read("docker/entrypoint.sh")
        for name, service in self.services.items():
            program = kind(name)
            known = help_text("ballast" if name in self.clients else program)
            if name in self.servers:
                known = help_text(program, "format") + help_text(program, "run")
            for variable, value in service["environment"].items():
                self.assertIsInstance(value, str, f"{variable}: quote it")
                in_entry = f"${{{variable}:-" in entry or variable == "MINIO_KMS_SECRET_KEY"
                self.assertTrue(f"(Env:{variable})" in known or in_entry, f"{name}: {variable}")

    def test_required_flags_of_run_are_given(self):
        for name, service in self.servers.items():
            required = re.findall(r"REQUIRED \(Env:(\w+)\)", help_text(kind(name), "run"))
            self.assertEqual(required, [f"BALLAST_{kind(name).upper()}_FOLDER"])
            self.assertIn("--folder", read("docker/entrypoint.sh"))
            self.assertNotIn(required[0], service["environment"], "the entry point gives it")

    def test_servers_are_known_by_their_service_names(self):
        for name, service in self.servers.items():
            environment = service["environment"]
            for variable, value in environment.items():
                for host in re.findall(r"(?:^|=|,)([a-z][\w-]*):\d+", value):
                    self.assertIn(host, self.cluster_of(name) | {name}, f"{name}: {variable}")
            if kind(name) == "chunkserver":
                self.assertEqual(environment["BALLAST_CHUNKSERVER_ADVERTISE"], f"{name}:7600")
            else:
                variable = f"BALLAST_{kind(name).upper()}_VOTERS"
                self.assertIn(f"{name}:{PORTS[kind(name)]}", environment[variable])

    def test_chunk_servers_lie_in_enough_zones_for_three_copies(self):
        for cluster in self.clusters:
            zones = {self.servers[name]["environment"]["BALLAST_CHUNKSERVER_ZONE"]
                     for name in cluster if kind(name) == "chunkserver"}
            self.assertGreaterEqual(len(zones), 3)

    def test_every_server_has_a_volume_of_its_own(self):
        for name, service in self.servers.items():
            self.assertEqual(service["volumes"][0], f"{name}:/data")
        self.assertCountEqual([name for name in self.file["volumes"] if not name.endswith("credentials")],
                              [*self.servers, "s3gateway"])

    def test_every_service_has_the_credentials_of_its_cluster(self):
        for name, service in self.services.items():
            prefix = "replicated-" if service.get("profiles") == ["replicated"] else ""
            writes = kind(name) == "shardctl" or name in self.clients
            wanted = [f"{prefix}credentials:/credentials{'' if writes else ':ro'}"]
            if name in ("shardctl", "shardctl-a", *self.clients):
                wanted.append(f"{prefix}client-credentials:/credentials/client")
            self.assertEqual([volume for volume in service["volumes"] if "credentials" in volume], wanted, name)
            self.assertLessEqual({volume.split(":")[0] for volume in wanted}, set(self.file["volumes"]))
        self.assertIn("-m 700 /data /credentials /credentials/client", read("Dockerfile"))

    def test_all_wait_for_their_shard_controllers(self):
        for name, service in self.services.items():
            for other in self.cluster_of(name):
                if kind(other) == "shardctl" and kind(name) != "shardctl":
                    self.assertEqual(service["depends_on"][other], {"condition": "service_healthy"})

    def test_voters_have_node_ids_of_their_own_and_the_last_master_joins(self):
        for program in ("SHARDCTL", "MASTER"):
            for name in self.clusters[1]:
                environment = self.servers[name]["environment"]
                if kind(name) == program.lower():
                    node = environment[f"BALLAST_{program}_NODE_ID"]
                    self.assertIn(f"{node}={name}:", environment[f"BALLAST_{program}_VOTERS"])
        joins = [name for name in self.clusters[1]
                 if "BALLAST_JOIN" in self.servers[name]["environment"]]
        self.assertEqual(joins, ["master-c"])
        self.assertLessEqual({"master-a", "master-b"}, set(self.servers["master-c"]["depends_on"]))

    def test_nothing_is_privileged_and_only_s3_is_published(self):
        self.assertEqual(self.services["s3gateway"]["ports"], ["${BALLAST_S3_PORT:-9000}:9000", "127.0.0.1::9001"])
        self.assertIn("--listen TEXT=0.0.0.0:9000", help_text("s3gateway"))
        for name, service in self.file["services"].items():
            self.assertEqual(service["cap_drop"], ["ALL"], name)
            self.assertIn("no-new-privileges:true", service["security_opt"], name)
            if name != "s3gateway":
                self.assertNotIn("ports", service, name)
            for key in ("privileged", "network_mode", "cap_add", "user"):
                self.assertNotIn(key, service, name)


class DockerfileTest(unittest.TestCase):

    def test_packages_of_the_build_come_from_the_one_list(self):
        text = re.sub(r"^#.*$", "", read("Dockerfile"), flags=re.M)
        build, run = re.split(r"^FROM \$\{BASE\}$", text, flags=re.M)
        self.assertIn("./dev setup", build)
        self.assertIn("$(programs)", build)
        self.assertNotIn("apt-get", build, "./dev setup installs what scripts/packages/build.txt lists")
        self.assertEqual(run.count("apt-get install"), 1)
        self.assertIn("runtime_packages.txt", run)

    def test_setup_lets_cmake_download_sources_except_in_the_first_layer(self):
        with tempfile.TemporaryDirectory() as name:
            top = Path(name)
            (top / "scripts").mkdir()
            (top / "scripts/lib.sh").write_text('setup() { echo setup; }; configure() { echo "configure $1"; }')
            command = ["bash", shutil.copy(TOP / "dev", top), "setup"]
            self.assertEqual(subprocess.check_output(command, text=True), "setup\n")
            (top / "CMakeLists.txt").touch()
            self.assertEqual(subprocess.check_output(command, text=True), "setup\nconfigure release\n")

    @without_sanitizers
    def test_packages_of_the_image_are_those_that_the_programs_name(self):
        if shell('runs_in_image "$1"', BINARIES).returncode != 0:
            self.skipTest("the programs were not built with the libraries of Debian 12")
        listed = {line for line in read("docker/runtime_packages.txt").splitlines()
                  if line and not line.startswith("#")}
        paths = dict(re.findall(r"^\s+(\S+) \([^)]*64[^)]*\) => ((?:/usr)?/lib\S+)$", subprocess.run(
            ["/sbin/ldconfig", "-p"], text=True, capture_output=True, check=True).stdout, re.M))
        libraries = set()
        for program in self.programs():
            dynamic = subprocess.run(["readelf", "-d", BINARIES / program], text=True,
                                     capture_output=True, check=True).stdout
            libraries |= set(re.findall(r"\(NEEDED\).*\[(.*)\]", dynamic))
        self.assertIn("libgrpc++.so.1.51", libraries)
        # A package may own a file as /lib/... or as /usr/lib/..., which are the same folder.
        files = {paths[library].removeprefix("/usr") for library in libraries}
        owners = subprocess.run(["dpkg-query", "-S", *files, *[f"/usr{f}" for f in files]],
                                text=True, capture_output=True, check=False).stdout
        found = re.findall(r"^([^:,]+)(?::\w+)?: (?:/usr)?(/\S+)$", owners, re.M)
        self.assertEqual({file for _, file in found}, files, "each is of some package")
        self.assertEqual(listed, {package for package, _ in found})

    def test_every_program_is_in_the_image(self):
        self.assertGreaterEqual(set(self.programs()),
                                {"shardctl", "master", "chunkserver", "gateway", "ballast", "ballastd", "s3gateway"})
        for program in self.programs():
            self.assertTrue((BINARIES / program).exists(), program)

    @staticmethod
    def programs():
        return shell("programs").stdout.split()

    def test_it_runs_as_a_user_without_rights_on_a_volume_of_its_own(self):
        run = read("Dockerfile").split("FROM ${BASE}\n")[1]
        self.assertRegex(run, r"(?m)^USER ballast$")
        self.assertRegex(run, r"(?m)^VOLUME /data$")
        self.assertIn("install -d -o ballast -g ballast", run)

    def test_builds_do_not_enter_the_context(self):
        ignored = read(".dockerignore").splitlines()
        self.assertIn("build", ignored)
        self.assertIn(".git", ignored)

    def test_what_is_copied_exists(self):
        for source in copied_paths():
            self.assertTrue((TOP / source).exists(), source)


class DevImageTest(unittest.TestCase):
    """./dev image, with shell functions in place of docker and the build."""

    def run_image(self, distribution, version, toolchain, *arguments, library="libc.so.6"):
        """The lines that the functions print: their arguments, and for a prebuilt image the files of its context."""
        with tempfile.NamedTemporaryFile("w") as release:
            print(f"ID={distribution}\nVERSION_ID={version}", file=release, flush=True)
            done = shell(f"""setup() {{ :; }}; build() {{ echo build; }}; readelf() {{ echo "[{library}]"; }}
                strip() {{ touch "$2"; }}
                docker() {{ echo docker "$@"; [ "${{!#}}" = . ] || find "${{!#}}" -printf '%P\\n'; }}
                run_image "$@" """, *arguments,
                         BALLAST_OS_RELEASE=release.name, BALLAST_TOOLCHAIN=toolchain, BALLAST_IMAGE="mine")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.splitlines()

    def test_debian_12_gives_docker_its_programs_and_all_that_the_dockerfile_copies(self):
        built, command, *context = self.run_image("debian", 12, "debian", "--quiet")
        self.assertEqual(built, "build")
        self.assertRegex(command, r"^docker build --build-arg BINARIES=prebuilt --build-arg BUILDER= --tag mine --quiet /")
        wanted = {source.rstrip("/") for source in copied_paths() if source != "."}
        self.assertLessEqual(wanted | {"prebuilt/bin/ballastd", "prebuilt/bin/ballast"}, set(context))

    def test_other_libraries_mean_compiling_in_the_image(self):
        compiled = "docker build --tag mine --quiet ."
        for machine in (("debian", 13, "debian"), ("debian", 12, "conda"), ("fedora", 12, "conda"),
                        ("debian", 12, "debian", "--compile")):
            self.assertEqual(self.run_image(*machine, "--quiet"), [compiled], machine)
        self.assertEqual(self.run_image("debian", 12, "debian", "--quiet", library="libraft.so.0"), ["build", compiled])


class EntryPointTest(unittest.TestCase):

    def setUp(self):
        self.scratch = Path(tempfile.mkdtemp(prefix="ballast-entry-"))
        self.addCleanup(shutil.rmtree, self.scratch)

    def run_entry(self, *arguments, **environment):
        return subprocess.run(
            [TOP / "docker/entrypoint.sh", *arguments], text=True, capture_output=True, timeout=60,
            env={"PATH": f"{BINARIES}:/usr/bin:/bin", "BALLAST_DATA": str(self.scratch),
                 "BALLAST_CREDENTIALS_VOLUME": str(self.scratch / "credentials"), **environment}, check=False)

    @unittest.skipUnless(shutil.which("shellcheck"), "shellcheck is not installed")
    def test_shellcheck_finds_nothing(self):
        done = subprocess.run(["shellcheck", TOP / "docker/entrypoint.sh"], text=True,
                              capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_other_commands_are_run_as_they_are(self):
        done = self.run_entry("echo", "two words", "*")
        self.assertEqual((done.returncode, done.stdout), (0, "two words *\n"))
        self.assertIn("Usage: master", self.run_entry("master", "--help").stdout)

    def test_a_folder_is_formatted_once(self):
        wrong = {"BALLAST_SHARDCTL_LISTEN": "203.0.113.1:1"}  # so that run ends by itself
        first = self.run_entry("shardctl", **wrong)
        self.assertEqual(first.returncode, 1, first.stderr)
        self.assertIn("formatted cluster", first.stderr)
        identity = (self.scratch / "shardctl/identity").read_bytes()
        again = self.run_entry("shardctl", **wrong)
        self.assertNotIn("formatted", again.stderr)
        self.assertEqual((self.scratch / "shardctl/identity").read_bytes(), identity)

    def test_a_cluster_is_created_again_only_if_that_was_interrupted(self):
        wrong = {"BALLAST_SHARDCTL_LISTEN": "203.0.113.1:1"}  # so that run ends by itself
        shared = self.scratch / "credentials"
        shared.mkdir()
        self.run_entry("shardctl", **wrong)
        first = (shared / "client/ca.pem").read_text()
        (shared / "cluster").unlink()
        (self.scratch / "founding").touch()
        self.assertIn("formatted cluster", self.run_entry("shardctl", **wrong).stderr)
        second = (self.scratch / "shardctl/security/ca.pem").read_text()
        self.assertNotEqual(second, first)
        shutil.rmtree(self.scratch / "shardctl")
        self.assertIn("bring its volume back", self.run_entry("shardctl", **wrong).stderr)
        self.assertEqual([(shared / role / "ca.pem").read_text() for role in ("administrator", "client")], [second] * 2)

    def test_a_folder_of_something_else_is_left_alone(self):
        folder = self.scratch / "shardctl"
        folder.mkdir()
        (folder / "diary").write_text("mine")
        done = self.run_entry("shardctl")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("diary", done.stderr)
        self.assertNotIn("formatted cluster", done.stderr)
        self.assertEqual([path.name for path in folder.iterdir()], ["diary"])

    def test_missing_variables_are_named(self):
        self.assertIn("BALLAST_MASTER_SHARDCTL", self.run_entry("master").stderr)
        self.assertIn("BALLAST_CHUNKSERVER_SHARDCTL", self.run_entry("chunkserver").stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
