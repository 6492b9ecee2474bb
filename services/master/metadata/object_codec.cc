// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/object_codec.h"

#include "common/base/check.h"
#include "common/base/varint_codec.h"
#include "common/types/reserved_keys.h"
#include "services/master/metadata/commands.h"

namespace ballast::master {

void ExportObject(const ObjectRecord& record, mlog::Object& out) {
  out.Clear();  // keeps its memory, as a cleared record would not
  out.mutable_key()->assign(record.key().data(), record.key().size());
  out.set_generation(record.generation().value());
  out.set_size_bytes(record.size_bytes());
  out.set_crc32c(record.crc32c().value);
  out.set_wanted_replicas(record.wanted_replicas());
  out.set_replica_source(record.replica_source());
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
  for (const Run& run : record.chunks()) {
    mlog::Run& part = *out.add_chunks();
    part.set_first_sequence(run.first);
    part.set_count(run.count);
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
  facts_.generation = Generation(proto_.generation());
  facts_.size_bytes = proto_.size_bytes();
  facts_.crc32c = Crc32c{proto_.crc32c()};
  facts_.modified_unix_ms = proto_.modified_unix_ms();
  facts_.is_inline = proto_.is_inline();
  facts_.omits_value = is_listing || LacksValue(proto_);
  facts_.inline_data.swap(*proto_.mutable_inline_data());
  facts_.wanted_replicas = proto_.wanted_replicas();
  facts_.replica_source = proto_.replica_source();
  facts_.has_version_id = proto_.has_version_id();
  facts_.in_history = in_history;
  facts_.is_delete_marker = proto_.is_delete_marker();
  facts_.has_imported_time = proto_.has_imported_time();
  facts_.notes = proto_.notes();
  facts_.noncurrent_unix_ms = proto_.noncurrent_unix_ms();
  facts_.lock = {proto_.retention_mode(), proto_.legal_hold(), proto_.retain_until_unix_ms(),
                 proto_.retain_until_clock_ms()};
  facts_.chunks.clear();
  for (const mlog::Run& run : proto_.chunks()) {
    facts_.chunks.push_back({run.first_sequence(), run.count()});
  }
  facts_.metadata.resize(proto_.metadata_size());
  for (int i = 0; i < proto_.metadata_size(); ++i) {
    facts_.metadata[i].first = proto_.metadata(i).name();
    facts_.metadata[i].second = proto_.metadata(i).value();
  }
  return ObjectRecord(facts_);
}

}  // namespace ballast::master
