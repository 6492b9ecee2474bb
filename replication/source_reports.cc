// SPDX-License-Identifier: Apache-2.0
#include "replication/source_reports.h"

#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/config/destinations.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/objects/replicas.h"
#include "catalog/records/job_reports.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/objects/buckets.h"
#include "replication/remote_link.h"
#include "replication/transfer/bucket_settings.h"
#include "replication/transfer/remote_store.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kSourceReportInterval = absl::Seconds(10);
constexpr absl::Duration kSourceReportSilenceMax = absl::Seconds(3);
constexpr absl::Duration kUnsupportedPause = absl::Minutes(4);

bool SelectsEverything(const ReplicationRule& rule) {
  return rule.prefix.empty() && rule.tags.empty() && rule.existing_objects;
}

std::string ReportedHostName() {
  char host[64] = {};
  (void)gethostname(host, sizeof host - 1);
  return host[0] == 0 ? "unnamed" : PrintableText(host);
}

// One brief attempt. Returns false if the destination takes no reports.
absl::StatusOr<bool> SendSourceReports(client::Client& client, const std::string& destination,
                                       const std::vector<SourceReport>& reports,
                                       const client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const Destination opened, Destinations(client).Open(destination));
  importer::RemoteStore store(StoreOptionsOf(opened), /*retries=*/0, cancel);
  bool takes_reports = false;
  for (SourceReport report : reports) {
    report.replaces = opened.predecessors;
    importer::StoreRequest request{.bucket = report.bucket, .silence_max = kSourceReportSilenceMax};
    if (!takes_reports) {
      ASSIGN_OR_RETURN(const auto response, store.Send(request.With("GET", {{"versioning", ""}})));
      RETURN_IF_ERROR(importer::ReadWholeBody(*response).status());
      if (response->status() >= 500 && response->status() != 501)
        return absl::UnavailableError("the destination is failing");
      takes_reports = response->headers().contains(kRetainsHeader);
      // A Ballast may lack only this bucket.
      if (!takes_reports && importer::HeaderOf(response->headers(), "server") != "Ballast")
        return false;
      if (!takes_reports) continue;
    }
    request.key = kSourceSubresource;
    const absl::Status sent =
        store
            .Call(request.With("POST",
                               {{kSourceSubresource, ""}, {"report", EncodeSourceReport(report)}}))
            .status();
    if (absl::IsUnavailable(sent) || absl::IsCancelled(sent)) return sent;
  }
  return true;
}

constexpr absl::Duration kClaimSilenceMax = absl::Seconds(10);

nlohmann::json ClaimOf(const Bucket& bucket) {
  return {{"owner", bucket.owner}, {"created_unix_ms", bucket.created_unix_ms}};
}

std::string RemoteNameOf(const Bucket& bucket, const std::string& destination) {
  const Replication replication = ParseReplication(bucket.replication).value_or(Replication());
  for (const ReplicationTarget& target : replication.targets) {
    if (target.from_all && target.destination == destination) return target.remote_bucket;
  }
  return bucket.name;
}

struct StoredClaim {
  nlohmann::json fields;
  uint64_t generation = 0;  // 0: there is none

  bool Matches(const Bucket& bucket, const char* field) const {
    const nlohmann::json own = ClaimOf(bucket);
    return client::HasShapeOf(fields, own) && fields[field] == own[field];
  }
  bool Covers(const Bucket& bucket) const { return Matches(bucket, "created_unix_ms"); }
};

absl::StatusOr<StoredClaim> ReadClaim(const client::Records& records, const Bucket& bucket) {
  const absl::StatusOr<client::Records::Record> record = records.Read(bucket.name);
  if (absl::IsNotFound(record.status())) return StoredClaim();
  RETURN_IF_ERROR(record.status());
  return StoredClaim{nlohmann::json::parse(record->text, nullptr, false), record->generation};
}

absl::Status WriteClaim(const client::Records& records, const Bucket& bucket,
                        const StoredClaim& stored) {
  return stored.fields == ClaimOf(bucket)
             ? absl::OkStatus()
             : records.Write(bucket.name, ClaimOf(bucket), stored.generation);
}

}  // namespace

SourceReports PlanSourceReports(const BoundTargets& found,
                                const v1::admin::ReplicationStatus& status,
                                const SourceReport& common) {
  SourceReports reports;
  std::map<std::string, SourceReport> of_all;
  for (const StoreRule& rule : found.store_rules) {
    SourceReport& report = of_all[rule.destination] = common;
    report.bucket = report.source_bucket = kUnbucketed;
    report.complete_unix_ms = found.complete ? common.measured_unix_ms : 0;
  }
  int next = 0;
  for (const auto& [bucket, target] : found.targets) {
    const bool partial = absl::c_none_of(target.rules, SelectsEverything);
    uint64_t complete_unix_ms = common.measured_unix_ms;
    if (!target.rules.empty())
      complete_unix_ms = std::min(complete_unix_ms, status.targets(next++).complete_unix_ms());
    if (const auto all = of_all.find(target.destination); target.from_all && all != of_all.end()) {
      all->second.complete_unix_ms = std::min(all->second.complete_unix_ms, complete_unix_ms);
      all->second.partial |= partial;
    } else if (!target.from_all && !target.rules.empty()) {
      SourceReport& report = reports[target.destination].emplace_back(common);
      report.source_bucket = bucket.name;
      report.bucket = target.remote_bucket;
      report.complete_unix_ms = complete_unix_ms;
      report.partial = partial;
    }
  }
  for (const auto& [destination, report] : of_all) reports[destination].push_back(report);
  return reports;
}

absl::StatusOr<SourceReports> MeasureSourceReports(client::Client& client,
                                                   const TargetSelection& selection,
                                                   client::Cancellation& cancel) {
  const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  ASSIGN_OR_RETURN(BoundTargets found, FindTargets(client, selection, &cancel));
  std::erase_if(found.store_rules, [&](const StoreRule& rule) {
    return !selection.bucket.empty() || !selection.Selects({.destination = rule.destination});
  });
  ASSIGN_OR_RETURN(const v1::admin::ReplicationStatus status,
                   MeasureProgress(client, found, &cancel));
  return PlanSourceReports(found, status,
                           {.cluster_id = client.cluster().cluster_id(),
                            .name = ReportedHostName(),
                            .measured_unix_ms = now_unix_ms});
}

void OfferSourceReports(client::Client& client, const SourceReports& reports,
                        const client::Cancellation& cancel) {
  for (const auto& [destination, own] : reports)
    SendSourceReports(client, destination, own, cancel).IgnoreError();
}

SourceReporter::SourceReporter(client::Client& client) : client_(client) {
  job_.Start({.name = "replication_reports",
              .interval = kSourceReportInterval,
              .first_delay = kSourceReportInterval},
             [this] { return ResultOfRecordJob(Report()); });
}

SourceReporter::~SourceReporter() {
  stop_.Cancel();
  job_.Stop();
}

// An unreachable destination is no failure of the job: both stores have findings for that.
absl::Status SourceReporter::Report() {
  ASSIGN_OR_RETURN(const auto destinations,
                   client::Records(client_, "s3/destinations").List(&stop_));
  const SteadyTime now = RealClock().SteadyNow();
  std::erase_if(unsupported_, [now](const auto& one) { return one.second < now; });
  std::optional<SourceReports> reports;
  for (const auto& [name, record] : destinations) {
    if (unsupported_.contains({name, record.generation()})) continue;
    if (!reports.has_value()) {
      ASSIGN_OR_RETURN(reports, MeasureSourceReports(client_, {}, stop_));
    }
    if (!SendSourceReports(client_, name, (*reports)[name], stop_).value_or(true))
      unsupported_[{name, record.generation()}] = now + kUnsupportedPause;
    job_.NoteProgress();
  }
  return absl::OkStatus();
}

BucketClaims::BucketClaims(client::Client& client, const std::string& destination)
    : records_(client, absl::StrCat("s3/claims/", destination)), destination_(destination) {}

absl::Status BucketClaims::Decide(const Bucket& bucket, importer::Store& remote,
                                  bool records) const {
  return client::RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(StoredClaim stored, ReadClaim(records_, bucket));
    if (!stored.Covers(bucket)) {
      const importer::StoreRequest list{.bucket = RemoteNameOf(bucket, destination_),
                                        .query = {{"list-type", "2"}, {"max-keys", "1"}},
                                        .silence_max = kClaimSilenceMax};
      const absl::Status listed = remote.Call(list).status();
      if (!absl::IsNotFound(listed)) RETURN_IF_ERROR(listed);
      bool is_free = !listed.ok();
      if (!is_free && stored.Matches(bucket, "owner")) {
        ASSIGN_OR_RETURN(is_free, importer::IsBucketEmpty(remote, list));
      }
      // Another thread may have claimed and created it meanwhile.
      ASSIGN_OR_RETURN(stored, ReadClaim(records_, bucket));
      if (!is_free && !stored.Covers(bucket)) {
        return absl::FailedPreconditionError(absl::StrCat(
            "the destination already has a bucket '", list.bucket,
            stored.generation == 0 ? "', which replication did not create"
            : stored.Matches(bucket, "owner")
                ? "', with the objects of an earlier bucket of this name"
                : "', the copy of another owner's bucket",
            "; move its objects away and delete it there. If all readers of this bucket may read "
            "them after a promotion, run instead: ballast replicate add ",
            bucket.name, " ", destination_));
      }
    }
    return records ? WriteClaim(records_, bucket, stored) : absl::OkStatus();
  });
}

absl::StatusOr<bool> BucketClaims::IsHeldBy(const Bucket& bucket) const {
  ASSIGN_OR_RETURN(const StoredClaim stored, ReadClaim(records_, bucket));
  return stored.Covers(bucket);
}

absl::StatusOr<bool> BucketClaims::Grant(const Bucket& bucket, bool replaces) const {
  bool is_new = false;
  RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const StoredClaim stored, ReadClaim(records_, bucket));
    is_new = !stored.Covers(bucket) && (replaces || stored.generation == 0);
    return is_new ? WriteClaim(records_, bucket, stored) : absl::OkStatus();
  }));
  return is_new;
}

}  // namespace ballast::s3
