// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"

namespace ballast::shardctl {

// The leader's part in giving an open cluster its sealing key (docs/internals/protocols/key_rotation.md). The key is
// used only once a majority of the voters has stored it, so it survives whatever the log survives. Not thread-safe.
class FirstSealingKey {
 public:
  // Stores and offers a key, and returns it when the authority's key may be encrypted with it.
  //   NOT_READY   too few voters have it; other errors: SecurityStore's
  absl::StatusOr<std::string> Prepare(security::SecurityStore& store,
                                      const v1::GetMembersResponse& group);

  void OnPoll(const ClusterRecord& record, const v1::GetTrustRequest& request,
              v1::GetTrustResponse& response);

 private:
  std::string offered_;
  std::set<uint32_t> holders_;  // node ids
};

}  // namespace ballast::shardctl
