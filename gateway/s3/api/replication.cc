// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/replication.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "client/object/history.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/s3/model/replication_document.h"
#include "gateway/s3/model/replication_rules.h"
#include "gateway/s3/model/replication_store.h"

namespace ballast::s3 {
namespace {

// Clients add a rule by reading and storing the whole document, so the cached one will not do.
absl::StatusOr<Replication> CurrentReplication(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.SettleRules(call.bucket.name));
  return ParseReplication(bucket.replication);
}

absl::Status NoReplication() {
  return MakeError({"ReplicationConfigurationNotFoundError", 404},
                   "the bucket has no replication rules");
}

absl::Status StoreReplicationDocument(Call& call, pugi::xml_node root) {
  return ChangeReplication(call.buckets, call.name.bucket,
                           [root](const Bucket&, Replication& replication) {
                             return ApplyReplicationDocument(root, replication);
                           });
}

nlohmann::json MinioStatistics(uint64_t keys, uint64_t bytes, uint64_t failing_keys) {
  return {{"pendingReplicationCount", keys},
          {"pendingReplicationSize", bytes},
          {"failedReplicationCount", failing_keys},
          {"queued", {{"curr", {{"count", keys}, {"bytes", bytes}}}}},
          {"failed", {{"totals", {{"count", failing_keys}}}}}};
}

}  // namespace

absl::Status GetBucketReplication(Call& call) {
  ASSIGN_OR_RETURN(const Replication replication, CurrentReplication(call));
  const std::string document = ReplicationDocument(replication);
  return document.empty() ? NoReplication() : SendXml(call, document);
}

absl::Status PutBucketReplication(Call& call) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "ReplicationConfiguration").status());
  RETURN_IF_ERROR(StoreReplicationDocument(call, document.document_element()));
  return call.response.Send(200);
}

absl::Status DeleteBucketReplication(Call& call) {
  ASSIGN_OR_RETURN(const Replication replication, CurrentReplication(call));
  if (!ReplicationDocument(replication).empty()) {
    RETURN_IF_ERROR(StoreReplicationDocument(call, pugi::xml_node()));
  }
  // MinIO responds with 200, and its Go library takes Amazon's 204 for an error.
  return call.response.Send(absl::StrContains(call.received.Get("user-agent"), "minio-go/") ? 200
                                                                                            : 204);
}

absl::Status GetBucketReplicationMetrics(Call& call) {
  ASSIGN_OR_RETURN(Replication replication, CurrentReplication(call));
  std::erase_if(replication.targets,
                [](const auto& target) { return target.from_all || target.rules.empty(); });
  if (replication.targets.empty()) return NoReplication();
  ASSIGN_OR_RETURN(auto backlogs, client::History(call.client).Backlog(replication.Ids()));
  nlohmann::json by_arn;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t failing_keys = 0;
  for (const ReplicationTarget& target : replication.targets) {
    const auto& sum = backlogs[target.id].sum;
    by_arn[target.Arn()] = MinioStatistics(sum.keys(), sum.bytes(), sum.failing_keys());
    keys += sum.keys();
    bytes += sum.bytes();
    failing_keys += sum.failing_keys();
  }
  nlohmann::json metrics = MinioStatistics(keys, bytes, failing_keys);
  metrics["Stats"] = by_arn;
  if (call.arguments.Text(param::kReplicationMetrics) == "2") {
    metrics = {{"currStats", metrics}, {"queueStats", {{"nodes", nlohmann::json::array()}}}};
  }
  call.response.AddHeader("Content-Type", "application/json");
  return call.response.Send(200, metrics.dump());
}

void DescribeReplication(Call& call, const v1::ObjectInfo& object) {
  absl::string_view status;
  if (object.replication_state() == v1::REPLICATION_STATE_COMPLETED) status = "COMPLETED";
  if (object.replication_state() == v1::REPLICATION_STATE_PENDING) status = "PENDING";
  if (object.replication_state() == v1::REPLICATION_STATE_FAILED) status = "FAILED";
  if (ReplicaOriginOf(object).has_value()) status = "REPLICA";
  if (!status.empty()) call.response.AddHeader("x-amz-replication-status", status);
}

absl::Status CheckMaySuspendVersioning(const Bucket& bucket) {
  ASSIGN_OR_RETURN(const Replication replication, ParseReplication(bucket.replication));
  // With MinIO's HTTP status.
  return replication.HasRules()
             ? MakeError({kInvalidBucketState.name, 400},
                         "versioning cannot be suspended in a bucket that is replicated")
             : absl::OkStatus();
}

}  // namespace ballast::s3
