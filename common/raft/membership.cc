// SPDX-License-Identifier: Apache-2.0
#include "common/raft/membership.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/raft/storage/wire_bytes.h"

namespace ballast {
namespace {

constexpr absl::string_view kMembersMagic = "BLSTMBR1";
constexpr size_t kMemberAddressBytesMax = 512;

absl::Status MalformedMembership() { return absl::DataLossError("malformed membership record"); }

// A format byte, the count, and for each voter its id, a name closed by NUL, and its role.
absl::StatusOr<Membership> DecodeFormattedVoters(absl::string_view payload) {
  ByteReader in(payload);
  Membership membership;
  membership.version = kFormattedVersion;
  const uint8_t format = in.U8();
  const uint64_t count = in.U64();
  if (format != 1 || count == 0 || count > kGroupVotersMax) return MalformedMembership();
  for (uint64_t i = 0; i < count; ++i) {
    const NodeId node(static_cast<uint32_t>(in.U64()));
    while (in.U8() != 0) {
    }
    in.U8();
    membership.members[node].role = Membership::Role::kVoter;
  }
  if (!in.ok() || membership.Has(NodeId())) return MalformedMembership();
  return membership;
}

}  // namespace

bool Membership::IsVoter(NodeId node) const {
  const auto member = members.find(node);
  return member != members.end() && member->second.role == Role::kVoter;
}

size_t Membership::VoterCount() const {
  return std::ranges::count_if(
      members, [](const auto& member) { return member.second.role == Role::kVoter; });
}

std::string Membership::AddressOf(NodeId node) const {
  const auto member = members.find(node);
  return member == members.end() ? std::string() : member->second.address;
}

std::map<NodeId, std::string> Membership::VoterAddresses() const {
  std::map<NodeId, std::string> addresses;
  for (const auto& [node, member] : members) {
    if (member.role == Role::kVoter && !member.address.empty()) addresses[node] = member.address;
  }
  return addresses;
}

std::vector<std::string> Membership::Addresses() const {
  std::vector<std::string> addresses;
  for (const bool voters : {true, false}) {
    for (const auto& [node, member] : members) {
      if (IsVoter(node) == voters && !member.address.empty()) addresses.push_back(member.address);
    }
  }
  return addresses;
}

std::string EncodeMembership(const Membership& membership) {
  std::string out(kMembersMagic);
  PutU64(&out, membership.version);
  PutU64(&out, membership.recovered_index);
  PutBytes(&out, membership.author_address);
  PutU8(&out, static_cast<uint8_t>(membership.members.size()));
  for (const auto& [node, member] : membership.members) {
    PutU32(&out, node.value());
    PutU8(&out, static_cast<uint8_t>(member.role));
    PutBytes(&out, member.address);
  }
  return out;
}

absl::StatusOr<Membership> DecodeMembership(absl::string_view bytes) {
  ByteReader in(bytes);
  Membership membership;
  in.Raw(kMembersMagic.size());
  membership.version = in.U64();
  membership.recovered_index = in.U64();
  membership.author_address = std::string(in.Bytes(kMemberAddressBytesMax));
  const uint8_t count = in.U8();
  if (count > kGroupMembersMax) return MalformedMembership();
  for (uint8_t i = 0; i < count; ++i) {
    Membership::Member& member = membership.members[NodeId(in.U32())];
    member.role = static_cast<Membership::Role>(in.U8());
    member.address = std::string(in.Bytes(kMemberAddressBytesMax));
    if (member.role > Membership::Role::kReturning) return MalformedMembership();
  }
  if (!in.AtEnd() || membership.version == 0 || membership.VoterCount() == 0 ||
      membership.Has(NodeId()) || EncodeMembership(membership) != bytes) {
    return MalformedMembership();
  }
  return membership;
}

absl::StatusOr<Membership> DecodeChangeEntry(uint64_t index, absl::string_view payload) {
  absl::StatusOr<Membership> membership =
      index == kFormattedVersion ? DecodeFormattedVoters(payload) : DecodeMembership(payload);
  if (membership.ok() && membership->version != index) return MalformedMembership();
  return membership;
}

const Membership& MembershipHistory::At(uint64_t index) const {
  size_t i = versions_.size() - 1;
  while (i > 0 && versions_[i].version > index) --i;
  return versions_[i];
}

void MembershipHistory::Append(Membership membership) {
  CHECK_GT(membership.version, latest().version);
  versions_.push_back(std::move(membership));
}

bool MembershipHistory::TruncateFrom(uint64_t index) {
  const size_t before = versions_.size();
  while (versions_.size() > 1 && latest().version >= index) versions_.pop_back();
  return versions_.size() != before;
}

void MembershipHistory::TrimTo(uint64_t index) {
  const uint64_t kept = At(index).version;
  std::erase_if(versions_, [kept](const Membership& old) { return old.version < kept; });
}

void MembershipHistory::Reset(Membership membership) { versions_ = {std::move(membership)}; }

void MembershipHistory::OverrideAddress(NodeId node, std::string address) {
  versions_.back().members.at(node).address = std::move(address);
}

}  // namespace ballast
