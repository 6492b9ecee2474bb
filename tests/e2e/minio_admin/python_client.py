# SPDX-License-Identifier: Apache-2.0
"""Calls MinioAdmin of the Python package minio, and prints a line of JSON for each result."""

import json
import sys

from minio import MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException

READ = {"Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::app/*"]}]}
admin = MinioAdmin(endpoint=sys.argv[1], credentials=StaticProvider(*sys.argv[2:]), secure=False)


def call(method, *arguments, **named):
    try:
        result = json.loads(getattr(admin, method)(*arguments, **named) or "null")
    except MinioAdminException as error:
        result = {"Code": json.loads(error._body)["Code"], "status": error._code}
    print(json.dumps({"call": method, "result": result}))


call("user_add", "py-user", "py-user-secret")
call("policy_add", "py-read", policy=READ)
call("policy_info", "py-read")
call("policy_set", "py-read", user="py-user")
call("attach_policy", ["writeonly"], user="py-user")
call("attach_policy", ["absent"], user="py-user")
call("group_add", "py-group", ["py-user"])
call("policy_set", "py-read", group="py-group")
call("group_disable", "py-group")
call("group_info", "py-group")
call("group_enable", "py-group")
call("group_list")
call("user_disable", "py-user")
call("user_list")
call("user_enable", "py-user")
call("user_info", "py-user")
call("get_policy_entities", ["py-user"], ["py-group"], ["py-read"])
call("add_service_account", access_key="py-key", secret_key="py-key-secret", name="key", policy=READ)
call("update_service_account", access_key="py-key", description="text", status="off", policy=READ)
call("get_service_account", "py-key")
call("delete_service_account", "py-key")
call("list_service_account", sys.argv[2])
call("get_service_account", "py-key")
call("bucket_quota_set", "app", 1 << 30)
call("bucket_quota_get", "app")
call("bucket_quota_clear", "app")
call("policy_unset", "py-read", user="py-user")
call("group_remove", "py-group", ["py-user"])
call("group_remove", "py-group")
call("policy_remove", "py-read")
call("policy_list")
call("user_remove", "py-user")
call("user_info", "py-user")
