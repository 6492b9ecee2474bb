// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/trust/rpc_roles.h"

#include "absl/algorithm/container.h"
#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/types/error_texts.h"

namespace ballast {
namespace {

using enum Audience;

constexpr MethodRule kRules[] = {
    {"/grpc.health.v1.Health/Check", kEverybody},
    {"/grpc.health.v1.Health/Watch", kEverybody},

    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", kAllRoles},

    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kAllRoles},

    {"/ballast.v1.Backup/BeginExport", kAdministrators},
    {"/ballast.v1.Backup/ReadExport", kAdministrators},
    {"/ballast.v1.Backup/EndExport", kAdministrators},

    {"/ballast.v1.ChunkData/WriteChunk", kAllRoles},
    {"/ballast.v1.ChunkData/WriteSmallChunks", kAllRoles},
    {"/ballast.v1.ChunkData/ReadChunk", kAllRoles},
    {"/ballast.v1.ChunkData/CopyChunk", kAllRoles},
    {"/ballast.v1.ChunkData/LinkChunks", kAllRoles},
    {"/ballast.v1.ChunkData/StatChunk", kAllRoles},
    {"/ballast.v1.ChunkData/GetServerStatus", kAllRoles},

    {"/ballast.v1.ChunkServerControl/HeartbeatStream", kNodes},
    {"/ballast.v1.ChunkServerControl/SendHeartbeat", kOperations},  // for the JSON gateway
    {"/ballast.v1.ChunkServerControl/FindStripe", kNodes},

    {"/ballast.v1.Cluster/GetAuthority", kNewcomers},
    {"/ballast.v1.Cluster/Enroll", kNewcomers},
    {"/ballast.v1.Cluster/RenewCertificate", kNodes},
    {"/ballast.v1.Cluster/GetTrust", kOperations},
    {"/ballast.v1.Cluster/GetSealingKey", kOperations},
    {"/ballast.v1.Cluster/GetRotation", kOperations},
    {"/ballast.v1.Cluster/AdvanceRotation", kAdministrators},
    {"/ballast.v1.Cluster/ListNodes", kOperations},
    {"/ballast.v1.Cluster/UpdateNode", kOperations},
    {"/ballast.v1.Cluster/SetNodeState", kOperations},
    {"/ballast.v1.Cluster/SetGroupLayout", kNodes},
    {"/ballast.v1.Cluster/CreateInvitation", kAdministrators},
    {"/ballast.v1.Cluster/IssueCertificate", kAdministrators},
    {"/ballast.v1.Cluster/RevokePrincipal", kAdministrators},
    {"/ballast.v1.Cluster/SetSecurityMode", kAdministrators},
    {"/ballast.v1.Cluster/GetLocalCredentials", kLocalUser},

    {"/ballast.v1.Master/OpenSessions", kAllRoles},
    {"/ballast.v1.Master/CloseSessions", kAllRoles},
    {"/ballast.v1.Master/Batch", kAllRoles},
    {"/ballast.v1.Master/StatObject", kAllRoles},
    {"/ballast.v1.Master/GetObject", kAllRoles},
    {"/ballast.v1.Master/GetChunks", kAllRoles},
    {"/ballast.v1.Master/ListObjects", kAllRoles},
    {"/ballast.v1.Master/ListVersions", kAllRoles},
    {"/ballast.v1.Master/GetUsage", kAllRoles},
    {"/ballast.v1.Master/GetHistory", kAllRoles},
    {"/ballast.v1.Master/GetReplicationBacklog", kAllRoles},
    {"/ballast.v1.Master/PutInline", kAllRoles},
    {"/ballast.v1.Master/DeleteObject", kAllRoles},
    {"/ballast.v1.Master/BeginWrite", kAllRoles},
    {"/ballast.v1.Master/AllocateChunks", kAllRoles},
    {"/ballast.v1.Master/SealChunks", kAllRoles},
    {"/ballast.v1.Master/CommitObject", kAllRoles},
    {"/ballast.v1.Master/AbortWrite", kAllRoles},
    {"/ballast.v1.Master/BeginUpload", kAllRoles},
    {"/ballast.v1.Master/FinishPart", kAllRoles},
    {"/ballast.v1.Master/ListParts", kAllRoles},
    {"/ballast.v1.Master/ListUploads", kAllRoles},
    {"/ballast.v1.Master/SetReplication", kAllRoles},
    {"/ballast.v1.Master/UpdateMetadata", kAllRoles},
    {"/ballast.v1.Master/ReclaimSpace", kAllRoles},
    {"/ballast.v1.Master/ReportBadReplica", kAllRoles},
    {"/ballast.v1.Master/CheckBalance", kAllRoles},
    {"/ballast.v1.Master/CountCopies", kAllRoles},
    {"/ballast.v1.Master/GetMaintenance", kAllRoles},
    {"/ballast.v1.Master/GetGroupClock", kAllRoles},
    {"/ballast.v1.Master/GetGroupStatus", kAllRoles},
    {"/ballast.v1.Master/ListMigrations", kAllRoles},
    {"/ballast.v1.Master/ListServers", kAllRoles},
    {"/ballast.v1.Master/RaiseWriteEpoch", kOperations},
    {"/ballast.v1.Master/SetBucketRules", kOperations},
    {"/ballast.v1.Master/SetObjectLock", kOperations},
    {"/ballast.v1.Master/GetEventBacklog", kOperations},
    {"/ballast.v1.Master/FetchEvents", kOperations},
    {"/ballast.v1.Master/AcknowledgeEvents", kOperations},
    {"/ballast.v1.Master/AddEvents", kOperations},
    {"/ballast.v1.Master/ListDeleted", kOperations},
    {"/ballast.v1.Master/RestoreDeleted", kOperations},
    {"/ballast.v1.Master/FetchPendingKeys", kOperations},
    {"/ballast.v1.Master/AcknowledgePendingKeys", kOperations},
    {"/ballast.v1.Master/CheckRemoval", kOperations},
    {"/ballast.v1.Master/Explain", kOperations},
    {"/ballast.v1.Master/Fsck", kOperations},
    {"/ballast.v1.Master/ListCopies", kOperations},
    {"/ballast.v1.Master/PlanRebalance", kOperations},
    {"/ballast.v1.Master/MoveReplicas", kAdministrators},
    {"/ballast.v1.Master/StartRebalance", kAdministrators},
    {"/ballast.v1.Master/StopRebalance", kAdministrators},
    {"/ballast.v1.Master/ReleaseLossBreaker", kAdministrators},
    {"/ballast.v1.Master/ConfirmGroupClock", kAdministrators},
    {"/ballast.v1.Master/FreeDoomed", kAdministrators},
    {"/ballast.v1.Master/PurgeQuarantined", kAdministrators},

    {"/ballast.v1.Membership/ReadSnapshot", kNodes},
    {"/ballast.v1.Membership/GetMembers", kOperations},
    {"/ballast.v1.Membership/ChangeMembers", kOperations},

    {"/ballast.v1.Migration/FetchShard", kNodes},
    {"/ballast.v1.Migration/FetchCommands", kNodes},
    {"/ballast.v1.Migration/ReleaseShard", kNodes},

    {"/ballast.v1.MinioFiles/DescribeMinio", kNodes},
    {"/ballast.v1.MinioFiles/AccessMinio", kNodes},

    {"/ballast.v1.NodeDisks/AddDisk", kLocalUser},
    {"/ballast.v1.FileHolds/BeginHold", kLocalUser},
    {"/ballast.v1.FileHolds/RenewHold", kLocalUser},

    {"/ballast.v1.NodeDrain/DrainNode", kNodes},
    {"/ballast.v1.NodeGroups/EnterGroup", kNodes},
    {"/ballast.v1.NodeGroups/SetGroupShards", kNodes},

    {"/ballast.v1.Pools/GetPool", kAllRoles},
    {"/ballast.v1.Pools/ListPools", kAllRoles},
    {"/ballast.v1.Pools/Route", kAllRoles},
    {"/ballast.v1.Pools/WatchPool", kAllRoles},
    {"/ballast.v1.Pools/CreatePool", kAdministrators},
    {"/ballast.v1.Pools/DeletePool", kAdministrators},
    {"/ballast.v1.Pools/PutPoolServer", kAdministrators},
    {"/ballast.v1.Pools/RemovePoolServer", kAdministrators},

    {"/ballast.v1.RaftTransport/Exchange", kNodes},

    {"/ballast.v1.ShardControl/GetCluster", kAllRoles},
    {"/ballast.v1.ShardControl/Query", kAllRoles},
    {"/ballast.v1.ShardControl/Watch", kAllRoles},
    {"/ballast.v1.ShardControl/GetControllerStatus", kAllRoles},
    {"/ballast.v1.ShardControl/RegisterChunkServer", kOperations},
    {"/ballast.v1.ShardControl/FinishMigrations", kNodes},
    {"/ballast.v1.ShardControl/Join", kOperations},
    {"/ballast.v1.ShardControl/SetServerState", kOperations},
    {"/ballast.v1.ShardControl/SetServerLabel", kOperations},
    {"/ballast.v1.ShardControl/UpdateSettings", kOperations},
    {"/ballast.v1.ShardControl/Leave", kOperations},
    {"/ballast.v1.ShardControl/Move", kAdministrators},
    {"/ballast.v1.ShardControl/SetGroupWeight", kAdministrators},
    {"/ballast.v1.ShardControl/CancelMove", kAdministrators},
};

// The services of gateway/. Admin checks the role that each of its methods declares.
constexpr MethodRule kGatewayRules[] = {
    {"/ballast.v1.admin.Admin/AddDisk", kLocalUser},
    {"/ballast.v1.admin.Admin/", kAllRoles},
    {"/ballast.v1.objects.Objects/", kAllRoles, /*takes_access_keys=*/true},
};

// What a node needs to renew an expired certificate, also if the controllers' own have expired.
constexpr absl::string_view kRenewalMethods[] = {
    "/ballast.v1.Cluster/GetTrust",       "/ballast.v1.Cluster/RenewCertificate",
    "/ballast.v1.Membership/GetMembers",  "/ballast.v1.Membership/ReadSnapshot",
    "/ballast.v1.RaftTransport/Exchange", "/ballast.v1.ShardControl/GetCluster",
    "/ballast.v1.ShardControl/Query",     "/ballast.v1.ShardControl/Watch",
};

bool Includes(Audience audience, Role role) {
  switch (audience) {
    case kEverybody:
    case kNewcomers:
      return true;
    case kAllRoles:
      return role != Role::kNone;
    case kOperations:
      return role == Role::kNode || role == Role::kAdministrator;
    case kNodes:
      return role == Role::kNode;
    case kAdministrators:
      return role == Role::kAdministrator;
    case kLocalUser:
      break;
  }
  return false;
}

absl::Status NeedsCredentials(absl::string_view why) {
  return absl::UnauthenticatedError(absl::StrCat(
      why, "; set BALLAST_CREDENTIALS to a directory made by `ballast credentials --out DIR`"));
}

}  // namespace

absl::Span<const MethodRule> MethodRules() { return kRules; }

const MethodRule* FindMethodRule(absl::string_view path) {
  static const auto* const by_path = [] {
    auto* rules = new absl::flat_hash_map<absl::string_view, const MethodRule*>;
    for (const MethodRule& rule : kRules) rules->emplace(rule.path, &rule);
    return rules;
  }();
  const auto found = by_path->find(path);
  if (found != by_path->end()) return found->second;
  for (const MethodRule& rule : kGatewayRules) {
    if (absl::StartsWith(path, rule.path)) return &rule;
  }
  return nullptr;
}

absl::Status Authenticate(const Peer& peer, const ProcessSecurity& security, absl::Time now) {
  if (peer.transport != Transport::kTls) {
    if (peer.transport == Transport::kLocalPlainText || security.accepts_anyone) {
      return absl::OkStatus();
    }
    return security.credentials.has_value()
               ? NeedsCredentials("this cluster requires TLS and a certificate")
               : absl::UnauthenticatedError(
                     "this store accepts only root and its own user on its machine; run the "
                     "command as one of them, or use S3");
  }
  if (!peer.certificate.has_value()) return NeedsCredentials("this call requires a certificate");
  if (security.revoked.contains(peer.certificate->holder.id)) return NeedsCredentials(kRevokedText);
  if (!security.authority_ids.empty() &&
      !security.authority_ids.contains(peer.certificate->authority_id)) {
    // The caller may have a new certificate for its next connection.
    return absl::UnavailableError("the authority of the caller's certificate has been replaced");
  }
  if (now > peer.certificate->expires && peer.certificate->holder.role != Role::kNode) {
    return NeedsCredentials("the caller's certificate expired");
  }
  return absl::OkStatus();
}

absl::Status Authorize(const MethodRule* rule, const Peer& peer, const ProcessSecurity& security,
                       absl::Time now) {
  const bool tls = peer.transport == Transport::kTls;
  if (rule != nullptr && (rule->audience == kEverybody || (rule->audience == kNewcomers && tls))) {
    return absl::OkStatus();
  }
  if (rule != nullptr && rule->takes_access_keys && peer.signs_calls &&
      !peer.certificate.has_value()) {
    return absl::OkStatus();
  }
  if (absl::Status known = Authenticate(peer, security, now); !known.ok()) return known;
  if (rule == nullptr) return absl::UnimplementedError("this server has no such method");
  if (rule->audience == kLocalUser && peer.transport != Transport::kLocalPlainText) {
    return absl::PermissionDeniedError(absl::StrCat(
        rule->path.substr(1), " is only for root and the server's own user on its machine"));
  }
  if (peer.certificate.has_value() && !Includes(rule->audience, peer.certificate->holder.role)) {
    return absl::PermissionDeniedError(
        absl::StrCat("role ", RoleName(peer.certificate->holder.role), " may not call ",
                     rule->path.substr(1), "; use credentials with role ",
                     RoleName(rule->audience == kNodes ? Role::kNode : Role::kAdministrator)));
  }
  if (peer.certificate.has_value() && now > peer.certificate->expires &&
      !absl::c_linear_search(kRenewalMethods, rule->path)) {
    return absl::UnavailableError("the caller's certificate expired, and has yet to be renewed");
  }
  return absl::OkStatus();
}

}  // namespace ballast
