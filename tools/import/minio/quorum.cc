// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/quorum.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3::importer::minio {
namespace {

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

}  // namespace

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

void DropDangling(Versions& found) {
  for (const Version& version : found.versions) {
    if (version.is_dangling) found.stale_ids.push_back(version.record.id);
  }
  std::erase_if(found.versions, [](const Version& version) { return version.is_dangling; });
}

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
