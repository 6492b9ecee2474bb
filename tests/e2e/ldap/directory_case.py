# SPDX-License-Identifier: Apache-2.0
"""A store and a directory that the tests of a class share."""

import itertools
import json
import unittest

from admin_case import AdminCase, HttpCaller
from cluster_case import CALL_SECONDS
from console_case import console_url
from ldap_server import PASSWORD, LdapServer, assume_role
from polling import poll_until

ENTRY = "identity_ldap"
NUMBERS = itertools.count(2)


def eventually(done):
    poll_until(done, CALL_SECONDS, "the expected state")


def policy(path="*", **more):
    statement = {"Effect": "Allow", "Action": "s3:*", "Resource": f"arn:aws:s3:::files/{path}", **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def values(settings):
    return [{"key": key, "value": value} for key, value in settings.items()]


class Caller(HttpCaller):
    def __init__(self, url, *credentials):
        super().__init__(url, *credentials)
        self.credentials = credentials

    def put(self, key="object"):
        return self.client.send("PUT", "/files/" + key, headers=self.headers).status


class DirectoryCase(unittest.TestCase):
    SYNC_INTERVAL = "1h"

    @classmethod
    def setUpClass(cls):
        cls.store = AdminCase()
        cls.addClassCleanup(cls.store.doCleanups)
        cls.store.setUp()
        cls.ldap = LdapServer(cls.store.scratch).start()
        cls.addClassCleanup(cls.ldap.stop)
        cls.ldap.add_user("somebody")
        cls.store.environment.update(BALLASTD_ACCESS_KEY="root", BALLASTD_SECRET_KEY="root-secret")
        cls.start_store()
        cls.root.client.send("PUT", "/files")

    @classmethod
    def start_store(cls):
        cls.console = console_url(cls.store.start_store("--verbose", "--shutdown-timeout", "1s"))
        cls.root = cls.store.root = Caller(cls.store.url, "root", "root-secret")

    def setUp(self):
        self.source = f"127.0.0.{next(NUMBERS)}"  # failed logins count for each address
        self.ldap.start()
        self.configure()

    def admin(self, method, **fields):
        outcome = self.root.admin(method, fields)
        self.assertEqual(outcome.code, "OK", outcome.text)
        return outcome.responses[0]

    def configure(self, transport="plain", **changes):
        settings = {**self.ldap.settings(transport), "sync_interval": self.SYNC_INTERVAL, **changes}
        self.admin("PutIntegration", entry=ENTRY, values=values(settings), replace=True, skip_test=True, force=True)

    def attach(self, text=None, **holder):
        name = f"policy{next(NUMBERS)}"
        self.admin("PutNamedPolicy", name=name, policy=text or policy())
        self.admin("AttachLdapPolicies", attach=[name], **holder)
        return name

    def add_user(self, name, **more):
        dn = self.ldap.add_user(name, **more)
        self.attach(user=dn)
        return dn

    def sts(self, name, password=PASSWORD, **form):
        status, fields = assume_role(self.store.url, name, password, self.source, **form)
        fields.pop("RequestId", None)
        return status, fields

    def session(self, name, **form):
        status, fields = self.sts(name, **form)
        self.assertEqual(status, 200, fields)
        session = Caller(self.store.url, fields["AccessKeyId"], fields["SecretAccessKey"], fields["SessionToken"])
        session.account = fields["AssumedRoleId"].split(":")[0]
        return session

    def own_key(self, session, **fields):
        outcome = session.admin("CreateKey", {"user": session.account, **fields})
        self.assertEqual(outcome.code, "OK", outcome.text)
        return Caller(self.store.url, outcome.responses[0]["id"], outcome.responses[0]["secret"])

    def finding(self):
        """Empty if there is none."""
        return "".join(str(one) for one in self.admin("GetStatus")["findings"]
                       if one["code"] == "CODE_DIRECTORY_UNAVAILABLE")
