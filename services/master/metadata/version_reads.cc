// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/version_reads.h"

#include <string>
#include <vector>

#include "absl/strings/match.h"

namespace ballast::master {
namespace {

// Whether the key is listed by itself, not as part of a common prefix.
bool IsListed(absl::string_view key, const v1::ListVersionsRequest& request) {
  return absl::StartsWith(key, request.prefix()) &&
         (request.delimiter().empty() ||
          !absl::StrContains(key.substr(request.prefix().size()), request.delimiter()));
}

// The entries of start_after with a lower generation than this are still to be listed.
Generation ResumeBelow(const Shard* shard, const v1::ListVersionsRequest& request) {
  if (!request.has_after_version_id() || shard == nullptr) return Generation(0);
  if (request.after_version_id() != 0) return Generation(request.after_version_id());
  const ObjectRecord* const null_entry = shard->FindEntry(request.start_after(), 0);
  return null_entry != nullptr ? null_entry->generation() : Generation(UINT64_MAX);
}

}  // namespace

ListPage ListVersions(const MasterMachine& machine, const v1::ListVersionsRequest& request,
                      size_t limit) {
  std::vector<const ObjectTable*> tables;
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) return;
    tables.push_back(&shard.objects());
    if (shard.versions().records().size() > 0) tables.push_back(&shard.versions().records());
  });
  const std::string& key = request.start_after();
  const Shard* const shard = machine.Serving(machine.ShardOf(key)).value_or(nullptr);
  const Generation below = ResumeBelow(shard, request);
  const std::string position = key.empty() ? "" : VersionPosition(key, below);
  ListPage page =
      ListObjects(tables, {request.prefix(), key, request.delimiter(), limit, position});
  // An older version becomes the object when the newer ones are deleted between two pages.
  const ObjectRecord* const object = shard == nullptr ? nullptr : shard->objects().Find(key);
  if (object != nullptr && object->generation() < below && IsListed(key, request)) {
    page.entries.insert(page.entries.begin(), {object->position(), object});
    if (page.entries.size() > limit) {
      page.entries.pop_back();
      page.more = true;
    }
  }
  return page;
}

v1::BucketUsage UsageOf(const MasterMachine& machine, const std::string& bucket) {
  const std::string prefix = bucket + "/";
  v1::BucketUsage sum;
  machine.ForEachShard([&](const Shard& shard) {
    if (!shard.serving()) return;
    const TableUsage objects = shard.objects().UsageOf(bucket);
    const TableUsage versions = shard.versions().records().UsageOf(bucket);
    sum.set_objects(sum.objects() + objects.records);
    sum.set_object_bytes(sum.object_bytes() + objects.bytes);
    sum.set_noncurrent_versions(sum.noncurrent_versions() + versions.records - versions.markers);
    sum.set_noncurrent_bytes(sum.noncurrent_bytes() + versions.bytes);
    sum.set_delete_markers(sum.delete_markers() + versions.markers);
    shard.drafts().ForEachUpload(prefix, DraftId(), [&](const Draft& upload) {
      if (!absl::StartsWith(upload.key, prefix)) return false;
      sum.set_uploads(sum.uploads() + 1);
      sum.set_upload_bytes(sum.upload_bytes() + upload.part_bytes());
      return true;
    });
  });
  return sum;
}

}  // namespace ballast::master
