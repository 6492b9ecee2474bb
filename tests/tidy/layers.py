# SPDX-License-Identifier: Apache-2.0
"""Who may include whom. The first rule whose prefix fits a file is its layer."""

import re

SERVICES = ("shardctl", "master", "chunkserver")
MESSAGES = r"protos/[\w/]+\.pb\.h"
STUBS = r"protos/[\w/]+\.grpc\.pb\.h"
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
# The directories above the client, lowest first.
UPPER = ("catalog", "s3", "replication", "admin", "importer", "programs")
# Directories of s3/, lowest first. The rest of s3/ comes after them.
S3_LAYERS = ("http", "auth", "body", "integrations", "admission", "api")
# The gateway's messages but for what waits and reads; what its clusters only remember or translate.
GATEWAY_PURE = (r"gateway/(protocol/(?!dispatcher|message_reader|standard_streams)|"
                r"embedded/(adopted_chunks|config_history)|remote/cluster_views)")
# What only decides.
PURE = (r"(services/\w+|replication|s3/admission)/core/|"
        rf"services/master/({'|'.join(MASTER_ROOMS)})/|{GATEWAY_PURE}")

# What a core must not touch: threads, clocks, files, chance, the log, the network.
IMPURE = re.compile(
    r"^(grpc.*|thread|mutex|shared_mutex|condition_variable|future|atomic|chrono|ctime|time\.h|"
    r"random|fstream|iostream|cstdio|stdio\.h|filesystem|unistd\.h|fcntl\.h|pthread\.h|sys/.*|"
    r"spdlog/.*|absl/synchronization/.*|absl/time/clock\.h|absl/random/.*|"
    r"common/base/log\.h)$")

# External headers that stay behind one face.
ONLY_IN = [
    (r"^raft(/|\.h$)", r"common/raft/log/craft_shim|tests/.*craft"),
    (r"^spdlog/", r"common/base/log\.cc"),
    (r"^isa-l", r"common/base/(crc|reed_solomon)\.cc|importer/minio/"),
    (r"^intel-ipsec-mb", r"common/security/vector_gcm\.cc"),
    (r"^(boost|openssl)/",
     r"s3/(http|auth|body|integrations)/|catalog/(keys|protocol)/|admin/minio/|importer/minio/|common/security/|"
     r"bench/|tests/"),
    (r"^(argon2|zip)\.h$", r"admin/minio/|tests/"),
    (r"^yaml-cpp/", r"importer/apply/"),
    (r"^(lber|ldap|openldap)\.h$", r"s3/integrations/ldap/connection\.cc"),
    (r"^cjose/", r"s3/integrations/oidc/|tests/"),
    (r"^(librdkafka/|rabbitmq-c/|amqp\.h$)", r"s3/integrations/brokers/"),
    (r"^(highwayhash/|msgpack)", r"importer/minio/|tests/"),
    (r"^curl/", r"catalog/protocol/|s3/(events|integrations)/|replication/transfer/"),
    (r"^rocksdb/", r"common/store/rocks_"),
    (r"^pugixml", rf"({'|'.join(UPPER)})/|tests/"),
    (r"^zstd\.h$", r"common/types/chunks/compressed_chunk\.cc"),
    (r"^xxhash\.h$", r"common/(routing|store)/|s3/body/checksum\.cc|importer/minio/|tests/"),
    (r"^(grpc|grpcpp)/|\.grpc\.pb\.h$", rf"(?!{PURE})(?!common/(?!rpc/|raft/))"),
]

RULES = [
    (r"common/base/", [BASE]),
    (r"common/types/chunks/compressed_chunk\.cc", [BASE, TYPES, MESSAGES, r"common/env/memory_budget\.h"]),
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
    (r"replication/core/",
     [BASE, TYPES, MESSAGES, r"replication/core/", r"catalog/(config/check_budget|protocol/version_ids)\.h"]),
    (r"s3/http/", [BASE, ENV, r"common/security/", r"catalog/protocol/", r"s3/http/"]),
    *[(rf"s3/{layer}/",
       [r"common/", r"client/", r"catalog/", MESSAGES, *[rf"s3/{below}/" for below in S3_LAYERS[:index + 1]]])
      for index, layer in enumerate(S3_LAYERS)],
    (r"importer/backup/", [r"common/", r"client/", r"services/", r"catalog/", r"importer/backup/", MESSAGES]),
    (r"programs/ballast/", [r"common/", r"client/", MESSAGES, rf"({'|'.join(UPPER[:-1])}|programs/ballast)/"]),
    (r"programs/", [r"common/", r"client/", r"services/", MESSAGES, STUBS, rf"({'|'.join(UPPER)})/(?!ballast/)"]),
    *[(rf"{top}/", [r"common/", r"client/", MESSAGES, rf"({'|'.join(UPPER[:index + 1])})/"])
      for index, top in enumerate(UPPER)],
    (GATEWAY_PURE, [BASE, TYPES, ROUTING, MESSAGES, GATEWAY_PURE, r"gateway/cluster_backend\.h"]),
    (r"gateway/protocol/", [BASE, TYPES, ENV, r"gateway/protocol/", r"gateway/\w+\.h"]),
    (r"gateway/remote/", [r"common/", r"client/", MESSAGES, STUBS, r"gateway/remote/", r"gateway/\w+\.h"]),
    (r"gateway/embedded/",
     [r"common/", r"client/", r"services/", MESSAGES, STUBS, r"gateway/(embedded|remote)/", r"gateway/\w+\.h"]),
    (r"gateway/", [r"common/", r"client/", r"services/", MESSAGES, STUBS, r"gateway/"]),
    (r"client/public/", [r"client/public/", BASE, TYPES, r"common/env/(clock|steady_condition)\.h", MESSAGES]),
    (r"client/", [r"common/", MESSAGES, STUBS, r"client/"]),
    (r"cmake/precompiled/", [MESSAGES, STUBS]),
    (r"packaging/", []),
    (r"examples/", [ANY]),
    (r"bench/", [ANY]),
    (r"tests/", [ANY]),
]
OWN = re.compile(rf"^(common|services|client|{'|'.join(UPPER)}|gateway|protos|bench|tests|examples)/")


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
