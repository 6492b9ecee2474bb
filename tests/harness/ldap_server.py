# SPDX-License-Identifier: Apache-2.0
"""A real OpenLDAP server on loopback, and AssumeRoleWithLDAPIdentity."""

import base64
import signal
import socket
import subprocess
import unittest
from pathlib import Path
from urllib.parse import urlencode
from xml.etree import ElementTree

from cluster_case import CALL_SECONDS, TOP
from console_case import fetch
from local_cluster import free_ports
from polling import ClusterError, poll_until

ROOT = TOP / "build/deps/slapd"
SUFFIX = "dc=example,dc=org"
PEOPLE, GROUPS, MANAGER, LOOKUP = (f"{rdn},{SUFFIX}" for rdn in ("ou=people", "ou=groups", "cn=manager", "cn=lookup"))
PASSWORD = "password-of-a-user"
LOOKUP_PASSWORD = "password-of-the-lookup-account"

# Like Active Directory, it has userAccountControl and objectGUID, and accepts a DN with an empty password as anonymous.
CONFIGURATION = """include {root}/etc/ldap/schema/core.schema
include {root}/etc/ldap/schema/cosine.schema
include {root}/etc/ldap/schema/inetorgperson.schema
include {root}/etc/ldap/schema/nis.schema
attributetype ( 1.2.840.113556.1.4.8 NAME 'userAccountControl' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )
attributetype ( 1.2.840.113556.1.4.2 NAME 'objectGUID' SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 )
allow bind_anon_dn
modulepath {root}/usr/lib/ldap
moduleload back_mdb.so
loglevel 0
sasl-host localhost
TLSCertificateFile {directory}/ldap.crt
TLSCertificateKeyFile {directory}/ldap.key
database mdb
dbnosync
maxsize 100000000
suffix {suffix}
rootdn {manager}
rootpw manager
directory {directory}
index objectClass,uid,member eq
access to attrs=userPassword by * auth
access to * by dn.exact={lookup} read
"""


def available():
    return (ROOT / "usr/sbin/slapd").exists()


def assume_role(url, name, password=PASSWORD, source="127.0.0.1", **form):
    """The status, and the texts of the response's elements."""
    form = {"Action": "AssumeRoleWithLDAPIdentity", "Version": "2011-06-15", "LDAPUsername": name,
            "LDAPPassword": password, **form}
    reply = fetch(url + "/", "POST", urlencode(form), {"Content-Type": "application/x-www-form-urlencoded"}, source)
    return reply.status, {node.tag.rpartition("}")[2]: node.text for node in ElementTree.fromstring(reply.body).iter()
                          if len(node) == 0}


def lines(**attributes):
    """LDIF. A value may be a list."""
    return "".join(f"{name}:: {base64.b64encode(value.encode()).decode()}\n" for name, values in attributes.items()
                   for value in ([values] if isinstance(values, str) else values))


class LdapServer:
    """It keeps its entries and ports from `stop` to the next `start`."""

    def __init__(self, directory):
        if not available():
            raise unittest.SkipTest("needs Debian's slapd in build/deps/slapd")
        self.directory = Path(directory).resolve() / "slapd"
        self.directory.mkdir(parents=True)
        self.port, self.tls_port = free_ports(2)
        self.process = None
        self.authority = self.directory / "ldap.crt"
        self.log = self.directory / "log"
        self.environment = {"LD_LIBRARY_PATH": ":".join(map(str, ROOT.glob("usr/lib/*-linux-gnu"))), "LDAPNOINIT": "1"}
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=directory", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-keyout", self.directory / "ldap.key", "-out", self.authority],
                       check=True, capture_output=True)
        (self.directory / "slapd.conf").write_text(CONFIGURATION.format(
            root=ROOT, directory=self.directory, suffix=SUFFIX, manager=MANAGER, lookup=LOOKUP))

    def start(self):
        if self.process:
            return self
        is_new = not (self.directory / "data.mdb").exists()
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [ROOT / "usr/sbin/slapd", "-d", "stats", "-f", self.directory / "slapd.conf",
                 "-h", f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port}"],
                env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            poll_until(self.listens, CALL_SECONDS, "slapd listens")
            if is_new:
                self.modify("\n".join([
                    lines(dn=SUFFIX, objectClass="domain"), lines(dn=PEOPLE, objectClass="organizationalUnit"),
                    lines(dn=GROUPS, objectClass="organizationalUnit"),
                    lines(dn=LOOKUP, objectClass="person", sn="lookup", userPassword=LOOKUP_PASSWORD)]))
        except BaseException:
            self.stop()
            raise
        return self

    def listens(self):
        if self.process.poll() is not None:
            raise ClusterError(self.log.read_text()[-2000:])
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.tls_port)) == 0

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def pause(self):
        """Connections then get no response."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def modify(self, ldif):
        """A record without a changetype is added."""
        done = subprocess.run([ROOT / "usr/bin/ldapmodify", "-a", "-M", "-x", "-H", f"ldap://127.0.0.1:{self.port}",
                               "-D", MANAGER, "-w", "manager"], input=ldif, env=self.environment, text=True,
                              capture_output=True, timeout=CALL_SECONDS, check=False)
        if done.returncode != 0:
            raise ClusterError(done.stderr)

    def add_user(self, name, password=PASSWORD, dn=None, **attributes):
        dn = dn or f"uid={name},{PEOPLE}"
        self.modify(lines(dn=dn, objectClass=["inetOrgPerson", "extensibleObject"],
                          **{"uid": name, "cn": name, "sn": name, "userPassword": password, **attributes}))
        return dn

    def add_groups(self, names, members):
        dns = [f"cn={name},{GROUPS}" for name in names]
        self.modify("\n".join(lines(dn=dn, objectClass="groupOfNames", member=[MANAGER, *members]) for dn in dns))
        return dns

    def add_group(self, name, members):
        return self.add_groups([name], members)[0]

    def replace(self, dn, attribute, values):
        self.modify(f"{lines(dn=dn)}changetype: modify\nreplace: {attribute}\n{lines(**{attribute: values})}")

    def set_members(self, group, members):
        self.replace(group, "member", [MANAGER, *members])

    def delete(self, dn):
        self.modify(lines(dn=dn) + "changetype: delete\n")

    def settings(self, transport="plain"):
        """Of identity_ldap. With TLS, the store must also trust `authority`."""
        switch = {"plain": {"server_insecure": "on"}, "starttls": {"server_starttls": "on"}, "tls": {}}[transport]
        return {"server_addr": f"127.0.0.1:{self.port if switch else self.tls_port}", **switch,
                "lookup_bind_dn": LOOKUP, "lookup_bind_password": LOOKUP_PASSWORD,
                "user_dn_search_base_dn": PEOPLE, "user_dn_search_filter": "(uid=%s)",
                "group_search_base_dn": GROUPS, "group_search_filter": "(&(objectClass=groupOfNames)(member=%d))"}

    def variables(self, transport="plain", **overrides):
        return {f"MINIO_IDENTITY_LDAP_{key.upper()}": value
                for key, value in {**self.settings(transport), **overrides}.items()}
