// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunks/bundle_table.h"

#include <algorithm>

#include "common/types/chunks/stripe.h"
#include "services/master/metadata/chunks/packed_map.h"

namespace ballast::master {
namespace {

constexpr uint8_t kBundleDrainingBit = 8;
static_assert(kParityFragmentsMax < kBundleDrainingBit && kDataFragmentsMax <= 8);

// entry = k u4, draining u1, m u3, dead mask u8, and for each member a varint: the link from the last parity chunk.
// A link is never 0, so PackedMap does not shorten an entry.
absl::InlinedVector<uint8_t, 64> PackBundle(uint64_t last, const Bundle& bundle) {
  absl::InlinedVector<uint8_t, 64> bytes = {
      static_cast<uint8_t>(bundle.profile.data << 4 | (bundle.draining ? kBundleDrainingBit : 0u) |
                           bundle.profile.parity),
      bundle.dead_mask};
  for (const uint64_t member : bundle.members) {
    uint64_t link = LinkBetween(last, member);
    for (; link > 0x7F; link >>= 7) bytes.push_back(static_cast<uint8_t>(link | 0x80));
    bytes.push_back(static_cast<uint8_t>(link));
  }
  return bytes;
}

uint64_t FirstParityAt(const PackedMap::Cursor& at) {
  if (at.key() == PackedMap::kNoKey) return PackedMap::kNoKey;
  return at.key() + 1 - at.value()[0] % kBundleDrainingBit;
}

std::optional<Bundle> UnpackBundle(const PackedMap::Cursor& at) {
  if (at.key() == PackedMap::kNoKey) return std::nullopt;
  const uint8_t* byte = at.value().data();
  const uint32_t head = *byte++;
  Bundle bundle;
  bundle.first_parity = FirstParityAt(at);
  bundle.profile = {head >> 4, head % kBundleDrainingBit};
  bundle.draining = (head & kBundleDrainingBit) != 0;
  bundle.dead_mask = *byte++;
  while (bundle.members.size() < bundle.profile.data) {
    uint64_t link = *byte & 0x7F;
    for (int shift = 7; *byte++ > 0x7F; shift += 7) link |= uint64_t{*byte & 0x7Fu} << shift;
    bundle.members.push_back(FollowLink(at.key(), link));
  }
  return bundle;
}

}  // namespace

uint32_t Bundle::IndexOf(uint64_t sequence) const {
  uint32_t index = 0;
  while (index < piece_count() && piece(index) != sequence) ++index;
  return index;
}

struct BundleTable::Maps {
  PackedMap entries;  // by the last parity chunk
  PackedMap links;    // to the last parity chunk, by member
};

BundleTable::BundleTable() : maps_(std::make_unique<Maps>()) {}
BundleTable::~BundleTable() = default;

std::optional<Bundle> BundleTable::Of(uint64_t piece) const {
  if (empty() || piece == PackedMap::kNoKey) return std::nullopt;
  if (const PackedMap::Cursor link = maps_->links.LowerBound(piece); link.key() == piece) {
    return UnpackBundle(maps_->entries.LowerBound(FollowLink(piece, link.value())));
  }
  const PackedMap::Cursor at = maps_->entries.LowerBound(piece);
  return FirstParityAt(at) <= piece ? UnpackBundle(at) : std::nullopt;
}

std::optional<Bundle> BundleTable::FirstFrom(uint64_t first_parity) const {
  PackedMap::Cursor at = maps_->entries.LowerBound(first_parity);
  if (FirstParityAt(at) < first_parity) at.Next();
  return UnpackBundle(at);
}

uint32_t BundleTable::Wanted(uint64_t sequence, uint32_t recorded) const {
  const std::optional<Bundle> bundle = Of(sequence);
  if (!bundle.has_value()) return recorded;
  return bundle->draining && bundle->IsLiveMember(bundle->IndexOf(sequence)) ? recorded : 1;
}

bool BundleTable::Owns(uint64_t sequence) const {
  const std::optional<Bundle> bundle = Of(sequence);
  return bundle.has_value() && !bundle->IsLiveMember(bundle->IndexOf(sequence));
}

size_t BundleTable::memory_bytes() const {
  return maps_->entries.memory_bytes() + maps_->links.memory_bytes();
}

void BundleTable::Put(const Bundle& bundle) {
  const uint64_t last = bundle.piece(bundle.piece_count() - 1);
  maps_->entries.Put(last, PackBundle(last, bundle));
  for (const uint64_t member : bundle.members)
    maps_->links.PutNumber(member, LinkBetween(member, last));
}

void BundleTable::Erase(const Bundle& bundle) {
  maps_->entries.Erase(bundle.piece(bundle.piece_count() - 1));
  for (const uint64_t member : bundle.members) maps_->links.Erase(member);
}

v1::master_log::Bundle ToLogged(const Bundle& bundle) {
  v1::master_log::Bundle logged;
  logged.set_first_parity(bundle.first_parity);
  logged.set_parity_fragments(bundle.profile.parity);
  logged.mutable_members()->Add(bundle.members.begin(), bundle.members.end());
  logged.set_dead_mask(bundle.dead_mask);
  logged.set_draining(bundle.draining);
  return logged;
}

std::optional<Bundle> ParseBundle(const v1::master_log::Bundle& logged) {
  Bundle bundle;
  bundle.profile = {static_cast<uint32_t>(logged.members_size()), logged.parity_fragments()};
  if (!bundle.profile.coded() || !bundle.profile.valid() ||
      logged.dead_mask() >= (1u << bundle.profile.data) - 1) {
    return std::nullopt;
  }
  bundle.first_parity = logged.first_parity();
  bundle.members.assign(logged.members().begin(), logged.members().end());
  bundle.dead_mask = static_cast<uint8_t>(logged.dead_mask());
  bundle.draining = logged.draining();
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const uint64_t piece = bundle.piece(i);
    if (piece == 0 || piece > ChunkHandle::kSequenceMax || bundle.IndexOf(piece) != i)
      return std::nullopt;
  }
  return bundle;
}

bool HasValidLengths(const Bundle& bundle, absl::Span<const uint32_t> lengths) {
  if (lengths.size() != bundle.piece_count()) return false;
  const auto parity = lengths.begin() + bundle.profile.data;
  const auto [shortest, longest] = std::minmax_element(lengths.begin(), parity);
  return *shortest > 0 && *longest < kCodedChunkBytesMin &&
         std::count(parity, lengths.end(), BundleParityBytes(bundle.profile.data, *longest)) ==
             lengths.end() - parity;
}

}  // namespace ballast::master
