# SPDX-License-Identifier: Apache-2.0
"""Makes the .deb of any release with that release's scripts, from finished programs without their build directory."""

import os
import subprocess

from cluster_case import TOP

INSTALL_RULES = """
file(INSTALL "{binaries}/ballastd" "{binaries}/ballast" DESTINATION "${{CMAKE_INSTALL_PREFIX}}/bin" TYPE PROGRAM)
file(INSTALL "{top}/LICENSE" DESTINATION "${{CMAKE_INSTALL_PREFIX}}/share/doc/ballast")
file(WRITE "${{CMAKE_INSTALL_PREFIX}}/share/man/man1/ballastd.1" "")
"""


def make_package(build, binaries, commit=None):
    """Works in the new directory `build`. Without a commit, uses the scripts and the unit of the working tree."""
    (build / "packaging").mkdir(parents=True)
    if commit:
        archive = subprocess.check_output(["git", "-C", TOP, "archive", commit, "packaging"])
        subprocess.run(["tar", "-xC", build], input=archive, check=True)
    packaging = (build if commit else TOP) / "packaging"
    (build / "bin").symlink_to(binaries)
    version = subprocess.check_output([binaries / "ballastd", "--version"], text=True).split()[1]
    (build / "CMakeCache.txt").write_text(f"CMAKE_PROJECT_VERSION:STATIC={version}\n")
    (build / "cmake_install.cmake").write_text(INSTALL_RULES.format(binaries=binaries, top=TOP))
    subprocess.run(["cc", "-static", "-o", build / "packaging/launcher", packaging / "launcher.c"], check=True)
    subprocess.run([packaging / "make_packages.sh", build, build], env={**os.environ, "BALLAST_GZIP_LEVEL": "1"},
                   stdout=subprocess.DEVNULL, check=True)
    return next(build.glob("*.deb"))
