#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# An init script as it is written for MinIO. STORE_URL names the server.
set -eu

mc alias set store "$STORE_URL" "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD"
mc ready store
mc mb --ignore-existing store/photos store/reports store/site store/mirror store/master store/security
mc mb --ignore-existing --with-lock store/records
mc version enable store/photos
mc anonymous set download store/site/public
cat >public.json <<'END'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::security/*"]},
  {"Effect": "Deny", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject", "s3:PutObject"], "Resource": ["arn:aws:s3:::security/state*"]},
  {"Effect": "Deny", "Principal": {"AWS": ["*"]}, "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::security"]}]}
END
mc anonymous set-json public.json store/security
mc quota set store/reports --size 1GiB
mc tag set store/reports team=finance

cat >photos.json <<'END'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::photos", "arn:aws:s3:::photos/*"]},
  {"Effect": "Deny", "Action": ["s3:DeleteObject"], "Resource": ["arn:aws:s3:::photos/originals/*"]}]}
END
cat >homes.json <<'END'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": ["arn:aws:s3:::reports/${aws:username}/*"]},
  {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::reports"],
   "Condition": {"StringLike": {"s3:prefix": ["${aws:username}/*"]}}}]}
END
cat >thumbnails.json <<'END'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::photos/*", "arn:aws:s3:::reports/*"]}]}
END
mc admin policy create store photos photos.json
mc admin policy create store homes homes.json

for user in gallery analyst auditor uploader former intern; do
  mc admin user add store "$user" "$user-secret"
done
mc admin policy attach store photos --user gallery
mc admin policy attach store readonly --user auditor
mc admin policy attach store writeonly --user uploader
mc admin policy attach store readwrite --user former
mc admin user disable store former
mc admin group add store finance analyst
mc admin policy attach store homes --group finance
mc admin group add store paused intern
mc admin group enable store paused
mc admin policy attach store readwrite --group paused
mc admin group disable store paused

add_key() {
  owner=$1 key=$2
  shift 2
  mc admin user svcacct info store "$key" >/dev/null 2>&1 ||
    mc admin accesskey create store "$owner" --access-key "$key" --secret-key "$key-secret" "$@"
}
add_key gallery thumbnails --policy thumbnails.json
add_key gallery gallery-ci
add_key "$MINIO_ROOT_USER" backup
add_key "$MINIO_ROOT_USER" viewer --policy thumbnails.json
mc admin info store
