// SPDX-License-Identifier: Apache-2.0
#include "tools/import/restore/store_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/records/kinds.h"
#include "common/base/status_macros.h"
#include "common/types/unbucketed.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/replication_rules.h"

namespace ballast::recovery {
namespace {

bool MentionsObjectTags(const std::string& text) {
  return absl::StrContains(absl::AsciiStrToLower(text), "existingobjecttag");
}

void PlanBucket(const s3::Bucket& bucket, const s3::StoreRule& rule,
                const std::map<uint64_t, const BucketCopy*>& copies, StorePlan& plan,
                std::set<std::string>& other_copies, Tally& tally) {
  if (bucket.state == s3::Bucket::State::kDeleted) return;
  if (!bucket.view.empty() || !bucket.snapshots.empty())
    tally.notes.Add("snapshots and views are not restored", bucket.name);
  if (!bucket.view.empty()) return;
  BucketPlan one{.settings = bucket, .tags_decide_access = MentionsObjectTags(bucket.policy)};
  bool is_excluded = false;
  const s3::Replication replication =
      s3::ParseReplication(bucket.replication).value_or(s3::Replication());
  for (const s3::ReplicationTarget& target : replication.targets) {
    if (!target.from_all) {
      tally.notes.Add(absl::StrCat("add their replication to '", target.destination, "' again"),
                      bucket.name);
    } else if (target.destination != rule.destination) {
      other_copies.insert(target.destination);
    } else if (target.rules.empty()) {
      is_excluded = true;
    } else if (copies.contains(target.id)) {
      one.copy = copies.at(target.id);
      one.remote_bucket = target.remote_bucket;
    }
  }
  if (bucket.name == kUnbucketed && one.copy == nullptr) {
    one.remote_bucket = kUnbucketed;  // it has only deleted objects
  } else if (is_excluded) {
    tally.notes.Add("empty because they were excluded from replication", bucket.name);
  } else {
    const uint64_t complete = one.copy == nullptr ? 0 : one.copy->complete_unix_ms();
    if (complete == 0) tally.gaps.Add("the first copy had not finished", bucket.name);
    plan.complete_unix_ms = std::min(plan.complete_unix_ms, complete);
  }
  plan.buckets.push_back(std::move(one));
}

}  // namespace

absl::StatusOr<StorePlan> PlanStore(const Description& description, bool with_deleted,
                                    Tally& tally) {
  ASSIGN_OR_RETURN(const std::vector<s3::StoreRule> rules,
                   s3::ParseStoreRules(description.store_rules()));
  if (rules.size() != 1) return absl::DataLossError("the description has no rule");
  const s3::StoreRule& rule = rules.front();
  StorePlan plan;
  plan.complete_unix_ms = description.unix_ms();
  plan.resume_command =
      absl::StrCat("ballast replicate add --all ", rule.destination,
                   rule.remote_prefix.empty() ? "" : " --remote-prefix ", rule.remote_prefix,
                   rule.permanent_deletes ? " --permanent-deletes" : "");
  if (rule.only_new)
    tally.notes.Add("--only-new left out the objects from before the rule", rule.destination);
  std::map<uint64_t, const BucketCopy*> copies;
  for (const BucketCopy& copy : description.catalog().copies()) copies[copy.target()] = &copy;
  std::set<std::string> claimed;
  std::set<std::string> other_copies;  // destinations of all buckets
  bool identities_use_tags = false;
  for (const Description::Record& record : description.records()) {
    bool is_readable = !record.unreadable();
    absl::string_view name = record.key();
    if (absl::ConsumePrefix(&name, ".ballast/s3/buckets/")) {
      const absl::StatusOr<s3::Bucket> bucket = s3::DecodeBucket(std::string(name), record.text());
      is_readable = bucket.ok();
      if (is_readable) PlanBucket(*bucket, rule, copies, plan, other_copies, tally);
    } else if (absl::ConsumePrefix(&name, ".ballast/s3/kms_keys/")) {
      plan.kms_keys.emplace_back(name);
    } else {
      if (absl::ConsumePrefix(&name, absl::StrCat(".ballast/s3/claims/", rule.destination, "/")))
        claimed.emplace(name);
      identities_use_tags |= MentionsObjectTags(record.text());
      // Also an unreadable one: unlike an absent policy, it denies.
      plan.records.push_back(&record);
    }
    if (!is_readable)
      tally.gaps.Add("the source could not read", client::RecordSubject(record.key()));
  }
  for (const std::string& destination : other_copies) {
    tally.notes.Add("to continue the other copies, run this with their former flags",
                    "ballast replicate add --all " + destination);
  }
  for (const BucketPlan& bucket : plan.buckets) claimed.erase(bucket.settings.name);
  for (const std::string& name : claimed) {
    tally.notes.Add(with_deleted
                        ? "deleted buckets come back private, versioned and without settings"
                        : "deleted buckets are left out; see --with-deleted",
                    name);
    if (!with_deleted) continue;
    BucketPlan& bucket = plan.buckets.emplace_back();
    bucket.settings.name = name;
    bucket.settings.created_unix_ms = description.unix_ms();
    bucket.settings.versioning = s3::kVersioningEnabled;
    bucket.remote_bucket = rule.RemoteName(name);
  }
  for (BucketPlan& bucket : plan.buckets) bucket.tags_decide_access |= identities_use_tags;
  return plan;
}

}  // namespace ballast::recovery
