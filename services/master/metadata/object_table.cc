// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/object_table.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <new>

#include "common/base/check.h"
#include "common/types/buckets.h"
#include "common/types/limits.h"

namespace ballast::master {
namespace {

constexpr size_t kPositionSuffixBytes = 1 + sizeof(uint64_t);

}  // namespace

std::string VersionPosition(absl::string_view key, Generation generation) {
  std::string position(key);
  position.push_back('\0');  // no key contains it, so longer keys sort behind
  for (int shift = 56; shift >= 0; shift -= 8) {
    position.push_back(static_cast<char>(~generation.value() >> shift));
  }
  return position;
}

ObjectRecord::ObjectRecord(const ObjectFacts& facts) {
  const std::string in_history =
      facts.in_history ? VersionPosition(facts.key, facts.generation) : std::string();
  const std::string& position = facts.in_history ? in_history : facts.key;
  CHECK_LE(position.size(), std::numeric_limits<uint16_t>::max());
  if (facts.is_inline) CHECK_EQ(facts.inline_data.size(), facts.size_bytes);
  Header header{};
  header.generation = facts.generation.value();
  header.size_bytes = facts.size_bytes;
  header.modified_unix_ms = facts.modified_unix_ms;
  header.crc32c = facts.crc32c.value;
  header.run_count = facts.is_inline ? 0 : static_cast<uint32_t>(facts.chunks.size());
  header.key_bytes = static_cast<uint16_t>(position.size());
  header.wanted_replicas = static_cast<uint8_t>(facts.wanted_replicas);
  header.replica_source = static_cast<uint8_t>(facts.replica_source);
  header.is_inline = facts.is_inline;
  header.has_version_id = facts.has_version_id;
  header.in_history = facts.in_history;
  header.is_delete_marker = facts.is_delete_marker;
  header.has_trailer = facts.noncurrent_unix_ms != 0 || facts.lock != VersionLock{};
  for (const auto& [name, value] : facts.metadata) {
    header.metadata_bytes +=
        static_cast<uint32_t>(2 * sizeof(uint32_t) + name.size() + value.size());
  }
  const size_t bytes = sizeof(Header) + header.run_count * sizeof(Run) + header.key_bytes +
                       (facts.is_inline ? facts.size_bytes : 0) + header.metadata_bytes +
                       (header.has_trailer ? sizeof(Trailer) : 0);
  block_ = new char[bytes];
  new (block_) Header(header);
  char* out = block_ + sizeof(Header);
  for (uint32_t i = 0; i < header.run_count; ++i) {
    new (out) Run(facts.chunks[i]);
    out += sizeof(Run);
  }
  const auto append = [&out](absl::string_view text) {
    if (!text.empty()) std::memcpy(out, text.data(), text.size());
    out += text.size();
  };
  append(position);
  if (facts.is_inline) append(facts.inline_data);
  for (const auto& [name, value] : facts.metadata) {
    for (const std::string* text : {&name, &value}) {
      const auto length = static_cast<uint32_t>(text->size());
      append({reinterpret_cast<const char*>(&length), sizeof(length)});
      append(*text);
    }
  }
  if (header.has_trailer) {
    const Trailer trailer{facts.noncurrent_unix_ms, facts.lock};
    std::memcpy(out, &trailer, sizeof(trailer));
  }
}

ObjectRecord::Trailer ObjectRecord::trailer() const {
  Trailer trailer;
  if (header().has_trailer) {
    std::memcpy(&trailer, block_ + BlockBytes() - sizeof(trailer), sizeof(trailer));
  }
  return trailer;
}

ObjectRecord ObjectRecord::Copy() const {
  char* const block = new char[BlockBytes()];
  std::memcpy(block, block_, BlockBytes());
  return ObjectRecord(block);
}

absl::string_view ObjectRecord::key() const {
  return {block_ + KeyOffset(), header().key_bytes - (in_history() ? kPositionSuffixBytes : 0)};
}

absl::string_view ObjectRecord::inline_data() const {
  return {block_ + KeyOffset() + header().key_bytes, InlineBytes()};
}

absl::Span<const Run> ObjectRecord::chunks() const {
  return {reinterpret_cast<const Run*>(block_ + sizeof(Header)), header().run_count};
}

MetadataList ObjectRecord::metadata() const {
  MetadataList list;
  const char* at = block_ + KeyOffset() + header().key_bytes + InlineBytes();
  const char* const end = at + header().metadata_bytes;
  const auto take = [&at] {
    uint32_t length;
    std::memcpy(&length, at, sizeof(length));
    std::string text(at + sizeof(length), length);
    at += sizeof(length) + length;
    return text;
  };
  while (at < end) {
    std::string name = take();
    list.emplace_back(std::move(name), take());
  }
  return list;
}

ObjectFacts ObjectRecord::ToFacts() const {
  return {.key = std::string(key()),
          .generation = generation(),
          .size_bytes = size_bytes(),
          .crc32c = crc32c(),
          .modified_unix_ms = modified_unix_ms(),
          .is_inline = is_inline(),
          .inline_data = std::string(inline_data()),
          .wanted_replicas = wanted_replicas(),
          .chunks = Runs(chunks().begin(), chunks().end()),
          .metadata = metadata(),
          .replica_source = replica_source(),
          .has_version_id = header().has_version_id,
          .in_history = in_history(),
          .is_delete_marker = is_delete_marker(),
          .noncurrent_unix_ms = noncurrent_unix_ms(),
          .lock = lock()};
}

const ObjectRecord* ObjectTable::Find(absl::string_view key) const {
  const auto it = state_->objects.find(key);
  return it == End() ? nullptr : &*it;
}

std::optional<ObjectRecord> ObjectTable::Put(ObjectRecord record) {
  Keep(record.position());
  Tally(record, 1);
  const auto it = state_->objects.lower_bound(record.position());
  if (it == End() || it->position() != record.position()) {
    state_->objects.insert(it, std::move(record));
    return std::nullopt;
  }
  Tally(*it, -1);
  std::swap(const_cast<ObjectRecord&>(*it), record);  // the key, and so the order, stays
  return record;
}

void ObjectTable::Append(ObjectRecord record) {
  Keep(record.position());
  Tally(record, 1);
  state_->objects.insert(state_->objects.end(), std::move(record));
}

bool ObjectTable::Erase(absl::string_view key) {
  Keep(key);
  const auto it = state_->objects.find(key);
  if (it == End()) return false;
  Tally(*it, -1);
  state_->objects.erase(it);
  return true;
}

bool ObjectTable::SetWanted(absl::string_view key, uint32_t wanted_replicas) {
  const ObjectRecord* const record = Find(key);
  return record != nullptr && SetWanted(key, wanted_replicas, record->replica_source());
}

bool ObjectTable::SetWanted(absl::string_view key, uint32_t wanted_replicas, ReplicaSource source) {
  Keep(key);
  const auto it = state_->objects.find(key);
  if (it == End()) return false;
  CHECK(!it->is_inline());
  Tally(*it, -1);
  // The order is by key, so what else a record says may change in its place.
  auto& header = *reinterpret_cast<ObjectRecord::Header*>(it->block_);
  header.wanted_replicas = static_cast<uint8_t>(wanted_replicas);
  header.replica_source = static_cast<uint8_t>(source);
  Tally(*it, 1);
  return true;
}

void ObjectTable::Tally(const ObjectRecord& record, int change) {
  const absl::string_view bucket = BucketOfKey(record.key());
  if (!bucket.empty() && bucket.size() <= kBucketNameBytesMax) {
    const auto usage = state_->usage.try_emplace(bucket).first;
    usage->second.records += change;
    usage->second.markers += record.is_delete_marker() ? change : 0;
    usage->second.bytes += record.size_bytes() * change;
    if (usage->second.records == 0) state_->usage.erase(usage);
  }
  if (record.is_inline()) return;
  const auto it =
      state_->chunked.try_emplace({record.replica_source(), record.wanted_replicas()}).first;
  it->second += change;
  if (it->second == 0) state_->chunked.erase(it);
}

TableUsage ObjectTable::UsageOf(absl::string_view bucket) const {
  const auto it = state_->usage.find(bucket);
  return it == state_->usage.end() ? TableUsage{} : it->second;
}

uint64_t ObjectTable::CountChangedBy(const DefaultReplicas& setting) const {
  uint64_t changed = 0;
  for (const auto& [kind, count] : state_->chunked) {
    if (setting.For(kind.first, kind.second) != kind.second) changed += count;
  }
  return changed;
}

ObjectTable::Set::const_iterator ObjectTable::Start(absl::string_view prefix,
                                                    absl::string_view after) const {
  if (after.empty() || after < prefix) return state_->objects.lower_bound(prefix);
  return state_->objects.upper_bound(after);
}

void ObjectTable::Keep(absl::string_view key) {
  for (ObjectCut* const cut : state_->cuts) cut->Keep(key, Find(key));
}

ObjectCut::ObjectCut(const ObjectTable& table) : state_(table.state_) {
  state_->cuts.push_back(this);
}

ObjectCut::~ObjectCut() { std::erase(state_->cuts, this); }

void ObjectCut::Keep(absl::string_view key, const ObjectRecord* record) {
  if (key <= read_ || kept_.contains(key)) return;
  kept_.emplace(std::string(key),
                record == nullptr ? std::nullopt : std::optional<ObjectRecord>(record->Copy()));
}

}  // namespace ballast::master
