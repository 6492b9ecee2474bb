#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# An ordinary init script for the store with the alias "m". The alias "app" has the key of that user.
set -e
cat >app.json <<'JSON'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:*"], "Resource": ["arn:aws:s3:::app/*"]}]}
JSON
cat >read.json <<'JSON'
{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::app/*"]}]}
JSON
mc ready m
mc mb --ignore-existing m/app
mc quota set m/app --size 1GiB
mc admin policy create m app app.json
mc admin user add m app app-secret
mc admin user add m auditor 'a secret with spaces'
mc admin user add m former former-secret
mc admin user disable m former
mc admin policy attach m app --user app
mc admin group add m readers auditor former
mc admin policy attach m readonly diagnostics --group readers
mc admin user add m intern intern-secret
mc admin group add m paused intern
mc admin group disable m paused
mc admin user svcacct add m app --access-key app-reader --secret-key app-reader-secret --policy read.json --name reader
mc admin accesskey create m app --access-key app-day --secret-key app-day-secret --expiry-duration 24h
mc admin accesskey create m app --access-key app-off --secret-key app-off-secret --description 'not in use'
mc admin accesskey disable m app-off
mc admin accesskey create m --access-key of-root --secret-key of-root-secret
mc cp --quiet app.json app/app/
