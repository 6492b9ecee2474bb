// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/converted_chunks.h"

#include <string>

#include "common/base/status_macros.h"
#include "services/chunkserver/core/label_format.h"
#include "services/chunkserver/store/label_store.h"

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

std::set<uint64_t> FindConvertedChunks(FileSystem& fs, const DiskSurvey& survey,
                                       const master::Shard& shard,
                                       const std::map<uint64_t, master::LostChunk>& lost) {
  if (lost.empty()) return {};
  std::map<uint64_t, master::Stray> strays;
  const std::vector<ChunkHandle> handles = survey.chunks.OfShard(shard.id());
  for (const Disk& disk : survey.disks) {
    const std::string directory = JoinPath(disk.path, "chunkserver");
    for (const ChunkHandle handle : handles) {
      const uint64_t sequence = handle.sequence();
      if (shard.chunks().GetChunk(sequence).has_value()) continue;
      const auto header =
          ReadChunkHeader(fs, chunkserver::StoreLayout(directory).ChunkFile(handle));
      if (!header.ok()) continue;
      strays.try_emplace(
          sequence, master::Stray{header->length_bytes, header->crc32c.value, {ServerIndex(1)}});
    }
    AddLabels(ReadFile(fs, chunkserver::LabelFile(directory, shard.id())).value_or(""), strays);
  }
  std::set<uint64_t> converted;
  for (const auto& command : master::PlanAdoptions(shard.id(), lost, strays)) {
    converted.insert(ChunkHandle(command.convert_chunk().handle()).sequence());
  }
  return converted;
}

}  // namespace ballast::backup
