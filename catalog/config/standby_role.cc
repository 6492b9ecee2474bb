// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/standby_role.h"

#include <atomic>
#include <cstddef>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "catalog/records/write_fence.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/replica_origin.h"

namespace ballast::s3 {
namespace {

// By cluster id, because a process can serve several stores.
class ReplacedStores {
 public:
  void Set(client::Client& client, bool is_replaced) {
    const std::string id = client.cluster().cluster_id();
    const absl::MutexLock lock(&mu_);
    ids_.erase(id);
    if (is_replaced) ids_.insert(id);
    has_any_ = !ids_.empty();
  }
  bool Contains(client::Client& client) {
    if (!has_any_) return false;
    const std::string id = client.cluster().cluster_id();
    const absl::MutexLock lock(&mu_);
    return ids_.contains(id);
  }

 private:
  std::atomic<bool> has_any_ = false;
  absl::Mutex mu_;
  std::set<std::string> ids_ ABSL_GUARDED_BY(mu_);
};

ReplacedStores& KnownReplacedStores() {
  static auto& stores = *new ReplacedStores();
  return stores;
}

constexpr char kCopySourceDirectory[] = "s3/copy_sources";
constexpr size_t kSourcesOfBucketMax = 256;
constexpr size_t kReportedNameBytesMax = 255;
// After this, any report counts as newer, because the source's clock may have been set back.
constexpr uint64_t kReportOrderMs = 60'000;

nlohmann::json FieldsOfReport(const SourceReport& report) {
  return {{"cluster_id", report.cluster_id},
          {"name", report.name},
          {"source_bucket", report.source_bucket},
          {"bucket", report.bucket},
          {"complete_unix_ms", report.complete_unix_ms},
          {"measured_unix_ms", report.measured_unix_ms},
          {"reported_unix_ms", report.reported_unix_ms},
          {"partial", report.partial},
          {"ended", report.ended}};
}

client::Records ReportsOfBucket(client::Client& client, const std::string& bucket) {
  return {client, absl::StrCat(kCopySourceDirectory, "/", bucket)};
}

}  // namespace

absl::Status RefreshReplaced(client::Client& client, client::Cancellation* cancel) {
  const auto record = client::Records(client, kStandbyDirectory).Read(kRoleRecord, cancel);
  if (!absl::IsNotFound(record.status())) RETURN_IF_ERROR(record.status());
  nlohmann::json role = nlohmann::json::parse(record.ok() ? record->text : "", nullptr, false);
  KnownReplacedStores().Set(client, role.is_object() && role["phase"] == "PHASE_REPLACED");
  return absl::OkStatus();
}

absl::Status CheckNotReplaced(client::Client& client, absl::string_view bucket) {
  if (!KnownReplacedStores().Contains(client)) return absl::OkStatus();
  RETURN_IF_ERROR(RefreshReplaced(client, nullptr));
  if (!KnownReplacedStores().Contains(client)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::WriteFence fence, client::ReadWriteFence(client));
  if (absl::c_linear_search(fence.open_buckets(), bucket)) return absl::OkStatus();
  return ballast::MakeError(
      v1::REASON_STORE_MOVED,
      absl::StrCat("the copy of this store has taken over; use ",
                   fence.other_store().empty() ? "that" : fence.other_store()));
}

std::string EncodeSourceReport(const SourceReport& report) {
  nlohmann::json fields = FieldsOfReport(report);
  if (!report.replaces.empty()) fields["replaces"] = report.replaces;
  return fields.dump();
}

absl::StatusOr<SourceReport> DecodeSourceReport(absl::string_view text) {
  const nlohmann::json json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!client::HasShapeOf(json, FieldsOfReport({})))
    return absl::InvalidArgumentError("the report of the source is malformed");
  SourceReport report{.cluster_id = json["cluster_id"],
                      .name = json["name"],
                      .source_bucket = json["source_bucket"],
                      .bucket = json["bucket"],
                      .complete_unix_ms = json["complete_unix_ms"],
                      .measured_unix_ms = json["measured_unix_ms"],
                      .reported_unix_ms = json["reported_unix_ms"],
                      .partial = json["partial"],
                      .ended = json["ended"]};
  if (client::HasShapeOf(json, {{"replaces", nlohmann::json::array()}}))
    json["replaces"].get_to(report.replaces);
  for (const std::string* const name : {&report.cluster_id, &report.name, &report.source_bucket}) {
    if (name->empty() || !client::IsOneLine(*name, kReportedNameBytesMax))
      return absl::InvalidArgumentError("the report of the source has an invalid name");
  }
  // It appears in a command that the administrator may paste.
  if (!absl::c_all_of(report.cluster_id, [](char c) { return absl::ascii_isalnum(c) || c == '-'; }))
    return absl::InvalidArgumentError("the report of the source has an invalid cluster id");
  if (report.complete_unix_ms > report.measured_unix_ms || report.measured_unix_ms >= kUnixMsEnd)
    return absl::InvalidArgumentError("the report of the source has an invalid time");
  return report;
}

absl::Status StoreSourceReport(client::Client& client, SourceReport report) {
  const client::Records records = ReportsOfBucket(client, report.bucket);
  const std::string id = BucketIdOf(report.cluster_id, report.source_bucket);
  for (const std::string& former : std::exchange(report.replaces, {})) {
    RETURN_IF_ERROR(
        client::IgnoreNotFound(records.Remove(BucketIdOf(former, report.source_bucket))));
  }
  return client::RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<client::Records::Record> stored = records.Read(id);
    if (absl::IsNotFound(stored.status())) {
      ASSIGN_OR_RETURN(const auto others, records.List());
      if (others.size() < kSourcesOfBucketMax) return records.Write(id, FieldsOfReport(report), 0);
      return absl::InvalidArgumentError("too many sources; see 'ballast replicate forget'");
    }
    if (absl::IsDataLoss(stored.status()))
      return records.Store(id, EncodeSourceReport(report), std::nullopt).status();
    RETURN_IF_ERROR(stored.status());
    const absl::StatusOr<SourceReport> last = DecodeSourceReport(stored->text);
    if (last.ok() && report.reported_unix_ms < last->reported_unix_ms + kReportOrderMs) {
      if (report.measured_unix_ms < last->measured_unix_ms) return absl::OkStatus();
      report.name = last->name;  // each machine of the source reports its own
    }
    return records.Write(id, FieldsOfReport(report), stored->generation);
  });
}

absl::StatusOr<std::vector<SourceReport>> ReadSourceReports(client::Client& client,
                                                            client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto records,
                   client::Records(client, kCopySourceDirectory).ReadAll(cancel));
  std::vector<SourceReport> reports;
  for (const auto& [name, record] : records) {
    absl::StatusOr<SourceReport> report = DecodeSourceReport(record.text);
    if (report.ok()) reports.push_back(*std::move(report));
  }
  return reports;
}

absl::StatusOr<uint32_t> RemoveSourceReports(client::Client& client,
                                             absl::FunctionRef<bool(const SourceReport&)> selects) {
  ASSIGN_OR_RETURN(const std::vector<SourceReport> reports, ReadSourceReports(client, nullptr));
  uint32_t count = 0;
  for (const SourceReport& report : reports) {
    if (!selects(report)) continue;
    RETURN_IF_ERROR(
        client::IgnoreNotFound(ReportsOfBucket(client, report.bucket)
                                   .Remove(BucketIdOf(report.cluster_id, report.source_bucket))));
    ++count;
  }
  return count;
}

absl::StatusOr<bool> IsPromotedCopy(client::Client& client, client::Cancellation* cancel) {
  const auto record = client::Records(client, "s3/standby").Read("state", cancel);
  if (absl::IsNotFound(record.status())) return false;
  RETURN_IF_ERROR(record.status());
  const nlohmann::json state =
      nlohmann::json::parse(record->text, nullptr, /*allow_exceptions=*/false);
  return state.contains("promoted") && state["promoted"] == true;
}

}  // namespace ballast::s3
