# SPDX-License-Identifier: Apache-2.0
"""When MINIO_ROOT_USER and its password change, the new pair works and the old one does not."""

import os
import unittest

from switch_case import SwitchCase, root_variables

FIRST, SECOND, THIRD = ("first", "pass word ünï"), ("second", "password-2"), ("third", "password-3")
OTHER = ("other", "other-secret")
ALL = (FIRST, SECOND, THIRD, OTHER)


class RootKeyTest(SwitchCase):

    def restart(self, pair):
        self.stop()
        greeting = self.run_ballastd(*self.server("data"), **root_variables(pair))
        self.assertNotIn(pair[1], greeting)
        return greeting

    def create(self, *flags, **variables):
        self.run_ballastd(*self.server("data", *flags), **variables)
        self.call("ballast", "key", "create", "--id", OTHER[0], "--secret", OTHER[1])

    def create_as_earlier_release(self, pair=FIRST):
        self.create(**root_variables(pair))
        self.call("ballast", "rm", ".ballast/start/root_key")

    def test_the_pair_is_replaced_also_across_crashes_and_other_keys_stay(self):
        self.create(**root_variables(FIRST))
        self.assertIn("previous root key 'first' was removed", self.restart(SECOND))
        self.assertEqual(self.working(*ALL), [SECOND, OTHER])
        changed = (SECOND[0], "another password")
        self.restart(changed)
        self.assertEqual(self.working(SECOND, changed), [changed])
        for step, interrupted, then in (("root_recorded", FIRST, FIRST), ("root_created", THIRD, THIRD),
                                        ("root_created", FIRST, SECOND), ("root_created", THIRD, SECOND)):
            self.stop()
            self.crash_at(step, *self.server("data"), **root_variables(interrupted))
            self.run_ballastd(*self.server("data"), **root_variables(then))
            self.assertEqual(self.working(*ALL, changed), [then, OTHER])

    def test_a_removed_root_key_returns_only_with_a_new_password(self):
        self.create(**root_variables(FIRST))
        self.call("ballast", "key", "remove", FIRST[0])
        self.assertIn("MINIO_ROOT_USER was NOT applied", self.restart(FIRST))
        self.assertEqual(self.working(*ALL), [OTHER])
        self.restart(renewed := (FIRST[0], "a new password"))
        self.assertEqual(self.working(*ALL, renewed), [OTHER, renewed])

    def test_a_key_from_the_flags_is_not_a_root_key(self):
        self.create("--access-key", THIRD[0], "--secret-key", THIRD[1], **root_variables(FIRST))
        self.assertEqual(self.working(*ALL), [THIRD, OTHER])
        self.restart(FIRST)
        self.restart(SECOND)
        self.assertEqual(self.working(*ALL), [SECOND, THIRD, OTHER])

    def test_the_key_of_a_user_is_not_taken_over(self):
        self.create(**root_variables(FIRST))
        self.call("ballast", "user", "create", "alice")
        self.call("ballast", "key", "create", "--user", "alice", "--id", SECOND[0], "--secret", "alices-secret")
        self.assertIn("a key of the user 'alice'", self.restart(SECOND))
        self.assertEqual(self.working(*ALL), [FIRST, OTHER])

    def test_the_root_key_of_an_earlier_release_is_recognized(self):
        self.create_as_earlier_release()
        self.restart(FIRST)
        self.restart(SECOND)
        self.assertEqual(self.working(*ALL), [SECOND, OTHER])

    def test_a_change_at_the_upgrade_disables_the_first_key(self):
        self.create_as_earlier_release()
        self.assertIn("'first' was taken for the previous root key", self.restart(SECOND))
        self.assertEqual(self.working(*ALL), [SECOND, OTHER])
        self.call("ballast", "key", "enable", FIRST[0])
        self.restart(SECOND)
        self.assertEqual(self.working(*ALL), [FIRST, SECOND, OTHER])

    def test_an_upgrade_does_not_bring_back_a_removed_root_key(self):
        self.create_as_earlier_release()
        self.call("ballast", "key", "remove", FIRST[0])
        os.utime(self.scratch / "data/chunkserver/identity", (1e9, 1e9))  # the other key came long after the start
        self.assertIn("MINIO_ROOT_USER was NOT applied", self.restart(FIRST))
        self.assertEqual(self.working(*ALL), [OTHER])


if __name__ == "__main__":
    unittest.main(verbosity=2)
