# SPDX-License-Identifier: Apache-2.0
"""Who may include whom. The first rule whose prefix fits a file is its layer."""

import re

SERVICES = ("shardctl", "master", "chunkserver")
MESSAGES = r"protos/\w+\.pb\.h"
STUBS = r"protos/\w+\.grpc\.pb\.h"
BASE = r"common/base/"
TYPES = r"common/types/"
ROUTING = r"common/routing/"
ENV = r"common/env/"
RAFT = r"common/raft/"
STORE = r"common/store/"
STORE_INTERFACE = r"common/store/ordered_store\.h"
RAFT_INTERFACES = rf"common/raft/(state_machine|session_table)\.h|{STORE_INTERFACE}"
RPC = r"common/rpc/"
CLI = r"common/cli/"
SECURITY = r"common/security/"
ANY = r""

# Rooms of services/master, lowest first; `leader/`, which drives them, comes after them.
MASTER_ROOMS = ("metadata", "fleet", "maintenance", "migrations")
# An old log replays into these, so they are below `metadata/`.
OLD_EVENT_QUEUES = r"services/master/migrations/event_queues"
# Directories of gateway/s3, lowest first.
S3_LAYERS = ("http", "policy", "crypto", "model", "vault", "auth", "body", "oidc", "ldap", "brokers", "admission", "api")
S3_CORE = r"gateway/s3/"
# The gateway's messages but for what waits and reads; what its clusters only remember or translate.
GATEWAY_PURE = (r"gateway/json/(protocol/(?!dispatcher|message_queue|standard_streams)|"
                r"embedded/(adopted_chunks|config_history|reported_usage|shard_owners)|"
                r"remote/(cluster_views|replica_lists|server_id))")
# What only decides.
PURE = (r"(services/\w+|gateway/replication|gateway/s3/admission)/core/|"
        rf"services/master/({'|'.join(MASTER_ROOMS)})/|{GATEWAY_PURE}")

# What a core must not touch: threads, clocks, files, chance, the log, the network.
IMPURE = re.compile(
    r"^(grpc.*|thread|mutex|shared_mutex|condition_variable|future|atomic|chrono|ctime|time\.h|"
    r"random|fstream|iostream|cstdio|stdio\.h|filesystem|unistd\.h|fcntl\.h|pthread\.h|sys/.*|"
    r"spdlog/.*|absl/synchronization/.*|absl/time/clock\.h|absl/random/.*|"
    r"common/base/log\.h)$")

# External headers that stay behind one face.
ONLY_IN = [
    (r"^raft(/|\.h$)", r"common/raft/craft_shim|tests/.*craft"),
    (r"^spdlog/", r"common/base/log\.cc"),
    (r"^isa-l", r"common/base/(crc32c?|reed_solomon)\.cc|tools/import/"),
    (r"^(boost|openssl)/",
     r"gateway/s3/(http|crypto|auth|body|oidc|ldap)/|gateway/admin/minio/|tools/import/|common/security/|bench/|tests/"),
    (r"^(argon2|zip)\.h$", r"gateway/admin/minio/|tests/"),
    (r"^yaml-cpp/", r"tools/apply/"),
    (r"^(lber|ldap|openldap)\.h$", r"gateway/s3/ldap/connection\.cc|tools/ballast/libraries_on_demand"),
    (r"^cjose/", r"gateway/s3/oidc/|tests/"),
    (r"^(librdkafka/|rabbitmq-c/|amqp\.h$)", r"gateway/s3/brokers/|tools/ballast/libraries_on_demand"),
    (r"^(highwayhash/|msgpack)", r"tools/import/|tests/"),
    (r"^curl/", r"gateway/s3/(http/curl_handles|brokers/|notify/|oidc/)|gateway/transfer/"),
    (r"^rocksdb/", r"common/store/rocks_"),
    (r"^pugixml", r"gateway/(s3|transfer|replication|admin/standby)/|tools/"),
    (r"^zstd\.h$", r"common/types/compressed_chunk\.cc"),
    (r"^xxhash\.h$", r"common/(routing|store)/|gateway/s3/body/checksum\.cc|tools/import/|tests/"),
    (r"^(grpc|grpcpp)/|\.grpc\.pb\.h$",
     rf"(?!{PURE})(common/rpc/|common/raft/|services/|client/|gateway/|tools/|node/|bench/|tests/|cmake/)"),
]

RULES = [
    (r"common/base/", [BASE]),
    (r"common/types/compressed_chunk\.cc", [BASE, TYPES, MESSAGES, r"common/env/memory_budget\.h"]),
    (r"common/types/", [BASE, TYPES, MESSAGES]),
    (r"common/routing/", [BASE, TYPES, ROUTING, MESSAGES]),
    (r"common/env/", [BASE, ENV]),
    (r"common/cli/", [BASE, CLI]),
    (STORE_INTERFACE, [BASE]),
    (STORE, [BASE, ENV, STORE]),
    (r"common/raft/(replicated_log|state_machine|session_table|transport)\.h", [BASE, TYPES, STORE_INTERFACE]),
    (r"common/raft/", [BASE, TYPES, ENV, STORE, RAFT, MESSAGES, RPC, STUBS]),
    (r"common/mirror/", [BASE, TYPES, ENV, STORE, RAFT, r"common/mirror/"]),
    (r"common/security/", [BASE, TYPES, ENV, SECURITY, MESSAGES]),
    (r"common/rpc/", [BASE, TYPES, ROUTING, ENV, SECURITY, RPC, MESSAGES, STUBS]),
    (r"common/metrics/", [r"common/", MESSAGES]),
    (OLD_EVENT_QUEUES, [BASE, TYPES, MESSAGES, OLD_EVENT_QUEUES]),
    *[(rf"services/master/{room}/",
       [BASE, TYPES, ROUTING, RAFT_INTERFACES, MESSAGES, OLD_EVENT_QUEUES,
        *[rf"services/master/{r}/" for r in MASTER_ROOMS[:MASTER_ROOMS.index(room) + 1]]])
      for room in MASTER_ROOMS],
    (r"services/master/leader/",
     [r"common/(?!cli/)", MESSAGES, STUBS,
      rf"services/master/({'|'.join(MASTER_ROOMS)}|leader)/"]),
    *[(rf"services/{s}/core/",
       [BASE, TYPES, ROUTING, RAFT_INTERFACES, MESSAGES, rf"services/{s}/core/"])
      for s in SERVICES],
    *[(rf"services/{s}/(control|store)/",
       [r"common/(?!cli/)", MESSAGES, STUBS, rf"services/{s}/(core|control|store)/"])
      for s in SERVICES],
    *[(rf"services/{s}/", [r"common/", MESSAGES, STUBS, rf"services/({s}/|server_main)"]) for s in SERVICES],
    (r"services/server_main", [r"common/", r"services/server_main"]),
    (r"tools/backup/", [r"common/", r"client/", r"services/", r"tools/", MESSAGES]),
    (r"tools/", [r"common/", r"client/", r"gateway/(admin|console|replication|transfer|s3)/", r"tools/", MESSAGES]),
    (r"node/",
     [r"common/", r"client/", r"services/", MESSAGES, STUBS, r"node/", r"gateway/s3/\w+\.h", r"gateway/s3/model/",
      r"gateway/console/(waiting_)?console\.h", r"gateway/rpc/(services|graceful_stop)\.h",
      r"tools/(apply|backup|import|keys)/", r"gateway/admin/methods/webhooks\.h"]),
    (r"gateway/rpc/", [r"common/", r"client/", MESSAGES, r"gateway/(rpc|admin|replication|transfer)/", S3_CORE]),
    (r"gateway/admin/", [r"common/", r"client/", MESSAGES, r"gateway/(admin|replication|transfer)/", S3_CORE]),
    (r"gateway/replication/core/",
     [BASE, TYPES, MESSAGES, r"gateway/replication/core/", r"gateway/s3/model/(check_budget|version_ids)\.h"]),
    (r"gateway/replication/", [r"common/", r"client/", MESSAGES, r"gateway/(replication|transfer)/", S3_CORE]),
    (r"gateway/transfer/", [r"common/", r"client/", MESSAGES, r"gateway/transfer/", S3_CORE]),
    (r"gateway/(console|s3gateway)/", [r"common/", r"client/", MESSAGES, r"gateway/(s3|admin|rpc|console)/"]),
    (GATEWAY_PURE,
     [BASE, TYPES, ROUTING, MESSAGES, GATEWAY_PURE, r"gateway/json/(cluster_backend|cut_text)\.h"]),
    (r"gateway/s3/http/", [BASE, ENV, r"gateway/s3/http/"]),
    (r"gateway/s3/model/(auto_encryption|key_ring_store|named_keys)\.cc",
     [r"common/", r"client/", r"gateway/s3/(crypto/|model/|vault/keys\.h)"]),
    *[(rf"gateway/s3/{layer}/",
       [r"common/", r"client/", MESSAGES, *[rf"gateway/s3/{below}/" for below in S3_LAYERS[:index + 1]]])
      for index, layer in enumerate(S3_LAYERS)],
    (r"gateway/s3/", [r"common/", r"client/", MESSAGES, r"gateway/s3/"]),
    (r"gateway/json/protocol/", [BASE, TYPES, ENV, r"gateway/json/protocol/", r"gateway/json/\w+\.h"]),
    (r"gateway/json/remote/",
     [r"common/", r"client/", MESSAGES, STUBS, r"gateway/json/remote/", r"gateway/json/\w+\.h"]),
    (r"gateway/json/embedded/",
     [r"common/", r"client/", r"services/", MESSAGES, STUBS, r"gateway/json/(embedded|remote)/",
      r"gateway/json/\w+\.h"]),
    (r"gateway/json/", [r"common/", r"client/", r"services/", MESSAGES, STUBS, r"gateway/json/"]),
    (r"client/public/", [r"client/public/", BASE, TYPES, r"common/env/(clock|steady_condition)\.h", MESSAGES]),
    (r"client/", [r"common/", MESSAGES, STUBS, r"client/"]),
    (r"cmake/precompiled/", [MESSAGES, STUBS]),
    (r"packaging/", []),
    (r"examples/", [ANY]),
    (r"bench/", [ANY]),
    (r"tests/", [ANY]),
]
OWN = re.compile(r"^(common|services|client|gateway|tools|node|protos|bench|tests|examples)/")


def violations(path, include_list):
    """Sentences about the includes of one file that its layer forbids."""
    allowed = next((targets for prefix, targets in RULES if re.match(prefix, path)), None)
    if allowed is None:
        return [f"{path}: in no layer; tests/tidy/layers.py has the table"]
    found = []
    core = re.match(PURE, path)
    for line, header, quoted in include_list:
        where = f"{path}:{line}"
        if core and IMPURE.match(header):
            found.append(f"{where}: a core is pure and must not include {header}")
        for pattern, users in ONLY_IN:
            if re.match(pattern, header) and not re.match(users, path):
                found.append(f"{where}: {header} is only for {users}")
        if quoted and OWN.match(header) and not any(re.match(a, header) for a in allowed):
            found.append(f"{where}: this layer must not include {header}")
    return found
