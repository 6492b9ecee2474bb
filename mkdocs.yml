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
  - Getting started:
      - start/install.md
      - start/tutorial.md
      - start/from_minio.md
      - start/import.md
  - S3:
      - Clients and operations: s3/README.md
      - s3/versioning.md
      - s3/snapshots.md
      - s3/access.md
      - s3/openid.md
      - s3/minio_admin.md
      - s3/encryption.md
      - s3/notifications.md
      - s3/replication.md
      - s3/websites.md
  - Operations:
      - operations/README.md
      - operations/cluster.md
      - operations/console.md
      - operations/remote.md
      - operations/provisioning.md
      - operations/proxy.md
      - operations/security.md
      - operations/host.md
      - operations/undo.md
      - operations/backup.md
      - operations/replication.md
      - operations/upgrading.md
      - Storage:
          - operations/disks.md
          - operations/metadata.md
          - operations/redundancy.md
          - operations/erasure.md
          - operations/background_work.md
          - operations/scale.md
          - operations/directories.md
      - Monitoring:
          - operations/status.md
          - operations/monitoring.md
          - operations/logging.md
      - The separate programs:
          - operations/separate_programs.md
          - operations/high_availability.md
          - operations/groups.md
          - operations/containers.md
          - operations/pools.md
  - Reference:
      - reference/configuration.md
      - reference/limits.md
      - reference/performance.md
      - reference/glossary.md
      - reference/clients.md
      - source/examples/python/README.md
      - source/examples/node/README.md
      - Examples: source/examples/README.md
      - reference/admin_api.md
      - reference/admin_methods.md
      - reference/grpc.md
      - reference/gateway_messages.md
      - source/CHANGELOG.md
  - Internals:
      - ARCHITECTURE.md
      - internals/fault_model.md
      - internals/invariants.md
      - Protocols:
          - internals/protocols/configuration.md
          - internals/protocols/heartbeat.md
          - internals/protocols/write_path.md
          - internals/protocols/bulk_transport.md
          - internals/protocols/versions.md
          - internals/protocols/events.md
          - internals/protocols/history.md
          - internals/protocols/replication.md
          - internals/protocols/delivery.md
          - internals/protocols/stripes.md
          - internals/protocols/moves.md
          - internals/protocols/healing.md
          - internals/protocols/shard_migration.md
          - internals/protocols/hash_ring.md
          - internals/protocols/errors.md
          - internals/protocols/console_api.md
      - Formats:
          - internals/formats/backup_file.md
          - internals/formats/chunk_file.md
          - internals/formats/chunk_server_folder.md
          - internals/formats/container_file.md
          - internals/formats/chunk_index_file.md
          - internals/formats/encrypted_object.md
          - internals/formats/event_queue.md
          - internals/formats/auxiliary_table.md
          - internals/formats/identity_records.md
          - internals/formats/master_folder.md
          - internals/formats/metadata_database.md
          - internals/formats/minio_disk.md
          - internals/formats/mirror.md
          - internals/formats/openid.md
          - internals/formats/raft_storage.md
          - internals/formats/replication_records.md
          - internals/formats/security_directory.md
          - internals/formats/start_records.md
          - internals/formats/stripe.md
      - Decisions:
          - internals/decisions/README.md
          - internals/decisions/0000-template.md
          - internals/decisions/0001-consensus-library.md
          - internals/decisions/0002-pure-cores.md
          - internals/decisions/0003-errors.md
          - internals/decisions/0004-protobuf-and-envelopes.md
          - internals/decisions/0005-one-executor-per-state.md
          - internals/decisions/0006-dependencies.md
          - internals/decisions/0007-bulk-bytes.md
          - internals/decisions/0008-hash-ring.md
          - internals/decisions/0009-sources-together.md
          - internals/decisions/0010-each-test-once.md
          - internals/decisions/0011-rooms-of-the-master.md
          - internals/decisions/0012-new-folders-of-voters.md
          - internals/decisions/0013-shards-move-as-image-and-commands.md
          - internals/decisions/0014-http-by-beast-and-asio.md
          - internals/decisions/0015-unit-tests-by-clang.md
          - internals/decisions/0016-clang-and-precompiled-headers.md
          - internals/decisions/0017-mirrored-metadata.md
          - internals/decisions/0018-feature-levels.md
          - internals/decisions/0019-backup-and-restore.md
          - internals/decisions/0020-write-epochs.md
          - internals/decisions/0021-membership-changes.md
          - internals/decisions/0022-one-port-for-tls-and-plain-text.md
          - internals/decisions/0023-joining-and-credentials.md
          - internals/decisions/0024-versions-in-the-master.md
          - internals/decisions/0025-access-control.md
          - internals/decisions/0026-encryption-at-rest.md
          - internals/decisions/0027-objects-on-disk.md
          - internals/decisions/0028-packed-chunks.md
          - internals/decisions/0029-erasure-coding.md
          - internals/decisions/0030-events-in-the-log.md
          - internals/decisions/0031-console.md
          - internals/decisions/0032-release-files.md
          - internals/decisions/0033-stripe-labels.md
          - internals/decisions/0034-compact-profile.md
          - internals/decisions/0035-bulk-transport.md
          - internals/decisions/0036-stored-index.md
          - internals/decisions/0037-admin-service.md
          - internals/decisions/0038-identities.md
          - internals/decisions/0039-history-in-the-shard.md
  - Development:
      - source/CONTRIBUTING.md
      - source/STYLE.md
      - internals/code_paths.md
      - internals/testing.md
      - internals/simulation.md
      - Source tree:
          - protos: source/protos/README.md
          - common: source/common/README.md
          - services: source/services/README.md
          - services/shardctl: source/services/shardctl/README.md
          - services/master: source/services/master/README.md
          - services/chunkserver: source/services/chunkserver/README.md
          - client: source/client/README.md
          - gateway: source/gateway/README.md
          - gateway/s3: source/gateway/s3/README.md
          - gateway/json: source/gateway/json/README.md
          - node: source/node/README.md
          - console: source/console/README.md
          - bench: source/bench/README.md
          - tests: source/tests/README.md
          - tests/e2e/upgrade/fixtures: source/tests/e2e/upgrade/fixtures/README.md
