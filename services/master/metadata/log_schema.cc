// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/log_schema.h"

#include "protos/master_log.pb.h"

namespace ballast::master {
namespace {

// One line for each command or field added after level 0, such as {"Command.new_command", 2}.
// See "Adding a command or field" in docs/internals/code_paths.md.
std::vector<GatedField> GatedFields() {
  // clang-format off
  return {
      {"AcknowledgeEvents.discard_all", 12},
      {"AcknowledgeEvents.error", 12},
      {"AcknowledgeEvents.failed", 12},
      {"AcknowledgePending.Key.counts_repair", 13},
      {"AcknowledgePending.Key.damaged", 13},
      {"BucketRules.compression", 13},
      {"BucketRules.encrypted", 14},
      {"BucketRules.fence", 13},
      {"BucketRules.notifications", 6},
      {"BucketRules.replication", 9},
      {"BucketRules.snapshots", 9},
      {"BucketRules.undo", 9},
      {"Command.AllocateChunks.fragment_count", 5},
      {"Command.BeginUpload.replica_source", 1},
      {"Command.BeginWrite.fragment_count", 5},
      {"Command.BeginWrite.replica_source", 1},
      {"Command.ConvertChunk.adopts", 8},
      {"Command.Delete.mark_missing", 3},
      {"Command.FollowDefaultReplicas.deleted", 9},
      {"Command.FollowDefaultReplicas.new_source", 5},
      {"Command.FollowDefaultReplicas.versions", 3},
      {"Command.SealChunks.binding", 13},
      {"Command.SetReplication.replica_source", 1},
      {"Command.ShortenGrace.due_until_ms", 9},
      {"Command.ShortenGrace.keeps_windows", 9},
      {"Command.acknowledge_events", 6},
      {"Command.acknowledge_pending", 9},
      {"Command.add_events", 13},
      {"Command.convert_chunk", 5},
      {"Command.dissolve_bundle", 13},
      {"Command.drain_bundle", 13},
      {"Command.event_origin", 6},
      {"Command.event_storage", 12},
      {"Command.expire_deleted", 9},
      {"Command.follow_default_replicas", 1},
      {"Command.form_bundle", 13},
      {"Command.if_modified_unix_ms", 1},
      {"Command.maintain_events", 12},
      {"Command.observe_clock", 13},
      {"Command.raise_write_epoch", 1},
      {"Command.release_handles", 5},
      {"Command.reserve_draft", 13},
      {"Command.reserve_handles", 5},
      {"Command.restore_deleted", 9},
      {"Command.scan_for_target", 9},
      {"Command.set_bucket_rules", 3},
      {"Command.set_group_rules", 13},
      {"Command.set_lost_servers", 1},
      {"Command.set_object_lock", 3},
      {"Command.undo", 9},
      {"Command.update_metadata", 1},
      {"Command.version", 3},
      {"Command.wall_unix_ms", 3},
      {"Command.write_epoch", 1},
      {"Request.writer", 13},
      {"ExpireDeleted.retained_age_ms", 13},
      {"ExpireDeleted.retained_bucket", 13},
      {"SealedChunk.content_bytes", 13},
      {"SealedChunk.content_crc32c", 13},
      {"SealedChunk.stripe", 5},
      {"Subscription.lossless", 13},
      {"UndoOptions.records_removals", 13},
      {"UndoOptions.retains", 13},
      {"VersionOptions.backdating", 7},
      {"VersionOptions.if_metadata_checksum", 12},
      {"VersionOptions.if_newest_id", 9},
      {"VersionOptions.if_no_entry", 9},
      {"VersionOptions.kept_marker_id", 13},
      {"VersionOptions.unique_id", 7},
  };
  // clang-format on
}

}  // namespace

const CommandSchema& LogSchema() {
  static const auto* const kSchema =
      new CommandSchema(*v1::master_log::Entry::descriptor(), GatedFields(),
                        {{"Command.ReplayCommands.Applied.command", "Command"}},
                        /*open_enums=*/{"QueuedEvent.type"});
  return *kSchema;
}

}  // namespace ballast::master
