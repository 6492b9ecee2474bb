// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/disk_survey.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/raft/storage/member_folder.h"
#include "common/types/chunks/stripe.h"
#include "services/chunkserver/core/fence_table.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_file.h"
#include "services/chunkserver/store/label_store.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/master/migrations/unlabelled_stripes.h"

namespace ballast::backup {
namespace {

constexpr uint64_t kSmallFileBytesMax = MiB(2);

bool IsGroupDirectory(const std::string& name) {
  uint32_t group = 0;
  return name == GroupDirectoryName(0) || name == GroupDirectoryName(1) ||
         (absl::SimpleAtoi(absl::StripPrefix(name, "master-"), &group) &&
          name == GroupDirectoryName(group));
}

// Empty if it is lost: a restore has to expect that of any file.
absl::StatusOr<std::string> ReadIfPresent(FileSystem& fs, const std::string& path) {
  absl::StatusOr<std::string> content = ReadFile(fs, path, kSmallFileBytesMax);
  if (absl::IsNotFound(content.status()) || absl::IsDataLoss(content.status())) return "";
  return content;
}

absl::Status CheckStore(const std::string& directory, absl::string_view cluster_id,
                        const format::Header& backup) {
  if (cluster_id == backup.cluster_id()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(directory, " belongs to another store (",
                                                    cluster_id, "); the backup is of ",
                                                    backup.cluster_id()));
}

absl::Status CheckMember(FileSystem& fs, const std::string& directory,
                         const format::Header& backup) {
  const std::string path = JoinPath(directory, "identity");
  ASSIGN_OR_RETURN(const std::string text, ReadIfPresent(fs, path));
  const absl::StatusOr<MemberIdentity> identity = DecodeMemberIdentity(path, text);
  return identity.ok() ? CheckStore(directory, identity->cluster_id, backup) : absl::OkStatus();
}

absl::StatusOr<std::string> ReadServerId(FileSystem& fs, const std::string& directory,
                                         const format::Header& backup) {
  const std::string path = JoinPath(directory, "identity");
  ASSIGN_OR_RETURN(const std::string text, ReadIfPresent(fs, path));
  const std::string title = text.substr(0, text.find('\n') + 1);
  const auto lines = chunkserver::UnsealText(path, title, text);
  std::string server_id;
  if (!lines.ok()) return server_id;
  for (absl::string_view line : *lines) {
    if (absl::ConsumePrefix(&line, "server_id ")) {
      server_id = std::string(line);
    } else if (absl::ConsumePrefix(&line, "cluster_id ")) {
      RETURN_IF_ERROR(CheckStore(directory, line, backup));
    }
  }
  return server_id;
}

// A chunk that was being moved is listed twice.
absl::StatusOr<std::vector<ChunkHandle>> ListChunks(FileSystem& fs, const std::string& directory,
                                                    absl::string_view cluster_id) {
  const chunkserver::StoreLayout layout(directory);
  ASSIGN_OR_RETURN(std::vector<ChunkHandle> handles,
                   chunkserver::ListPackedChunks(fs, directory, cluster_id));
  for (uint64_t last_byte = 0; last_byte <= 0xff; ++last_byte) {
    const auto names = fs.List(layout.ChunkFolder(ChunkHandle(last_byte)));
    if (absl::IsNotFound(names.status())) continue;
    RETURN_IF_ERROR(names.status());
    for (const std::string& name : *names) {
      if (const auto handle = chunkserver::StoreLayout::HandleOfName(name))
        handles.push_back(*handle);
    }
  }
  return handles;
}

absl::Status SurveyChunks(FileSystem& fs, const std::string& directory,
                          const format::Header& backup, DiskSurvey& survey) {
  ASSIGN_OR_RETURN(const std::vector<ChunkHandle> handles,
                   ListChunks(fs, directory, backup.cluster_id()));
  survey.chunks.Add(handles);
  ASSIGN_OR_RETURN(const std::string bytes, ReadIfPresent(fs, JoinPath(directory, "fences")));
  const auto fences = chunkserver::FenceTable::Decode(bytes);
  for (uint32_t shard = 0; fences.ok() && shard < backup.shard_count(); ++shard) {
    survey.highest_fence =
        std::max(survey.highest_fence, fences->Highest(ShardId(shard)).config_version.value());
  }
  return absl::OkStatus();
}

absl::Status LockDirectory(FileSystem& fs, const std::string& directory, DiskSurvey& survey) {
  auto lock = fs.Lock(JoinPath(directory, "lock"));
  if (absl::IsFailedPrecondition(lock.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " is in use; stop the store first"));
  }
  RETURN_IF_ERROR(lock.status());
  survey.locks.push_back(*std::move(lock));
  return absl::OkStatus();
}

absl::StatusOr<chunkserver::ChunkHeader> ReadChunkHeader(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string prefix(chunkserver::kChunkPrefixBytes, '\0');
  RETURN_IF_ERROR(file->ReadAt(0, prefix.size(), prefix.data()).status());
  return chunkserver::DecodeChunkPrefix(prefix, size);
}

void AddLabels(absl::string_view records, std::map<uint64_t, master::Stray>& strays) {
  using chunkserver::kLabelRecordBytes;
  for (; records.size() >= kLabelRecordBytes; records.remove_prefix(kLabelRecordBytes)) {
    const absl::string_view record = records.substr(0, kLabelRecordBytes);
    const auto stray = strays.find(chunkserver::FragmentOfLabelRecord(record).sequence());
    if (stray != strays.end() && !stray->second.label.has_value()) {
      stray->second.label = chunkserver::DecodeLabel(record);
    }
  }
}

}  // namespace

std::string GroupDirectoryName(uint32_t group) {
  if (group == 0) return "shardctl";
  return group == 1 ? "master" : absl::StrCat("master-", group);
}

absl::StatusOr<DiskSurvey> SurveyDisks(FileSystem& fs, const std::vector<std::string>& paths,
                                       const format::Header& backup, bool lock) {
  DiskSurvey survey;
  survey.cluster_id = backup.cluster_id();
  for (const std::string& path : paths) {
    Disk& disk = survey.disks.emplace_back();
    disk.path = path;
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
    for (const std::string& name : names) {
      const std::string entry = JoinPath(path, name);
      if (name == "chunkserver") {
        ASSIGN_OR_RETURN(disk.server_id, ReadServerId(fs, entry, backup));
        if (lock) RETURN_IF_ERROR(LockDirectory(fs, entry, survey));
        RETURN_IF_ERROR(SurveyChunks(fs, entry, backup, survey));
      } else if (IsGroupDirectory(name)) {
        RETURN_IF_ERROR(CheckMember(fs, entry, backup));
        if (lock) RETURN_IF_ERROR(LockDirectory(fs, entry, survey));
        disk.replaced.push_back(name);
        disk.has_metadata = true;
      } else if (name == "mirror") {
        disk.replaced.push_back(name);
      } else if (name == kRestoreMarker) {
        disk.interrupted = true;
      }
    }
  }
  return survey;
}

struct ConvertedChunks::Unknown {
  // The chunk's bytes begin at `offset` of the file.
  void Add(FileSystem& fs, ChunkHandle handle, uint32_t length, Crc32c crc32c,
           const std::string& path, uint64_t offset) {
    if (strays.contains(handle.sequence())) return;
    if (with_trailers && length <= kBundlePieceBytesMax) {
      const auto bytes = chunkserver::ReadFromDevice(fs, path, offset, length);
      if (!bytes.ok() || ComputeCrc32c(*bytes) != crc32c) return;
      if (const auto trailer = ParseBundleTrailer(handle, *bytes))
        trailers[handle.sequence()] = *trailer;
    }
    strays[handle.sequence()] = {length, crc32c.value, {ServerIndex(1)}};
  }

  bool with_trailers = false;
  std::map<uint64_t, master::Stray> strays;
  std::map<uint64_t, v1::Bundle> trailers;
};

void ConvertedChunks::IndexContainers() {
  packed_.emplace();
  for (const Disk& disk : survey_.disks) {
    const std::string directory = JoinPath(disk.path, "chunkserver");
    for (const uint64_t id :
         chunkserver::ListContainers(fs_, directory).value_or(std::vector<uint64_t>())) {
      const auto contents = chunkserver::ReadContainer(fs_, directory, {survey_.cluster_id, id},
                                                       chunkserver::SyncFirst::kNo);
      if (!contents.ok()) continue;
      for (const chunkserver::ScannedRecord& found : contents->records) {
        if (!found.damaged)
          (*packed_)[found.record.handle.shard()].push_back({found.record, containers_.size()});
      }
      containers_.push_back(chunkserver::ContainerPath(directory, id));
    }
  }
}

void ConvertedChunks::ReadUnknown(const master::Shard& shard, Unknown& unknown) {
  if (!packed_.has_value()) IndexContainers();
  for (const auto& [record, container] : (*packed_)[shard.id()]) {
    if (shard.chunks().GetChunk(record.handle.sequence()).has_value()) continue;
    unknown.Add(fs_, record.handle, record.length_bytes, record.crc32c, containers_[container],
                record.offset_bytes + chunkserver::RecordDataOffset(record.length_bytes));
  }
  const std::vector<ChunkHandle> handles = survey_.chunks.OfShard(shard.id());
  for (const Disk& disk : survey_.disks) {
    const std::string directory = JoinPath(disk.path, "chunkserver");
    for (const ChunkHandle handle : handles) {
      const uint64_t sequence = handle.sequence();
      if (shard.chunks().GetChunk(sequence).has_value() || unknown.strays.contains(sequence))
        continue;
      const std::string path = chunkserver::StoreLayout(directory).ChunkFile(handle);
      if (const auto header = ReadChunkHeader(fs_, path); header.ok()) {
        unknown.Add(fs_, handle, header->length_bytes, header->crc32c, path,
                    chunkserver::kChunkPrefixBytes);
      }
    }
    AddLabels(ReadFile(fs_, chunkserver::LabelFile(directory, shard.id())).value_or(""),
              unknown.strays);
  }
}

std::set<uint64_t> ConvertedChunks::Find(const master::Shard& shard,
                                         const std::map<uint64_t, master::LostChunk>& lost) {
  if (lost.empty()) return {};
  Unknown unknown;
  unknown.with_trailers = absl::c_any_of(lost, [](const auto& chunk) {
    return chunk.second.facts.length_bytes < kCodedChunkBytesMin;
  });
  ReadUnknown(shard, unknown);
  std::set<uint64_t> converted;
  auto adoptions = master::PlanAdoptions(shard.id(), lost, unknown.strays);
  master::AddUnlabelledAdoptions(shard.id(), lost, unknown.strays, adoptions);
  for (const auto& command : adoptions) {
    converted.insert(ChunkHandle(command.convert_chunk().handle()).sequence());
  }
  const auto is_absent = [&](uint64_t sequence) {
    return survey_.chunks.Count(shard.id(), sequence - 1, sequence) == 0;
  };
  const auto holder = [&](uint64_t sequence) { return ServerIndex(is_absent(sequence) ? 0 : 1); };
  const master::BundleEvidence evidence{shard.chunks(), unknown.strays, unknown.trailers, holder,
                                        is_absent};
  for (const master::StrayBundle& found : master::FindStrayBundles(shard.id(), evidence)) {
    for (const uint32_t index : found.lost) {
      converted.insert(
          ChunkHandle(found.bundle.pieces(static_cast<int>(index)).handle()).sequence());
    }
  }
  return converted;
}

}  // namespace ballast::backup
