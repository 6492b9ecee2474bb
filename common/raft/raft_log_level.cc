// SPDX-License-Identifier: Apache-2.0
// Raising the group's feature level, and halting on what this build cannot apply (level_rules.h).
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/raft_log.h"

namespace ballast {

void RaftLog::PollLevels(uint64_t term) {
  if (!Leads() || term != core_term_ || level_ >= options_.feature_level_supported) {
    return;
  }
  const LevelQuery query = level_poll_.Begin(term);
  for (const auto& [node, member] : members().members) {
    Send(node, RaftMessage::Of(query));
  }
  OnLevelReport(options_.self, {.query = query, .supported = options_.feature_level_supported});
  owner_.RunAfter(2 * options_.election_timeout, [this, term, alive = alive_] {
    if (!*alive) return;
    if (Leads() && level_ < BaseLevel() && level_in_flight_ == 0 &&
        std::exchange(warned_term_, term) != term) {
      LogWarning("raft.upgrade_needed",
                 {{"group", options_.group.value()},
                  {"feature_level", level_},
                  {"action", "upgrade and start a majority of the group's voters"}});
    }
    PollLevels(term);
  });
}

void RaftLog::OnLevelQuery(NodeId from, const LevelQuery& query) {
  Send(from,
       RaftMessage::Of(LevelReport{.query = query, .supported = options_.feature_level_supported}));
}

void RaftLog::OnLevelReport(NodeId from, const LevelReport& report) {
  if (members().Has(from)) {
    level_poll_.Add(from, report);
    MaybeRaiseLevel();
  }
}

void RaftLog::MaybeRaiseLevel() {
  if (!LeadsCaughtUp() || polled_term_ != core_term_ || level_in_flight_ != 0) {
    return;
  }
  FeatureLevel level = level_poll_.MajoritySupports(members(), BaseLevel()) ? BaseLevel() : 0;
  if (const FeatureLevel agreed = level_poll_.Agreed(members()); agreed > std::max(level, level_) &&
                                                                 options_.raises_feature_level &&
                                                                 machine_.AllowsLevelRaise()) {
    level = agreed;
  }
  if (level <= level_) {
    return;
  }
  level_in_flight_ = level;
  // After a failure the next round, or the next leader, proposes it again.
  Enqueue(EncodeLevelRecord(level), [this](const absl::StatusOr<Applied>& applied) {
    level_in_flight_ = 0;
    if (applied.ok()) MaybeRaiseLevel();  // the other reports may have come meanwhile
  });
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
