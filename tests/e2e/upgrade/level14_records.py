# SPDX-License-Identifier: Apache-2.0
"""The rule `encrypted`, the origin of a key and an unconfirmed copy: writes them into a fixture, and checks them."""

import contextlib

NAMES = ("before-the-snapshot", "after-the-snapshot")
SUPPLIED = {"BALLASTD_ACCESS_KEY": "supplied", "BALLASTD_SECRET_KEY": "the-supplied-secret"}
REPLACED_KEY = ("supplied", "the-secret-that-replaced-it")


def write(store, name):
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    store.ballast("bucket", "encryption", name, "on")
    s3.put_object(Bucket=name, Key="k", Body=b"secret")


def replace_supplied_secret(store):
    store.ballast("key", "set", REPLACED_KEY[0], "--secret", REPLACED_KEY[1])


def check(case, store):
    s3 = case.enterContext(contextlib.closing(store.s3(REPLACED_KEY)))
    for name in NAMES:
        read = s3.get_object(Bucket=name, Key="k")
        case.assertEqual((read["ServerSideEncryption"], read["Body"].read()), ("AES256", b"secret"))
    case.assertTrue(store.query("confirm-copy")["was_unconfirmed"])
