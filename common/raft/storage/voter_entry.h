// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"

// How a voter enters its group. A voter whose folder is new must not take part before it knows that
// it forgets nothing by that: a folder formatted again under an old node id has forgotten votes and
// entries on which the group relies. Pure; raft_log_entry.cc asks the questions.
//
// A *newcomer* (formatted, not entered) asks all other voters, and enters
//
//   as a founder     if all others are newcomers too. The one whose log is longest (then the lowest
//                    node id) founds the group: it writes down whose folders belong to it.
//   when told so     if some voter has its folder among the founders: it has not been used since.
//   again            if all others have answered, a majority of the group among them has entered,
//                    and the leader of the highest term named is one of them. It goes on in that
//                    term, and its log counts as if it reached to that leader's last entry: until
//                    it does, the voter does not stand for election, and votes only for whose log
//                    reaches as far.
//
// So three folders of a new group find each other in any order, and one that was lost and formatted
// again comes back by itself, while a group of which a majority is lost stays silent: nothing is
// invented. The number that tells one folder of a node id from the next is its *incarnation*.

namespace ballast {

// Where a log ends. Of two logs the one with the greater end holds all that was committed in both.
struct LogEnd {
  uint64_t term = 0;
  uint64_t index = 0;
  friend auto operator<=>(const LogEnd&, const LogEnd&) = default;
};

struct Founding {
  std::map<NodeId, uint64_t> incarnations;  // of all voters; empty: not known
  LogEnd end;                               // of the founder's log
  friend bool operator==(const Founding&, const Founding&) = default;
};

// What a voter's disk says of it; common/raft/FORMATS.md has the bytes.
struct VoterRecord {
  VoterRecord() {}
  explicit VoterRecord(uint64_t folder) : incarnation(folder) {}  // a newcomer

  uint64_t incarnation = 0;
  bool entered = false;
  LogEnd floor;  // what its log counts as at least
  Founding founding;
  friend bool operator==(const VoterRecord&, const VoterRecord&) = default;
};

std::string EncodeVoterRecord(const VoterRecord& record);
// DATA_LOSS for anything that EncodeVoterRecord does not make.
absl::StatusOr<VoterRecord> DecodeVoterRecord(absl::string_view data);

// What a voter says to a newcomer that asks.
struct EntryAnswer {
  uint64_t asked = 0;  // incarnation of who asked
  VoterRecord voter;
  uint64_t term = 0;
  bool leads = false;
  LogEnd end;
};

struct EntryDecision {
  VoterRecord record;  // to be durable, with term and vote, before anything else is said
  // Of a voter that enters again; else 0, and those of its log hold.
  uint64_t term = 0;
  uint64_t vote = 0;
};

class VoterEntry {
 public:
  // Requires: `record` has not entered. `end`: of its log.
  VoterEntry(NodeId self, const std::vector<NodeId>& voters, VoterRecord record, LogEnd end);

  // Takes in what another voter says; how to enter, once that is known.
  std::optional<EntryDecision> Take(NodeId from, EntryAnswer answer);

  // Who has not answered yet.
  std::vector<NodeId> Missing() const;

 private:
  std::optional<EntryDecision> Found() const;
  std::optional<EntryDecision> EnterAgain() const;
  EntryDecision Entering(LogEnd floor, Founding founding) const;
  size_t Entered() const;

  const NodeId self_;
  const VoterRecord record_;
  const LogEnd end_;
  std::map<NodeId, std::optional<EntryAnswer>> others_;
};

// Decides which data directories (incarnations) of one voter are ignored permanently.
//
// Incarnations are random numbers, and messages can be late, so the order of arrival does not show
// which of two directories is newer. But a replacement must ask every voter before it enters the
// group (voter_entry.h). A directory is therefore retired only in favor of one that was first seen
// asking to enter while the retired one was in use. Any other change can be reversed.
//
// Pure; not thread-safe. Holds one entry for each time that the voter's directory was formatted.
class DirectorySuccession {
 public:
  // A message of `sender` arrived while `current` was in use (0: none was). `asks_to_replace`: it is
  // an entry question, and the sender is not one of the directories that founded the group.
  void OnMessage(uint64_t sender, uint64_t current, bool asks_to_replace) {
    directories_.try_emplace(sender, Directory{.replaces = asks_to_replace ? current : 0});
  }

  // `next` is in use from now on, instead of `current`.
  void OnChange(uint64_t current, uint64_t next) {
    if (current != 0 && directories_[next].replaces == current) {
      directories_[current].retired = true;
    }
    directories_[next].replaces = 0;
  }

  bool IsRetired(uint64_t incarnation) const {
    const auto found = directories_.find(incarnation);
    return found != directories_.end() && found->second.retired;
  }

 private:
  struct Directory {
    uint64_t replaces = 0;
    bool retired = false;
  };
  std::map<uint64_t, Directory> directories_;
};

}  // namespace ballast
