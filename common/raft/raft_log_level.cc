// SPDX-License-Identifier: Apache-2.0
// Raising the group's feature level, and halting on what this build cannot apply (level_rules.h).
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/raft_log.h"

namespace ballast {

void RaftLog::PollLevels(uint64_t term) {
  if (!options_.raises_feature_level || !Leads() || term != core_term_ ||
      level_ >= options_.feature_level_supported) {
    return;
  }
  const LevelQuery query = level_poll_.Begin(term, members().members.size());
  for (const auto& [node, member] : members().members) {
    Send(node, RaftMessage::Of(query));
  }
  OnLevelReport(options_.self, {.query = query, .supported = options_.feature_level_supported});
  owner_.RunAfter(2 * options_.election_timeout, [this, term, alive = alive_] {
    if (*alive) {
      PollLevels(term);
    }
  });
}

void RaftLog::OnLevelQuery(NodeId from, const LevelQuery& query) {
  if (options_.feature_level_supported > 0) {
    Send(from, RaftMessage::Of(
                   LevelReport{.query = query, .supported = options_.feature_level_supported}));
  }
}

void RaftLog::OnLevelReport(NodeId from, const LevelReport& report) {
  if (!LeadsReady() || !members().Has(from)) {
    return;
  }
  level_poll_.Add(from, report);
  const FeatureLevel agreed = level_poll_.Agreed();
  if (agreed <= level_ || level_in_flight_ != 0 || !machine_.AllowsLevelRaise()) {
    return;
  }
  level_in_flight_ = agreed;
  // After a failure the next round, or the next leader, proposes it again.
  Enqueue(EncodeLevelRecord(agreed),
          [this](const absl::StatusOr<Applied>&) { level_in_flight_ = 0; });
}

absl::StatusOr<std::string> RaftLog::ApplyCommand(uint64_t index, absl::string_view command) {
  if (IsLevelRecord(command)) {
    ASSIGN_OR_RETURN(const FeatureLevel level,
                     DecodeLevelRecord(command, options_.feature_level_supported));
    if (level > level_) {  // a snapshot's level may be ahead of its index
      level_ = level;
      LogInfo("raft.feature_level", {{"group", options_.group.value()},
                                     {"node", options_.self.value()},
                                     {"feature_level", level}});
    }
    return std::string();
  }
  if (const auto required = machine_.RequiredLevel(command); !required.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "log entry ", index, " holds a command that this release does not understand (",
        required.status().message(), "): run a newer release"));
  }
  return machine_.Apply(RaftIndex(index), command);
}

absl::Status RaftLog::RestoreImage(const std::string& name, absl::string_view image) {
  if (name == kMembersImageName) {
    install_members_ = std::string(image);
    return absl::OkStatus();
  }
  if (name != kLevelImageName) {
    return machine_.RestoreImage(name, image);
  }
  ASSIGN_OR_RETURN(const FeatureLevel level,
                   DecodeLevelRecord(image, options_.feature_level_supported));
  level_ = std::max(level_, level);
  return absl::OkStatus();
}

}  // namespace ballast
