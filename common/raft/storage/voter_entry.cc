// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/voter_entry.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/raft/log/craft_shim.h"
#include "common/raft/storage/stored_log.h"
#include "common/raft/storage/wire_bytes.h"

namespace ballast {
namespace {

constexpr char kVoterMagic[] = "BLSTVOTR";
constexpr size_t kVoterMagicBytes = sizeof kVoterMagic - 1;

void PutEnd(std::string* out, const LogEnd& end) {
  PutU64(out, end.term);
  PutU64(out, end.index);
}

LogEnd ReadEnd(ByteReader& in) { return {.term = in.U64(), .index = in.U64()}; }

}  // namespace

std::string EncodeVoterRecord(const VoterRecord& record) {
  std::string out = kVoterMagic;
  PutU64(&out, record.incarnation);
  PutU8(&out, record.entered ? 1 : 0);
  PutEnd(&out, record.floor);
  PutEnd(&out, record.founding.end);
  PutU8(&out, static_cast<uint8_t>(record.founding.incarnations.size()));
  for (const auto& [node, incarnation] : record.founding.incarnations) {
    PutU32(&out, node.value());
    PutU64(&out, incarnation);
  }
  PutU32(&out, ComputeCrc32c(out).value);
  return out;
}

absl::StatusOr<VoterRecord> DecodeVoterRecord(absl::string_view data) {
  ByteReader in(data);
  VoterRecord record;
  const bool magic = in.Raw(kVoterMagicBytes) == kVoterMagic;
  record.incarnation = in.U64();
  record.entered = in.U8() == 1;
  record.floor = ReadEnd(in);
  record.founding.end = ReadEnd(in);
  const uint8_t founders = in.U8();
  if (magic && in.ok() && founders <= BALLAST_CRAFT_VOTERS_MAX) {
    for (int i = 0; i < founders; ++i) {
      const NodeId node(in.U32());
      record.founding.incarnations[node] = in.U64();
    }
    in.U32();
    if (in.AtEnd() && EncodeVoterRecord(record) == data) {
      return record;
    }
  }
  return absl::DataLossError("the record of a voter's entry is damaged");
}

VoterEntry::VoterEntry(NodeId self, const std::vector<NodeId>& voters, VoterRecord record,
                       LogEnd end)
    : self_(self), record_(std::move(record)), end_(end) {
  CHECK(!record_.entered);
  for (const NodeId voter : voters) {
    if (voter != self) {
      others_[voter] = std::nullopt;
    }
  }
}

std::optional<EntryDecision> VoterEntry::Take(NodeId from, EntryAnswer answer) {
  const auto other = others_.find(from);
  if (other == others_.end() || answer.asked != record_.incarnation) {
    return std::nullopt;
  }
  if (IsSuspect(record_)) {
    other->second = std::move(answer);
    return PlanSuspectEntry(self_, record_, others_);
  }
  const Founding& founding = answer.voter.founding;
  const auto us = founding.incarnations.find(self_);
  if (answer.voter.entered && us != founding.incarnations.end() &&
      us->second == record_.incarnation) {
    return Entering(founding.end, founding);
  }
  other->second = std::move(answer);
  if (!Missing().empty()) {
    return std::nullopt;
  }
  return Entered() == 0 ? Found() : EnterAgain();
}

std::vector<NodeId> VoterEntry::Missing() const {
  std::vector<NodeId> missing;
  for (const auto& [node, answer] : others_) {
    if (!answer.has_value()) {
      missing.push_back(node);
    }
  }
  return missing;
}

size_t VoterEntry::Entered() const {
  return std::count_if(others_.begin(), others_.end(),
                       [](const auto& other) { return other.second->voter.entered; });
}

std::optional<EntryDecision> VoterEntry::Found() const {
  Founding founding{.incarnations = {{self_, record_.incarnation}}, .end = end_};
  for (const auto& [node, answer] : others_) {
    if (answer->end > end_ || (answer->end == end_ && node < self_)) {
      return std::nullopt;  // it is the founder, and will say so
    }
    founding.incarnations[node] = answer->voter.incarnation;
  }
  return Entering(end_, std::move(founding));
}

std::optional<EntryDecision> VoterEntry::EnterAgain() const {
  uint64_t term = 0;
  for (const auto& [node, answer] : others_) {
    term = std::max(term, answer->term);
  }
  const auto leader = std::find_if(others_.begin(), others_.end(), [term](const auto& other) {
    return other.second->leads && other.second->term == term;
  });
  const size_t majority = (others_.size() + 1) / 2 + 1;
  // What it has already must be the group's, too: it may have grown from another beginning.
  if (leader == others_.end() || Entered() < majority || end_ > leader->second->end) {
    return std::nullopt;
  }
  EntryDecision decision = Entering(leader->second->end, leader->second->voter.founding);
  decision.term = term;
  decision.vote = leader->first.value();
  return decision;
}

EntryDecision VoterEntry::Entering(LogEnd floor, Founding founding) const {
  EntryDecision decision;
  decision.record = record_;
  decision.record.entered = true;
  decision.record.floor = floor;
  decision.record.founding = std::move(founding);
  return decision;
}

}  // namespace ballast
