# SPDX-License-Identifier: Apache-2.0
"""Joins that are refused change nothing, and joins that are interrupted complete when they are repeated."""

import base64
import hashlib
import random
import signal
import time

import machines_case
from cluster_case import FULL, full_only
from machines_case import MachinesCase, contents, wipe
from preload import preloaded

STEPS = ("checked", "key", "enrolled", "credentials", "formatted", "started")
# Unlike libfaketime, this works with sanitizers.
SHIFTED_CLOCK = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* now) {
  int result = syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += SHIFT;
  return result;
}
time_t time(time_t* result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}
"""


def with_flipped_bit(token, field):
    """The token with one bit changed in a field of its JoinToken message, and a checksum that fits."""
    message = bytearray(base64.urlsafe_b64decode(token.removeprefix("ballast1-") + "==")[4:])
    at = 0
    while message[at] >> 3 != field:
        at += 2 + message[at + 1]
    message[at + 2] ^= 1
    return "ballast1-" + base64.urlsafe_b64encode(hashlib.sha256(message).digest()[:4] + message).decode().rstrip("=")


class JoinTest(MachinesCase):

    def assert_join_refused(self, token, pattern, status=1, env=None, flags=()):
        a, new = self.named(["a", "new"])

        def state():
            return (contents(new.disks[0]), [node["id"] for node in a.query("machine", "list", "--all")["nodes"]],
                    a.output("ballast", "credentials", "list"))
        before = state()
        self.assert_one_line(new.run("ballastd", "--join", token, *flags, *new.disks, env=env), pattern, status)
        self.assertEqual(state(), before)

    def shifted_clock(self, seconds):
        return preloaded(self.scratch / f"clock{seconds}.so", SHIFTED_CLOCK, SHIFT=seconds)

    def members(self):
        return self.named(self.machines["a"].nodes())

    def test_1_a_malformed_wrong_or_expired_token_is_refused(self):
        a = self.found("a")
        self.machine("new")
        token = a.invite()
        expiring = a.invite("--valid", "1s")
        expired_at = time.monotonic() + 2
        for malformed in ("nonsense", "ballast1-", "ballast1-!!!", token[:len(token) // 2]):
            self.assert_join_refused(malformed, "token", status=2)
        self.assert_join_refused(with_flipped_bit(token, field=3), "token|invitation")
        self.assert_join_refused(with_flipped_bit(token, field=2), "token|authority")
        self.wait_for("the token has expired", lambda: time.monotonic() > expired_at)
        self.assert_join_refused(expiring, "expired")

    def test_2_a_skewed_clock_and_a_foreign_disk_are_refused_and_do_not_use_up_the_token(self):
        a, new = self.named(["a", "new"])
        token = a.invite()
        for seconds in (-600, 600):
            self.assert_join_refused(token, "clock", env=self.shifted_clock(seconds))
        self.assert_join_refused(token, "cannot listen.*--listen", flags=["--listen", a.address])
        new.start()
        new.stop()
        self.assert_join_refused(token, "another (cluster|store)")
        wipe(new)

        b = self.machine("b")
        b.start("--join", token, "--zone", "cellar")
        self.load.add(b)
        self.assertEqual(self.wait_for_voters([a, b])["b"]["zone"], "cellar")
        self.assert_join_refused(token, "used")

        self.kill(b)
        b.start("--join", token)
        self.load.add(b)
        self.assertEqual(self.wait_for_voters([a, b])["b"]["zone"], "cellar")

    def test_3_an_abandoned_join_does_no_harm_and_can_be_removed(self):
        a, b, new = self.named(["a", "b", "new"])
        new.launch("--join", a.invite(), env={"BALLAST_TEST_CRASH_AT": "enrolled"})
        self.assertEqual(new.wait_exit(), -signal.SIGKILL)
        self.load.advance(30)
        absent = a.nodes()["new"]
        self.assertFalse({absent["controller"], absent["master"]} & {"voter", "leader"}, absent)
        a.output("ballast", "machine", "remove", "new")
        self.wait_for_voters([a, b])

    def test_4_a_join_that_is_interrupted_at_any_step_completes_when_it_is_repeated(self):
        members = self.members()
        for step in STEPS if FULL else ("enrolled", "started"):
            machine = self.machine(step, disk_count=2)
            token = members[-1].invite()
            machine.launch("--join", token, env={"BALLAST_TEST_CRASH_AT": step})
            self.assertEqual(machine.wait_exit(), -signal.SIGKILL, step)
            machine.start("--join", token)
            self.load.add(machine)
            self.load.advance(3)
            self.load.release(machine)
            members.append(machine)
        self.wait_for_voters(members)
        self.wait_for_redundancy(members[0])

    @full_only
    def test_5_a_join_that_is_killed_at_random_times_completes(self):
        seed = random.randrange(1 << 32)
        print(f"seed {seed}")
        rng = random.Random(seed)
        members = self.members()
        for number in range(3):
            machine = self.machine(f"random{number}", disk_count=2)
            token = members[0].invite()
            for attempt in range(1, 15):
                machine.launch("--join", token)
                time.sleep(rng.uniform(0, 0.03 * attempt))
                machine.kill()
                self.assertEqual(machine.wait_exit(), -signal.SIGKILL)
            machine.start("--join", token)
            members.append(machine)
        self.wait_for_voters(members)

    def test_6_nothing_was_lost(self):
        self.load.verify(self.machines["started"])


if __name__ == "__main__":
    machines_case.main()
