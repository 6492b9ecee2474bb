# SPDX-License-Identifier: Apache-2.0
"""Scrapes metrics, and compares them with the tables of docs/reference/metrics.md."""

import collections
import http.client
import re
import shutil
import subprocess
import unittest
from urllib.parse import urlsplit

from cluster_case import CALL_SECONDS, TOP, ClusterError, poll_until

TABLES = (TOP / "docs/reference/metrics.md").read_text()
PROMTOOL = shutil.which("promtool", path=f"{TOP}/build/deps/prometheus/usr/bin:/usr/bin")
needs_promtool = unittest.skipUnless(PROMTOOL, "needs promtool, which ./dev test unpacks")
Metric = collections.namedtuple("Metric", "type labels")
# Series that these types add to a metric's name, and labels that they add to its own.
SUFFIXES, RESERVED_LABELS = r"_(bucket|sum|count)$", {"le", "quantile"}


def promtool(*arguments, stdin=""):
    done = subprocess.run([PROMTOOL, *arguments], input=stdin, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=CALL_SECONDS, check=False)
    if done.returncode != 0:
        raise AssertionError(done.stdout)


def documented(*headings):
    """The metrics below these headings, or below all, by name."""
    sections = dict(section.split("\n", 1) for section in TABLES.split("\n## ")[1:])
    return {name: Metric(kind, frozenset(re.findall(r"\w+", labels)))
            for heading in headings or sections
            for name, kind, labels in re.findall(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", sections[heading], re.M)}


def metrics_url(log):
    """From the latest start of a process."""
    return re.findall(r"metrics\.serving url=(\S+)", log)[-1]


class Scrape:

    def __init__(self, url):
        connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=CALL_SECONDS)
        try:
            connection.request("GET", urlsplit(url).path)
            response = connection.getresponse()
            self.text = response.read().decode()
        finally:
            connection.close()
        assert response.status == 200 and response.getheader("Content-Type").startswith("text/plain"), self.text
        self.samples = []
        for line in self.text.split("\n"):
            if line and not line.startswith("#"):
                name, labels, value = re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", line).groups("")
                pairs = re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels)
                self.samples.append((name, {key: re.sub(r"\\(.)", r"\1", text) for key, text in pairs}, float(value)))
        series = [(name, frozenset(labels.items())) for name, labels, _ in self.samples]
        assert len(series) == len(set(series)), f"duplicate series in\n{self.text}"

    def values(self, name, /, **labels):
        return [value for own_name, own, value in self.samples if own_name == name and labels.items() <= own.items()]

    def sum(self, name, **labels):
        return sum(self.values(name, **labels))

    def metrics(self):
        """In the form of documented()."""
        types = dict(re.findall(r"^# TYPE (\w+) (\w+)$", self.text, re.M))
        found = {}
        for name, labels, _ in self.samples:
            name = name if name in types else re.sub(SUFFIXES, "", name)
            metric = Metric(types[name], frozenset(labels.keys() - RESERVED_LABELS))
            assert found.setdefault(name, metric) == metric, f"the series of {name} have different labels"
        return found


def await_scrape(url, holds):
    """The first scrape of which `holds` is true."""
    latest = None

    def check():
        nonlocal latest
        latest = Scrape(url)
        return holds(latest)
    try:
        poll_until(check, 15, "the expected metrics")
    except ClusterError as error:
        raise AssertionError(re.sub(r"^#.*\n", "", latest.text, flags=re.M)) from error
    return latest
