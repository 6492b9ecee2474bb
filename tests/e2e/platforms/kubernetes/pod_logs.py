# SPDX-License-Identifier: Apache-2.0
"""Keeps the logs of a namespace's containers, which the kubelet deletes with their pods."""

import shutil
import threading


class PodLogs:
    """Copies them to DIRECTORY/POD.log, with all pods of one name in one file."""

    def __init__(self, cluster, namespace, directory):
        self.directory = directory
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._follow, args=(cluster.directory / "log/pods", namespace),
                                        daemon=True)
        self._thread.start()

    def _follow(self, pods, namespace):
        files, last = {}, False
        while not last:
            last = self._closing.wait(1)
            try:
                for path in sorted(set(pods.glob(f"{namespace}_*/*/*.log")) - files.keys()):
                    files[path] = path.open(errors="replace")
            except FileNotFoundError:
                pass  # a pod has just been deleted; the next round finds the others
            for path, file in files.items():
                self.add(path.parents[1].name.split("_")[1], file.read())
        for file in files.values():
            file.close()

    def add(self, name, text):
        with open(self.directory / f"{name}.log", "a") as file:
            file.write(text)

    def close(self):
        self._closing.set()
        self._thread.join()
