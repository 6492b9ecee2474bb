# SPDX-License-Identifier: Apache-2.0
"""One round of claims.py: passing faults during an operation, a claim, more writes, the loss, and the verification."""

import contextlib
import itertools
import json
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from content_samples import bundle_samples, is_compressed_member
from claims_ledger import BUCKET, COLD, KINDS, UNDO_KINDS, Ledger, RequestError, admin
from claims_plan import claimed_loss
from claims_store import BROKEN, LOST, SLOW, UNAVAILABLE, WAIT_SECONDS, Failure, describe_exit, exit_status, wait
from loop_disk import OpenGate

RETRY_SECONDS = 30   # for which reads are repeated without progress: twice the time until a server counts as dead
MOMENT_SECONDS = 20  # after which any claim is accepted


class Round:
    """A method `fault_NAME` injects a fault and ends it. A method `prepare_NAME` prepares an operation and returns the
    arguments of `ballast` that start it. Faults avoid `spared` where they can: it takes most writes, and is the
    preferred victim."""

    def __init__(self, plan, store, files, journal):
        self.plan, self.store, self.journal = plan, store, journal
        self.rng = random.Random(f"round {plan.seed}")
        self.ledger = Ledger(plan.seed, files, journal)
        self.spared = store.machines[0] if plan.spares_founder else self.rng.choice(store.machines)
        self.undo_kinds = () if plan.operation == "free" else UNDO_KINDS
        self.kinds = [*KINDS, *self.undo_kinds]
        self.faulted = set()  # machines and disks
        self.command = []
        self.pool = ThreadPoolExecutor(32)
        self.writes = []      # futures
        self.story = []       # for the round's line of output
        self.destroyed = False
        self.verified = 0

    def run(self):
        self.store.form()
        if not wait(lambda: claimed_loss(self.peek(), self.plan, "healthy"), pause_seconds=0.3):
            raise Failure(SLOW, "the new store did not become healthy")
        self.ledger.create_buckets(self.spared)
        self.command = getattr(self, f"prepare_{self.plan.operation.replace('-', '_')}")()
        for kind in ["bundled", *self.kinds, "large", "file", "file", "file"]:
            if not wait(lambda: self.ledger.write(self.spared, "before", kind), pause_seconds=1):
                raise Failure(SLOW, f"the new store accepts no write of the kind '{kind}'")
        if len(self.store.disks) >= 6 and self.plan.operation != "protection":
            self.await_bundles()
        if self.plan.moment == "copy":
            self.verify(covered=self.lose_during_copy())
        else:
            self.lose_what_is_claimed()
            self.verify()

    def await_bundles(self):
        keys = itertools.cycle(bundle_samples(BUCKET))

        def is_bundled():
            done = self.spared.run("ballast", "stat", "--json", f"{BUCKET}/{next(keys)}")
            return done.returncode == 0 and is_compressed_member(json.loads(done.stdout))
        if not wait(is_bundled, pause_seconds=1):
            raise Failure(BROKEN, f"small objects were not compressed and bundled within {WAIT_SECONDS} s")
        self.story.append("bundled")

    def write(self, stage, kind, machine=None):
        self.writes.append(self.pool.submit(self.ledger.write, machine or self.spared, stage, kind))
        return self.writes[-1]

    @contextlib.contextmanager
    def writing(self):
        """Requests that are in flight at the end are not waited for."""
        stop, rng = threading.Event(), random.Random(self.rng.random())

        def keep_writing():
            for kind in itertools.cycle(rng.sample(self.kinds, len(self.kinds))):
                if sum(not write.done() for write in self.writes) < 6:
                    self.write("during", kind, rng.choice([self.spared, self.spared, *self.store.machines]))
                if stop.wait(max(0.25, len(self.writes) / 60)):  # a slow host gets no more work
                    return
        writer = self.pool.submit(keep_writing)
        try:
            yield
        finally:
            stop.set()
            writer.result()

    # Operations

    def ballast(self, *arguments, machine=None):
        """Tries twice, because an election on a busy host can fail it."""
        self.journal.write("ballast", *arguments)
        if (machine or self.spared).run("ballast", *arguments).returncode != 0:
            (machine or self.spared).output("ballast", *arguments)

    def prepare_none(self):
        return []

    def prepare_rotate(self):
        return ["secure", "--rotate"]

    def prepare_rotate_again(self):
        self.ballast("secure", "--rotate")
        return self.prepare_rotate()

    def prepare_protection(self):
        """Never lowers the protection, which would withdraw the claim."""
        changes = [("--erasure=off", "--erasure=compact"), ("--erasure=compact", "--erasure=off")]
        if len(self.store.disks) == 6:
            changes += [("--erasure=compact", "--erasure=2+2"), ("--survive=1", "--survive=2")]
        before, after = self.rng.choice(changes) if len(self.store.disks) > 2 else ("--survive=0", "--survive=1")
        self.ballast("protection", before)
        return ["protection", after]

    def prepare_drain(self):
        disk, machine = self.rng.choice(list(self.store.disks.items()))
        if len(self.store.disks) < 6:  # the others must be able to hold all copies
            self.ballast("disk", "add", self.store.attach_disk(machine).path, machine=machine)
        self.faulted.add(disk)
        return ["disk", "drain", disk.path]

    def prepare_disk_add(self):
        disk = self.store.attach_disk(self.spared)
        self.faulted.add(disk)
        return ["disk", "add", disk.path]

    def prepare_rebalance(self):
        for _ in range(3):
            self.ledger.write(self.spared, "before", "large")
        next(disk for disk, machine in self.store.disks.items() if machine is self.spared).fill(0.6)
        self.ballast(*self.prepare_disk_add())
        return ["rebalance", "run"]

    def prepare_free(self):
        for kind in ["packed", "garbage"] * 6:
            self.ledger.write(self.spared, "before", kind)
        return ["free"]

    def prepare_backup(self):
        return ["backup", self.spared.home / "metadata.backup"]

    def prepare_classes(self):
        """The objects of a class move to half of the disks, or to another profile. No class has less protection than
        the store, and two disks cannot be divided."""
        disks = [disk.path for disk in self.store.disks]
        self.ballast("disk", "label", "cold", *(disks[::2] if len(disks) == 6 else disks))
        self.ballast("class", "set", COLD, "--erasure", "off")
        self.kinds += ["cold"] * 4
        return ["class", "set", COLD, *self.rng.choice((("--label", "cold"), ("--label", "cold"), ("--inherit",)))]

    def prepare_upload(self):
        self.kinds += ["upload"] * 2
        return []

    def start_operation(self, again=False):
        """Starts it once; with `again`, repeats one that has failed."""
        if self.command and ("operation" not in self.spared.processes or
                             again and exit_status(self.spared, "operation")):
            self.journal.write("in the background: ballast", *self.command)
            self.spared.spawn("operation", "ballast", *self.command)

    # Faults

    def hold(self, fault, *targets):
        """Keeps a fault up for the planned time, and longer if the store has not got past it yet."""
        self.journal.write(fault, *targets)
        self.faulted.update(targets)
        if self.plan.timing != "after":
            self.start_operation()
        writes = [self.write("during", kind) for kind in ("packed", "packed", "packed", *self.undo_kinds)]
        time.sleep(self.plan.fault_seconds)
        if self.spared not in targets:
            wait(lambda: all(write.done() for write in writes), self.plan.fault_seconds)
        if self.plan.timing == "within" and self.command:
            wait(lambda: exit_status(self.spared, "operation") is not None, RETRY_SECONDS)
        self.journal.write("end of", fault)

    def machines_in_turn(self):
        others = [machine for machine in self.store.machines if machine is not self.spared] or [self.spared]
        return self.rng.sample(others, min(len(others), self.plan.targets))

    def fault_pause(self):
        for machine in self.machines_in_turn():
            machine.processes["ballastd"].send_signal(signal.SIGSTOP)
            self.hold("pause", machine)
            machine.processes["ballastd"].send_signal(signal.SIGCONT)

    def fault_cut(self):
        for machine in self.machines_in_turn():
            machine.set_link(False)
            self.hold("cut", machine)
            machine.set_link(True)

    def start_until_ready(self, machine):
        self.store.launch(machine)
        self.store.wait_serving(machine)

    def fault_kill(self):
        for machine in self.machines_in_turn():
            machine.processes["ballastd"].kill()
            machine.wait_exit()
            self.hold("kill", machine)
            self.start_until_ready(machine)

    def fault_restart(self):
        if self.plan.timing != "after":
            self.start_operation()
        for machine in dict.fromkeys([self.spared, *self.store.machines]):
            self.journal.write("stop", machine)
            machine.processes["ballastd"].terminate()
            status = machine.wait_exit()
            # The signal ends a process at once if it is already stopping because it lost its metadata.
            was_stopping = status == -signal.SIGTERM and "ballastd.failed" in machine.log()
            if status not in (0, 1) and not was_stopping:
                raise Failure(BROKEN, describe_exit(machine))
            self.start_until_ready(machine)

    def disk_fault(self, state):
        disks = [disk for disk, machine in self.store.disks.items()
                 if machine is not self.spared or not self.store.joined]
        disks = self.rng.sample(disks, self.plan.targets)
        for group in self.rng.choice(([disks], [[disk] for disk in disks])):  # together or in turn
            with contextlib.ExitStack() as faults:
                for disk in group:
                    faults.enter_context(getattr(disk, state)())
                self.hold(state, *group)

    def fault_stall(self):
        self.disk_fault("stalled")

    def fault_unmount(self):
        self.disk_fault("unmounted")

    def fault_full(self):
        self.disk_fault("full")

    # The loss

    def peek(self):
        """The status from the admin API, which is cheaper to poll than the command; empty after an error."""
        try:
            return admin(self.spared, "GetStatus", timeout=5)
        except RequestError:
            return {}

    def await_claim(self):
        begin, polls = time.monotonic(), itertools.count()

        def read_claim():
            self.store.revive()
            moment = self.plan.moment if time.monotonic() - begin < MOMENT_SECONDS else "first"
            if next(polls) % 20 == 0:
                self.start_operation(again=True)
            elif not claimed_loss(self.peek(), self.plan, moment):
                return None
            if self.plan.operation == "drain" and exit_status(self.spared, "operation") != 0:
                return None  # a drain closes a disk to new objects, which withdraws an earlier claim
            return claimed_loss(self.store.status(self.spared), self.plan, moment)
        if not (found := wait(read_claim, pause_seconds=0.1)):
            status = self.store.status(self.spared)
            is_stuck = status and not claimed_loss(status, self.plan, "first")
            raise Failure(BROKEN if is_stuck else SLOW, f"no claim {WAIT_SECONDS} s after the faults: "
                          f"{status['redundancy']['summary'] if status else 'no status'}")
        self.story.append(f"claims {found} after {time.monotonic() - begin:.1f} s")
        return found

    def choose_victims(self, claim):
        """Mostly those without a fault, which may have what the others missed."""
        def rank(victim):
            machine = self.store.disks.get(victim, victim)
            by_metadata = self.plan.victims == "metadata" and claim.domain == "disk"
            is_preferred = (victim.path / "master").exists() if by_metadata else machine is self.spared
            return victim in self.faulted, machine in self.faulted, not is_preferred

        victims = list(self.store.machines if claim.domain == "machine" else self.store.disks)
        self.rng.shuffle(victims)
        if self.plan.victims != "random":
            victims.sort(key=rank)
        return victims[:claim.count]

    def destroy(self, victims):
        self.store.destroy(victims)
        self.destroyed = True
        self.story.append(f"destroyed {' '.join(map(str, victims))}")

    def lose_what_is_claimed(self):
        with self.writing():
            if self.plan.timing == "before":
                self.start_operation()
            for fault in self.plan.faults:
                self.store.revive()
                getattr(self, f"fault_{fault}")()
        claim = self.await_claim()
        victims = self.choose_victims(claim)
        # Chunks come last, so that repair has no time for them.
        for kinds in (self.kinds, ["packed"] * 5) if self.plan.writes_all_kinds else (["packed"] * 5 + ["large"],):
            writes = [self.write("after", kind) for kind in kinds]
            if failed := sum(not write.result() for write in writes):
                self.story.append(f"{failed} of {len(writes)} writes failed")
        self.destroy(victims)

    def lose_during_copy(self):
        """Destroys one of two disks while the other gets a new copy of the metadata. That moment is the creation of a
        file of a log, in whichever directory. Returns the number of entries from before the stall."""
        survivor, victim = self.rng.sample(list(self.store.disks), 2)
        if not wait(lambda: claimed_loss(self.peek(), self.plan, "healthy"), pause_seconds=0.3):
            raise Failure(SLOW, "the store is not healthy before the stall")
        count, created, wanted = len(self.ledger.entries), set(), self.rng.randint(1, 3)

        def is_moment(path, size):
            if size == 0 and "log" in path.relative_to(survivor.path).parts:
                created.add(path)
            return len(created) == wanted
        with survivor.stalled():
            self.hold("stalled", survivor)
            # Only a store that has dropped the stalled copy acknowledges this.
            wait(lambda: self.ledger.write(self.spared, "during", "inline"), pause_seconds=1)
            gate = OpenGate(survivor.path)
        with contextlib.closing(gate):
            if not (path := gate.advance_to(is_moment, WAIT_SECONDS)):
                raise Failure(BROKEN, f"{survivor} got no new copy of the metadata within {WAIT_SECONDS} s")
            self.story.append(f"copying to {survivor}/{path.relative_to(survivor.path)}")
            self.destroy([victim])
        wait(self.store.exited, 2)  # its handling of the failed copy must not delete anything either
        return count

    # Verification

    def read(self, entries):
        """Returns the errors that remain, by entry, and whether they are conclusive: a host that is too busy to keep a
        leader causes errors too."""
        def has_leaders():
            return any(map(self.store.status, self.store.serving()))

        errors, progress = dict.fromkeys(entries, "no machine serves"), time.monotonic()
        for attempt in itertools.count():
            before, waited = len(errors), time.monotonic() - progress
            is_last = waited > RETRY_SECONDS and has_leaders()
            if machines := self.store.serving():
                errors = self.ledger.verify(list(errors), machines, 64 if attempt else 12)
            if not errors or self.store.exited() == self.store.machines:
                return errors, True
            if len(errors) < before:
                progress = time.monotonic()
            elif is_last and has_leaders():
                return errors, True
            elif waited > WAIT_SECONDS:
                return errors, bool(self.store.exited())
            time.sleep(min(0.3 * 2 ** attempt, 5))

    def verify(self, covered=None):
        """Reads the first `covered` entries; by default all."""
        def describe(errors):
            names = sorted(entry.name for entry in errors)
            return (f"{len(errors)} of {len(entries)} unreadable ({' '.join(names[:4])}{' ...' * (len(names) > 4)}): " +
                    "; ".join([str(next(iter(errors.values()))), *map(describe_exit, self.store.exited())]))

        if self.plan.restarts:
            self.story.append("restarted")
            self.store.restart_survivors()
        wait(lambda: all(write.done() for write in self.writes), 3)
        for write in self.writes:
            if write.done():
                write.result()  # raises errors of the harness
        entries = self.ledger.entries[:covered]
        errors, conclusive = self.read(entries)
        if errors:
            first = Failure(UNAVAILABLE if conclusive else SLOW, f"until a restart, {describe(errors)}")
            self.store.restart_survivors()
            errors, conclusive = self.read(errors)
            if errors:
                # Survivors that elect no leader in two long attempts must not pass as merely slow.
                raise Failure(LOST if conclusive else BROKEN, describe(errors))
            raise first
        self.store.exited()
        self.verified = len(entries)
        self.story.append(f"read {len(entries)}")
