// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/replication_store.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/buckets/forks.h"
#include "catalog/documents/object_lock.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "catalog/records/write_fence.h"
#include "client/master/retry_loop.h"
#include "client/object/versions.h"
#include "common/base/rng.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

constexpr int kStoreRulesTriesMax = 100;
// Clients empty a bucket and delete it at once, so CheckDelivered waits while the backlog shrinks.
constexpr absl::Duration kDeliveryPoll = absl::Milliseconds(100);
constexpr absl::Duration kDeliveryStallMax = absl::Seconds(5);
constexpr absl::Duration kDeliveryWaitMax = absl::Seconds(45);

std::string StoreRulesKey() { return absl::StrCat(kReservedPrefix, "s3/replicate_all"); }

// `generation` is 0 if there is no record.
absl::StatusOr<std::vector<StoreRule>> ReadStoreRules(client::Client& client, uint64_t& generation,
                                                      client::Cancellation* cancel = nullptr) {
  const auto got = client::Records(client).Read(StoreRulesKey(), cancel);
  if (ReasonOf(got.status()) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(got.status());
  generation = got.ok() ? got->generation : 0;
  return ParseStoreRules(got.ok() ? got->text : "");
}

absl::Status SetReplication(Replication replication, Bucket& bucket) {
  Rng rng(MakeSeed());
  const uint64_t now_unix_ms = absl::ToUnixMillis(RealClock().WallNow());
  AssignTargetIds(rng, now_unix_ms, replication);
  MarkChangedFilters(ParseReplication(bucket.replication).value_or(Replication()), now_unix_ms,
                     replication);
  RETURN_IF_ERROR(ShardTargetsOf(replication).status());
  bucket.replication = EncodeReplication(replication);
  return absl::OkStatus();
}

// False for a bucket that is gone, and for causes that the status of replication names.
bool IsUnexplained(const absl::Status& status) {
  if (status.ok() || client::IsUnreadableRecord(status)) return false;
  const std::string code = ErrorOf(status).name;
  return code != kNoSuchBucket.name && code != kInvalidBucketState.name;
}

absl::Status ApplyRulesToBucket(client::Client& client, Buckets& buckets,
                                const std::vector<StoreRule>& rules, Bucket& bucket) {
  if (!bucket.view.empty() || !bucket.fork.empty() || bucket.state != Bucket::State::kOpen)
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const Replication stored, ParseReplication(bucket.replication));
  Replication wanted = stored;
  FollowStoreRules(rules, bucket.name, wanted);
  if (wanted.targets.size() > kReplicationTargetsMax)
    return absl::OkStatus();  // the status says so
  if (wanted != stored) {
    // The rules are read after the bucket, so that older ones cannot undo what newer ones have done.
    const auto follow = [&](const Bucket&, Replication& replication) -> absl::Status {
      ASSIGN_OR_RETURN(const std::vector<StoreRule> current, LoadStoreRules(client));
      FollowStoreRules(current, bucket.name, replication);
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(ChangeReplication(buckets, bucket.name, follow));
  } else if (!bucket.rules_pending || bucket.replication.empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(bucket, buckets.SettleRules(bucket.name));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<StoreRule>> LoadStoreRules(client::Client& client,
                                                      client::Cancellation* cancel) {
  uint64_t generation = 0;
  return ReadStoreRules(client, generation, cancel);
}

absl::Status ChangeStoreRules(client::Client& client,
                              const std::function<absl::Status(std::vector<StoreRule>&)>& change) {
  for (int i = 0; i < kStoreRulesTriesMax; ++i) {
    uint64_t generation = 0;
    ASSIGN_OR_RETURN(std::vector<StoreRule> rules, ReadStoreRules(client, generation));
    RETURN_IF_ERROR(change(rules));
    absl::Status status = client::Records(client)
                              .Store(StoreRulesKey(), EncodeStoreRules(rules), generation)
                              .status();
    if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) return status;
  }
  return absl::AbortedError("concurrent requests keep changing the rules; try again");
}

absl::StatusOr<Replication> PlanReplication(const Bucket& bucket, const ReplicationChange& change) {
  if (!bucket.view.empty()) {
    return MakeError(kInvalidBucketState, "a view cannot be replicated; replicate its bucket");
  }
  ASSIGN_OR_RETURN(Replication replication, ParseReplication(bucket.replication));
  RETURN_IF_ERROR(change(bucket, replication));
  if (replication.HasRules()) RETURN_IF_ERROR(CheckNoFork(bucket, "it cannot be replicated"));
  if (replication.HasRules() && bucket.versioning == kVersioningSuspended) {
    return MakeError(kInvalidBucketState,
                     "a bucket with suspended versioning cannot be replicated; " +
                         VersioningAdvice(bucket.name));
  }
  return replication;
}

absl::Status ChangeReplication(Buckets& buckets, const std::string& name,
                               const ReplicationChange& change) {
  return buckets.ChangeRules(name, [&](Bucket& bucket) -> absl::Status {
    ASSIGN_OR_RETURN(Replication replication, PlanReplication(bucket, change));
    return SetReplication(std::move(replication), bucket);
  });
}

absl::StatusOr<std::vector<Bucket>> ListReplicable(Buckets& buckets,
                                                   const std::vector<StoreRule>& rules) {
  if (!rules.empty()) return buckets.List();
  return buckets.SelectUnlessPlain(
      [](const Bucket& bucket) { return !bucket.replication.empty() || bucket.generation == 0; });
}

absl::Status EnforceStoreRules(client::Client& client, Buckets& buckets) {
  auto loaded = LoadStoreRules(client);
  if (client::IsUnreadableRecord(loaded.status())) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<StoreRule> rules, std::move(loaded));
  ASSIGN_OR_RETURN(std::vector<Bucket> all, ListReplicable(buckets, rules));
  // Last, because its targets take the keys of any bucket that has no rules yet.
  absl::StatusOr<Bucket> rest = buckets.FindCurrent(kUnbucketed);
  absl::Status first = IsUnexplained(rest.status()) ? rest.status() : absl::OkStatus();
  if (rest.ok()) all.push_back(*std::move(rest));
  for (Bucket& bucket : all) {
    const absl::Status status = ApplyRulesToBucket(client, buckets, rules, bucket);
    if (!IsUnexplained(status)) continue;
    first.Update(client::Annotate(
        status, absl::StrCat("bucket '", bucket.name,
                             "' does not follow the rules for all buckets yet: ")));
  }
  if (!first.ok() || absl::c_all_of(rules, [](const auto& rule) { return rule.excluded.empty(); }))
    return first;
  return ChangeStoreRules(client, [&](std::vector<StoreRule>& current) {
    for (StoreRule& rule : current) {
      if (absl::c_linear_search(rules, rule)) rule.excluded.clear();
    }
    return absl::OkStatus();
  });
}

absl::Status SetStoreRule(client::Client& client, Buckets& buckets, const StoreRule& added) {
  RETURN_IF_ERROR(ChangeStoreRules(client, [&](std::vector<StoreRule>& rules) {
    std::erase_if(rules, [&](const auto& rule) { return rule.destination == added.destination; });
    rules.push_back(added);
    if (rules.size() <= kReplicationTargetsMax) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("all buckets can be replicated to at most ",
                                                   kReplicationTargetsMax, " destinations"));
  }));
  return EnforceStoreRules(client, buckets);
}

absl::Status AddStoreTargets(client::Client& client, Bucket& fresh) {
  fresh.replication.clear();
  if (!fresh.view.empty() || !fresh.fork.empty()) return absl::OkStatus();
  auto loaded = LoadStoreRules(client);
  // EnforceStoreRules adds the targets once the rules can be read.
  if (client::IsUnreadableRecord(loaded.status())) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<StoreRule> rules, std::move(loaded));
  if (rules.empty()) {
    // A fence that is open for kUnbucketed covers only the buckets that have rules.
    const absl::StatusOr<v1::WriteFence> fence = client::ReadWriteFence(client);
    if (absl::IsDataLoss(fence.status()) || client::IsUnreadableRecord(fence.status()))
      return absl::OkStatus();
    if (!fence.ok() || !absl::c_linear_search(fence->open_buckets(), kUnbucketed))
      return fence.status();
  }
  Replication replication;
  FollowStoreRules(rules, fresh.name, replication);
  return SetReplication(std::move(replication), fresh);
}

absl::Status CheckDelivered(client::Client& client, const Bucket& bucket) {
  ASSIGN_OR_RETURN(const Replication replication, ParseReplication(bucket.replication));
  const std::vector<uint64_t> ids = replication.Ids();
  if (ids.empty()) return absl::OkStatus();
  const SteadyTime deadline = RealClock().SteadyNow() + kDeliveryWaitMax;
  SteadyTime stalled = deadline;
  uint64_t keys = UINT64_MAX;
  while (RealClock().SteadyNow() < std::min(deadline, stalled)) {
    ASSIGN_OR_RETURN(const auto backlogs, client::History(client).Backlog(ids));
    const uint64_t before = std::exchange(keys, 0);
    for (const auto& [id, backlog] : backlogs) keys += backlog.sum.keys();
    if (keys == 0) return absl::OkStatus();
    if (keys < before) stalled = RealClock().SteadyNow() + kDeliveryStallMax;
    client::Cancellation().WaitFor(kDeliveryPoll);
  }
  return MakeError(
      kInvalidBucketState,
      absl::StrCat("changes of ", keys,
                   " key(s) have yet to be replicated; wait for them, or remove the rule"));
}

absl::Status RecordBucketDeletion(client::Client& client, const std::string& destination,
                                  const Bucket& bucket) {
  const nlohmann::json record = {{"owner", bucket.owner},
                                 {"created_unix_ms", bucket.created_unix_ms},
                                 {"unix_ms", absl::ToUnixMillis(RealClock().WallNow())}};
  return client::Records(client, kBucketDeletionDirectory + destination)
      .Store(bucket.name, record.dump(), std::nullopt)
      .status();
}

absl::Status RecordBucketDeletions(client::Client& client, const Bucket& bucket) {
  ASSIGN_OR_RETURN(const Replication replication, ParseReplication(bucket.replication));
  for (const ReplicationTarget& target : replication.targets) {
    if (!target.from_all || target.rules.empty()) continue;
    const absl::Status status = RecordBucketDeletion(client, target.destination, bucket);
    const v1::Reason reason = ReasonOf(status);
    if (reason == v1::REASON_METADATA_FULL || reason == v1::REASON_NO_SPACE) break;
    RETURN_IF_ERROR(status);
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
