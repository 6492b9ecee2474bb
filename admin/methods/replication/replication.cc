// SPDX-License-Identifier: Apache-2.0
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "admin/methods/call.h"
#include "admin/methods/replication/destinations.h"
#include "admin/reports/replication_report.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/documents/replication_rules.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "protos/admin_replication.pb.h"
#include "replication/delivery/replicator.h"
#include "replication/limitations/records.h"
#include "replication/progress.h"
#include "replication/remote_link.h"
#include "replication/source_reports.h"
#include "replication/transfer/remote_store.h"

// The methods that add, remove and list the rules of replication.

namespace ballast::admin {
namespace {

using s3::ReplicationTarget;

constexpr size_t kRulePrefixBytesMax = 1024;
constexpr size_t kRemotePrefixBytesMax = 30;

api::ReplicationTarget TargetMessage(const std::string& bucket, const ReplicationTarget& target) {
  api::ReplicationTarget message;
  message.set_bucket(bucket);
  message.set_destination(target.destination);
  message.set_remote_bucket(target.remote_bucket);
  if (!target.from_all) message.set_arn(target.Arn());
  message.set_all(target.from_all);
  message.set_permanent_deletes(target.allows_permanent_deletes);
  for (const s3::ReplicationRule& rule : target.rules) {
    api::ReplicationTarget::Rule& out = *message.add_rules();
    out.set_id(rule.id);
    out.set_enabled(rule.enabled);
    out.set_priority(rule.priority);
    out.set_prefix(rule.prefix);
    for (const auto& [key, value] : rule.tags) out.add_tags(absl::StrCat(key, "=", value));
    out.set_delete_markers(rule.delete_markers);
    out.set_version_deletes(rule.version_deletes);
    out.set_existing_objects(rule.existing_objects);
  }
  return message;
}

absl::Status CheckBucketOrAll(const std::string& bucket, bool all) {
  return bucket.empty() == all ? absl::OkStatus()
                               : absl::InvalidArgumentError("give either a bucket or --all");
}

absl::Status CheckAddRequest(const api::AddReplicationRequest& request) {
  RETURN_IF_ERROR(CheckBucketOrAll(request.bucket(), request.all()));
  if (request.all() &&
      (!request.remote_bucket().empty() || !request.prefixes().empty() || request.bind_only())) {
    return absl::InvalidArgumentError("--all takes no remote bucket, --prefix or --bind-only");
  }
  if (!request.all() && !request.excluded().empty())
    return absl::InvalidArgumentError("--exclude needs --all");
  if (const std::string& prefix = request.remote_prefix();
      !prefix.empty() &&
      (!request.all() || prefix.size() > kRemotePrefixBytesMax || prefix.front() == '-' ||
       prefix.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != prefix.npos)) {
    return absl::InvalidArgumentError(
        "--remote-prefix needs --all, and has up to 30 lowercase letters, digits and hyphens, such "
        "as acme-");
  }
  if (request.bind_only() && (!request.prefixes().empty() || request.only_new())) {
    return absl::InvalidArgumentError(
        "--bind-only sets no rule, and so takes no --prefix or --only-new");
  }
  for (const std::string& prefix : request.prefixes()) {
    if (prefix.empty() || prefix.size() > kRulePrefixBytesMax || absl::StrContains(prefix, '\0')) {
      return absl::InvalidArgumentError("--prefix must have 1 to 1024 bytes");
    }
  }
  return request.remote_bucket().empty() ? absl::OkStatus()
                                         : s3::CheckBucketName(request.remote_bucket());
}

// Gives the rules ids and priorities that no other rule of the bucket has, as mc requires.
void SetRequestedRules(const api::AddReplicationRequest& request, s3::Replication& replication,
                       ReplicationTarget& target) {
  target.rules.clear();
  std::set<std::string> prefixes(request.prefixes().begin(), request.prefixes().end());
  if (prefixes.empty()) prefixes.insert("");
  uint32_t number = 0;
  const auto id = [&] { return absl::StrCat(target.destination, "-", number); };
  const auto is_taken = [&](const ReplicationTarget& other) {
    return absl::c_any_of(
        other.rules, [&](const auto& rule) { return rule.priority == number || rule.id == id(); });
  };
  for (const std::string& prefix : prefixes) {
    do {
      ++number;
    } while (absl::c_any_of(replication.targets, is_taken));
    target.rules.push_back({.id = id(),
                            .priority = number,
                            .prefix = prefix,
                            .version_deletes = request.permanent_deletes(),
                            .existing_objects = !request.only_new()});
  }
}

// `rules` are the store's. One of them that covers this remote bucket keeps it.
absl::Status BindTarget(const api::AddReplicationRequest& request,
                        const s3::TargetSelection& wanted, const std::vector<s3::StoreRule>& rules,
                        s3::Replication& replication) {
  s3::FollowStoreRules(rules, wanted.bucket, replication);
  std::vector<ReplicationTarget>& targets = replication.targets;
  auto target = absl::c_find_if(targets, [&](const auto& one) { return wanted.Selects(one); });
  if (target == targets.end()) {
    target = targets.insert(
        target, {.destination = wanted.destination, .remote_bucket = wanted.remote_bucket});
  }
  if (target->from_all) {
    if (!request.prefixes().empty() || request.only_new() || request.permanent_deletes() ||
        request.bind_only()) {
      return absl::FailedPreconditionError(
          "the rule for all buckets covers this remote bucket, and its options apply");
    }
    if (target->rules.empty()) targets.erase(target);
    s3::FollowStoreRules(rules, wanted.bucket, replication);
    return absl::OkStatus();
  }
  if (wanted.bucket == kUnbucketed) {
    return absl::InvalidArgumentError("objects without a bucket are replicated only by --all");
  }
  target->allows_permanent_deletes = request.permanent_deletes();
  if (!request.bind_only()) SetRequestedRules(request, replication, *target);
  return s3::ShardTargetsOf(replication).status();
}

// Two targets would send every version twice.
absl::Status CheckNotBoundTwice(Call& call, const s3::Bucket& bucket,
                                const s3::Destination& destination,
                                const std::string& remote_bucket) {
  ASSIGN_OR_RETURN(const s3::Replication replication, s3::ParseReplication(bucket.replication));
  for (const ReplicationTarget& target : replication.targets) {
    if (target.remote_bucket != remote_bucket || target.destination == destination.name) continue;
    const absl::StatusOr<s3::Destination> other =
        s3::Destinations(call.client).Describe(target.destination);
    if (other.ok() && other->url == destination.url) {
      return absl::FailedPreconditionError(
          absl::StrCat("bucket '", bucket.name,
                       "' is already bound to this remote bucket, through destination '",
                       target.destination, "'"));
    }
  }
  return absl::OkStatus();
}

// Returns whether the remote bucket is versioned.
absl::StatusOr<bool> PrepareTarget(Call& call, s3::importer::Store& remote,
                                   const s3::Destination& destination, const s3::Bucket& bucket,
                                   const std::string& remote_bucket,
                                   api::AddReplicationResponse& response) {
  RETURN_IF_ERROR(CheckNotBoundTwice(call, bucket, destination, remote_bucket));
  const absl::StatusOr<s3::RemoteBucket> prepared =
      s3::PrepareRemoteBucket(call.client, remote, bucket, remote_bucket, destination.region);
  RETURN_IF_ERROR(BlameDestination(prepared.status()));
  if (prepared->created) response.add_created_buckets(remote_bucket);
  for (const std::string& warning : prepared->warnings)
    response.add_warnings(PrintableText(warning));
  if (!bucket.encryption.empty() && !destination.allow_plaintext &&
      absl::StartsWith(destination.url, "http://")) {
    response.add_warnings(
        absl::StrCat("the encrypted objects of '", bucket.name,
                     "' are not sent over plain HTTP; use https, or run: ballast destination set ",
                     destination.name, " --allow-plaintext"));
  }
  return prepared->versioned;
}

// One without an id if the destination has none.
s3::StoreRule StoreRuleOf(const std::vector<s3::StoreRule>& rules, const std::string& destination) {
  const auto found =
      absl::c_find_if(rules, [&](const auto& rule) { return rule.destination == destination; });
  return found == rules.end() ? s3::StoreRule{destination} : *found;
}

absl::StatusOr<s3::StoreRule> PlanStoreRule(Call& call, const api::AddReplicationRequest& request,
                                            s3::importer::Store& remote) {
  const auto reply = remote.CallWithRetries({});
  RETURN_IF_ERROR(BlameDestination(reply.status()));
  ASSIGN_OR_RETURN(const std::vector<s3::StoreRule> rules, s3::LoadStoreRules(call.client));
  s3::StoreRule rule = StoreRuleOf(rules, request.destination());
  if (!request.remote_prefix().empty() && request.remote_prefix() != rule.remote_prefix) {
    if (rule.id != 0) {
      return absl::FailedPreconditionError(
          "another --remote-prefix begins a new copy; run 'ballast replicate remove --all' first");
    }
    if (s3::importer::HeaderOf(reply->headers, "server") == "Ballast") {
      return absl::InvalidArgumentError(
          "a Ballast takes no --remote-prefix: it needs the same names to take over");
    }
    rule.remote_prefix = request.remote_prefix();
  }
  rule.permanent_deletes = request.permanent_deletes();
  rule.only_new = request.only_new();
  rule.id = MakeSeed();
  for (const std::string& name : request.excluded()) {
    RETURN_IF_ERROR(s3::Buckets(call.client).FindCurrent(name).status());
    rule.excluded.insert(name);
  }
  return rule;
}

// These two return whether all remote buckets are versioned.
absl::StatusOr<bool> ReplicateOneBucket(Call& call, const api::AddReplicationRequest& request,
                                        const s3::TargetSelection& wanted,
                                        const s3::Destination& destination,
                                        api::AddReplicationResponse& response) {
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const std::vector<s3::StoreRule> rules, s3::LoadStoreRules(call.client));
  const auto bind = [&](const s3::Bucket&, s3::Replication& replication) {
    return BindTarget(request, wanted, rules, replication);
  };
  // What would be refused here must not create a bucket there.
  ASSIGN_OR_RETURN(const s3::Bucket bucket, buckets.FindCurrent(wanted.bucket));
  RETURN_IF_ERROR(s3::PlanReplication(bucket, bind).status());
  ASSIGN_OR_RETURN(const auto lost, FindLostCopies(call, destination, wanted.remote_bucket));
  RETURN_IF_ERROR(RestartCopies(call, lost, *response.mutable_warnings()));
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), kDestinationRetries,
                                   call.cancel);
  ASSIGN_OR_RETURN(const bool versioned, PrepareTarget(call, remote, destination, bucket,
                                                       wanted.remote_bucket, response));
  if (wanted.remote_bucket == StoreRuleOf(rules, destination.name).RemoteName(bucket.name)) {
    RETURN_IF_ERROR(
        s3::BucketClaims(call.client, destination.name).Grant(bucket, /*replaces=*/true).status());
  }
  RETURN_IF_ERROR(s3::ChangeReplication(buckets, wanted.bucket, bind));
  return versioned;
}

absl::StatusOr<bool> ReplicateAllBuckets(Call& call, const api::AddReplicationRequest& request,
                                         const s3::Destination& destination,
                                         api::AddReplicationResponse& response) {
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), kDestinationRetries,
                                   call.cancel);
  ASSIGN_OR_RETURN(const s3::StoreRule added, PlanStoreRule(call, request, remote));
  ASSIGN_OR_RETURN(const auto lost, FindLostCopies(call, destination));
  RETURN_IF_ERROR(RestartCopies(call, lost, *response.mutable_warnings()));
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> all, buckets.List());
  bool all_versioned = true;
  for (const s3::Bucket& bucket : all) {
    if (!bucket.view.empty() || !bucket.fork.empty() || added.excluded.contains(bucket.name))
      continue;
    const std::string name = added.RemoteName(bucket.name);
    ASSIGN_OR_RETURN(const bool versioned,
                     PrepareTarget(call, remote, destination, bucket, name, response));
    all_versioned = all_versioned && versioned;
    const bool created = absl::c_linear_search(response.created_buckets(), name);
    ASSIGN_OR_RETURN(
        const bool is_new,
        s3::BucketClaims(call.client, destination.name).Grant(bucket, /*replaces=*/created));
    if (is_new && !created) {
      response.add_warnings(
          absl::StrCat("the destination already has a bucket '", name,
                       "', which becomes the copy; to exclude it, run: ballast replicate remove ",
                       bucket.name, " ", destination.name));
    }
  }
  RETURN_IF_ERROR(s3::SetStoreRule(call.client, buckets, added));
  return all_versioned;
}

absl::StatusOr<api::AddReplicationResponse> AddReplication(
    Call& call, const api::AddReplicationRequest& request) {
  RETURN_IF_ERROR(CheckAddRequest(request));
  if (request.all()) RETURN_IF_ERROR(CheckMayReplicateAll(call));
  ASSIGN_OR_RETURN(const s3::Destination destination, OpenDestination(call, request.destination()));
  ASSIGN_OR_RETURN(const std::vector<s3::StoreRule> rules, s3::LoadStoreRules(call.client));
  const s3::TargetSelection wanted{
      request.bucket(), destination.name,
      request.remote_bucket().empty() && !request.all()
          ? StoreRuleOf(rules, destination.name).RemoteName(request.bucket())
          : request.remote_bucket()};
  api::AddReplicationResponse response;
  ASSIGN_OR_RETURN(const bool versioned,
                   request.all()
                       ? ReplicateAllBuckets(call, request, destination, response)
                       : ReplicateOneBucket(call, request, wanted, destination, response));
  replication::WakeReplicators();
  if (!versioned) {
    response.add_warnings(
        absl::StrCat("in a remote bucket without versioning, an overwrite replaces the copy",
                     request.permanent_deletes() ? " and a deletion removes it"
                                                 : " and only a Ballast learns of deletions",
                     "; enable versioning there to keep every state"));
  }
  ReportToCopies(call, wanted);
  ASSIGN_OR_RETURN(const s3::BoundTargets found, s3::FindTargets(call.client, wanted));
  for (const auto& [bucket, target] : found.targets) {
    if (target.from_all || !request.all())
      *response.add_targets() = TargetMessage(bucket.name, target);
  }
  response.mutable_warnings()->Add(found.warnings.begin(), found.warnings.end());
  const auto probed = absl::c_find_if(response.targets(), [&](const auto& target) {
    return target.bucket() != kUnbucketed &&
           !absl::c_linear_search(request.excluded(), target.bucket());
  });
  if (probed != response.targets().end())
    WarnOfLimitations(call, destination, probed->remote_bucket(), *response.mutable_warnings());
  return response;
}

// A bucket stays excluded from a rule for all buckets.
absl::Status UnbindTargets(const s3::TargetSelection& selection, bool only_unused,
                           s3::Replication& replication) {
  for (ReplicationTarget& target : replication.targets) {
    if (!selection.Selects(target)) continue;
    if (only_unused && !target.rules.empty())
      return absl::FailedPreconditionError("a replication rule still uses this target");
    target.rules.clear();
  }
  std::erase_if(replication.targets,
                [&](const auto& target) { return selection.Selects(target) && !target.from_all; });
  return absl::OkStatus();
}

absl::Status RemoveTemporaryDestinations(Call& call, const s3::BoundTargets& removed) {
  s3::Destinations destinations(call.client);
  for (const s3::BoundTarget& bound : removed.targets) {
    const absl::StatusOr<s3::Destination> destination =
        destinations.Describe(bound.target.destination);
    if (!destination.ok() || !destination->from_mc) continue;
    ASSIGN_OR_RETURN(const s3::BoundTargets left,
                     s3::FindTargets(call.client, {.destination = destination->name}));
    if (!left.targets.empty()) continue;
    RETURN_IF_ERROR(destinations.Remove(destination->name));
    replication::ForgetLimitations(call.client, destination->name).IgnoreError();
  }
  return absl::OkStatus();
}

absl::StatusOr<api::RemoveReplicationResponse> RemoveReplication(
    Call& call, const api::RemoveReplicationRequest& request) {
  RETURN_IF_ERROR(CheckBucketOrAll(request.bucket(), request.all()));
  if (request.all() && (!request.remote_bucket().empty() || request.only_unused())) {
    return absl::InvalidArgumentError("--all takes no remote bucket");
  }
  if (request.all()) RETURN_IF_ERROR(CheckMayReplicateAll(call));
  const s3::TargetSelection selection{request.bucket(), request.destination(),
                                      request.remote_bucket()};
  ASSIGN_OR_RETURN(s3::BoundTargets found, s3::FindTargets(call.client, selection));
  std::erase_if(found.targets, [&](const s3::BoundTarget& bound) {
    return bound.target.from_all ? bound.target.rules.empty() : request.all();
  });
  ASSIGN_OR_RETURN(const api::ReplicationStatus status,
                   s3::MeasureProgress(call.client, found, &call.cancel));
  ASSIGN_OR_RETURN(const s3::SourceReports last,
                   s3::MeasureSourceReports(call.client, selection, call.cancel));
  const absl::Status missing =
      absl::NotFoundError("there is no such rule; see 'ballast replicate list'");
  s3::Buckets buckets(call.client);
  if (request.all()) {
    RETURN_IF_ERROR(s3::ChangeStoreRules(call.client, [&](std::vector<s3::StoreRule>& rules) {
      const auto is_named = [&](const auto& rule) {
        return request.destination().empty() || rule.destination == request.destination();
      };
      return std::erase_if(rules, is_named) > 0 ? absl::OkStatus() : missing;
    }));
    RETURN_IF_ERROR(s3::EnforceStoreRules(call.client, buckets));
    ReportEnd(call, last, /*of_all=*/true);
  } else {
    if (found.targets.empty()) return missing;
    RETURN_IF_ERROR(s3::ChangeReplication(
        buckets, request.bucket(), [&](const s3::Bucket& bucket, s3::Replication& replication) {
          s3::FollowStoreRules(found.store_rules, bucket.name, replication);
          return UnbindTargets(selection, request.only_unused(), replication);
        }));
    ReportEnd(call, last, /*of_all=*/false);
    RETURN_IF_ERROR(RemoveTemporaryDestinations(call, found));
  }
  api::RemoveReplicationResponse response;
  for (const auto& [bucket, target] : found.targets)
    *response.add_removed() = TargetMessage(bucket.name, target);
  for (const api::ReplicationProgress& progress : status.targets()) {
    if (progress.pending_keys() == 0 && progress.has_complete_unix_ms()) continue;
    response.add_warnings(absl::StrCat(
        TargetName(progress), " lacks changes, which will not be sent: ", ProgressText(progress)));
  }
  return response;
}

absl::StatusOr<api::ListReplicationResponse> ListReplication(
    Call& call, const api::ListReplicationRequest& request) {
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   s3::FindTargets(call.client, {.bucket = request.bucket()}));
  api::ListReplicationResponse response;
  for (const auto& [bucket, target] : found.targets)
    *response.add_targets() = TargetMessage(bucket.name, target);
  for (const s3::StoreRule& rule : found.store_rules) {
    api::StoreReplicationRule& out = *response.add_store_rules();
    out.set_destination(rule.destination);
    out.set_permanent_deletes(rule.permanent_deletes);
    out.set_only_new(rule.only_new);
    out.set_remote_prefix(rule.remote_prefix);
  }
  response.mutable_warnings()->Add(found.warnings.begin(), found.warnings.end());
  return response;
}

}  // namespace

void AddReplicationMethods(Handlers& handlers) {
  handlers.Add(AddReplication, RemoveReplication, ListReplication);
}

}  // namespace ballast::admin
