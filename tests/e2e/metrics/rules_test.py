# SPDX-License-Identifier: Apache-2.0
"""The alert rules and the dashboard. ballastd_test.py shows that the documented metrics are the exported ones."""

import json
import re
import tempfile
import unittest

import yaml

from cluster_case import TOP
from scrapes import RESERVED_LABELS, SUFFIXES, documented, needs_promtool, promtool

MONITORING = TOP / "packaging/monitoring"
RULES = [rule for group in yaml.safe_load((MONITORING / "alerts.yml").read_text())["groups"] for rule in group["rules"]]
DASHBOARD = json.loads((MONITORING / "dashboard.json").read_text())
TARGETS = [target for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]
TARGET_LABELS = {"job", "instance"}


class RulesTest(unittest.TestCase):

    def assert_exists(self, expression, template):
        """The metrics of `expression` exist, and have the labels that it and `template` use."""
        metrics = documented()
        available = TARGET_LABELS | RESERVED_LABELS
        selectors = re.findall(r"\b((?:ballast|process)_\w+)(\{[^}]*\})?", expression)
        self.assertTrue(selectors, expression)
        for name, matchers in selectors:
            if name not in metrics:
                name = re.sub(SUFFIXES, "", name)
                self.assertIn(name, metrics)
                self.assertEqual(metrics[name].type, "histogram", name)
            self.assertLessEqual(set(re.findall(r"(\w+)[=!]", matchers)), metrics[name].labels | TARGET_LABELS, name)
            available |= metrics[name].labels
        grouped = {label for labels in re.findall(r"\bby \((.*?)\)", expression) for label in labels.split(", ")}
        self.assertLessEqual(grouped, available, expression)
        shown = set(re.findall(r"\{\{ ?(?:\$labels\.)?(\w+) ?\}\}", template))
        self.assertLessEqual(shown, grouped or available, expression)

    def test_alerts_use_only_existing_metrics_and_labels(self):
        for rule in RULES:
            self.assert_exists(rule["expr"], rule["annotations"]["summary"])

    def test_the_dashboard_uses_only_existing_metrics_and_labels(self):
        self.assertTrue(TARGETS)
        for target in TARGETS:
            self.assert_exists(target["expr"], target["legendFormat"])
        [query] = [variable["query"] for variable in DASHBOARD["templating"]["list"] if variable["type"] == "query"]
        self.assert_exists(query, "")

    def test_the_dashboard_shows_every_health_metric(self):
        shown = " ".join(target["expr"] for target in TARGETS)
        health = [name for name in documented() if name.startswith("ballast_health_")]
        self.assertEqual([name for name in health if name not in shown], [])

    def test_every_alert_says_what_to_do_and_fires_in_a_test(self):
        names = [rule["alert"] for rule in RULES]
        self.assertEqual(len(set(names)), len(names))
        self.assertTrue(all(rule["annotations"]["action"] for rule in RULES))
        tests = yaml.safe_load((MONITORING / "alerts_test.yml").read_text())["tests"]
        self.assertEqual({check["alertname"] for test in tests for check in test["alert_rule_test"]
                          if check["exp_alerts"]}, set(names))

    def test_the_table_of_the_manual_lists_exactly_these_alerts(self):
        cells = re.findall(r"(?m)^\|([^|]*)\|", (TOP / "docs/recover/findings.md").read_text())
        self.assertCountEqual(re.findall(r"`(Ballast\w+)`", " ".join(cells)), [rule["alert"] for rule in RULES])

    @needs_promtool
    def test_the_rules_pass_their_tests(self):
        promtool("check", "rules", MONITORING / "alerts.yml")
        promtool("test", "rules", MONITORING / "alerts_test.yml")

    @needs_promtool
    def test_the_queries_of_the_dashboard_are_valid(self):
        rules = [{"record": f"query{number}", "expr": target["expr"].replace("$__rate_interval", "1m")}
                 for number, target in enumerate(TARGETS)]
        with tempfile.NamedTemporaryFile("w") as file:
            yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}, file)
            file.flush()
            promtool("check", "rules", file.name)


if __name__ == "__main__":
    unittest.main()
