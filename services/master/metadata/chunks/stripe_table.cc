// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunks/stripe_table.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <type_traits>

#include "common/base/check.h"

namespace ballast::master {
namespace {

// The flags of a healthy fragment's replica, which take two bits.
constexpr std::array<uint8_t, 4> kUsualFlags = {
    ChunkRecord::kLogged, ChunkRecord::kLogged | ChunkRecord::kAwaited,
    ChunkRecord::kLogged | ChunkRecord::kLive,
    ChunkRecord::kLogged | ChunkRecord::kLive | ChunkRecord::kVerified};
// In place of a fragment's heat: it has an overflow entry.
constexpr uint8_t kHeatOverflows = 63;
constexpr size_t kOverflowReplicaBytes = 3;

uint16_t LoadHalf(const uint8_t* at) {
  uint16_t half;
  std::memcpy(&half, at, sizeof(half));
  return half;
}

void StoreHalf(uint8_t* at, uint16_t half) { std::memcpy(at, &half, sizeof(half)); }

}  // namespace

// A view of a stripe's bytes:
//
//   entry    = length and wanted replicas u32, CRC u32, profile u8, class u8, fragment..., link to the chunk
//   fragment = CRC u32, server u16 (0: none), heat u6 and index into kUsualFlags u2
//
// The link is never 0, so PackedMap shortens nothing else.
class StripeTable::Entry {
 public:
  static constexpr size_t kProfileAt = 8;
  static constexpr size_t kClassAt = 9;
  static constexpr size_t kHeaderBytes = 10;
  static constexpr size_t kServerAt = 4;
  static constexpr size_t kStateAt = 6;
  static constexpr size_t kFragmentBytes = 7;
  static constexpr size_t kBytesMax =
      kHeaderBytes + kFragmentsMax * kFragmentBytes + sizeof(uint64_t);

  Entry(uint64_t last, absl::Span<uint8_t> bytes) : bytes_(bytes) {
    const uint32_t profile = bytes[kProfileAt];
    layout_.profile = {profile >> 4, profile & 0xF};
    layout_.first = last + 1 - layout_.profile.fragments();
  }
  explicit Entry(const PackedMap::Cursor& at) : Entry(at.key(), at.value()) {}

  const StripeLayout& layout() const { return layout_; }
  bool HasFragment(uint64_t sequence) const {
    return sequence >= layout_.first && sequence < layout_.end();
  }
  uint8_t* header() const { return bytes_.data(); }
  uint8_t* fragment(uint64_t sequence) const {
    return header() + kHeaderBytes + (sequence - layout_.first) * kFragmentBytes;
  }
  absl::Span<uint8_t> link() const { return bytes_.subspan(fragment(layout_.end()) - header()); }
  bool Overflows(uint64_t sequence) const {
    return fragment(sequence)[kStateAt] >> 2 == kHeatOverflows;
  }
  bool MayBeOn(uint64_t sequence, ServerIndex server) const {
    return LoadHalf(fragment(sequence) + kServerAt) == server.value() || Overflows(sequence);
  }

 private:
  absl::Span<uint8_t> bytes_;
  StripeLayout layout_;
};

ChunkRecord StripeTable::Unpack(const Entry& entry, uint64_t sequence) {
  ChunkRecord record;
  record.length_low_ = LoadHalf(entry.header());
  record.length_high_ = LoadHalf(entry.header() + 2);
  record.storage_class_ = entry.header()[Entry::kClassAt];
  if (!entry.HasFragment(sequence)) {
    record.crc_low_ = LoadHalf(entry.header() + 4);
    record.crc_high_ = LoadHalf(entry.header() + 6);
    record.SetStripe(entry.layout());
    return record;
  }
  const StripeGeometry geometry{entry.layout().profile, record.length_bytes()};
  const uint32_t wanted = geometry.profile.coded() ? 1 : record.wanted_replicas();
  const uint64_t length_and_wanted =
      geometry.FragmentBytes(static_cast<uint32_t>(sequence - entry.layout().first)) |
      wanted << ChunkRecord::kLengthBits;
  const uint8_t* const fragment = entry.fragment(sequence);
  record.length_low_ = static_cast<uint16_t>(length_and_wanted);
  record.length_high_ = static_cast<uint16_t>(length_and_wanted >> 16);
  record.crc_low_ = LoadHalf(fragment);
  record.crc_high_ = LoadHalf(fragment + 2);
  record.heat_ = fragment[Entry::kStateAt] >> 2;
  size_t slot = 0;
  if (const uint16_t server = LoadHalf(fragment + Entry::kServerAt); server != 0) {
    record.servers_[slot] = server;
    record.flags_[slot++] = kUsualFlags[fragment[Entry::kStateAt] & 3];
  }
  if (!entry.Overflows(sequence)) return record;
  const absl::Span<const uint8_t> more = overflow_.LowerBound(sequence).value();
  record.heat_ = more[0];
  for (size_t at = 1; at + 2 < more.size() && more[at + 2] != 0; at += kOverflowReplicaBytes) {
    record.servers_[slot] = LoadHalf(&more[at]);
    record.flags_[slot++] = more[at + 2];
  }
  return record;
}

void StripeTable::Pack(const Entry& entry, uint64_t sequence, const ChunkRecord& record) {
  if (!entry.HasFragment(sequence)) {
    StoreHalf(entry.header(), record.length_low_);
    StoreHalf(entry.header() + 2, record.length_high_);
    StoreHalf(entry.header() + 4, record.crc_low_);
    StoreHalf(entry.header() + 6, record.crc_high_);
    entry.header()[Entry::kClassAt] = static_cast<uint8_t>(record.storage_class_);
    return;
  }
  std::array<uint8_t, 1 + ChunkRecord::kSlots* kOverflowReplicaBytes> more = {record.heat_};
  size_t more_bytes = 1;
  uint16_t holder = 0;
  size_t holder_flags = 0;
  record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
    const size_t usual =
        std::find(kUsualFlags.begin(), kUsualFlags.end(), flags) - kUsualFlags.begin();
    if (holder == 0 && usual < kUsualFlags.size()) {
      holder = static_cast<uint16_t>(server.value());
      holder_flags = usual;
    } else {
      StoreHalf(&more[more_bytes], static_cast<uint16_t>(server.value()));
      more[more_bytes + 2] = flags;
      more_bytes += kOverflowReplicaBytes;
    }
  });
  const bool overflows = more_bytes > 1 || record.heat_ >= kHeatOverflows;
  if (overflows) {
    overflow_.Put(sequence, {more.data(), more_bytes});
  } else if (entry.Overflows(sequence)) {
    overflow_.Erase(sequence);
  }
  uint8_t* const fragment = entry.fragment(sequence);
  StoreHalf(fragment, record.crc_low_);
  StoreHalf(fragment + 2, record.crc_high_);
  StoreHalf(fragment + Entry::kServerAt, holder);
  fragment[Entry::kStateAt] =
      static_cast<uint8_t>((overflows ? kHeatOverflows : record.heat_) << 2 | holder_flags);
}

void StripeTable::Insert(uint64_t sequence, const ChunkRecord& chunk,
                         absl::Span<const ChunkRecord> fragments) {
  const StripeLayout layout = *chunk.stripe();
  CHECK(layout.profile.valid() && fragments.size() == layout.profile.fragments());
  const uint64_t last = layout.end() - 1;
  std::array<uint8_t, Entry::kBytesMax> bytes{};
  bytes[Entry::kProfileAt] = static_cast<uint8_t>(layout.profile.data << 4 | layout.profile.parity);
  const Entry entry(last, absl::MakeSpan(bytes));
  Pack(entry, sequence, chunk);
  for (size_t i = 0; i < fragments.size(); ++i) {
    Pack(entry, layout.first + i, fragments[i]);
    CHECK(Unpack(entry, layout.first + i).facts() == fragments[i].facts())
        << " sequence " << sequence;
  }
  uint8_t* end = entry.link().data();
  for (uint64_t link = LinkBetween(last, sequence); link != 0; link >>= 8)
    *end++ = static_cast<uint8_t>(link);
  stripes_.Put(last, absl::MakeSpan(bytes.data(), end));
  links_.PutNumber(sequence, LinkBetween(sequence, last));
}

void StripeTable::Erase(const CodedChunk& chunk) {
  for (uint64_t fragment = chunk.layout.first; fragment < chunk.layout.end(); ++fragment) {
    overflow_.Erase(fragment);
  }
  links_.Erase(chunk.sequence);
  stripes_.Erase(chunk.layout.end() - 1);
}

std::optional<CodedChunk> StripeTable::StripeFrom(uint64_t fragment) {
  const PackedMap::Cursor at = stripes_.LowerBound(fragment);
  if (at.key() == PackedMap::kNoKey) return std::nullopt;
  const Entry entry(at);
  return CodedChunk{FollowLink(at.key(), entry.link()), entry.layout()};
}

bool StripeTable::VisitRecord(const Entry& entry, uint64_t sequence, const RecordQuery& query,
                              RecordVisitor visitor) {
  ChunkRecord record = Unpack(entry, sequence);
  if (!query.MatchesHolder(record)) return true;
  if (!query.writes) return visitor(sequence, record);
  const ChunkRecord before = record;
  const bool proceed = visitor(sequence, record);
  static_assert(std::has_unique_object_representations_v<ChunkRecord>);
  if (std::memcmp(&record, &before, sizeof(record)) != 0) Pack(entry, sequence, record);
  return proceed;
}

bool StripeTable::Visit(const RecordQuery& query, RecordVisitor visitor) {
  std::optional<PackedMap::Cursor> link;
  if (query.coded) link = links_.LowerBound(query.begin);
  const auto visit_chunks = [&](uint64_t end) {
    for (; link->key() < end; link->Next()) {
      const Entry entry(stripes_.LowerBound(FollowLink(link->key(), link->value())));
      if (!VisitRecord(entry, link->key(), query, visitor)) return false;
    }
    return true;
  };
  if (query.fragments) {
    const bool can_skip = query.holder.value() != 0;
    for (auto at = stripes_.LowerBound(query.begin); at.key() != PackedMap::kNoKey; at.Next()) {
      const Entry entry(at);
      const uint64_t end = std::min(query.end, entry.layout().end());
      if (query.coded && !visit_chunks(end)) return false;
      for (uint64_t i = std::max(query.begin, entry.layout().first); i < end; ++i) {
        if (can_skip && !entry.MayBeOn(i, query.holder)) continue;
        if (!VisitRecord(entry, i, query, visitor)) return false;
      }
      if (end == query.end) return true;
    }
  }
  return !query.coded || visit_chunks(query.end);
}

size_t StripeTable::memory_bytes() const {
  return stripes_.memory_bytes() + links_.memory_bytes() + overflow_.memory_bytes();
}

}  // namespace ballast::master
