// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/first_sealing_key.h"

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"

namespace ballast::shardctl {

absl::StatusOr<std::string> FirstSealingKey::Prepare(security::SecurityStore& store,
                                                     const v1::GetMembersResponse& group) {
  RETURN_IF_ERROR(store.Update([](security::StoredSecurity& stored) {
    if (stored.named_sealing_keys.empty()) {
      stored.named_sealing_keys.insert(security::RandomBytes(security::kSealingKeyBytes));
    }
  }));
  RETURN_IF_ERROR(store.CheckRequiredCopies());
  if (offered_.empty()) offered_ = *store.Get().named_sealing_keys.begin();
  if (group.members_size() == 1) {
    RETURN_IF_ERROR(
        store.Update([this](security::StoredSecurity& stored) { stored.sealing_key = offered_; }));
    return offered_;
  }
  holders_.insert(group.node_id());
  int margin = 0;
  for (const v1::GroupMember& member : group.members()) {
    if (member.voter()) margin += holders_.contains(member.node_id()) ? 1 : -1;
  }
  if (margin > 0) return offered_;
  return NotReadyError(
      "a majority of the controllers has yet to store the sealing key; if that lasts, check their "
      "logs and upgrade them",
      absl::Milliseconds(200));
}

void FirstSealingKey::OnPoll(const ClusterRecord& record, const v1::GetTrustRequest& request,
                             v1::GetTrustResponse& response) {
  if (request.controller_node_id() == 0) return;
  if (record.mode() == v1::SECURITY_MODE_ENROLLING)
    response.set_sealed_authority_key(record.sealed_authority_key());
  if (record.mode() != v1::SECURITY_MODE_OPEN || offered_.empty()) return;
  response.set_offered_sealing_key(offered_);
  if (absl::c_linear_search(request.stored_sealing_key_ids(), security::SealingKeyId(offered_))) {
    holders_.insert(request.controller_node_id());
  } else {
    holders_.erase(request.controller_node_id());
  }
}

}  // namespace ballast::shardctl
