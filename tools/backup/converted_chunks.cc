// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/converted_chunks.h"

#include <string>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/types/bundle.h"
#include "services/chunkserver/core/label_format.h"
#include "services/chunkserver/store/container_file.h"
#include "services/chunkserver/store/label_store.h"
#include "services/master/maintenance/stray_bundles.h"
#include "services/master/migrations/unlabelled_stripes.h"

namespace ballast::backup {
namespace {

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
