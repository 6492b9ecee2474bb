// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/cluster_rules.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/role.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "common/types/ids.h"

namespace ballast::shardctl {
namespace {

constexpr uint64_t kLifetimeMinMs = 10'000;
constexpr uint64_t kLifetimeMaxMs = kMsPerDay * 3653;
constexpr uint64_t kValidityMinMs = 1000;
constexpr uint64_t kInvitationValidityMaxMs = kMsPerDay * 7;
constexpr uint64_t kExpiredKeptMs = kMsPerDay * 2;
constexpr uint64_t kClockSkewMaxMs = 3'600'000;
constexpr size_t kPrincipalNameBytesMax = 256;
constexpr char kUnlistedRole[] = "unknown";

template <typename Items, typename Predicate>
auto FindItem(Items& items, Predicate predicate) -> decltype(&*items.begin()) {
  const auto found = std::find_if(items.begin(), items.end(), predicate);
  return found == items.end() ? nullptr : &*found;
}

template <typename Items, typename Predicate>
void EraseItems(Items& items, Predicate predicate) {
  items.erase(std::remove_if(items.begin(), items.end(), predicate), items.end());
}

ClusterRecord::Node* FindNode(ClusterRecord& record, uint32_t id) {
  return FindItem(*record.mutable_nodes(), [&](const auto& node) { return node.node_id() == id; });
}

ClusterRecord::Node* NodeOfPrincipal(ClusterRecord& record, const std::string& id) {
  return FindItem(*record.mutable_nodes(),
                  [&](const auto& node) { return node.principal_id() == id; });
}

ClusterRecord::Node* ActiveNodeAt(ClusterRecord& record, const std::string& address) {
  return FindItem(*record.mutable_nodes(), [&](const auto& node) {
    return node.state() == v1::NODE_STATE_ACTIVE && node.address() == address;
  });
}

ClusterRecord::Principal* PrincipalOfKey(ClusterRecord& record, const std::string& public_key) {
  return FindItem(*record.mutable_principals(),
                  [&](const auto& principal) { return principal.public_key() == public_key; });
}

absl::Status RequireMode(const ClusterRecord& record, v1::SecurityMode mode) {
  if (record.mode() >= static_cast<uint32_t>(mode)) return absl::OkStatus();
  return absl::FailedPreconditionError("the cluster is not secured; run 'ballast secure' first");
}

// While the old authority is trusted, an administrator's certificate may be forged.
constexpr char kRotatingText[] =
    "no credentials or machines are added while the cluster's keys are being rotated; finish that "
    "with 'ballast secure --rotate'";

absl::Status LimitReached(absl::string_view what, int limit) {
  return absl::FailedPreconditionError(
      absl::StrCat("the cluster has reached its limit of ", limit, " ", what));
}

absl::StatusOr<ClusterRecord::Node*> AddNode(ClusterRecord& record, uint32_t id, std::string name,
                                             const std::string& principal_id) {
  if (record.nodes_size() >= kNodesMax) return LimitReached("nodes", kNodesMax);
  const auto taken = [&](const auto& node) {
    return node.state() != v1::NODE_STATE_REMOVED && node.name() == name;
  };
  // After a restore, ids have eight digits.
  const auto suffix =
      std::cmp_less_equal(id, kNodesMax) ? static_cast<int>(id) : record.nodes_size() + 1;
  while (absl::c_any_of(record.nodes(), taken)) absl::StrAppend(&name, "-", suffix);
  RETURN_IF_ERROR(ValidateZone(name));
  ClusterRecord::Node& node = *record.add_nodes();
  node.set_node_id(id);
  node.set_name(name);
  node.set_zone(name);
  node.set_state(v1::NODE_STATE_ACTIVE);
  node.set_principal_id(principal_id);
  absl::c_sort(*record.mutable_nodes(),
               [](const auto& a, const auto& b) { return a.node_id() < b.node_id(); });
  return FindNode(record, id);
}

absl::Status RedeemInvitation(ClusterRecord& record, const EnrollContext& context,
                              const std::string& principal_id) {
  ClusterRecord::Invitation* const invitation =
      FindItem(*record.mutable_invitations(),
               [&](const auto& one) { return one.secret_sha256() == context.secret_sha256; });
  const auto refuse = [](absl::string_view why) {
    return absl::PermissionDeniedError(
        absl::StrCat("the join token ", why, "; run 'ballast machine add' for a new one"));
  };
  if (invitation == nullptr) return refuse("is unknown to the cluster or has expired");
  if (invitation->expires_unix_ms() == 0 || invitation->used_by() == principal_id) {
    return absl::OkStatus();
  }
  if (!invitation->used_by().empty()) return refuse("has already been used");
  if (context.now_ms >= invitation->expires_unix_ms()) return refuse("has expired");
  invitation->set_used_by(principal_id);
  return absl::OkStatus();
}

// Two processes cannot serve one address, so the earlier one is gone.
absl::Status RetireNodeAt(ClusterRecord& record, const std::string& address) {
  ClusterRecord::Node* const old = ActiveNodeAt(record, address);
  if (old == nullptr) return absl::OkStatus();
  v1::SetNodeStateRequest leave;
  leave.set_node_id(old->node_id());
  leave.set_state(v1::NODE_STATE_LEAVING);
  leave.set_revoke(true);
  if (const absl::Status status = SetNodeState(record, leave); !status.ok()) {
    return absl::Status(status.code(),
                        absl::StrCat(address, " is taken: ", status.message(),
                                     "; join from another machine, or choose another address with "
                                     "--cluster-address"));
  }
  old->set_name(absl::StrCat(old->name(), ".replaced-", old->node_id()));
  return absl::OkStatus();
}

// A machine that was locked out keeps its name when it returns, while its old entry is still leaving.
void ReleaseName(ClusterRecord& record, const v1::EnrollRequest& request) {
  for (ClusterRecord::Node& old : *record.mutable_nodes()) {
    if (old.state() == v1::NODE_STATE_LEAVING && old.address() == request.address() &&
        old.name() == request.name()) {
      old.set_name(absl::StrCat(old.name(), ".replaced-", old.node_id()));
    }
  }
}

}  // namespace

void PruneExpired(ClusterRecord& record, uint64_t now_ms) {
  EraseItems(*record.mutable_invitations(), [&](const auto& invitation) {
    const uint64_t expires_ms = invitation.expires_unix_ms();
    // Only a clock that was ahead can have given it a later date.
    const uint64_t latest_ms = now_ms + kInvitationValidityMaxMs + kClockSkewMaxMs;
    return expires_ms != 0 && (expires_ms + kExpiredKeptMs < now_ms || expires_ms > latest_ms);
  });
  if (record.principals_size() < kPrincipalsMax) return;
  // A node can renew an expired certificate, so it must stay known, and so must its revocation.
  const auto end_ms = [&](const ClusterRecord::Principal& principal) {
    return principal.role() == RoleName(Role::kNode) ? now_ms : principal.expires_unix_ms();
  };
  auto& principals = *record.mutable_principals();
  const auto oldest = absl::c_min_element(
      principals, [&](const auto& a, const auto& b) { return end_ms(a) < end_ms(b); });
  if (end_ms(*oldest) + kExpiredKeptMs < now_ms) principals.erase(oldest);
}

absl::Status AdvanceMode(ClusterRecord& record, const v1::SetSecurityModeRequest& request) {
  if (!v1::SecurityMode_IsValid(request.mode())) return InvalidArgument("unknown security mode");
  const auto mode = static_cast<uint32_t>(request.mode());
  if (mode > record.mode() + 1) {
    return absl::FailedPreconditionError("the security mode advances one step at a time");
  }
  if (const uint64_t lifetime = request.certificate_lifetime_ms(); lifetime != 0) {
    if (lifetime < kLifetimeMinMs || lifetime > kLifetimeMaxMs) {
      return InvalidArgument("the certificate lifetime must be between 10 seconds and 10 years");
    }
    record.set_certificate_lifetime_ms(lifetime);
  } else if (record.certificate_lifetime_ms() == 0 && mode > 0) {
    record.set_certificate_lifetime_ms(kCertificateLifetimeDefaultMs);
  }
  record.set_mode(std::max(mode, record.mode()));
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> AddInvitation(ClusterRecord& record, const std::string& secret_sha256,
                                       uint64_t valid_ms, uint64_t now_ms) {
  RETURN_IF_ERROR(RequireMode(record, v1::SECURITY_MODE_ENFORCED));
  if (valid_ms != 0 && (valid_ms < kValidityMinMs || valid_ms > kInvitationValidityMaxMs)) {
    return InvalidArgument("an invitation must be valid for between 1 second and 7 days");
  }
  for (const ClusterRecord::Invitation& known : record.invitations()) {
    if (known.secret_sha256() == secret_sha256) return known.expires_unix_ms();  // a retry
  }
  if (record.rotation().phase() != 0) return absl::FailedPreconditionError(kRotatingText);
  if (valid_ms == 0) {
    EraseItems(*record.mutable_invitations(),
               [](const auto& invitation) { return invitation.expires_unix_ms() == 0; });
  }
  if (record.invitations_size() >= kInvitationsMax) {
    return LimitReached("recent invitations", kInvitationsMax);
  }
  ClusterRecord::Invitation& invitation = *record.add_invitations();
  invitation.set_secret_sha256(secret_sha256);
  invitation.set_expires_unix_ms(valid_ms == 0 ? 0 : now_ms + valid_ms);
  return invitation.expires_unix_ms();
}

const ClusterRecord::Invitation* StandingInvitation(const ClusterRecord& record) {
  return FindItem(record.invitations(),
                  [](const auto& invitation) { return invitation.expires_unix_ms() == 0; });
}

absl::StatusOr<ClusterRecord::Principal*> AddPrincipal(ClusterRecord& record,
                                                       const v1::IssueCertificateRequest& request,
                                                       const std::string& new_id) {
  RETURN_IF_ERROR(RequireMode(record, v1::SECURITY_MODE_ENROLLING));
  const std::optional<Role> role = ParseRole(request.role());
  if (!role.has_value()) return InvalidArgument("the role must be client, node or administrator");
  if (request.with_administrator() && role != Role::kNode) {
    return InvalidArgument("with_administrator requires the role node");
  }
  if (request.name().empty() || request.name().size() > kPrincipalNameBytesMax ||
      !absl::c_all_of(request.name(), absl::ascii_isprint)) {
    return InvalidArgument("a name must be 1 to 256 printable ASCII characters");
  }
  if (request.valid_ms() != 0 &&
      (request.valid_ms() < kValidityMinMs || request.valid_ms() > kLifetimeMaxMs)) {
    return InvalidArgument("a certificate must be valid for between 1 second and 10 years");
  }
  ClusterRecord::Principal* const known = PrincipalOfKey(record, request.public_key());
  if (record.rotation().phase() != 0 && (known == nullptr || role == Role::kNode)) {
    return absl::FailedPreconditionError(kRotatingText);
  }
  if (known != nullptr) {
    if (known->revoked() || known->role() != request.role()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the existing key ", known->revoked() ? "was revoked" : "has the role " + known->role(),
          "; use a new directory"));
    }
    return known;
  }
  if (record.principals_size() >= kPrincipalsMax)
    return LimitReached("credentials", kPrincipalsMax);
  ClusterRecord::Principal* const principal = record.add_principals();
  principal->set_id(new_id);
  principal->set_name(request.name());
  principal->set_role(request.role());
  principal->set_public_key(request.public_key());
  principal->set_with_administrator(request.with_administrator());
  return principal;
}

ClusterRecord::Principal* FindPrincipal(ClusterRecord& record, const std::string& id) {
  return FindItem(*record.mutable_principals(),
                  [&](const auto& principal) { return principal.id() == id; });
}

absl::Status CheckNodeIsKnown(const ClusterRecord& record, const std::string& principal_id) {
  const bool known =
      record.nodes().empty() || absl::c_any_of(record.principals(), [&](const auto& principal) {
        return principal.id() == principal_id;
      });
  return known ? absl::OkStatus() : absl::UnavailableError(kNodeUnknownText);
}

absl::Status RevokePrincipal(ClusterRecord& record, const std::string& id) {
  ClusterRecord::Principal* const principal = FindPrincipal(record, id);
  if (principal == nullptr) {
    return absl::NotFoundError(
        record.mode() == v1::SECURITY_MODE_OPEN
            ? "no credentials have this id, since the cluster is not secured"
            : "no credentials have this id; see 'ballast credentials list' (after a restore, "
              "--force revokes those that were issued after the backup)");
  }
  const ClusterRecord::Node* const node = NodeOfPrincipal(record, id);
  if (node != nullptr && node->state() == v1::NODE_STATE_ACTIVE) {
    return absl::FailedPreconditionError(absl::StrCat(
        "these are the credentials of a machine; run 'ballast machine remove ", node->name(), "'"));
  }
  principal->set_revoked(true);
  return absl::OkStatus();
}

absl::Status RevokeUnlisted(ClusterRecord& record, const std::string& id, uint64_t now_ms) {
  RETURN_IF_ERROR(RequireMode(record, v1::SECURITY_MODE_ENROLLING));
  if (!IsUuid(id)) return InvalidArgument("the id of credentials is a UUID in lower case");
  PruneExpired(record, now_ms);
  const auto unlisted = absl::c_count_if(
      record.principals(), [](const auto& principal) { return principal.role() == kUnlistedRole; });
  if (unlisted >= kUnlistedRevocationsMax || record.principals_size() >= kPrincipalsMax) {
    return absl::FailedPreconditionError(
        "the cluster has no room to record this id; 'ballast secure --rotate' locks out all "
        "credentials that are not listed");
  }
  ClusterRecord::Principal& principal = *record.add_principals();
  principal.set_id(id);
  principal.set_name("revoked while not listed");
  principal.set_role(kUnlistedRole);
  principal.set_expires_unix_ms(now_ms + kLifetimeMaxMs);
  principal.set_revoked(true);
  return absl::OkStatus();
}

absl::StatusOr<ClusterRecord::Node*> EnrollNode(ClusterRecord& record,
                                                const v1::EnrollRequest& request,
                                                const EnrollContext& context) {
  RETURN_IF_ERROR(RequireMode(record, v1::SECURITY_MODE_ENFORCED));
  if (record.rotation().phase() != 0) {
    // Peers wait, as they do for each other. A token has become invalid.
    const ClusterRecord::Invitation* const standing = StandingInvitation(record);
    return standing != nullptr && standing->secret_sha256() == context.secret_sha256
               ? absl::UnavailableError(kRotatingText)
               : absl::FailedPreconditionError(kRotatingText);
  }
  const ClusterRecord::Principal* const known = PrincipalOfKey(record, request.public_key());
  RETURN_IF_ERROR(
      RedeemInvitation(record, context, known == nullptr ? context.new_principal_id : known->id()));
  RETURN_IF_ERROR(ValidateNodeName(request.name()));
  RETURN_IF_ERROR(ValidateAddress(request.address()));

  ClusterRecord::Node* node = known == nullptr ? nullptr : NodeOfPrincipal(record, known->id());
  if (known != nullptr && (node == nullptr || known->revoked())) {
    return absl::PermissionDeniedError(
        absl::StrCat(kNodeRemovedText, "; empty its directories before it joins again"));
  }
  if (node == nullptr) {
    RETURN_IF_ERROR(RetireNodeAt(record, request.address()));
    ReleaseName(record, request);
    uint32_t id = context.node_id_min;
    for (const auto& other : record.nodes()) id = std::max(id, other.node_id() + 1);
    ASSIGN_OR_RETURN(node, AddNode(record, id, request.name(), context.new_principal_id));
    v1::IssueCertificateRequest issue;
    issue.set_public_key(request.public_key());
    issue.set_role(RoleName(Role::kNode));
    issue.set_name(absl::StrCat("ballastd ", node->name()));
    issue.set_with_administrator(true);
    RETURN_IF_ERROR(AddPrincipal(record, issue, context.new_principal_id).status());
  }
  v1::UpdateNodeRequest update;
  update.set_node_id(node->node_id());
  update.set_address(request.address());
  update.set_zone(request.zone());
  return UpdateNode(record, update);
}

absl::StatusOr<ClusterRecord::Node*> UpdateNode(ClusterRecord& record,
                                                const v1::UpdateNodeRequest& request) {
  ClusterRecord::Node* node = FindNode(record, request.node_id());
  if (node == nullptr) {
    if (request.node_id() == 0 || request.address().empty() ||
        FindPrincipal(record, request.principal_id()) == nullptr) {
      return absl::NotFoundError(absl::StrCat("there is no machine ", request.node_id()));
    }
    RETURN_IF_ERROR(ValidateNodeName(request.name()));
    ASSIGN_OR_RETURN(node,
                     AddNode(record, request.node_id(), request.name(), request.principal_id()));
  }
  if (node->state() == v1::NODE_STATE_REMOVED) {
    return absl::FailedPreconditionError(absl::StrCat("machine ", node->name(), " was removed"));
  }
  if (!request.address().empty() && request.address() != node->address()) {
    RETURN_IF_ERROR(ValidateAddress(request.address()));
    if (ClusterRecord::Node* const other = ActiveNodeAt(record, request.address())) {
      // A node that announces itself is running at the address, so the other one has moved too.
      // That one holds the vacated address until it announces its own.
      if (request.principal_id() != node->principal_id() || node->address().empty() ||
          node->state() != v1::NODE_STATE_ACTIVE) {
        return absl::FailedPreconditionError(
            absl::StrCat(request.address(), " is the address of machine ", other->name()));
      }
      other->set_address(node->address());
    }
    node->set_address(request.address());
  }
  if (!request.zone().empty()) {
    RETURN_IF_ERROR(ValidateZone(request.zone()));
    node->set_zone(request.zone());
  }
  for (const std::string& id : request.server_ids()) {
    if (!IsUuid(id)) return InvalidArgument("a server id must be a UUID");
    if (absl::c_linear_search(node->server_ids(), id)) continue;
    for (ClusterRecord::Node& other : *record.mutable_nodes()) {
      EraseItems(*other.mutable_server_ids(), [&](const std::string& own) { return own == id; });
    }
    node->add_server_ids(id);
  }
  if (FindPrincipal(record, request.principal_id()) != nullptr) {
    // A restored node has enrolled again. A rotation would wait for its previous credentials.
    ClusterRecord::Principal* const previous = FindPrincipal(record, node->principal_id());
    if (previous != nullptr && previous->id() != request.principal_id())
      previous->set_revoked(true);
    node->set_principal_id(request.principal_id());
  }
  record.set_machines_provisioned(
      std::max(record.machines_provisioned(), request.machines_provisioned()));
  return node;
}

absl::Status SetNodeState(ClusterRecord& record, const v1::SetNodeStateRequest& request) {
  ClusterRecord::Node* const node = FindNode(record, request.node_id());
  if (node == nullptr) {
    return absl::NotFoundError(absl::StrCat("there is no machine ", request.node_id()));
  }
  if (request.state() != v1::NODE_STATE_LEAVING && request.state() != v1::NODE_STATE_REMOVED) {
    return InvalidArgument("the state must be LEAVING or REMOVED");
  }
  if (node->state() == v1::NODE_STATE_REMOVED) return absl::OkStatus();
  const auto stays = [&](const auto& other) {
    return &other != node && other.state() == v1::NODE_STATE_ACTIVE;
  };
  if (absl::c_none_of(record.nodes(), stays)) {
    return absl::FailedPreconditionError(
        absl::StrCat(node->name(), " is the last machine of the cluster"));
  }
  node->set_state(request.state());
  node->set_forced(node->forced() || request.force());
  ClusterRecord::Principal* const principal = FindPrincipal(record, node->principal_id());
  if (principal != nullptr && (request.revoke() || request.state() == v1::NODE_STATE_REMOVED)) {
    principal->set_revoked(true);
  }
  return absl::OkStatus();
}

v1::Node ToWire(const ClusterRecord::Node& node) {
  v1::Node wire;
  wire.set_node_id(node.node_id());
  wire.set_name(node.name());
  wire.set_address(node.address());
  wire.set_zone(node.zone());
  wire.set_state(static_cast<v1::NodeState>(node.state()));
  *wire.mutable_server_ids() = node.server_ids();
  wire.set_principal_id(node.principal_id());
  wire.set_forced(node.forced());
  return wire;
}

v1::Principal ToWire(const ClusterRecord::Principal& principal) {
  v1::Principal wire;
  wire.set_id(principal.id());
  wire.set_name(principal.name());
  wire.set_role(principal.role());
  wire.set_expires_unix_ms(principal.expires_unix_ms());
  wire.set_revoked(principal.revoked());
  return wire;
}

v1::GetTrustResponse TrustOf(const ClusterRecord& record) {
  v1::GetTrustResponse trust;
  trust.set_version(record.version());
  trust.set_mode(static_cast<v1::SecurityMode>(record.mode()));
  trust.set_certificate_lifetime_ms(record.certificate_lifetime_ms());
  for (const ClusterRecord::Principal& principal : record.principals()) {
    if (principal.revoked()) trust.add_revoked(principal.id());
  }
  // Earlier releases dropped the principal of a removed node when it had expired.
  for (const ClusterRecord::Node& node : record.nodes()) {
    if (node.state() == v1::NODE_STATE_REMOVED && !node.principal_id().empty() &&
        absl::c_none_of(record.principals(),
                        [&](const auto& one) { return one.id() == node.principal_id(); })) {
      trust.add_revoked(node.principal_id());
    }
  }
  return trust;
}

namespace {

using StoredLayout = v1::shardctl_log::GroupLayout;

constexpr uint32_t kSkippedGroupIds = 100;

const StoredLayout::Group* FindStoredGroup(const StoredLayout& layout, uint32_t group_id) {
  return FindItem(layout.groups(), [&](const auto& group) { return group.group_id() == group_id; });
}

bool IsConfigured(const ShardConfig* config, uint32_t group_id) {
  return config != nullptr && config->FindGroup(GroupId(group_id)) != nullptr;
}

uint32_t HighestGroupId(const ConfigTable& configs) {
  uint32_t highest = 0;
  for (ConfigVersion version(1); version <= configs.current_version(); version = version.Next()) {
    highest = std::max(highest, configs.Find(version)->groups.back().group.value());
  }
  return highest;
}

absl::Status InvalidGroup(const v1::GroupLayout::Group& group, absl::string_view why) {
  return InvalidArgument(absl::StrCat("group ", group.group_id(), " of the layout ", why));
}

absl::Status CheckGroupState(const StoredLayout& before, const v1::GroupLayout::Group& group,
                             const ShardConfig* config) {
  if (group.state() < v1::GroupLayout::STATE_FOUNDING ||
      group.state() > v1::GroupLayout::STATE_SERVING) {
    return InvalidGroup(group, "has no valid state");
  }
  const bool founding = group.state() == v1::GroupLayout::STATE_FOUNDING;
  if (founding && group.seats_size() != 1) return InvalidGroup(group, "must have one founder");
  if (group.group_id() == 1) {
    return group.state() == v1::GroupLayout::STATE_SERVING ? absl::OkStatus()
                                                           : InvalidGroup(group, "must be serving");
  }
  const StoredLayout::Group* const known = FindStoredGroup(before, group.group_id());
  if (known == nullptr) {
    const bool unused =
        group.group_id() > before.last_group_id() && !IsConfigured(config, group.group_id());
    return founding && unused ? absl::OkStatus()
                              : InvalidGroup(group, "must be founded with an unused id");
  }
  if (static_cast<uint32_t>(group.state()) < known->state() ||
      (founding && !absl::c_equal(group.seats(), known->seats()))) {
    return InvalidGroup(group, "cannot be founded again");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SetGroupLayout(v1::shardctl_log::ClusterRecord& record, const v1::GroupLayout& layout,
                            const ConfigTable& configs) {
  const ShardConfig* const config = configs.Find(configs.current_version());
  const StoredLayout& before = record.layout();
  if (layout.version() != before.version() + 1) {
    return MakeError(v1::REASON_VERSION_MISMATCH,
                     absl::StrCat("the layout of the groups is at version ", before.version()));
  }
  if (layout.last_group_id() < before.last_group_id()) {
    return InvalidArgument("last_group_id must not fall");
  }
  if (!layout.groups().empty() && layout.groups(0).group_id() != 1) {
    return InvalidArgument("the layout must begin with group 1");
  }
  if (!layout.groups().empty() &&
      (layout.seats_per_zone() == 0 || layout.seats_per_zone() > kSeatsPerGroup)) {
    return InvalidArgument("seats_per_zone must be 1 to 5");
  }
  StoredLayout after;
  after.set_version(layout.version());
  // An id that an operator's group once had stands for that group's part in the configurations.
  after.set_last_group_id(before.groups().empty()
                              ? std::max(layout.last_group_id(), HighestGroupId(configs))
                              : layout.last_group_id());
  after.set_seats_per_zone(layout.seats_per_zone());
  std::set<uint32_t> free;
  for (const auto& node : record.nodes()) free.insert(node.node_id());
  uint32_t previous = 0;
  for (const v1::GroupLayout::Group& group : layout.groups()) {
    if (group.group_id() <= previous || group.group_id() > layout.last_group_id()) {
      return InvalidGroup(group, "is out of order");
    }
    previous = group.group_id();
    RETURN_IF_ERROR(CheckGroupState(before, group, config));
    if (std::cmp_greater(group.seats_size(), kSeatsPerGroup)) {
      return InvalidGroup(group, "has too many seats");
    }
    for (const uint32_t node_id : group.seats()) {
      if (free.erase(node_id) == 0) return InvalidGroup(group, "names an unknown or seated node");
    }
    StoredLayout::Group& stored = *after.add_groups();
    stored.set_group_id(group.group_id());
    stored.set_state(static_cast<uint32_t>(group.state()));
    *stored.mutable_seats() = group.seats();
  }
  RETURN_IF_ERROR(CheckDroppedGroups(before, after, config));
  *record.mutable_layout() = std::move(after);
  return absl::OkStatus();
}

absl::Status CheckDroppedGroups(const StoredLayout& before, const StoredLayout& after,
                                const ShardConfig* config) {
  for (const StoredLayout::Group& group : before.groups()) {
    const uint32_t id = group.group_id();
    if (id != 1 && FindStoredGroup(after, id) == nullptr && IsConfigured(config, id)) {
      return MakeError(v1::REASON_UNSAFE_CHANGE,
                       absl::StrCat("group ", id, " has not left the configuration"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckMayJoin(const StoredLayout& layout, uint32_t group_id,
                          const ShardConfig* config) {
  const StoredLayout::Group* const group = FindStoredGroup(layout, group_id);
  if (group_id <= 1 || group_id > layout.last_group_id() || IsConfigured(config, group_id) ||
      (group != nullptr && group->state() == v1::GroupLayout::STATE_FORMING)) {
    return absl::OkStatus();
  }
  return MakeError(
      v1::REASON_UNSAFE_CHANGE,
      absl::StrCat("the cluster has used the id ", group_id,
                   " for a group of its own; choose one above ", layout.last_group_id()));
}

absl::StatusOr<std::string> WithSkippedGroupIds(std::string image) {
  v1::shardctl_log::Image parsed;
  if (!parsed.ParseFromString(image)) return absl::DataLossError("shardctl image: unreadable");
  const auto active = absl::c_count_if(parsed.cluster().nodes(), [](const auto& node) {
    return node.state() == v1::NODE_STATE_ACTIVE;
  });
  if (!parsed.cluster().has_layout() && std::cmp_less(active, 2 * kSeatsPerGroup)) return image;
  StoredLayout& layout = *parsed.mutable_cluster()->mutable_layout();
  layout.set_version(layout.version() + 1);
  layout.set_last_group_id(layout.last_group_id() + kSkippedGroupIds);
  return parsed.SerializeAsString();
}

v1::GroupLayout ToWire(const StoredLayout& layout) {
  v1::GroupLayout wire;
  wire.set_version(layout.version());
  wire.set_last_group_id(layout.last_group_id());
  wire.set_seats_per_zone(layout.seats_per_zone());
  for (const StoredLayout::Group& stored : layout.groups()) {
    v1::GroupLayout::Group& group = *wire.add_groups();
    group.set_group_id(stored.group_id());
    group.set_state(static_cast<v1::GroupLayout::State>(stored.state()));
    *group.mutable_seats() = stored.seats();
  }
  return wire;
}

}  // namespace ballast::shardctl
