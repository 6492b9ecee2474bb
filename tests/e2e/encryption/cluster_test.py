# SPDX-License-Identifier: Apache-2.0
"""Encryption on the machines of a secured cluster, which clients do not reach over loopback."""

import grpc

import machines_case
from encryption_case import SSE_C, SSE_S3, content, refusal
from machines import start_s3gateway
from object_caller import MIB, ObjectCaller, signature
from s3_load import BUCKET, s3_client


class ClusterTest(machines_case.MachinesCase):

    def check_access_key(self, channel, data):
        key = (machines_case.ACCESS_KEY, machines_case.SECRET_KEY)
        caller = ObjectCaller(channel, key)
        self.assertTrue(caller.get(f"{BUCKET}/a") == data)
        # More than anonymous connections may send.
        self.assertEqual(caller.put(f"{BUCKET}/large", bytes(20 * MIB)).code, "OK")
        for headers in ({}, {"ballast-access-key": ""}):
            self.assertIn("UNAUTHENTICATED", ObjectCaller(channel).send("List", headers=headers).code)
        for service, name in (("admin.Admin", "Describe"), ("ShardControl", "GetCluster")):
            with self.assertRaises(grpc.RpcError) as refused:
                metadata = list(signature(key, name, "").items())
                channel.unary_unary(f"/ballast.v1.{service}/{name}")(b"", metadata=metadata, timeout=60)
            self.assertEqual(refused.exception.code().name, "UNAUTHENTICATED")

    def test_every_endpoint_has_the_keys_and_sse_c_needs_https(self):
        a, b, gateway = (self.machine(name) for name in ("a", "b", "gateway"))
        a.start(env=machines_case.FOUNDER)
        data = content(100_000)
        s3_client(a).put_object(Bucket=BUCKET, Key="a", Body=data, **SSE_S3)
        b.start("--join", a.invite())
        a.output("ballast", "credentials", "--role", "node", "--out", gateway.home / "credentials")
        gateway.environment["BALLAST_CLUSTER"] = a.address
        start_s3gateway(gateway, "--credentials", gateway.home / "credentials")
        b.output("ballast", "encryption", "rotate")
        for machine in (b, gateway):
            s3_client(machine).put_object(Bucket=BUCKET, Key=machine.name, Body=data, **SSE_S3)
        for s3 in map(s3_client, (a, b, gateway)):
            for key in ("a", "b", "gateway"):
                self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == data, key)

        options = [("grpc.enable_http_proxy", 0), ("grpc.ssl_target_name_override", "ballast-node")]
        tls = grpc.ssl_channel_credentials((gateway.home / "credentials/ca.pem").read_bytes())
        for channel in (grpc.insecure_channel(b.address, options), grpc.secure_channel(b.address, tls, options)):
            with channel:
                self.check_access_key(channel, data)
        a.output("ballast", "credentials", "--out", gateway.home / "client")
        gateway.output("ballast", "get", f"{BUCKET}/a", gateway.home / "a", "--credentials", gateway.home / "client")
        self.assertTrue((gateway.home / "a").read_bytes() == data)

        s3 = s3_client(b)
        self.assertIn("HTTPS", refusal(s3.put_object, Bucket=BUCKET, Key="c", **SSE_C)[1])
        s3.meta.events.register("before-send.s3", lambda request, **_: request.headers.update(
            {"X-Forwarded-Proto": "https"}))
        self.assertEqual(s3.put_object(Bucket=BUCKET, Key="c", **SSE_C)["SSECustomerAlgorithm"], "AES256")


if __name__ == "__main__":
    machines_case.main()
