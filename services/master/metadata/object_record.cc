// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/object_record.h"

#include <cstring>
#include <limits>
#include <new>

#include "common/base/check.h"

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

absl::string_view KeyOfVersionPosition(absl::string_view position) {
  return position.substr(0, position.size() - kPositionSuffixBytes);
}

ObjectRecord::ObjectRecord(const ObjectFacts& facts) {
  const std::string in_history =
      facts.in_history ? VersionPosition(facts.key, facts.generation) : std::string();
  const std::string& position = facts.in_history ? in_history : facts.key;
  CHECK_LE(position.size(), std::numeric_limits<uint16_t>::max());
  const bool has_value = facts.is_inline && !facts.omits_value;
  if (has_value) CHECK_EQ(facts.inline_data.size(), facts.size_bytes);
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
  header.omits_value = facts.omits_value;
  header.has_imported_time = facts.has_imported_time;
  header.has_notes = !facts.notes.empty();
  header.has_trailer = facts.noncurrent_unix_ms != 0 || facts.lock != VersionLock{};
  for (const auto& [name, value] : facts.metadata) {
    header.metadata_bytes +=
        static_cast<uint32_t>(2 * sizeof(uint32_t) + name.size() + value.size());
  }
  const size_t bytes = sizeof(Header) + header.run_count * sizeof(Run) + header.key_bytes +
                       (has_value ? facts.size_bytes : 0) + header.metadata_bytes +
                       (header.has_notes ? sizeof(uint32_t) + facts.notes.size() : 0) +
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
  if (has_value) append(facts.inline_data);
  const auto append_with_length = [&append](const std::string& text) {
    const auto length = static_cast<uint32_t>(text.size());
    append({reinterpret_cast<const char*>(&length), sizeof(length)});
    append(text);
  };
  for (const auto& [name, value] : facts.metadata) {
    append_with_length(name);
    append_with_length(value);
  }
  if (header.has_notes) append_with_length(facts.notes);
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

absl::string_view ObjectRecord::notes() const {
  if (!header().has_notes) return {};
  uint32_t length;
  std::memcpy(&length, block_ + NotesOffset(), sizeof(length));
  return {block_ + NotesOffset() + sizeof(length), length};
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
          .lock = lock(),
          .omits_value = header().omits_value,
          .has_imported_time = has_imported_time(),
          .notes = std::string(notes())};
}

}  // namespace ballast::master
