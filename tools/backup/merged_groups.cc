// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/merged_groups.h"

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "common/base/status_macros.h"
#include "protos/master_log.pb.h"
#include "protos/shardctl_log.pb.h"
#include "services/master/metadata/group_image.h"
#include "services/master/metadata/image_records.h"
#include "services/master/metadata/shard.h"
#include "services/shardctl/core/group_layout.h"

namespace ballast::backup {

absl::StatusOr<std::string> GroupMerger::MergeController(absl::string_view image) {
  v1::shardctl_log::Image parsed;
  if (!parsed.ParseFromArray(image.data(), static_cast<int>(image.size())) ||
      parsed.configurations().empty()) {
    return absl::DataLossError("the controller's image is unreadable");
  }
  v1::shardctl_log::Configuration next = *parsed.configurations().rbegin();
  config_version_ = next.version() + 1;
  next.set_version(config_version_);
  absl::c_fill(*next.mutable_shard_owner(), 1U);
  next.mutable_groups()->DeleteSubrange(1, next.groups_size() - 1);
  next.clear_cancelled();
  *parsed.add_configurations() = next;
  parsed.clear_migrations();
  parsed.clear_leaving_groups();
  parsed.mutable_cluster()->mutable_layout()->clear_groups();
  parsed.mutable_cluster()->mutable_layout()->clear_seats_per_zone();
  return shardctl::WithSkippedGroupIds(parsed.SerializeAsString());
}

absl::StatusOr<std::string> GroupMerger::MergeGroup(absl::string_view image) {
  ASSIGN_OR_RETURN(master::GroupImage group, master::ReadGroupImage(image));
  v1::master_log::GroupHeader& header = group.header;
  applied_index_ = header.applied_index();
  group_time_ms_ = header.group_time_ms();
  header.set_config_version(config_version_);
  header.clear_shard_owner();
  header.mutable_shard_owner()->Resize(static_cast<int>(header.shard_count()), 1U);
  header.clear_accepted();
  v1::master_log::GroupHeader::Accepted& accepted = *header.add_accepted();
  accepted.set_version(config_version_);
  accepted.set_index(applied_index_);
  return master::WriteGroupImage(group)->Next(std::string::npos);
}

absl::StatusOr<std::string> GroupMerger::MergeShard(absl::string_view image) const {
  if (applied_index_ == 0) return absl::DataLossError("a shard precedes the image of group 1");
  master::ImageReader reader(image);
  v1::master_log::ImageRecord record;
  RETURN_IF_ERROR(reader.Next(record).status());
  v1::master_log::ShardHeader& header = *record.mutable_shard_header();
  const auto offset_ms = static_cast<int64_t>(group_time_ms_ - header.group_time_ms());
  header.set_applied_index(applied_index_);
  header.set_group_time_ms(group_time_ms_);
  header.set_lock_clock_offset_ms(header.lock_clock_offset_ms() - offset_ms);
  // What is left of a migration that the controller knows to be finished.
  header.clear_peer_group();
  header.clear_moving_version();
  header.clear_kept();
  master::ImageWriter writer;
  writer.Append(record);
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) return writer.Finish();
    master::Shard::ShiftTimes(record, offset_ms);
    writer.Append(record);
  }
}

}  // namespace ballast::backup
