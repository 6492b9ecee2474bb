# SPDX-License-Identifier: Apache-2.0
"""Takes `ballast status` at its word. Each round starts a store, injects passing faults during an operation, reads what
status claims to survive, writes more, destroys that much, and reads everything that was acknowledged. Needs root.
Exit status: 1 if the store failed, 2 if the test failed or too many rounds timed out."""

import argparse
import collections
import multiprocessing
import multiprocessing.connection
import os
import random
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import NamedTuple

from claims_ledger import RequestError
from claims_plan import FAULTS, OPERATIONS, SCENARIOS, plan_round
from claims_round import Round
from claims_store import BROKEN, HARNESS, LAYOUTS, LOST, OK, SLOW, UNAVAILABLE, Failure, Store
from cluster_case import BINARIES, FULL, TOP
from hosts import enter_namespaces, run
from loop_disk import system_call, without_loop_devices
from world import Journal

CLONE_NEWNS, CLONE_NEWNET, PR_SET_PDEATHSIG = 0x20000, 0x40000000, 1
FILE_BYTES_MAX = 32 << 20  # a disk has 1 GiB


class Result(NamedTuple):
    verdict: str
    text: str
    destroyed: bool = False
    verified: int = 0


def play(plan, directory, options):
    """Runs a round in namespaces of its own, so that its mounts and addresses go away with the process."""
    journal = Journal(directory / "journal")
    journal.write(time.strftime("%FT%TZ", time.gmtime()), repr(plan))
    store = current = None
    verdict, problem = OK, []
    try:
        system_call("unshare", CLONE_NEWNS | CLONE_NEWNET)
        store = Store(plan.layout, directory, journal, options.serve_command)
        current = Round(plan, store, options.files, journal)
        current.run()
    except Failure as failure:
        verdict, problem = failure.verdict, [str(failure)]
    except (subprocess.TimeoutExpired, RequestError) as error:
        verdict, problem = SLOW, [str(error)]
    except Exception as error:
        journal.write(traceback.format_exc())
        verdict, problem = HARNESS, [repr(error)]
    finally:
        if store:
            store.kill()
    journal.write(verdict, *problem)
    if not current:
        return Result(verdict, *problem)
    if verdict in (LOST, UNAVAILABLE, BROKEN):
        for disk in store.disks:
            run("cp", "--archive", "--sparse=always", disk.path, disk.path.with_suffix(".kept"))
    text = "; ".join([*current.story, f"{journal.seconds():.0f} s, {sum(os.times()[:4]):.1f} s CPU", *problem])
    return Result(verdict, text, current.destroyed, current.verified)


def run_child(pipe, *arguments):
    """Ends by an exception when it is terminated, because a stalled disk must be released."""
    os.setpgid(0, 0)  # Ctrl-C is for the parent
    signal.signal(signal.SIGTERM, lambda *_: (signal.signal(signal.SIGTERM, signal.SIG_IGN), sys.exit()))
    system_call("prctl", PR_SET_PDEATHSIG, signal.SIGTERM)
    try:
        pipe.send(play(*arguments))
    except Exception:
        traceback.print_exc()
    finally:
        os._exit(0)  # without waiting for requests to destroyed machines


class Campaign:
    """Runs rounds in child processes, and counts their results."""

    def __init__(self, options, scratch):
        self.options, self.scratch = options, scratch
        self.begin = time.monotonic()
        self.running = {}  # pipe: process, plan, directory
        self.verdicts, self.losses = collections.Counter(), collections.Counter()
        self.started = self.verified = 0
        self.short = [plan_round(options.seed, scenarios=[name]) for name in SCENARIOS]
        self.short.append(plan_round(options.seed, ["six-disks"], faults=["stall"], operations=["protection"]))
        if FULL:
            self.short.append(plan_round(options.seed, ["three-machines"], faults=["cut"], operations=["upload"]))

    def exit_status(self):
        if any(self.verdicts[verdict] for verdict in (LOST, UNAVAILABLE, BROKEN)):
            return 1
        return 2 if self.verdicts[HARNESS] or self.verdicts[SLOW] > 2 + self.losses.total() // 10 else 0

    def next_plan(self):
        options, losses = self.options, self.losses.total()
        is_futile = self.verdicts.total() > 2 * losses + 10
        if is_futile or self.exit_status() and not options.keep_going:
            return None
        if options.short:
            return self.short.pop(0) if self.short else None
        if (options.losses and losses + len(self.running) >= options.losses or
                options.minutes and time.monotonic() - self.begin > 60 * options.minutes):
            return None
        return plan_round(options.seed + self.started, options.layout, options.scenario, options.faults,
                          options.operations)

    def start(self, plan):
        self.started += 1
        directory = self.scratch / f"round{self.started}"
        directory.mkdir()
        receiver, sender = multiprocessing.Pipe(duplex=False)
        process = multiprocessing.get_context("fork").Process(target=run_child,
                                                              args=(sender, plan, directory, self.options))
        process.start()
        sender.close()
        self.running[receiver] = process, plan, directory

    def finish(self, pipe):
        process, plan, directory = self.running.pop(pipe)
        try:
            result = pipe.recv()
        except EOFError:
            result = Result(HARNESS, "the round ended without a result")
        process.join()
        self.verdicts[result.verdict] += 1
        self.verified += result.verified
        counts = result.destroyed and result.verdict not in (SLOW, HARNESS)
        self.losses[plan.layout] += counts
        print(f"{self.losses.total() if counts else '-':>4} {result.verdict} {plan}: {result.text}", flush=True)
        if result.verdict == SLOW:
            self.short.append(plan)
        if result.verdict != OK:
            print(f"     journal and logs: {directory}", flush=True)
        elif not self.options.keep_logs:
            shutil.rmtree(directory)

    def run(self):
        try:
            while True:
                if len(self.running) < self.options.jobs and (plan := self.next_plan()):
                    self.start(plan)
                if not self.running:
                    return
                # The timeout spreads the starts, which are the most expensive part.
                for pipe in multiprocessing.connection.wait(self.running, 1):
                    self.finish(pipe)
        finally:
            for process, _, _ in self.running.values():
                process.terminate()
            for process, _, _ in self.running.values():
                process.join()

    def summary(self):
        def listed(counter):
            return ", ".join(f"{count} {name}" for name, count in sorted(counter.items()))
        return (f"{self.losses.total()} losses ({listed(self.losses)}) in {time.monotonic() - self.begin:.0f} s and "
                f"{sum(os.times()[:4]):.0f} CPU seconds; {self.verified} objects, keys and settings verified\n"
                f"rounds: {listed(self.verdicts)}")


def real_files(directory):
    files = [path for path in sorted(Path(directory).rglob("*"))
             if path.is_file() and path.stat().st_size <= FILE_BYTES_MAX]
    if not files:
        raise argparse.ArgumentTypeError(f"{directory} has no file of at most {FILE_BYTES_MAX >> 20} MiB")
    return files


def command(text):
    words = shlex.split(text)
    if not words or not (program := shutil.which(words[0])):
        raise argparse.ArgumentTypeError(f"'{text}' is not a command")
    return [os.path.abspath(program), *words[1:]]


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev chaos claims", description=__doc__)
    add = parser.add_argument
    add("minutes", type=float, nargs="?", help="start no round after this time (default: 5, or none with --losses)")
    add("--losses", type=positive, metavar="N", help="stop after N losses")
    add("--seed", type=int, default=random.randrange(1 << 30), help="of the first round; each further one adds 1")
    add("--jobs", type=positive, default=2, metavar="N", help="rounds that run in parallel (default: 2)")
    for name, choices in (("layout", LAYOUTS), ("faults", FAULTS), ("operations", OPERATIONS), ("scenario", SCENARIOS)):
        add(f"--{name}", nargs="+", action="extend", choices=choices, metavar="NAME",
            help=f"only these, of: {', '.join(choices)}")
    add("--short", action="store_true", help="each scenario once, and one round on six disks")
    add("--files", type=real_files, default=str(TOP / "docs"), metavar="DIR",
        help=f"each round stores a sample of its files of up to {FILE_BYTES_MAX >> 20} MiB (default: docs)")
    add("--serve-command", type=command, metavar="COMMAND",
        help="start single machines with this command, such as './dev serve'; it must exec ballastd")
    add("--keep-going", action="store_true", help="start further rounds after a failure")
    add("--keep-logs", action="store_true", help="also keep the journals and logs of rounds that pass")
    options = parser.parse_args()
    if sum(map(bool, (options.short, options.scenario, options.layout or options.faults or options.operations))) > 1:
        parser.error("--short and --scenario each choose the layout, the faults and the operation")
    if not (BINARIES / "ballastd").exists():
        parser.error(f"there is no ballastd in {BINARIES}")
    if not options.minutes and not options.losses:
        options.minutes = 5
    return options


def main():
    options = parse_options()
    if reason := without_loop_devices() or enter_namespaces():
        print(f"[  OMITTED ] chaos of the claims of status: {reason}")
        return 0
    scratch = Path(tempfile.mkdtemp(prefix="ballast-claims-", dir=os.environ.get("BALLAST_SCRATCH"))).resolve()
    print(f"chaos: claims, seed {options.seed}, in {scratch}", flush=True)
    campaign = Campaign(options, scratch)
    try:
        campaign.run()
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    finally:
        print(campaign.summary())
        if not any(scratch.glob("round*")):
            shutil.rmtree(scratch)
    return campaign.exit_status() or (0 if campaign.losses.total() else 2)


if __name__ == "__main__":
    sys.exit(main())
