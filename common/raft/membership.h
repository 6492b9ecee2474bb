// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"

// The members of a replicated group, their encoding, and their history within one log. Pure.

namespace ballast {

// Five, and one more while a voter is being replaced.
inline constexpr size_t kGroupVotersMax = 6;
inline constexpr size_t kGroupMembersMax = 9;

// The snapshot image that holds the membership as of the snapshot's index. Without it, the members
// are the voters that the group was formatted with.
inline constexpr char kMembersImageName[] = "0-members";

// The version of the membership that a group is formatted with.
inline constexpr uint64_t kFormattedVersion = 1;

struct Membership {
  // Stable numbers: they are written to disk and sent.
  enum class Role : uint8_t {
    kLearner = 0,
    kVoter = 1,
    kReturning = 2,  // a voter that lost its directory: a learner until it has caught up
  };
  struct Member {
    std::string address;  // empty: not known
    Role role = Role::kLearner;
    friend bool operator==(const Member&, const Member&) = default;
  };

  // The index of the entry that holds it. 0: this node has never been added.
  uint64_t version = 0;
  std::map<NodeId, Member> members;
  // The index at which the log continued after its latest recovery; 0: there was none.
  uint64_t recovered_index = 0;
  // The address in the identity of the node that wrote it. A lone voter always wrote the latest
  // membership, so a difference shows that its identity was changed offline since.
  std::string author_address;

  bool Has(NodeId node) const { return members.contains(node); }
  bool IsVoter(NodeId node) const;
  size_t VoterCount() const;
  bool IsLoneVoter(NodeId node) const { return IsVoter(node) && VoterCount() == 1; }
  bool IsOnlyMember(NodeId node) const { return members.size() == 1 && IsLoneVoter(node); }
  // Empty if the node is not a member.
  std::string AddressOf(NodeId node) const;
  std::map<NodeId, std::string> VoterAddresses() const;
  // Voters first; without unknown addresses.
  std::vector<std::string> Addresses() const;

  friend bool operator==(const Membership&, const Membership&) = default;
};

// The payload of a CHANGE entry after the first, and the content of the members image.
std::string EncodeMembership(const Membership& membership);
// DATA_LOSS for anything that EncodeMembership does not write, or that has no voter.
absl::StatusOr<Membership> DecodeMembership(absl::string_view bytes);

// Decodes the CHANGE entry at `index`. Entry 1 is in the consensus library's encoding, and has no
// addresses. DATA_LOSS if it is malformed.
absl::StatusOr<Membership> DecodeChangeEntry(uint64_t index, absl::string_view payload);

// The memberships of one log: that of its snapshot, and those of the entries after it.
// Invariant: not empty, and versions ascend.
class MembershipHistory {
 public:
  // In effect from the moment it is appended, committed or not.
  const Membership& latest() const { return versions_.back(); }
  // In effect at `index`, which is not below the snapshot.
  const Membership& At(uint64_t index) const;

  // Requires: membership.version > latest().version.
  void Append(Membership membership);
  // Rolls back the entries from `index` on. Returns whether latest() changed.
  bool TruncateFrom(uint64_t index);
  // Forgets what was superseded at or before `index`.
  void TrimTo(uint64_t index);
  void Reset(Membership membership);
  // Changes latest() in memory only.
  void OverrideAddress(NodeId node, std::string address);

 private:
  std::vector<Membership> versions_ = {Membership()};
};

}  // namespace ballast
