# SPDX-License-Identifier: Apache-2.0
"""Two S3 endpoints and the command line on one cluster, with a new bucket for each test."""

import email.utils
import itertools
import json
import random

from endpoints_case import EndpointsCase

NUMBERS = itertools.count(1)
CHUNKED = random.Random(0).randbytes(204_800)


class VersionsCase(EndpointsCase):
    CREATE = {}

    def setUp(self):
        super().setUp()
        self.s3, self.other = self.clients
        self.bucket = f"bucket-{next(NUMBERS)}"
        self.at = {"Bucket": self.bucket, "Key": "k"}
        self.s3.create_bucket(Bucket=self.bucket, **self.CREATE)

    def server_time(self):
        """In whole seconds."""
        headers = self.s3.head_bucket(Bucket=self.bucket)["ResponseMetadata"]["HTTPHeaders"]
        return email.utils.parsedate_to_datetime(headers["date"])

    def versioning(self, status):
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": status})

    def write(self, body, key="k", **more):
        return self.s3.put_object(Bucket=self.bucket, Key=key, Body=body, **more).get("VersionId")

    def read(self, key="k", **more):
        return self.other.get_object(Bucket=self.bucket, Key=key, **more)["Body"].read()

    def ballast(self, *arguments, status=0):
        done = self.cluster.ballast(*arguments, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def json(self, *arguments):
        return [json.loads(line) for line in self.cluster.ballast(*arguments, "--json").stdout.splitlines()]

    def entries(self, page=1000, **more):
        """(key, id, whether it is a marker) in the order of the pages."""
        found = []
        pages = self.s3.get_paginator("list_object_versions")
        for listed in pages.paginate(Bucket=self.bucket, MaxKeys=page, **more):
            found += [(one["Key"], one["VersionId"], "Size" not in one)
                      for one in listed.get("Versions", []) + listed.get("DeleteMarkers", [])]
            found += [(one["Prefix"], "", False) for one in listed.get("CommonPrefixes", [])]
        return found
