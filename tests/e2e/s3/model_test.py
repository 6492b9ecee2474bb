# SPDX-License-Identifier: Apache-2.0
"""Every input member of every operation in botocore's S3 model is honoured, refused, or harmless.

member_table.py states which, and each statement is checked against a running endpoint. When a new botocore adds a
member to an implemented operation, this test fails until the table has a row for it.

Without --full, the operations that share a probe take turns, unless its member is among GUARDS.
"""

import collections
import contextlib
import itertools
import re
import unittest

import member_table
from access_probes import ANONYMOUS, FRIEND, OUTSIDER, OWNER
from botocore_model import ModelClient, installed_model, members, newer_model, sample
from bucket_fixture import BucketFixture, ProtectedFixture, SmallS3Case, differences
from cluster_case import full_only, scaled
from member_probes import Trial
from raw_client import RawClient

# An operation that ignored one of these would destroy or expose data.
GUARDS = re.compile("If[A-Z]|VersionId|UploadId|ObjectLock|Bypass|SSECustomerKey$|^ServerSideEncryption$|^ACL$")


def implemented_members(model):
    """Maps (operation, member) to the values of the member's enumeration, if it has one."""
    shapes = {name: model.operation_model(name).input_shape for name in model.operation_names}
    return {(name, member): getattr(shape, "enum", None) for name, input_shape in shapes.items()
            if name in member_table.IMPLEMENTED and input_shape for member, shape in members(input_shape)}


def chosen_probes(pairs, protected):
    """Returns (operation, member, number, probe) by operation. Each probe of each member is chosen at least once."""
    sharing = collections.defaultdict(list)
    for operation, member in pairs:
        for number, probe in enumerate(member_table.probes_of(operation, member, protected), 1):
            sharing[member, number, probe].append(operation)
    chosen = []
    for turn, ((member, number, probe), operations) in enumerate(sharing.items()):
        stride = 1 if GUARDS.search(member) else min(scaled(6, 1), len(operations))
        chosen += [(operation, member, number, probe) for operation in operations[turn % stride::stride]]
    return sorted(chosen, key=lambda one: one[:3])


class ModelTest(SmallS3Case):
    TIMEOUT_SECONDS = 900  # one case walks all members

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.fixture = BucketFixture(cls.raw, "model")
        cls.addClassCleanup(cls.fixture.close)
        url = cls.raw.endpoint_url
        cls.callers = {OWNER: cls.raw, ANONYMOUS: RawClient(url),
                       **{user: RawClient(url, *cls.create_user(user)) for user in (FRIEND, OUTSIDER)}}

    def start_sweep(self):
        """An endpoint applies the lifecycle rules when it starts."""
        self.cluster.start_s3("s3gateway2")
        self.cluster.restart_process("s3gateway2", kill=True)

    def require_newer_model(self):
        return newer_model() or self.skipTest("the python3 on PATH has no botocore that is newer than Debian's")

    def check_members(self, model, pairs):
        self.assertEqual([pair for pair in pairs if not any(member_table.probes_of(*pair, protected)
                                                            for protected in (False, True))], [],
                         "member_table.py does not say whether these members are honoured, refused or harmless")
        self.run_probes(model, pairs, self.fixture)
        with contextlib.closing(ProtectedFixture(self.raw, "protected")) as fixture:
            self.run_probes(model, pairs, fixture)

    def run_probes(self, model, pairs, fixture):
        client, protected = ModelClient(self.raw, model), isinstance(fixture, ProtectedFixture)
        for operation, probes in itertools.groupby(chosen_probes(pairs, protected), lambda one: one[0]):
            for _, member, number, probe in probes:
                trial = Trial(self, client, fixture, operation, member, member_table.valid_request,
                              member_table.NOT_SET.get(operation))
                with self.subTest(operation=operation, member=member, bucket=fixture.name, probe=number):
                    probe(trial)
                trial.reset()
            # A trial compares the settings only after it has written to a bucket.
            self.assertEqual(differences(fixture.initial, fixture.snapshot()), {}, operation)

    def check_other_operations(self, model, operations):
        client = ModelClient(self.raw, model)
        for operation in sorted(set(operations) - member_table.IMPLEMENTED):
            shape = model.operation_model(operation).input_shape
            parameters = {**sample(shape), **member_table.valid_request(self.fixture, operation, shape)}
            if "RenameSource" in parameters:
                parameters["RenameSource"] = f"{self.fixture.name}/source"
            response = self.raw.send(**client.serialize(operation, parameters))
            state = self.fixture.snapshot()
            with self.subTest(operation=operation):
                self.assertEqual(differences(self.fixture.initial, state), {})
                if operation not in member_table.OTHER_HOST:
                    self.assertEqual((response.status, response.code), (403, "InvalidObjectState")
                                     if operation == "RestoreObject" else (501, "NotImplemented"))
            self.fixture.restore(state)

    def test_members_of_the_installed_model_do_what_the_table_says(self):
        self.check_members(installed_model(), implemented_members(installed_model()))

    @full_only
    def test_members_that_the_newer_model_adds_or_extends_do_what_the_table_says(self):
        model, known = self.require_newer_model(), implemented_members(installed_model())
        self.check_members(model, [pair for pair, values in implemented_members(model).items()
                                   if pair not in known or known[pair] != values])

    def test_other_operations_of_the_installed_model_are_not_implemented(self):
        self.check_other_operations(installed_model(), installed_model().operation_names)

    def test_other_operations_of_the_newer_model_are_not_implemented(self):
        model = self.require_newer_model()
        self.check_other_operations(model, set(model.operation_names) - set(installed_model().operation_names))


if __name__ == "__main__":
    unittest.main(verbosity=2)
