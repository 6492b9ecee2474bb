# SPDX-License-Identifier: Apache-2.0
"""How ten public projects start, check and initialize MinIO. Each case names the file that it is modeled on.
The applications themselves do not run: the requests are this test's idea of what they need."""

import base64
import hashlib
import io
import os

from boto3.s3.transfer import TransferConfig

from cluster_case import poll_until
from image_case import WAIT_SECONDS, request
from setup_case import SetupCase, main, needs_chromium, needs_prometheus

CONTENT = os.urandom(6 << 20)
UPLOAD = """const put = await fetch(given.put, {method: 'PUT', body: 'picture', headers: given.headers});
            return [put.status, put.headers.get('ETag'), await (await fetch(given.get)).text()];"""
UPLOADED = [200, f'"{hashlib.md5(b"picture").hexdigest()}"', "picture"]


def root(user, password, **more):
    return {"MINIO_ROOT_USER": user, "MINIO_ROOT_PASSWORD": password, **more}


def names(s3):
    return [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]]


class ProjectsTest(SetupCase):

    def check_liveness(self):
        self.call("curl", "-f", "http://localhost:9000/minio/health/live")

    def use(self, s3, bucket, create=False, **extra):
        """A multipart upload, a range, a listing and a bulk deletion."""
        if create and bucket not in names(s3):
            s3.create_bucket(Bucket=bucket)
        key = "work/1/a:b=c"
        s3.upload_fileobj(io.BytesIO(CONTENT), bucket, key, extra,
                          Config=TransferConfig(multipart_threshold=1, multipart_chunksize=5 << 20))
        self.assertEqual(s3.get_object(Bucket=bucket, Key=key, Range="bytes=-8")["Body"].read(), CONTENT[-8:])
        self.assertEqual(s3.list_objects_v2(Bucket=bucket, Prefix="work/", Delimiter="/")["CommonPrefixes"],
                         [{"Prefix": "work/1/"}])
        self.assertNotIn("Errors", s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key}]}))
        return s3, bucket

    def upload_from_page(self, s3, bucket, headers, **signed):
        name = {"Bucket": bucket, "Key": "media/picture.png"}
        self.assertEqual(self.in_browser(UPLOAD, put=s3.generate_presigned_url("put_object", {**name, **signed}),
                                         get=s3.generate_presigned_url("get_object", name), headers=headers), UPLOADED)

    @needs_chromium
    def test_langfuse(self):
        """github.com/langfuse/langfuse, docker-compose.yml: a directory as bucket, `mc ready`, the region "auto"."""
        def application():
            self.call("mc", "ready", "local")
            s3 = self.client("minio", "traces-secret", region="auto")
            digest = base64.b64encode(hashlib.sha256(b"picture").digest()).decode()
            self.upload_from_page(s3, "traces", {"Content-Type": "image/png", "x-amz-checksum-sha256": digest},
                                  ContentType="image/png", ChecksumSHA256=digest)
            return self.use(s3, "traces")
        self.on_both("mkdir -p $V/traces; minio server --address :9000 --console-address :9001 $V",
                     root("minio", "traces-secret"), application)

    def test_milvus(self):
        """github.com/milvus-io/milvus, deployments/docker/standalone/docker-compose.yml: the older variables."""
        def application():
            self.check_liveness()
            return self.use(self.client("minioadmin", "minioadmin"), "vectors", create=True)
        self.on_both("docker-entrypoint.sh minio server $V",
                     {"MINIO_ACCESS_KEY": "minioadmin", "MINIO_SECRET_KEY": "minioadmin"}, application)

    def test_loki(self):
        """github.com/grafana/loki, examples/getting-started/docker-compose.yaml: two directories, public metrics."""
        def application():
            self.check_liveness()
            s3 = self.client("logs", "logs-secret")
            self.assertEqual(s3.list_objects_v2(Bucket="log-rules")["KeyCount"], 0)
            self.assertIn("minio_cluster_health_status", request(self.url + "/minio/v2/metrics/cluster").text)
            return self.use(s3, "log-chunks", StorageClass="STANDARD")
        self.on_both("mkdir -p $V/log-chunks $V/log-rules; minio server $V",
                     {"MINIO_ACCESS_KEY": "logs", "MINIO_SECRET_KEY": "logs-secret",
                      "MINIO_PROMETHEUS_AUTH_TYPE": "public"}, application)

    def test_laravel_sail(self):
        """github.com/laravel/sail, stubs/minio.stub: a console on another port."""
        def application():
            self.check_liveness()
            self.call("curl", "-f", "--retry", "20", "--retry-connrefused", "http://127.0.0.1:8900/")
            s3 = self.client("site", "password")
            self.use(s3, "local", create=True, ACL="private")
            return self.use(s3, "local", ACL="public-read")
        self.on_both("docker-entrypoint.sh minio server $V --console-address :8900", root("site", "password"),
                     application)

    def test_spark_iceberg(self):
        """github.com/databricks/docker-spark-iceberg, docker-compose.yml: a public bucket as host name."""
        def application():
            self.job("""mc alias set lake http://127.0.0.1:9000 admin password
                        mc rm -r --force lake/tables || true
                        mc mb lake/tables || true
                        mc anonymous set public lake/tables""")
            s3, _ = self.use(self.client("admin", "password"), "tables")
            self.assertEqual(s3.list_objects_v2(Bucket="tables")["KeyCount"], 0)
            self.assertEqual(request(self.url + "/v1.json", "PUT", b"{}", {"Host": "tables.minio:9000"}).status, 200)
            self.assertEqual(request(self.url + "/tables/v1.json", headers={"Host": "minio:9000"}).text, "{}")
        self.on_both("docker-entrypoint.sh server $V --console-address :9001",
                     root("admin", "password", MINIO_DOMAIN="minio"), application)

    @needs_chromium
    def test_plane(self):
        """github.com/makeplane/plane, docker-compose-local.yml: the server shares the application's variables."""
        def application():
            s3, bucket = self.use(self.client("access-key", "secret-key"), "uploads", create=True)
            form = s3.generate_presigned_post(bucket, "attachment", {"Content-Type": "image/png"},
                                              [["content-length-range", 1, 100], {"Content-Type": "image/png"}])
            status = self.in_browser("""
                const body = new FormData();
                for (const field of Object.entries(given.fields)) body.append(...field);
                body.append('file', new Blob(['picture']));
                return (await fetch(given.url, {method: 'POST', body, credentials: 'include'})).status;""", **form)
            self.assertEqual(status, 204)
            self.assertEqual(s3.head_object(Bucket=bucket, Key="attachment")["ContentType"], "image/png")
            return s3, bucket
        self.on_both("docker-entrypoint.sh server $V --console-address :9090",
                     root("access-key", "secret-key", AWS_ACCESS_KEY_ID="access-key",
                          AWS_SECRET_ACCESS_KEY="secret-key"), application)

    @needs_chromium
    def test_lobe_chat(self):
        """github.com/lobehub/lobe-chat, docker-compose/local/docker-compose.yml: `mc` in the server's container."""
        def application():
            poll_until(lambda: "script has ended" in self.log.read_text(), WAIT_SECONDS, "the start script")
            s3 = self.client("admin", "chat-secret")
            self.upload_from_page(s3, "chat", {"Content-Type": "image/png"})
            return s3, "chat"
        self.on_both("""set +e
                        minio server $V --address :9000 --console-address :9001 &
                        until curl -s http://localhost:9000/minio/health/live; do sleep 1; done
                        sleep 5
                        mc alias set own http://localhost:9000 $MINIO_ROOT_USER $MINIO_ROOT_PASSWORD
                        mc mb own/$MINIO_CHAT_BUCKET
                        echo script has ended
                        wait""",
                     root("admin", "chat-secret", MINIO_API_CORS_ALLOW_ORIGIN="*", MINIO_PORT="9000",
                          MINIO_CHAT_BUCKET="chat"), application)

    def test_la_suite_docs(self):
        """github.com/suitenumerique/docs, compose.yml: no entry point, `mc ready`, and a versioned bucket."""
        history = {}

        def application():
            self.call("mc", "ready", "local")
            self.job("""mc alias set docs http://127.0.0.1:9000 editor password
                        mc mb --ignore-existing docs/media
                        mc version enable docs/media""")
            s3, name = self.client("editor", "password"), {"Bucket": "media", "Key": "page/file"}
            for text in (os.urandom(20), os.urandom(20)):
                history[s3.put_object(**name, Body=text)["VersionId"]] = text
            versions = s3.list_object_versions(Bucket="media", Prefix="page/")["Versions"]
            self.assertGreaterEqual(len(versions), 2)
            for version in (one["VersionId"] for one in versions):
                self.assertEqual(s3.get_object(**name, VersionId=version)["Body"].read(), history.get(version))
            return s3, "media"
        self.on_both("minio server --console-address :9001 $V", root("editor", "password"), application)

    def test_mattermost(self):
        """github.com/mattermost/mattermost, server/build/docker-compose.common.yml: a KMS key."""
        def application():
            s3, bucket = self.use(self.client("chataccesskey", "chatsecretkey"), "files", create=True,
                                  ServerSideEncryption="AES256")
            if not s3.list_objects_v2(Bucket=bucket, Prefix="kept")["KeyCount"]:
                s3.put_object(Bucket=bucket, Key="sealed", Body=CONTENT, ServerSideEncryption="AES256")
            s3.copy_object(Bucket=bucket, Key="copy", CopySource="files/sealed", ServerSideEncryption="AES256")
            for key in ("sealed", "copy"):
                found = s3.get_object(Bucket=bucket, Key=key)
                self.assertEqual((found["ServerSideEncryption"], found["Body"].read() == CONTENT), ("AES256", True))
            return s3, bucket
        key = "team-key:" + base64.b64encode(os.urandom(32)).decode()
        self.on_both("docker-entrypoint.sh server $V",
                     root("chataccesskey", "chatsecretkey", MINIO_KMS_SECRET_KEY=key), application)

    @needs_prometheus
    def test_mimir(self):
        """github.com/grafana/mimir, the chart mimir-distributed: MinIO's chart, with its jobs and its monitor."""
        def application():
            self.job(r"""mc alias set store http://127.0.0.1:9000 time-series series-secret
                         for bucket in blocks rules; do
                           mc stat store/$bucket || mc mb store/$bucket
                           mc version suspend store/$bucket
                           mc anonymous set none store/$bucket
                         done
                         mc admin user info store operator || printf 'operator\noperator1\n' | mc admin user add store
                         mc admin policy attach store consoleAdmin --user=operator || true""")
            self.assertEqual(names(self.client("operator", "operator1")), ["blocks", "rules"])
            used = self.use(self.client("time-series", "series-secret"), "blocks")
            with self.prometheus([{"job_name": page, "metrics_path": f"/minio/v2/metrics/{page}",
                                   "static_configs": [{"targets": ["127.0.0.1:9000"]}]}
                                  for page in ("cluster", "node")]) as await_result:
                await_result('minio_cluster_health_erasure_set_status{job="cluster"} == 1')
                await_result('minio_s3_requests_total{job="node", api="putobjectpart"} == 2')
                await_result("minio_node_drive_free_bytes < minio_node_drive_total_bytes")
            return used
        self.on_both("docker-entrypoint.sh minio server $V -S $HOME/certs/ --address :9000 --console-address :9001",
                     root("time-series", "series-secret", MINIO_PROMETHEUS_AUTH_TYPE="public"), application)


if __name__ == "__main__":
    main()
