// SPDX-License-Identifier: Apache-2.0
#include "replication/check/check_records.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/time/time.h"
#include "catalog/protocol/xml.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/replica_origin.h"
#include "replication/check/copy_comparison.h"
#include "replication/remote_link.h"

namespace ballast::replication {

// The names of the members are the stored format.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(DataRange, generation, offset, size)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PassCounts, keys, read_bytes, repaired_keys, expired_keys,
                                   unread_keys, unnamed_keys, lost_bucket)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(KnownDifference, detail, damage, repaired, pass)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(CheckState, target, pass, running, cursor,
                                                started_unix_ms, worked_unix_ms, finished_unix_ms,
                                                current, last, differences, remote_versioned,
                                                failures, error, bucket_created, suspected,
                                                unreachable)

CheckState DecodeCheckState(const std::string& text) {
  try {
    return nlohmann::json::parse(text).get<CheckState>();
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

std::string EncodeCheckState(const CheckState& state) {
  return nlohmann::json(state).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

CheckRecords::CheckRecords(client::Client& client, client::Cancellation* cancel)
    : records_(client, "s3/checks/targets"), cancel_(cancel) {}

absl::StatusOr<StoredCheck> CheckRecords::Read(const std::string& uuid) const {
  if (uuid.empty()) return StoredCheck();
  const absl::StatusOr<client::Records::Record> record = records_.Read(uuid, cancel_);
  if (absl::IsNotFound(record.status()) || client::IsUnreadableRecord(record.status())) {
    return StoredCheck();
  }
  RETURN_IF_ERROR(record.status());
  return StoredCheck{DecodeCheckState(record->text), record->generation};
}

absl::StatusOr<std::map<std::string, StoredCheck>> CheckRecords::ReadAll() const {
  std::map<std::string, StoredCheck> all;
  const auto add = [&all](const std::string& uuid, client::Records::Record&& record) {
    all[uuid] = {DecodeCheckState(record.text), record.generation};
  };
  RETURN_IF_ERROR(records_.ForEach([](const v1::ObjectInfo&) { return true; }, cancel_, add));
  return all;
}

absl::Status CheckRecords::Write(const std::string& uuid, const StoredCheck& check) const {
  return records_.Store(uuid, EncodeCheckState(check.state), check.generation, {}, cancel_)
      .status();
}

absl::Status CheckRecords::Remove(const std::string& uuid, const StoredCheck& check) const {
  return records_.RemoveIf(uuid, check.generation);
}

void AddCheck(const CheckState& state, uint64_t target, v1::admin::ReplicationProgress& progress) {
  constexpr int kReportedDifferencesMax = 10;
  progress.set_destination_error(state.unreachable);
  if (state.target == target && (state.suspected || state.DifferingKeys() > 0)) {
    progress.clear_complete_unix_ms();
    if (progress.state() != "paused" && progress.state() != "failing")
      progress.set_state("differs");
  }
  if (state.started_unix_ms == 0 && state.DifferingKeys() == 0) return;
  v1::admin::CopyCheck& check = *progress.mutable_check();
  check.set_finished_unix_ms(state.finished_unix_ms);
  check.set_keys(state.last.keys);
  check.set_read_bytes(state.last.read_bytes);
  check.set_unread_keys(state.last.unread_keys);
  if (state.running) check.set_running_keys(state.current.keys);
  check.set_repaired_keys(state.last.repaired_keys + state.current.repaired_keys);
  check.set_lost_bucket(state.last.lost_bucket);
  check.set_failures(state.failures);
  check.set_error(state.error);
  if (state.target != target) return;  // the copy has started again
  check.set_expired_keys(std::max(state.last.expired_keys, state.current.expired_keys));
  check.set_differing_keys(state.DifferingKeys());
  for (const auto& [key, known] : state.differences) {
    if (known.repaired || check.differences_size() == kReportedDifferencesMax) continue;
    v1::admin::CopyCheck::Difference& difference = *check.add_differences();
    difference.set_key(key);
    difference.set_detail(known.detail);
  }
}

namespace {

constexpr absl::Duration kWatchSilenceMax = absl::Seconds(5);

using CreationDates = std::map<std::string, std::string>;  // by bucket

// A key need not be allowed to list buckets, so only an outage is an error.
absl::StatusOr<CreationDates> ListCreationDates(const s3::Destination& destination,
                                                client::Cancellation& cancel) {
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), 0, cancel);
  const auto reply = remote.Call({.silence_max = kWatchSilenceMax});
  if (absl::IsUnavailable(reply.status())) return reply.status();
  CreationDates dates;
  if (!reply.ok()) return dates;
  pugi::xml_document document;
  const pugi::xml_node root =
      s3::ParseRoot(document, reply->body, "ListAllMyBucketsResult").value_or(pugi::xml_node());
  for (const pugi::xml_node bucket : root.child("Buckets").children("Bucket"))
    dates[bucket.child_value("Name")] = bucket.child_value("CreationDate");
  return dates;
}

// `created` is empty for a bucket that the listing lacks. Failure: the bucket cannot be asked.
absl::Status WatchRemoteBucket(client::Client& client, const s3::Destination& destination,
                               const s3::BoundTarget& bound, const std::string& created,
                               CheckState& state, client::Cancellation& cancel) {
  RemoteLink link(destination, bound.target.remote_bucket,
                  BucketIdOf(client.cluster().cluster_id(), bound.bucket.name), cancel);
  bool is_replaced = !state.bucket_created.empty() && created != state.bucket_created;
  if (created.empty()) {
    const absl::Status status = link.ReadTraits().status();
    const std::string code = s3::importer::ErrorCodeOf(status);
    if (code == "InvalidAccessKeyId") state.Suspect();  // an emptied store has lost the key too
    is_replaced = code == "NoSuchBucket";
    if (!is_replaced) return status;
  }
  if (is_replaced && !state.suspected) {
    ASSIGN_OR_RETURN(const bool lacks, IsCopyLost(client, bound.bucket.name, bound.target, link,
                                                  cancel, Lacks::kAny));
    if (lacks) state.Suspect();
  }
  if (!created.empty()) state.bucket_created = created;
  return absl::OkStatus();
}

}  // namespace

absl::Status WatchRemoteBuckets(client::Client& client, const s3::Destination& destination,
                                const std::vector<const s3::BoundTarget*>& targets,
                                client::Cancellation& cancel) {
  if (targets.empty()) return absl::OkStatus();
  const CheckRecords records(client, &cancel);
  const absl::StatusOr<CreationDates> dates = ListCreationDates(destination, cancel);
  absl::Status outage = dates.status();
  for (const s3::BoundTarget* bound : targets) {
    ASSIGN_OR_RETURN(StoredCheck check, records.Read(bound->target.uuid));
    CheckState& state = check.state;
    state.Bind(bound->target.id);
    const std::string before = EncodeCheckState(state);
    absl::Status status = outage;
    if (status.ok()) {
      const auto date = dates->find(bound->target.remote_bucket);
      status = WatchRemoteBucket(client, destination, *bound,
                                 date == dates->end() ? "" : date->second, state, cancel);
    }
    if (cancel.cancelled()) return absl::CancelledError("interrupted");
    // The text may differ each time, and is not worth a write.
    if (status.ok() || state.unreachable.empty())
      state.unreachable = PrintableText(status.message().substr(0, CheckState::kErrorBytesMax));
    if (EncodeCheckState(state) != before) {
      const absl::Status written = records.Write(bound->target.uuid, check);
      if (ReasonOf(written) != v1::REASON_GENERATION_MISMATCH) RETURN_IF_ERROR(written);
    }
    if (absl::IsUnavailable(status)) outage = std::move(status);
  }
  return absl::OkStatus();
}

}  // namespace ballast::replication
