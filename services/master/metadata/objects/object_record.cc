// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/object_record.h"

#include <cstring>
#include <new>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/base/varint_codec.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"

namespace ballast::master {
namespace {

constexpr size_t kPositionSuffixBytes = 1 + sizeof(uint64_t);

absl::Status CheckRetentionEnded(const VersionLock& lock, LockTime now, bool bypass_governance) {
  const bool governance = lock.mode == mlog::RETENTION_MODE_GOVERNANCE;
  const bool date_passed = now.unix_ms >= lock.until_unix_ms;
  const uint64_t clock_ms = now.clock_ms + now.downtime_ms;
  if ((date_passed && clock_ms >= lock.until_clock_ms) || (governance && bypass_governance)) {
    return absl::OkStatus();
  }
  std::string text = absl::StrCat(
      "the version is under ", governance ? "governance" : "compliance", " retention until ",
      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ",
                       absl::FromUnixMillis(static_cast<int64_t>(lock.until_unix_ms)),
                       absl::UTCTimeZone()));
  if (date_passed) {
    absl::StrAppend(&text, " and for ", (lock.until_clock_ms - clock_ms + 999) / 1000,
                    " more seconds, because downtime counts only with a trusted clock; "
                    "see 'ballast clock'");
  }
  return MakeError(v1::REASON_OBJECT_LOCKED, text);
}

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
  header.storage_class = static_cast<uint8_t>(facts.storage_class);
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

template <typename Fn>
void ObjectRecord::ForEachMetadata(const Fn& fn) const {
  const char* at = block_ + KeyOffset() + header().key_bytes + InlineBytes();
  const char* const end = at + header().metadata_bytes;
  const auto take = [&at] {
    uint32_t length;
    std::memcpy(&length, at, sizeof(length));
    const absl::string_view text(at + sizeof(length), length);
    at += sizeof(length) + length;
    return text;
  };
  while (at < end) {
    const absl::string_view name = take();
    fn(name, take());
  }
}

MetadataList ObjectRecord::metadata() const {
  MetadataList list;
  ForEachMetadata(
      [&list](absl::string_view name, absl::string_view value) { list.emplace_back(name, value); });
  return list;
}

StorageClass ObjectRecord::NamedClass() const {
  StorageClass named = StorageClass::kStandard;
  ForEachMetadata([&named](absl::string_view name, absl::string_view value) {
    if (name == kStorageClassEntry) named = StorageClassNamed(value);
  });
  return named;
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
          .notes = std::string(notes()),
          .storage_class = storage_class()};
}

absl::Status CheckUnlocked(const VersionLock& lock, LockTime now, bool bypass_governance) {
  if (lock.legal_hold == mlog::LEGAL_HOLD_ON) {
    return MakeError(v1::REASON_OBJECT_LOCKED, "the version is under a legal hold");
  }
  return CheckRetentionEnded(lock, now, bypass_governance);
}

absl::StatusOr<VersionLock> ChangedLock(VersionLock lock, const mlog::VersionOptions& options,
                                        LockTime now) {
  const mlog::RetentionMode mode = options.retention_mode();
  const uint64_t until = options.retain_until_unix_ms();
  if (!mlog::RetentionMode_IsValid(mode) || !mlog::LegalHold_IsValid(options.legal_hold()) ||
      (mode == mlog::RETENTION_MODE_UNSPECIFIED) != (until == 0) || until >= kUnixMsEnd) {
    return InvalidArgument("lock: a retention needs a mode and a date before the year 10000");
  }
  if (options.legal_hold() != mlog::LEGAL_HOLD_UNSPECIFIED) lock.legal_hold = options.legal_hold();
  if (!options.has_retention_mode()) return lock;
  const bool extends = mode == lock.mode && until >= lock.until_unix_ms;
  if (!extends) RETURN_IF_ERROR(CheckRetentionEnded(lock, now, options.bypass_governance()));
  const uint64_t until_clock_ms = until > now.unix_ms ? now.clock_ms + (until - now.unix_ms) : 0;
  lock.until_clock_ms = std::max(until_clock_ms, extends ? lock.until_clock_ms : 0);
  lock.mode = mode;
  lock.until_unix_ms = until;
  return lock;
}

ObjectRecord InlineRecord(absl::string_view position, absl::string_view value) {
  ObjectFacts facts;
  facts.key = std::string(position);
  facts.is_inline = true;
  facts.inline_data = std::string(value);
  facts.size_bytes = value.size();
  return ObjectRecord(facts);
}

void ExportObject(const ObjectRecord& record, mlog::Object& out) {
  out.Clear();  // keeps its memory, as a cleared record would not
  out.mutable_key()->assign(record.key().data(), record.key().size());
  out.set_generation(record.generation().value());
  out.set_size_bytes(record.size_bytes());
  out.set_crc32c(record.crc32c().value);
  out.set_wanted_replicas(record.wanted_replicas());
  out.set_replica_source(record.replica_source());
  out.set_storage_class(ClassNumber(record.storage_class()));
  out.set_modified_unix_ms(record.modified_unix_ms());
  ToProtos(record.metadata(), *out.mutable_metadata());
  out.set_is_inline(record.is_inline());
  out.mutable_inline_data()->assign(record.inline_data().data(), record.inline_data().size());
  out.set_has_version_id(record.version_id() != 0);
  out.set_is_delete_marker(record.is_delete_marker());
  out.set_has_imported_time(record.has_imported_time());
  if (!record.notes().empty())
    out.mutable_notes()->assign(record.notes().data(), record.notes().size());
  out.set_noncurrent_unix_ms(record.noncurrent_unix_ms());
  const VersionLock lock = record.lock();
  out.set_retention_mode(lock.mode);
  out.set_retain_until_unix_ms(lock.until_unix_ms);
  out.set_retain_until_clock_ms(lock.until_clock_ms);
  out.set_legal_hold(lock.legal_hold);
  for (const Run& run : record.chunks()) *out.add_chunks() = ToLogged(run);
}

void ImportAttributes(const mlog::Object& object, ObjectFacts& facts) {
  facts.generation = Generation(object.generation());
  facts.size_bytes = object.size_bytes();
  facts.crc32c = Crc32c{object.crc32c()};
  facts.modified_unix_ms = object.modified_unix_ms();
  facts.is_inline = object.is_inline();
  facts.wanted_replicas = object.wanted_replicas();
  facts.replica_source = object.replica_source();
  facts.storage_class = StorageClassNumbered(object.storage_class());
  facts.has_version_id = object.has_version_id();
  facts.is_delete_marker = object.is_delete_marker();
  facts.has_imported_time = object.has_imported_time();
  facts.notes = object.notes();
  facts.noncurrent_unix_ms = object.noncurrent_unix_ms();
  facts.lock = {object.retention_mode(), object.legal_hold(), object.retain_until_unix_ms(),
                object.retain_until_clock_ms()};
  facts.chunks.clear();
  for (const mlog::Run& run : object.chunks()) {
    facts.chunks.push_back({run.first_sequence(), run.count()});
  }
}

bool LacksValue(const mlog::Object& object) {
  return object.is_inline() && object.size_bytes() > 0 && object.inline_data().empty();
}

const ObjectCodec::Values& ObjectCodec::Encode(const ObjectRecord& record, bool with_listing) {
  ExportObject(record, proto_);
  proto_.clear_key();
  CHECK(proto_.SerializeToString(&values_.record));
  if (!with_listing) return values_;
  // Many objects depend on the record of a bucket or an access key, so it is stored twice.
  if (!IsReservedKey(record.key())) proto_.clear_inline_data();
  CHECK(proto_.SerializeToString(&values_.listing));
  return values_;
}

ObjectCodec::Origin ObjectCodec::OriginOf(absl::string_view value) {
  constexpr uint64_t kVarint = 0;
  constexpr uint64_t kFixed32 = 5;
  Origin origin{};
  // Encode writes the fields in the order of their numbers.
  for (VarintReader in(value); in.ok() && !in.AtEnd();) {
    const uint64_t tag = in.Number();
    if (tag >> 3 > mlog::Object::kModifiedUnixMsFieldNumber) break;
    if ((tag & 7) != kVarint) {
      (tag & 7) == kFixed32 ? in.Bytes(4) : in.Bytes();
      continue;
    }
    const uint64_t number = in.Number();
    if (tag >> 3 == mlog::Object::kGenerationFieldNumber) origin.generation = Generation(number);
    if (tag >> 3 == mlog::Object::kModifiedUnixMsFieldNumber) origin.modified_unix_ms = number;
  }
  return origin;
}

absl::StatusOr<ObjectRecord> ObjectCodec::Decode(absl::string_view position, bool in_history,
                                                 bool is_listing, absl::string_view value) {
  if (!proto_.ParseFromArray(value.data(), static_cast<int>(value.size())) ||
      (proto_.is_inline() && !is_listing && !LacksValue(proto_) &&
       proto_.inline_data().size() != proto_.size_bytes())) {
    return absl::DataLossError("the metadata database holds a malformed record");
  }
  const absl::string_view key = in_history ? KeyOfVersionPosition(position) : position;
  facts_.key.assign(key.data(), key.size());
  facts_.omits_value = is_listing || LacksValue(proto_);
  facts_.inline_data.swap(*proto_.mutable_inline_data());
  facts_.in_history = in_history;
  ImportAttributes(proto_, facts_);
  facts_.metadata.resize(proto_.metadata_size());
  for (int i = 0; i < proto_.metadata_size(); ++i) {
    facts_.metadata[i].first = proto_.metadata(i).name();
    facts_.metadata[i].second = proto_.metadata(i).value();
  }
  return ObjectRecord(facts_);
}

}  // namespace ballast::master
