// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/raft/membership.h"
#include "common/raft/replicated_log.h"
#include "common/types/feature_level.h"
#include "common/types/ids.h"

// How a group agrees on its feature level, stores it and enforces it. Pure.

namespace ballast {

// A leader serves nothing below this level. It raises a new or older log to it as soon as a majority of
// the voters supports it; members that do not, halt at that entry. Higher levels need every member.
inline constexpr FeatureLevel kFeatureLevelBase = 13;

// The snapshot image that holds a level record; without it, the level is 0. The name sorts before those of
// state machines, so the level is checked before any other image is read.
inline constexpr char kLevelImageName[] = "0-feature-level";

// A level record is the payload of the log entry that raises the level, and the content of the
// level image. It is deliberately not valid protobuf: releases without levels stop at it.
std::string EncodeLevelRecord(FeatureLevel level);
bool IsLevelRecord(absl::string_view bytes);
//   DATA_LOSS             malformed
//   FAILED_PRECONDITION   the level is above `supported`
absl::StatusOr<FeatureLevel> DecodeLevelRecord(absl::string_view bytes, FeatureLevel supported);

// Whether a leader in `state` may log a command for which StateMachine::RequiredLevel returned
// `required`. Besides that error:
//   UNAVAILABLE / NOT_READY                   the raise to that level is in flight
//   FAILED_PRECONDITION / NOT_SUPPORTED_YET   the group's level is too low
absl::Status CheckRequiredLevel(const absl::StatusOr<FeatureLevel>& required,
                                const ReplicatedLog::State& state);

// A leader asks the other voters which level they support.
struct LevelQuery {
  uint64_t term = 0;
  uint64_t round = 0;
  friend bool operator==(const LevelQuery&, const LevelQuery&) = default;
};

struct LevelReport {
  LevelQuery query;
  FeatureLevel supported = 0;
};

// Collects the reports for one query. Reports for earlier queries do not count, because a member
// may have been rolled back since.
class LevelPoll {
 public:
  // Starts the next round and forgets all reports.
  LevelQuery Begin(uint64_t term);
  void Add(NodeId member, const LevelReport& report);
  // The highest level that every member supports; 0 while a report is missing.
  FeatureLevel Agreed(const Membership& members) const;
  bool MajoritySupports(const Membership& members, FeatureLevel level) const;

 private:
  LevelQuery query_;
  std::map<NodeId, FeatureLevel> supported_;
};

}  // namespace ballast
