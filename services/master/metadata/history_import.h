// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "services/master/metadata/auxiliary_table.h"
#include "services/master/metadata/deleted_entries.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/stored_events.h"

namespace ballast::master {

// Reads the auxiliary records and targets of a shard's image, which nobody vouches for. Each method returns false if
// the image breaks a rule (docs/internals/formats/auxiliary_table.md).
class HistoryImport {
 public:
  using Targets = std::map<uint64_t, mlog::TargetState>;

  bool ImportRecord(const mlog::AuxiliaryRecord& record, AuxiliaryTable& table);
  static bool ImportTarget(const mlog::TargetState& state, Targets& targets);

  // Whether the targets that are not removed are exactly those of the rules.
  static bool MatchesRules(const Targets& targets,
                           const std::map<std::string, mlog::BucketRules, std::less<>>& rules);
  // Whether the states count exactly the imported records.
  bool MatchesCounts(const DeletedEntries& deleted, const Targets& targets,
                     const StoredEvents& events = {}) const;

 private:
  std::string last_position_;
  std::map<std::string, uint64_t>
      counts_;  // by the prefix that names kind and bucket, or target and kind
};

}  // namespace ballast::master
