// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/stored_key.h"

#include <xxhash.h>
#include <msgpack/unpack.hpp>

#include <algorithm>
#include <deque>
#include <limits>
#include <numeric>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/files/file_system.h"
#include "importer/minio/disks/disk_files.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr size_t kUuidBytes = 16;
constexpr int64_t kRecordVersionMax = 3;  // of the headers, and of the maps
constexpr int64_t kTypeObject = 1;
constexpr int64_t kTypeMarker = 2;
constexpr int64_t kTypeLegacy = 3;
constexpr int64_t kFlagInternal = 1;
constexpr size_t kPartsMax = 10'000;
constexpr int64_t kPartBytesMax = TiB(64);

absl::Status DamagedMeta(absl::string_view problem) {
  return absl::DataLossError(absl::StrCat("its xl.meta ", problem));
}

std::string UuidText(absl::string_view bytes) {
  std::string text = absl::BytesToHexString(bytes);
  for (const size_t position : {20, 16, 12, 8}) text.insert(position, 1, '-');
  return text;
}

bool ReadBounded(const Packed& value, int64_t min, int64_t max, uint32_t& out) {
  const int64_t number = IntegerOf(value).value_or(-1);
  out = static_cast<uint32_t>(number);
  return number >= min && number <= max;
}

Metadata ReadMetadata(const Packed& map, absl::string_view prefix) {
  Metadata metadata;
  for (const msgpack::object_kv& field : FieldsOf(map)) {
    const std::string name = absl::AsciiStrToLower(BytesOf(field.key));
    const auto [entry, is_new] = metadata.try_emplace(std::string(absl::StripPrefix(name, prefix)));
    // Of two spellings, MinIO uses that in lower case.
    if (is_new || name == BytesOf(field.key)) entry->second = std::string(BytesOf(field.val));
  }
  return metadata;
}

bool ReadParts(const Packed& object, Coding& coding) {
  const absl::Span<const Packed> numbers = ItemsOf(FieldOf(object, "PartNums"));
  const absl::Span<const Packed> sizes = ItemsOf(FieldOf(object, "PartSizes"));
  if (numbers.size() != sizes.size() || numbers.size() > kPartsMax) return false;
  for (size_t i = 0; i < numbers.size(); ++i) {
    Part& part = coding.parts.emplace_back();
    const int64_t size = IntegerOf(sizes[i]).value_or(-1);
    if (!ReadBounded(numbers[i], 0, INT32_MAX, part.number) || size < 0 || size > kPartBytesMax) {
      return false;
    }
    part.size_bytes = size;
    coding.size_bytes += part.size_bytes;
  }
  return IntegerOf(FieldOf(object, "Size")) == static_cast<int64_t>(coding.size_bytes);
}

std::vector<uint32_t> ReadDistribution(const Packed& object, uint32_t count) {
  std::vector<uint32_t> shards;
  for (const Packed& item : ItemsOf(FieldOf(object, "EcDist"))) {
    uint32_t index = 0;
    if (!ReadBounded(item, 1, count, index) || absl::c_linear_search(shards, index - 1)) return {};
    shards.push_back(index - 1);
  }
  if (shards.size() != count) shards.clear();
  return shards;
}

bool ReadCoding(const Packed& object, Record& record) {
  Coding coding;
  const absl::string_view directory = BytesOf(FieldOf(object, "DDir"));
  uint32_t index = 0;
  if (directory.size() != kUuidBytes || IntegerOf(FieldOf(object, "EcAlgo")) != 1 ||
      IntegerOf(FieldOf(object, "CSumAlgo")) != 1 ||
      !ReadBounded(FieldOf(object, "EcM"), 1, kShardsMax, coding.data_shards) ||
      !ReadBounded(FieldOf(object, "EcN"), 0, kShardsMax - coding.data_shards,
                   coding.parity_shards) ||
      !ReadBounded(FieldOf(object, "EcBSize"), 1, kErasureBlockBytesMax, coding.block_bytes) ||
      !ReadBounded(FieldOf(object, "EcIndex"), 1, coding.data_shards + coding.parity_shards,
                   index) ||
      !ReadParts(object, coding)) {
    return false;
  }
  coding.data_directory = UuidText(directory);
  record.shards_by_position = ReadDistribution(object, coding.data_shards + coding.parity_shards);
  record.coding = std::move(coding);
  record.shard = index - 1;
  return true;
}

void ReadUncompressedSizes(const Packed& object, std::vector<Part>& parts) {
  const absl::Span<const Packed> sizes = ItemsOf(FieldOf(object, "PartASizes"));
  for (size_t i = 0; i < parts.size() && i < sizes.size(); ++i) {
    const int64_t size = IntegerOf(sizes[i]).value_or(-1);
    if (size >= 0 && size <= kPartBytesMax) parts[i].uncompressed_bytes = size;
  }
}

void ReadBody(absl::string_view bytes, Record& record) {
  PackedReader reader(bytes);
  const Packed map = reader.Next();
  const int64_t type = IntegerOf(FieldOf(map, "Type")).value_or(0);
  const Packed object = FieldOf(map, type == kTypeMarker ? "DelObj" : "V2Obj");
  record.is_marker = type == kTypeMarker;
  if (type == kTypeLegacy) {
    record.unsupported = "it has the format of MinIO before July 2020";
  } else if (!record.is_marker && (type != kTypeObject || !ReadCoding(object, record))) {
    record.unsupported = "its record in xl.meta has an unknown form";
  } else {
    record.user = ReadMetadata(FieldOf(object, "MetaUsr"), "");
    record.system = ReadMetadata(FieldOf(object, "MetaSys"), "x-minio-internal-");
    if (record.system.contains("compression")) ReadUncompressedSizes(object, record.coding.parts);
  }
}

absl::StatusOr<std::vector<Record>> ReadRecords(absl::string_view bytes) {
  PackedReader reader(bytes);
  for (int i = 0; i < 2; ++i) {
    if (IntegerOf(reader.Next()).value_or(0) > kRecordVersionMax) {
      return absl::UnimplementedError("its xl.meta is from a newer MinIO than this release knows");
    }
  }
  const int64_t count = IntegerOf(reader.Next()).value_or(-1);
  if (count < 0) return DamagedMeta("has no count of versions");
  std::vector<Record> records;
  for (int64_t i = 0; i < count; ++i) {
    PackedReader header_reader(BytesOf(reader.Next()));
    const absl::Span<const Packed> header = ItemsOf(header_reader.Next());
    const absl::string_view body = BytesOf(reader.Next());
    if (header.size() < 4 || BytesOf(header[0]).size() != kUuidBytes ||
        !IntegerOf(header[1]).has_value() || body.empty()) {
      return DamagedMeta("has a malformed version");
    }
    // The first headers had no signature.
    if ((IntegerOf(header[header.size() == 4 ? 3 : 4]).value_or(0) & kFlagInternal) != 0) continue;
    Record& record = records.emplace_back();
    const absl::string_view id = BytesOf(header[0]);
    record.id = id.find_first_not_of('\0') == id.npos ? "null" : UuidText(id);
    record.modified_unix_ns = IntegerOf(header[1]).value_or(0);
    ReadBody(body, record);
  }
  return records;
}

// Damage here shows when the shards are read, and other disks may make up for it.
void AttachInlineShards(absl::string_view bytes, std::vector<Record>& records) {
  if (!absl::ConsumePrefix(&bytes, "\x01")) return;
  PackedReader reader(bytes);
  std::map<absl::string_view, absl::string_view> by_id;
  for (const msgpack::object_kv& field : FieldsOf(reader.Next())) {
    by_id.emplace(BytesOf(field.key), BytesOf(field.val));
  }
  for (Record& record : records) {
    auto found = by_id.find(record.id);
    if (found == by_id.end()) found = by_id.find(record.coding.data_directory);  // as in 2021
    if (found != by_id.end()) record.inline_shards = found->second;
  }
}

constexpr size_t kPackedDepthMax = 8;
constexpr size_t kPackedItemsMax = 1 << 20;

bool ReferToInput(msgpack::type::object_type /*type*/, size_t /*size*/, void* /*context*/) {
  return true;
}

constexpr char kFinalSlash[] = "__XLDIR__";
// A larger xl.meta is read alone, so that the response for many directories stays small.
constexpr uint64_t kBatchedMetaBytesMax = MiB(1);

struct Holder {
  const DiskCopy* copy;
  const Record* record;
};
// The disks that have one write of a version. Not empty.
using Holders = std::vector<Holder>;

bool IsSameWrite(const Record& a, const Record& b) {
  return a.modified_unix_ns == b.modified_unix_ns && a.is_marker == b.is_marker &&
         a.unsupported == b.unsupported && a.coding == b.coding;
}

size_t QuorumOf(const Record& record, size_t set_size) {
  return record.has_bytes() ? record.coding.data_shards : (set_size + 1) / 2;
}

// Tags and locks change in place, and a disk may have missed that.
const Record& CommonestRecord(const Holders& holders) {
  const Record* best = holders.front().record;
  size_t best_votes = 0;
  for (const Holder& candidate : holders) {
    const size_t votes = std::count_if(holders.begin(), holders.end(), [&](const Holder& other) {
      return other.record->user == candidate.record->user &&
             other.record->system == candidate.record->system;
    });
    if (votes > best_votes) std::tie(best, best_votes) = std::pair(candidate.record, votes);
    if (2 * votes >= holders.size()) break;
  }
  return *best;
}

std::vector<ShardSource> ShardSourcesOf(const Holders& holders) {
  std::map<uint32_t, ShardSource> by_index;
  for (const auto& [copy, record] : holders) {
    const std::string& name = record->coding.data_directory;
    // An interrupted overwrite leaves a data directory, without parts, to an inline version too.
    const bool is_inline =
        record->system.contains("inline-data") && !record->inline_shards.value_or("").empty();
    if (!is_inline && copy->subdirectories.contains(name)) {
      by_index[record->shard] = {record->shard, absl::StrCat(copy->directory, "/", name), {}};
    } else if (record->inline_shards.has_value()) {
      by_index[record->shard] = {record->shard, "", *record->inline_shards};
    }
  }
  std::vector<ShardSource> sources;
  sources.reserve(by_index.size());
  for (auto& [index, source] : by_index) sources.push_back(std::move(source));
  return sources;
}

absl::Status OnTooFewDisks(absl::string_view what, size_t found, size_t needed) {
  return absl::DataLossError(
      absl::StrCat(what, " on ", found, " of the ", needed, " disks needed"));
}

absl::Status CheckRecordSupported(const Record& record) {
  if (!record.unsupported.empty()) return absl::UnimplementedError(record.unsupported);
  const auto transition = record.system.find("transition-status");
  if (transition == record.system.end() || transition->second != "complete")
    return absl::OkStatus();
  return absl::UnimplementedError("its bytes are in a remote tier");
}

Version VersionOf(const Holders& holders, size_t set_size) {
  Version version{CommonestRecord(holders), ShardSourcesOf(holders), absl::OkStatus()};
  const Record& record = version.record;
  const size_t quorum = QuorumOf(record, set_size);
  if (holders.size() < quorum) {
    version.problem = OnTooFewDisks("it is", holders.size(), quorum);
  } else if (const absl::Status supported = CheckRecordSupported(record); !supported.ok()) {
    version.problem = supported;
  } else if (record.coding.size_bytes != 0 && version.shards.size() < quorum) {
    version.problem = OnTooFewDisks("its bytes are", version.shards.size(), quorum);
  }
  return version;
}

// It was deleted, and stays only until the deletion is replicated.
bool AwaitsPurge(const Record& record) {
  const auto found = record.system.find("purgestatus");
  return found != record.system.end() && (absl::StrContains(found->second, "PENDING") ||
                                          absl::StrContains(found->second, "FAILED"));
}

// The writes of each id, in the order in which the disks list them, oldest first.
std::vector<std::vector<Holders>> GroupRecords(absl::Span<const DiskCopy* const> copies) {
  std::vector<std::vector<Holders>> groups;
  std::map<absl::string_view, size_t> by_id;
  for (const DiskCopy* copy : copies) {
    if (!copy->records.ok()) continue;
    for (auto record = copy->records->rbegin(); record != copy->records->rend(); ++record) {
      const auto [position, is_new] = by_id.emplace(record->id, groups.size());
      if (is_new) groups.emplace_back();
      std::vector<Holders>& writes = groups[position->second];
      // A disk has one vote for an id.
      if (std::any_of(writes.begin(), writes.end(),
                      [&](const Holders& holders) { return holders.back().copy == copy; })) {
        continue;
      }
      auto write = std::find_if(writes.begin(), writes.end(), [&](const Holders& holders) {
        return IsSameWrite(*holders.front().record, *record);
      });
      if (write == writes.end()) write = writes.emplace(write);
      write->push_back({copy, &*record});
    }
  }
  return groups;
}

void SortByTime(std::vector<Version>& versions) {
  std::stable_sort(versions.begin(), versions.end(), [](const Version& a, const Version& b) {
    return a.record.modified_unix_ns < b.record.modified_unix_ns;
  });
}

// The versions of the first readable copy, without shards, as if the other disks agreed.
Versions ResolvePartialSet(absl::Span<const DiskCopy* const> copies) {
  Versions result;
  for (const DiskCopy* copy : copies) {
    if (absl::IsUnimplemented(copy->records.status())) {
      result.versions.push_back({{}, {}, copy->records.status()});
    } else if (copy->records.ok()) {
      for (const Record& record : *copy->records) {
        if (!AwaitsPurge(record))
          result.versions.push_back({record, {}, CheckRecordSupported(record)});
      }
    }
    if (!result.versions.empty()) break;
  }
  SortByTime(result.versions);
  return result;
}

// Counts the remains of deletions among the stale versions, as MinIO does.
void DropDangling(Versions& found) {
  for (const Version& version : found.versions) {
    if (version.is_dangling) found.stale_ids.push_back(version.record.id);
  }
  std::erase_if(found.versions, [](const Version& version) { return version.is_dangling; });
}

// A copy of an object onto itself overwrites EcIndex with the disk's position, and moves no shard.
void AssignShards(size_t position, DiskCopy& copy) {
  if (!copy.records.ok()) return;
  for (Record& record : *copy.records) {
    if (record.shard == position && position < record.shards_by_position.size())
      record.shard = record.shards_by_position[position];
  }
}

class DirectoryLoader {
 public:
  DirectoryLoader(DiskFiles* files, const std::string& bucket, const std::string& path)
      : relative_(absl::StrCat(bucket, "/", path)) {
    stored_->disks = files;
    stored_->bucket = bucket;
    stored_->path = path;
    stored_->key = KeyOfPath(path);
  }

  // Two for each disk.
  void AddSteps(const ErasureSet& set, std::vector<FileStep>& steps) const {
    for (const std::string& disk : set.disks) {
      const std::string directory = JoinPath(disk, relative_);
      steps.push_back({FileStep::kList, directory});
      steps.push_back({FileStep::kReadAll, JoinPath(directory, kMetaFile), kBatchedMetaBytesMax});
    }
  }

  // `steps` are those of AddSteps.
  absl::Status LoadSet(const ErasureSet& set, uint32_t set_index, absl::Span<const FileStep> steps,
                       absl::Span<FileResult> results) {
    std::vector<const DiskCopy*> copies;
    std::set<std::string> children;
    absl::Status fault;
    size_t listed = 0;
    for (size_t i = 0; i < steps.size(); i += 2) {
      const std::string& directory = steps[i].path;
      FileResult& listing = results[i];
      if (listing.status.ok() || absl::IsNotFound(listing.status)) {
        ++listed;
      } else if (IsDiskFault(listing.status)) {
        fault = listing.status;
      } else {
        return listing.status;
      }
      if (!listing.status.ok()) continue;
      stored_->directories.push_back(directory);
      children.insert(listing.directory.subdirectories.begin(),
                      listing.directory.subdirectories.end());
      ASSIGN_OR_RETURN(DiskCopy* const copy, LoadCopy(directory, std::move(listing.directory),
                                                      std::move(results[i + 1])));
      if (copy == nullptr) continue;
      if (!set.positions.empty()) AssignShards(set.positions[i / 2], *copy);
      copies.push_back(copy);
    }
    for (const DiskCopy* copy : copies) {
      if (!copy->records.ok()) continue;
      for (const Record& record : *copy->records) children.erase(record.coding.data_directory);
    }
    for (const std::string& name : children) children_[name].push_back(set_index);
    const size_t absent = listed - copies.size();
    Versions found = set.is_partial
                         ? ResolvePartialSet(copies)
                         : ResolveSet(copies, set.size, absent - std::min(absent, set.healing));
    // Without its settings a bucket may be less protected, so their readers decide.
    if (stored_->bucket != kSystemBucket &&
        std::ranges::any_of(found.versions, &Version::is_dangling) && AllHaveBucket(set)) {
      DropDangling(found);
    }
    if (2 * listed < set.size) found.versions.push_back({{}, {}, fault});
    MergeVersions(std::move(found), versions_);
    return absl::OkStatus();
  }

  KeyDirectory Finish() && {
    StoredKey& stored = *stored_;
    stored.is_consumed =
        !stored.files.empty() && std::all_of(stored.files.begin(), stored.files.end(),
                                             [](const auto& file) { return file.is_consumed; });
    if (!stored.is_consumed) {
      stored.versions = std::move(versions_.versions);
      for (Version& version : stored.versions) version.files = stored.disks;
      stored.has_stale_versions = !versions_.stale_ids.empty();
      for (const std::string& id : versions_.stale_ids) {
        stored.notes.push_back(
            absl::StrCat("version ", id,
                         " is on too few disks, and the others have dropped it or never had it"));
      }
    }
    NoteOtherFiles();
    return {std::move(stored_), std::move(children_)};
  }

 private:
  // A disk without the bucket's directory may be half restored, so it proves no deletion.
  bool AllHaveBucket(const ErasureSet& set) const {
    return std::ranges::all_of(set.disks, [this](const std::string& disk) {
      return RunStep(stored_->disks, {FileStep::kList, JoinPath(disk, stored_->bucket)})
          .status.ok();
    });
  }

  // Null if the directory has no record of a key.
  absl::StatusOr<DiskCopy*> LoadCopy(const std::string& directory, Directory listing,
                                     FileResult meta) {
    const bool is_current = listing.files.erase(kMetaFile) != 0;
    const bool is_consumed = listing.files.erase(kConsumedMetaFile) != 0 && !is_current;
    const bool is_legacy = listing.files.erase("xl.json") != 0 && !is_current;
    if (!is_current && !is_consumed && !is_legacy) {
      other_files_.merge(listing.files);
      return nullptr;
    }
    StoredKey::MetaFile& file = stored_->files.emplace_back();
    file.is_consumed = is_consumed;
    file.copy.directory = directory;
    file.copy.subdirectories = std::move(listing.subdirectories);
    if (is_legacy) {
      file.copy.records = absl::UnimplementedError("it has the format of MinIO before July 2020");
      return &file.copy;
    }
    if (is_consumed || absl::IsResourceExhausted(meta.status)) {
      const std::string path = JoinPath(directory, is_consumed ? kConsumedMetaFile : kMetaFile);
      meta = RunStep(stored_->disks, {FileStep::kReadAll, path, kMetaFileBytesMax});
    }
    if (IsDiskFault(meta.status)) {
      file.copy.records = absl::DataLossError(meta.status.message());
      return &file.copy;
    }
    RETURN_IF_ERROR(meta.status);
    file.bytes = std::move(meta.bytes);
    file.copy.records = ParseXlMeta(file.bytes);
    return &file.copy;
  }

  void NoteOtherFiles() {
    if (other_files_.empty() || !stored_->files.empty()) return;
    const absl::string_view name = absl::string_view(relative_).substr(relative_.rfind('/') + 1);
    const auto part = other_files_.lower_bound("part.");
    if (IsUuid(name) && part != other_files_.end() && absl::StartsWith(*part, "part.")) {
      stored_->notes.emplace_back(
          "a data directory that no xl.meta refers to; MinIO ignores it too");
      return;
    }
    stored_->notes.push_back(absl::StrCat(
        "'", *other_files_.begin(), "'",
        other_files_.size() == 1 ? "" : absl::StrCat(" and ", other_files_.size() - 1, " more"),
        ": files and links that are not objects; MinIO ignores them too"));
  }

  const std::string relative_;
  std::shared_ptr<StoredKey> stored_ = std::make_shared<StoredKey>();
  Versions versions_;
  std::map<std::string, SetIndexes> children_;
  std::set<std::string> other_files_;
};

struct ChecksumAlgorithm {
  uint32_t bit;
  const char* name;
  size_t bytes;
};
constexpr ChecksumAlgorithm kChecksumAlgorithms[] = {{1 << 1, "sha256", 32},
                                                     {1 << 2, "sha1", 20},
                                                     {1 << 3, "crc32", 4},
                                                     {1 << 4, "crc32c", 4},
                                                     {1 << 8, "crc64nvme", 8}};
constexpr uint32_t kChecksumOfParts = 1 << 6;
constexpr uint32_t kChecksumOfFullObject = 1 << 9 | 1 << 8;  // CRC64NVME has no other kind

// 0 if it is malformed.
uint32_t ConsumeVarint(absl::string_view& bytes) {
  uint32_t value = 0;
  for (int shift = 0; shift < 28 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    value |= (byte & 0x7fU) << shift;
    if (byte < 0x80) return value;
  }
  return 0;
}

}  // namespace

absl::StatusOr<std::vector<Record>> ParseXlMeta(absl::string_view file) {
  if (!absl::ConsumePrefix(&file, "XL2 ") || file.size() < 4) {
    return DamagedMeta("does not start with XL2");
  }
  if (!absl::ConsumePrefix(&file, absl::string_view("\1\0\3\0", 4))) {
    const bool is_older = file[0] == '1' || (file[0] == 1 && file[2] >= 0 && file[2] < 3);
    return absl::UnimplementedError(
        is_older ? "it has the format of MinIO before November 2021"
                 : "its xl.meta has a format that this release does not know");
  }
  PackedReader reader(file);
  const absl::string_view versions = BytesOf(reader.Next());
  const auto checksum = static_cast<uint32_t>(XXH64(versions.data(), versions.size(), 0));
  if (IntegerOf(reader.Next()) != int64_t{checksum}) return DamagedMeta("fails its checksum");
  ASSIGN_OR_RETURN(std::vector<Record> records, ReadRecords(versions));
  AttachInlineShards(reader.rest(), records);
  return records;
}

Packed PackedReader::Next() {
  if (rest_.empty()) return {};
  // The library allocates a container when it reads its count.
  const size_t size = rest_.size();
  const size_t items = std::min(size, kPackedItemsMax);
  const msgpack::unpack_limit limit(items, items, size, size, size, kPackedDepthMax);
  size_t offset = 0;
  try {
    const Packed value =
        msgpack::unpack(zone_, rest_.data(), size, offset, &ReferToInput, nullptr, limit);
    rest_.remove_prefix(offset);
    return value;
  } catch (const msgpack::unpack_error&) {
    rest_ = {};
    return {};
  }
}

std::optional<int64_t> IntegerOf(const Packed& value) {
  if (value.type == msgpack::type::NEGATIVE_INTEGER) return value.via.i64;
  if (value.type != msgpack::type::POSITIVE_INTEGER ||
      value.via.u64 > uint64_t{std::numeric_limits<int64_t>::max()}) {
    return std::nullopt;
  }
  return static_cast<int64_t>(value.via.u64);
}

absl::string_view BytesOf(const Packed& value) {
  if (value.type == msgpack::type::STR) return {value.via.str.ptr, value.via.str.size};
  if (value.type == msgpack::type::BIN) return {value.via.bin.ptr, value.via.bin.size};
  return {};
}

bool IsTrue(const Packed& value) {
  return value.type == msgpack::type::BOOLEAN && value.via.boolean;
}

absl::Span<const Packed> ItemsOf(const Packed& array) {
  if (array.type != msgpack::type::ARRAY) return {};
  return {array.via.array.ptr, array.via.array.size};
}

absl::Span<const msgpack::object_kv> FieldsOf(const Packed& map) {
  if (map.type != msgpack::type::MAP) return {};
  return {map.via.map.ptr, map.via.map.size};
}

Packed FieldOf(const Packed& map, absl::string_view name) {
  for (const msgpack::object_kv& field : FieldsOf(map)) {
    if (BytesOf(field.key) == name) return field.val;
  }
  return {};
}

SetIndexes AllSets(const Deployment& deployment) {
  SetIndexes sets(deployment.sets.size());
  std::iota(sets.begin(), sets.end(), 0);
  return sets;
}

std::vector<absl::StatusOr<KeyDirectory>> LoadDirectories(const Deployment& deployment,
                                                          const std::string& bucket,
                                                          absl::Span<const DirectoryName> names) {
  std::deque<DirectoryLoader> loaders;
  std::vector<FileStep> steps;
  for (const DirectoryName& name : names) {
    const DirectoryLoader& loader = loaders.emplace_back(deployment.files, bucket, name.path);
    for (const uint32_t set : name.sets) loader.AddSteps(deployment.sets[set], steps);
  }
  std::vector<FileResult> results = RunSteps(deployment.files, steps);
  std::vector<absl::StatusOr<KeyDirectory>> directories;
  directories.reserve(names.size());
  size_t first = 0;
  for (size_t i = 0; i < names.size(); ++i) {
    absl::Status status;
    for (const uint32_t set : names[i].sets) {
      const size_t count = 2 * deployment.sets[set].disks.size();
      if (status.ok()) {
        status = loaders[i].LoadSet(deployment.sets[set], set, {steps.data() + first, count},
                                    {results.data() + first, count});
      }
      first += count;
    }
    if (status.ok()) {
      directories.emplace_back(std::move(loaders[i]).Finish());
    } else {
      directories.emplace_back(ExplainAccess(status));
    }
  }
  return directories;
}

absl::StatusOr<std::shared_ptr<const StoredKey>> LoadKey(const Deployment& deployment,
                                                         const std::string& bucket,
                                                         const std::string& key) {
  absl::string_view name = key;
  // A key of the destination may be no path.
  const std::string enclosed = absl::StrCat("/", absl::StripSuffix(name, "/"), "/");
  for (const char* component : {"//", "/./", "/../"}) {
    if (absl::StrContains(enclosed, component)) return std::make_shared<const StoredKey>();
  }
  const std::string path = absl::ConsumeSuffix(&name, "/") ? absl::StrCat(name, kFinalSlash) : key;
  auto directories =
      LoadDirectories(deployment, bucket, {DirectoryName{path, AllSets(deployment)}});
  ASSIGN_OR_RETURN(KeyDirectory directory, std::move(directories.front()));
  return std::move(directory.stored);
}

std::string KeyOfPath(absl::string_view path) {
  return absl::ConsumeSuffix(&path, kFinalSlash) ? absl::StrCat(path, "/") : std::string(path);
}

bool IsEncryptedRecord(const Record& record) {
  for (const auto& [name, value] : record.system) {
    if (name == "server-side-encryption-context") continue;  // a decrypted copy inherits it
    if (absl::StartsWith(name, "server-side-encryption") || name == "encrypted-multipart") {
      return true;
    }
  }
  return false;
}

Metadata ChecksumHeaders(const Record& record) {
  absl::string_view stored = ValueOf(record.system, "crc");
  const uint32_t type = ConsumeVarint(stored);
  for (const ChecksumAlgorithm& algorithm : kChecksumAlgorithms) {
    if ((type & algorithm.bit) == 0 || stored.size() < algorithm.bytes) continue;
    std::string value = absl::Base64Escape(stored.substr(0, algorithm.bytes));
    stored.remove_prefix(algorithm.bytes);
    const bool is_composite = (type & kChecksumOfParts) != 0 && (type & kChecksumOfFullObject) == 0;
    if (is_composite) absl::StrAppend(&value, "-", ConsumeVarint(stored));
    return {{absl::StrCat("x-amz-checksum-", algorithm.name), value},
            {"x-amz-checksum-type", is_composite ? "COMPOSITE" : "FULL_OBJECT"}};
  }
  return {};
}

absl::string_view ValueOf(const Metadata& metadata, const std::string& name) {
  const auto found = metadata.find(name);
  return found == metadata.end() ? absl::string_view() : found->second;
}

Versions ResolveSet(absl::Span<const DiskCopy* const> copies, size_t set_size, size_t absent) {
  Versions result;
  absl::Status unreadable;
  size_t readable = 0;
  bool is_reported = false;
  for (const DiskCopy* copy : copies) {
    unreadable.Update(copy->records.status());
    readable += copy->records.ok() ? 1 : 0;
  }
  for (const std::vector<Holders>& writes : GroupRecords(copies)) {
    const auto rank = [&](const Holders& holders) {
      const Record& record = *holders.front().record;
      return std::pair(holders.size() >= QuorumOf(record, set_size), record.modified_unix_ns);
    };
    const Holders& best =
        *std::max_element(writes.begin(), writes.end(),
                          [&](const Holders& a, const Holders& b) { return rank(a) < rank(b); });
    const Record& record = *best.front().record;
    size_t holders = 0;
    for (const Holders& write : writes) holders += write.size();
    const size_t dissenters = readable - holders;
    if (dissenters + QuorumOf(record, set_size) > set_size && !rank(best).first) {
      result.stale_ids.push_back(record.id);
    } else if (Version version = VersionOf(best, set_size); !AwaitsPurge(version.record)) {
      version.is_dangling =
          !rank(best).first && absent + dissenters + QuorumOf(record, set_size) > set_size;
      is_reported |= absl::IsDataLoss(version.problem);
      result.versions.push_back(std::move(version));
    }
  }
  // With fewer readable copies than that, a version may be missing from all of them.
  if (!unreadable.ok() && 2 * readable < set_size && !is_reported) {
    result.versions.push_back({{}, {}, unreadable});
  }
  SortByTime(result.versions);
  return result;
}

void MergeVersions(Versions more, Versions& all) {
  all.stale_ids.insert(all.stale_ids.end(), more.stale_ids.begin(), more.stale_ids.end());
  if (all.versions.empty()) {
    all.versions = std::move(more.versions);
    return;
  }
  std::map<std::string, size_t> by_id;
  for (size_t i = 0; i < all.versions.size(); ++i) by_id[all.versions[i].record.id] = i;
  const auto rank = [](const Version& version) {
    return std::pair(version.record.modified_unix_ns, version.problem.ok());
  };
  for (Version& version : more.versions) {
    const auto found = by_id.find(version.record.id);
    if (found == by_id.end()) {
      all.versions.push_back(std::move(version));
    } else if (rank(version) > rank(all.versions[found->second])) {
      all.versions[found->second] = std::move(version);
    }
  }
  SortByTime(all.versions);
}

}  // namespace ballast::s3::importer::minio
