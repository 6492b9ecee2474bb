# SPDX-License-Identifier: Apache-2.0
"""The decisions of claims.py: what a round does, and what a status claims. Pure."""

import random
from typing import NamedTuple

from claims_store import LAYOUTS

FAULTS = ("pause", "cut", "restart", "kill", "stall", "unmount", "full")
OPERATIONS = ("none", "rotate", "rotate-again", "protection", "drain", "disk-add", "rebalance", "free", "backup",
              "upload", "classes")
# Each fixes the choices that lose data in version 1.0.
SCENARIOS = {
    "paused-in-turn": dict(layout="three-machines-two-disks", faults=("pause",), targets=2, fault_seconds=1.5,
                           operation="none", moment="full", domain="machine", victims="spared", spares_founder=True,
                           writes_all_kinds=False),
    "missed-rotation": dict(layout="two-disks", faults=("unmount",), targets=1, fault_seconds=1.5,
                            operation="rotate-again", timing="within", moment="first", victims="spared", restarts=True),
    "interrupted-copy": dict(layout="two-disks", faults=("stall",), fault_seconds=2, operation="none", moment="copy",
                             restarts=True),
}


class Plan(NamedTuple):
    seed: int
    scenario: str | None
    layout: str
    faults: tuple
    targets: int            # machines or disks that each fault hits
    fault_seconds: float
    operation: str
    timing: str             # the operation starts "before", "during" or "after" the faults, or runs "within" one
    moment: str             # of the loss: the "first" claim, the "full" one, when "healthy", or during the "copy"
    domain: str             # "machine" or "disk": what is destroyed if status claims both
    victims: str            # those "spared" by the faults, among them those with "metadata", or "random" ones
    spares_founder: bool    # which leads, so that the faults cause no election
    writes_all_kinds: bool  # after the claim; otherwise only a few chunks, which brings the loss closer to it
    restarts: bool          # the survivors, before anything is read

    def __str__(self):
        return f"seed {self.seed} {self.layout} {self.scenario or '+'.join(self.faults) + ' ' + self.operation}"


class Claim(NamedTuple):
    count: int
    domain: str

    def __str__(self):
        return f"{self.count} {self.domain}{'s' * (self.count > 1)}"


def plan_round(seed, layouts=None, scenarios=None, faults=None, operations=None):
    """Consecutive seeds take the layouts, or the scenarios, in turn. None allows all, and a scenario now and then."""
    rng = random.Random(seed)
    layouts = layouts or [*LAYOUTS, "two-disks", "six-disks"]  # one machine costs a fraction of three
    layout = layouts[seed % len(layouts)]
    joined = LAYOUTS[layout][0] > 1
    fitting = [name for name, choices in SCENARIOS.items() if choices["layout"] == layout]
    scenario = rng.choice(fitting) if rng.random() < 0.15 and fitting and not faults and not operations else None
    scenario = scenarios[seed % len(scenarios)] if scenarios else scenario
    faults = faults or (FAULTS if joined else ("pause", "restart", "kill", *("stall", "unmount", "full") * 2))
    faults = tuple(rng.choices(faults, k=rng.choice((1, 1, 2))))
    targets = rng.choice((1, 1, 2) if layout == "two-disks" else (1, 2, 2))
    can_finish = faults[0] in ("unmount", "full") and targets < LAYOUTS[layout][1]
    return Plan(seed, scenario, layout, faults, targets,
                fault_seconds=round(rng.uniform(0.8, 2.5), 1), operation=rng.choice(operations or OPERATIONS),
                timing=rng.choice(("before", "during", "within" if can_finish else "during", "after")),
                moment=rng.choice(("first", "first", "full", "healthy")),
                domain=rng.choice(("machine", "disk")) if joined else "disk",
                victims=rng.choice(("spared", "spared", "metadata", "metadata", "random")),
                writes_all_kinds=rng.random() < 0.7, restarts=rng.random() < 0.5, spares_founder=rng.random() < 0.4,
                )._replace(**SCENARIOS.get(scenario, {}))


def claimed_loss(status, plan, moment):
    """The loss that this status claims to survive; None if there is none, or if `moment` has not come."""
    redundancy = status.get("redundancy", {})
    if not redundancy.get("known") or moment == "healthy" and redundancy["degraded"]:
        return None
    machines, disks_each = LAYOUTS[plan.layout]
    counts = {domain: redundancy.get(f"{domain}_losses") or 0 for domain in ("machine", "disk")}
    designed = {"machine": machines // 2, "disk": 2 if machines * disks_each >= 6 else 1}
    if moment != "first" and counts[plan.domain] < designed[plan.domain]:
        return None
    domain = plan.domain if counts[plan.domain] else max(counts, key=counts.get)
    return Claim(counts[domain], domain) if counts[domain] else None
