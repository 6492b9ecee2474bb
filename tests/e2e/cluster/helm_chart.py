# SPDX-License-Identifier: Apache-2.0
"""Runs helm on the chart in packaging/helm."""

import os
import shutil
import subprocess
import tempfile
import unittest

import yaml

from cluster_case import TOP
from manual_blocks import marked
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY

CHART = TOP / "packaging/helm/ballast"
HELM = shutil.which("helm", path=f"{TOP}/build/deps/helm/bin:{os.environ['PATH']}")
VALUES = {"image": "registry.example/ballast:1", "clusterSecret": "the secret of this cluster",
          "accessKey": ACCESS_KEY, "secretKey": SECRET_KEY, "buckets": [BUCKET]}

needs_helm = unittest.skipUnless(HELM, "needs helm, or micromamba for ./dev test to install it")


def helm(*arguments, chart=CHART, **values):
    with tempfile.TemporaryDirectory() as home:
        return subprocess.run([HELM, *arguments, chart, "--namespace=storage", "--kube-version=1.30.0", "--values=-"],
                              input=yaml.safe_dump({**VALUES, **values}), env={"HOME": home}, text=True,
                              capture_output=True)


def render(release="ballast", *flags, **values):
    """The chart's objects by (kind, name)."""
    done = helm("template", release, *flags, **values)
    if done.returncode != 0:
        raise AssertionError(done.stderr)
    return {(item["kind"], item["metadata"]["name"]): item for item in yaml.safe_load_all(done.stdout) if item}


def documented_values(word="files"):
    """The manual's example that is marked with this word; by default that of TLS and a key file."""
    return yaml.safe_load(marked("docs/operations/kubernetes.md", word))


def pod_environment(objects, pod_name):
    """The environment that Kubernetes gives to a pod of the release `ballast`."""
    environment = {}
    [container] = objects["StatefulSet", "ballast"]["spec"]["template"]["spec"]["containers"]
    for source in container["envFrom"]:
        environment.update(objects["ConfigMap", source["configMapRef"]["name"]]["data"])
    for variable in container["env"]:
        if "value" in variable:
            value = variable["value"]
            for name, earlier in environment.items():
                value = value.replace(f"$({name})", earlier)
        elif secret := variable["valueFrom"].get("secretKeyRef"):
            value = objects["Secret", secret["name"]]["stringData"][secret["key"]]
        elif entry := variable["valueFrom"].get("configMapKeyRef"):
            value = objects["ConfigMap", entry["name"]]["data"][entry["key"]]
        else:
            value = {"metadata.name": pod_name}[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        environment[variable["name"]] = value
    return environment
