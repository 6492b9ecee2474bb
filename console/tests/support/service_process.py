# SPDX-License-Identifier: Apache-2.0
"""Runs a test server for the browser tests: service_process.py vault|ldap|kafka|rabbitmq

Its first line of JSON is null, or the reason why the server is not available. Then it reads lines of
[METHOD, ARGUMENT...] and prints each result, until its input ends."""

import json
import os
import sys
import tempfile
import unittest

from kafka_server import MockKafka
from ldap_server import LdapServer
from rabbitmq_server import RabbitMq
from vault_server import VaultServer

SERVERS = {"vault": VaultServer, "ldap": lambda directory: LdapServer(directory).start(), "kafka": MockKafka,
           "rabbitmq": RabbitMq}


def respond(result):
    print(json.dumps(result, default=str), flush=True)


def serve(server):
    try:
        respond(None)
        for name, *arguments in map(json.loads, sys.stdin):
            member = getattr(server, name)
            respond(member(*arguments) if callable(member) else member)
    finally:
        getattr(server, "close", server.stop)()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="ballast-service-", dir=os.environ.get("BALLAST_SCRATCH")) as scratch:
        try:
            serve(SERVERS[sys.argv[1]](scratch))
        except unittest.SkipTest as reason:
            respond(str(reason))
