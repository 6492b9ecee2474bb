# SPDX-License-Identifier: Apache-2.0
"""Encryption on the machines of a secured cluster, which clients do not reach over loopback."""

import machines_case
from encryption_case import SSE_C, SSE_S3, content, refusal
from machines import start_s3gateway
from s3_load import BUCKET, s3_client


class ClusterTest(machines_case.MachinesCase):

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

        s3 = s3_client(b)
        self.assertIn("HTTPS", refusal(s3.put_object, Bucket=BUCKET, Key="c", **SSE_C)[1])
        s3.meta.events.register("before-send.s3", lambda request, **_: request.headers.update(
            {"X-Forwarded-Proto": "https"}))
        self.assertEqual(s3.put_object(Bucket=BUCKET, Key="c", **SSE_C)["SSECustomerAlgorithm"], "AES256")


if __name__ == "__main__":
    machines_case.main()
