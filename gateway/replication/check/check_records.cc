// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/check/check_records.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/status_macros.h"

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

}  // namespace ballast::replication
