# SPDX-License-Identifier: Apache-2.0
# The manual as a site: ./dev site. It works with MkDocs 1.4 and later, and Material 8.2 and later.
site_name: Ballast
site_description: A self-hosted object store with an S3 endpoint
site_dir: build/site
use_directory_urls: false  # links also work without a web server
hooks: [scripts/site_hooks.py]

theme:
  name: material
  font: false  # no web fonts
  features: [navigation.tabs, search.highlight]

plugins: [search]

markdown_extensions:
  - tables
  - toc: {permalink: true}
  - pymdownx.highlight: {guess_lang: false}
  - pymdownx.superfences

# Every page of docs/ must be here. source/PATH is the file PATH of the source tree, which some page must link to.
nav:
  - Home: README.md
  - Start:
      - start/install.md
      - start/tutorial.md
      - start/concepts.md
      - start/production.md
      - start/from_minio.md
      - start/import.md
  - Use S3:
      - s3/README.md
      - s3/files.md
      - s3/applications.md
      - s3/buckets.md
      - s3/versioning.md
      - s3/forks.md
      - s3/access.md
      - s3/sso.md
      - s3/encryption.md
      - s3/notifications.md
      - s3/websites.md
      - s3/minio_admin.md
      - s3/minio_differences.md
  - Operate:
      - operations/README.md
      - operations/disks.md
      - operations/cluster.md
      - operations/kubernetes.md
      - operations/redundancy.md
      - operations/classes.md
      - operations/security.md
      - operations/provisioning.md
      - operations/console.md
      - operations/monitoring.md
      - operations/usage.md
      - operations/load.md
      - operations/upgrading.md
      - operations/separate_programs.md
  - Recover:
      - recover/README.md
      - recover/choosing.md
      - recover/undo.md
      - recover/backup.md
      - recover/machines.md
      - recover/replication.md
      - recover/failover.md
      - recover/findings.md
  - Reference:
      - reference/configuration.md
      - reference/limits.md
      - reference/compatibility.md
      - reference/performance.md
      - reference/metrics.md
      - reference/admin_api.md
      - reference/admin_methods.md
      - reference/clients.md
      - C++ library: source/client/README.md
      - Python package: source/client/python/README.md
      - Node package: source/client/node/README.md
      - reference/gateway_messages.md
      - reference/glossary.md
      - source/CHANGELOG.md
      - source/SECURITY.md
  - Design:
      - ARCHITECTURE.md
      - design/requests.md
      - design/repair.md
      - design/shard_migration.md
      - design/erasure.md
      - design/classes.md
      - design/forks.md
      - design/replication.md
      - design/invariants.md
      - design/formats.md
      - design/decisions.md
      - design/testing.md
      - source/CONTRIBUTING.md
      - source/STYLE.md
