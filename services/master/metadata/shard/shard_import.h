// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <queue>
#include <string>
#include <vector>

#include "services/master/metadata/database/auxiliary_table.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/history/deleted_entries.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Builds a new shard's chunk table from the records of an image. False means that the image is malformed, and
// that the shard must be discarded.
class ChunkImport {
 public:
  explicit ChunkImport(Shard& shard) : shard_(shard) {}

  bool ImportPage(const mlog::ChunkPage& page);
  // Joins coded chunks and their fragments as soon as both have been read, since they then take less
  // memory: those whose fragments are below `end`.
  bool LinkStripes(uint64_t end = std::numeric_limits<uint64_t>::max());
  // Requires: all stripes are linked.
  bool ImportBundle(const mlog::Bundle& logged);

 private:
  struct EndsLater {
    bool operator()(const CodedChunk& a, const CodedChunk& b) const {
      return a.layout.end() > b.layout.end();
    }
  };

  bool ImportContents(const mlog::ChunkPage& page);

  Shard& shard_;
  std::priority_queue<CodedChunk, std::vector<CodedChunk>, EndsLater> stripes_;  // not linked yet
  uint64_t next_sequence_ = 1;
};

// Reads the auxiliary records and targets of a shard's image, which nobody vouches for. Each method returns false if
// the image breaks a rule (services/master/FORMATS.md).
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
