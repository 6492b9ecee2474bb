# SPDX-License-Identifier: Apache-2.0
"""Programs from conda-forge that `./dev test` installs under build/deps."""

import shutil
import unittest

from cluster_case import TOP, full_only

# Keeps them from calling their makers or a metadata service.
OFFLINE = {"MINIO_UPDATE": "off", "MC_UPDATE": "off", "CHECKPOINT_DISABLE": "1", "AWS_EC2_METADATA_DISABLED": "true"}


def find(program):
    """Not from PATH, where `mc` may be Midnight Commander."""
    return shutil.which(program, path=":".join(f"{TOP}/build/deps/{package}/bin"
                                               for package in ("minio", "opentofu", "garage", "seaweedfs")))


def needs(program):
    """Marks a long case or class that runs this program."""
    if_installed = unittest.skipUnless(find(program), f"needs micromamba, for ./dev test to install {program}")
    return lambda test: full_only(if_installed(test))
