// SPDX-License-Identifier: Apache-2.0
// The subcommand `space`.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_space.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

namespace ballast::client {
namespace {

constexpr size_t kLargestBucketsShown = 5;

std::string SpaceCount(uint64_t count, absl::string_view noun) {
  return absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

void AddDiskUseRows(const api::DiskUse& use, const v1::Capacity& capacity, Table& table) {
  table.Row({"being freed", FormatBytes(use.freeing_bytes())});
  table.Row({"redundancy", FormatBytes(use.redundancy_bytes())});
  table.Row({"metadata", FormatBytes(use.metadata_bytes())});
  if (use.quarantined_bytes() > 0) {
    table.Row({"quarantine", FormatBytes(use.quarantined_bytes()),
               "not in the restored metadata; see 'ballast status'"});
  }
  if (use.compression_saved_bytes() > 0) {
    table.Row({"saved by compression", "-" + FormatBytes(use.compression_saved_bytes())});
  }
  if (use.missing_bytes() > 0) {
    table.Row({"on missing disks", "-" + FormatBytes(use.missing_bytes())});
  }
  table.Row({""});
  table.Row({"used by Ballast", FormatBytes(use.store_bytes())});
  table.Row({"other files", FormatBytes(use.other_bytes()), "with what the file systems reserve"});
  std::vector<std::string> free = {"free", FormatBytes(use.free_bytes())};
  if (capacity.has_usable_bytes()) {
    free.push_back(FormatBytes(capacity.usable_bytes()) + " of new objects fit");
  }
  table.Row(free);
  std::vector<std::string> total = {"total", FormatBytes(use.total_bytes())};
  if (use.missing_disks() > 0) {
    total.push_back("without " + SpaceCount(use.missing_disks(), "missing disk"));
  }
  table.Row(total);
}

std::string SpaceTableText(const api::Space& space, const v1::Capacity& capacity) {
  std::string objects = SpaceCount(space.objects(), "object");
  if (space.has_buckets()) absl::StrAppend(&objects, ", ", SpaceCount(space.buckets(), "bucket"));
  Table table({Table::Align::kLeft, Table::Align::kRight, Table::Align::kLeft});
  table.Row({"current data",
             (space.unsized_objects() > 0 ? "at least " : "") + FormatBytes(space.object_bytes()),
             objects});
  table.Row({"old versions", FormatBytes(space.noncurrent_bytes()),
             SpaceCount(space.noncurrent_versions(), "version")});
  table.Row({"kept for undo", FormatBytes(space.undo_bytes()),
             SpaceCount(space.undo_objects(), "object")});
  table.Row(
      {"open uploads", FormatBytes(space.upload_bytes()), SpaceCount(space.uploads(), "upload")});
  if (!space.has_disks())
    return table.ToString() + "\nsome disks have not reported their use yet\n";
  AddDiskUseRows(space.disks(), capacity, table);
  return table.ToString();
}

std::string LargestBucketsText(const api::ListBucketsResponse& all) {
  const auto size_of = [](const api::Bucket* bucket) {
    return bucket->used_bytes() + bucket->undo().deleted_bytes();
  };
  std::vector<const api::Bucket*> largest;
  for (const api::Bucket& bucket : all.buckets()) {
    if (size_of(&bucket) > 0) largest.push_back(&bucket);
  }
  if (largest.empty()) return "";
  std::ranges::stable_sort(largest, std::ranges::greater(), size_of);
  largest.resize(std::min(largest.size(), kLargestBucketsShown));
  constexpr Table::Align kFigure = Table::Align::kRight;
  Table table({Table::Align::kLeft, kFigure, kFigure, kFigure, kFigure, kFigure});
  table.Row({"LARGEST BUCKETS", "OBJECTS", "CURRENT", "OLD VERSIONS", "UNDO", "UPLOADS"});
  for (const api::Bucket* const bucket : largest) {
    table.Row({bucket->name(), absl::StrCat(bucket->objects()), FormatBytes(bucket->object_bytes()),
               FormatBytes(bucket->noncurrent_bytes()), FormatBytes(bucket->undo().deleted_bytes()),
               FormatBytes(bucket->upload_bytes())});
  }
  return "\n" + table.ToString();
}

absl::Status RunSpace(Command& command) {
  ASSIGN_OR_RETURN(const auto status,
                   command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
  if (!status.has_space()) {
    if (status.has_outage()) return admin::FromError(status.outage());
    return absl::UnavailableError(
        "not every master has reported its totals; one may be busy or moving a shard");
  }
  RETURN_IF_ERROR(
      PrintEither(command, status.space(), SpaceTableText(status.space(), status.capacity())));
  if (command.options.json || status.has_outage()) return absl::OkStatus();
  const auto buckets = command.Call<api::ListBucketsResponse>(api::ListBucketsRequest());
  if (absl::IsPermissionDenied(buckets.status())) return absl::OkStatus();
  RETURN_IF_ERROR(buckets.status());
  return Print(LargestBucketsText(*buckets));
}

}  // namespace

void AddSpaceVerb(Verbs& verbs) {
  verbs.Add("space", "Show what is stored, and what takes the space of the disks", RunSpace)
      .Footer("For all buckets, see 'ballast bucket list'.\nExample: ballast space");
}

}  // namespace ballast::client
