# SPDX-License-Identifier: Apache-2.0
"""The keys of a test's own cluster, read as common/security/FORMATS.md says, to check what they still open."""

import base64
import hashlib
import hmac

import grpc
from cryptography import x509
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.x509.oid import NameOID

from cluster_case import CALL_SECONDS
from system_records import fields_of

PEM = serialization.Encoding.PEM


def sealing_key(directory):
    return bytes.fromhex((directory / "sealing.key").read_text().splitlines()[1])


def key_id(key):
    return hmac.new(key, b"fingerprint\0", hashlib.sha256).hexdigest()[:16]


def unseal(key, context, sealed):
    """None if it is another key."""
    try:
        return AESGCM(key).decrypt(sealed[:12], sealed[12:], context.encode())
    except InvalidTag:
        return None


def unseal_record(key, name, text):
    record = fields_of(text)
    if "sealed_secrets" in record:
        return unseal(key, name, base64.b64decode(record["sealed_secrets"]))
    return unseal(key, "access key " + name.rsplit("/", 1)[1], base64.b64decode(record["sealed_secret"]))


def authority_keys(key, backup):
    """The private keys in a backup's cluster record that this sealing key opens. Each follows its certificate."""
    found = []
    for rest in backup.read_bytes().split(b"-----END CERTIFICATE-----\n")[1:]:
        length = rest[1] & 0x7f | rest[2] << 7
        if opened := unseal(key, "authority key", rest[3:3 + length]):
            found.append(serialization.load_pem_private_key(opened, None))
    return found


def common_name(directory):
    return x509.load_pem_x509_certificate((directory / "cert.pem").read_bytes()).subject.rfc4514_string()[3:]


def sign(authority, authority_key, name):
    """A new private key and its certificate, made without the cluster."""
    key = ec.generate_private_key(ec.SECP256R1())
    issuer = x509.load_pem_x509_certificate(authority)
    certificate = (
        x509.CertificateBuilder().subject_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]))
        .issuer_name(issuer.subject).public_key(key.public_key()).serial_number(x509.random_serial_number())
        .not_valid_before(issuer.not_valid_before).not_valid_after(issuer.not_valid_after)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer.public_key()), False)
        .sign(authority_key, hashes.SHA256()))
    return (key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()),
            certificate.public_bytes(PEM))


class Connection:
    """To one port, with this key and certificate. Messages are bytes."""

    def __init__(self, address, cluster_id, authorities, key, certificate):
        self.metadata = [("ballast-cluster-id", cluster_id)]
        self.channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(authorities, key, certificate), [
            ("grpc.ssl_target_name_override", "ballast-node"), ("grpc.enable_http_proxy", 0),
            ("grpc.use_local_subchannel_pool", 1)])

    def call(self, method, request=b""):
        return self.channel.unary_unary(f"/ballast.v1.{method}")(request, CALL_SECONDS, self.metadata)

    def is_admitted(self):
        """On any port: a server without the method says so only to a caller that it admits."""
        try:
            self.call("Cluster/GetSealingKey")
        except grpc.RpcError as error:
            return error.code() == grpc.StatusCode.UNIMPLEMENTED
        return True

    def close(self):
        self.channel.close()
