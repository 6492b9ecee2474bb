// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunks/chunk_record.h"

#include <algorithm>

#include "common/base/check.h"

namespace ballast::master {

uint8_t ChunkRecord::FlagsOf(ServerIndex server) const {
  const int slot = SlotOf(static_cast<uint16_t>(server.value()));
  return slot < 0 ? 0 : flags_[slot];
}

int ChunkRecord::CountWith(uint8_t mask) const {
  int count = 0;
  for (int i = 0; i < kSlots; ++i) {
    count += servers_[i] != 0 && (flags_[i] & mask) == mask;
  }
  return count;
}

ServerList ChunkRecord::LoggedServers() const {
  ServerList servers;
  ForEachReplica([&servers](ServerIndex server, uint8_t flags) {
    if (flags & kLogged) servers.push_back(server);
  });
  std::sort(servers.begin(), servers.end());
  return servers;
}

int ChunkRecord::SlotOf(uint16_t server) const {
  for (int i = 0; i < kSlots; ++i) {
    if (servers_[i] == server) return i;
  }
  return -1;
}

int ChunkRecord::SlotForLogged() const {
  const int free_slot = SlotOf(0);
  if (free_slot >= 0) return free_slot;
  for (int i = 0; i < kSlots; ++i) {
    if (!(flags_[i] & kLogged)) return i;
  }
  return -1;
}

bool ChunkRecord::SetLiveFlags(ServerIndex server, uint8_t flags) {
  CHECK(server.value() > 0 && server.value() <= kServerIndexMax) << " server " << server;
  const auto number = static_cast<uint16_t>(server.value());
  flags &= kLiveViewMask;
  int slot = SlotOf(number);
  if (slot < 0) {
    if (flags == 0) return true;
    slot = SlotOf(0);
    if (slot < 0) return false;
    servers_[slot] = number;
    flags_[slot] = 0;
  }
  flags_[slot] = (flags_[slot] & kLogged) | flags;
  if (flags_[slot] == 0) servers_[slot] = 0;
  return true;
}

std::optional<StripeLayout> ChunkRecord::stripe() const {
  if (!coded()) return std::nullopt;
  const uint32_t profile = flags_[kSlots - 1];
  StripeLayout stripe{0, {profile >> 4, profile & 0xF}};
  for (int i = 0; i < kSlots - 1; ++i) stripe.first |= uint64_t{flags_[i]} << (8 * i);
  return stripe;
}

void ChunkRecord::SetStripe(const std::optional<StripeLayout>& stripe) {
  static_assert(ChunkHandle::kSequenceMax >> (8 * (kSlots - 1)) == 0 && kDataFragmentsMax < 16);
  servers_ = {};
  flags_ = {};
  heat_ = 0;
  length_high_ &= static_cast<uint16_t>(~(kCodedBit >> 16));
  if (!stripe.has_value()) return;
  length_high_ |= kCodedBit >> 16;
  for (int i = 0; i < kSlots - 1; ++i) flags_[i] = static_cast<uint8_t>(stripe->first >> (8 * i));
  flags_[kSlots - 1] = static_cast<uint8_t>(stripe->profile.data << 4 | stripe->profile.parity);
}

void ChunkRecord::SetFacts(const ChunkFacts& facts) {
  const uint32_t packed =
      facts.length_bytes | (facts.wanted_replicas << kLengthBits) | (LengthAndWanted() & kCodedBit);
  length_low_ = static_cast<uint16_t>(packed);
  length_high_ = static_cast<uint16_t>(packed >> 16);
  crc_low_ = static_cast<uint16_t>(facts.crc32c.value);
  crc_high_ = static_cast<uint16_t>(facts.crc32c.value >> 16);
  storage_class_ = static_cast<uint16_t>(facts.storage_class);
}

bool ChunkRecord::AddLogged(ServerIndex server) {
  const auto number = static_cast<uint16_t>(server.value());
  int slot = SlotOf(number);
  if (slot >= 0 && (flags_[slot] & kLogged)) return false;
  if (CountWith(kLogged) >= static_cast<int>(kReplicasMax)) return false;
  if (slot < 0) {
    slot = SlotForLogged();
    CHECK_GE(slot, 0);
    servers_[slot] = number;
    flags_[slot] = 0;
  }
  flags_[slot] |= kLogged;
  return true;
}

bool ChunkRecord::DropLogged(ServerIndex server) {
  const int slot = SlotOf(static_cast<uint16_t>(server.value()));
  if (slot < 0 || !(flags_[slot] & kLogged)) return false;
  flags_[slot] &= kLiveViewMask & ~kAwaited;
  if (flags_[slot] == 0) servers_[slot] = 0;
  return true;
}

}  // namespace ballast::master
