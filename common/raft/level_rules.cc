// SPDX-License-Identifier: Apache-2.0
#include "common/raft/level_rules.h"

#include <algorithm>
#include <limits>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/raft/storage/wire_bytes.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::string_view kLevelMagic("\0BLSTLVL", 8);

}  // namespace

std::string EncodeLevelRecord(FeatureLevel level) {
  std::string record(kLevelMagic);
  PutU32(&record, level);
  return record;
}

bool IsLevelRecord(absl::string_view bytes) { return absl::StartsWith(bytes, kLevelMagic); }

absl::StatusOr<FeatureLevel> DecodeLevelRecord(absl::string_view bytes, FeatureLevel supported) {
  ByteReader in(bytes);
  const absl::string_view magic = in.Raw(kLevelMagic.size());
  const FeatureLevel level = in.U32();
  if (magic != kLevelMagic || !in.AtEnd()) {
    return absl::DataLossError("malformed feature level record");
  }
  if (level > supported) {
    return absl::FailedPreconditionError(absl::StrCat("the group is at feature level ", level,
                                                      ", but this release supports levels up to ",
                                                      supported, ": run a newer release"));
  }
  return level;
}

absl::Status CheckRequiredLevel(const absl::StatusOr<FeatureLevel>& required,
                                const ReplicatedLog::State& state) {
  if (!required.ok() || *required <= state.feature_level) {
    return required.status();
  }
  if (*required <= state.feature_level_proposed) {
    return NotReadyError("the feature level is being raised", absl::Milliseconds(20));
  }
  return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                   absl::StrCat("this operation requires feature level ", *required,
                                ", but the group is at level ", state.feature_level,
                                ": upgrade and start all of its members"));
}

LevelQuery LevelPoll::Begin(uint64_t term) {
  supported_.clear();
  query_ = {.term = term, .round = query_.round + 1};
  return query_;
}

void LevelPoll::Add(NodeId member, const LevelReport& report) {
  if (report.query == query_) {
    supported_[member] = report.supported;
  }
}

FeatureLevel LevelPoll::Agreed(const Membership& members) const {
  FeatureLevel agreed = std::numeric_limits<FeatureLevel>::max();
  for (const auto& [node, member] : members.members) {
    const auto report = supported_.find(node);
    if (report == supported_.end()) return 0;
    agreed = std::min(agreed, report->second);
  }
  return agreed;
}

bool LevelPoll::MajoritySupports(const Membership& members, FeatureLevel level) const {
  size_t voters = 0;
  for (const auto& [node, supported] : supported_) {
    if (supported >= level && members.IsVoter(node)) ++voters;
  }
  return voters > members.VoterCount() / 2;
}

}  // namespace ballast
