// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "admin/minio/handlers.h"
#include "admin/minio/json_fields.h"
#include "admin/reports/replication_report.h"
#include "catalog/documents/replication_rules.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "protos/admin_replication.pb.h"

// A remote target of MinIO is a binding, with a destination of its own if it was created here.

namespace ballast::admin::minio {
namespace {

constexpr s3::ErrorCode kRemoteUnusable{"XMinioAdminReplicationRemoteConnectionError", 400};
constexpr s3::ErrorCode kRemoteInUse{"XMinioAdminRemoteRemoveDisallowed", 400};
constexpr s3::ErrorCode kRemoteExists{"XMinioAdminBucketRemoteAlreadyExists", 400};

struct RemoteTargets {
  api::ListReplicationResponse bindings;
  std::map<std::string, api::Destination> destinations;
};

absl::StatusOr<RemoteTargets> ReadRemoteTargets(const Exchange& exchange) {
  api::ListReplicationRequest request;
  request.set_bucket(exchange.Parameter("bucket"));
  RemoteTargets targets;
  ASSIGN_OR_RETURN(targets.bindings,
                   exchange.Call<api::ListReplicationResponse>(request, NoSuchBucket()));
  ASSIGN_OR_RETURN(const auto listed,
                   exchange.Call<api::ListDestinationsResponse>(api::ListDestinationsRequest()));
  for (const api::Destination& destination : listed.destinations())
    targets.destinations[destination.name()] = destination;
  return targets;
}

absl::StatusOr<api::ReplicationTarget> FindBinding(const RemoteTargets& targets,
                                                   const std::string& arn) {
  for (const api::ReplicationTarget& target : targets.bindings.targets()) {
    if (!arn.empty() && target.arn() == arn) return target;
  }
  return s3::MakeError(s3::kNoSuchTarget, "the remote target does not exist");
}

struct WantedTarget {
  std::string arn;
  std::string remote_bucket;
  api::DestinationSettings settings;
};

absl::StatusOr<WantedTarget> ParseRemoteTarget(const Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  WantedTarget wanted{fields.Text("arn"), fields.Text("targetbucket"), {}};
  const bool secure = fields.Flag("secure");
  wanted.settings.set_url(absl::StrCat(secure ? "https://" : "http://", fields.Text("endpoint")));
  if (const std::string region = fields.Text("region"); !region.empty())
    wanted.settings.set_region(region);
  wanted.settings.set_bandwidth_bytes_per_second(fields.Number("bandwidthlimit"));
  const bool synchronous = fields.Flag("replicationSync");
  const std::string type = fields.Text("type");
  const std::string path = fields.Text("path");
  RETURN_IF_ERROR(fields.status());
  const Value credentials = body.contains("credentials") && !body["credentials"].is_null()
                                ? body["credentials"]
                                : Value::object();
  Fields key(credentials);
  wanted.settings.set_access_key_id(key.Text("accessKey"));
  wanted.settings.set_secret_access_key(key.Text("secretKey"));
  const bool has_token = !key.Text("sessionToken").empty();
  RETURN_IF_ERROR(key.status());
  const char* const problem = synchronous ? "replication is always asynchronous; omit --sync"
                              : type != "replication" ? "'type' must be replication"
                              : path == "off" ? "a destination is always addressed in path style"
                              : has_token     ? "a destination needs a permanent access key"
                              : wanted.remote_bucket.empty()         ? "'targetbucket' is required"
                              : exchange.Parameter("bucket").empty() ? "'bucket' is required"
                                                                     : nullptr;
  if (problem != nullptr) return s3::MakeError(kInvalidParameter, problem);
  return wanted;
}

absl::Status ChangeDestination(const Exchange& exchange, const std::string& name,
                               const api::DestinationSettings& settings) {
  api::SetDestinationRequest request;
  request.set_name(name);
  *request.mutable_settings() = settings;
  return exchange.Do(request);
}

// The parameters say which fields have changed.
absl::StatusOr<std::string> UpdateRemoteTarget(const Exchange& exchange, RemoteTargets& targets,
                                               const WantedTarget& wanted) {
  ASSIGN_OR_RETURN(const api::ReplicationTarget binding, FindBinding(targets, wanted.arn));
  if (binding.remote_bucket() != wanted.remote_bucket) {
    return s3::MakeError(kInvalidParameter,
                         "the bucket of a remote target cannot be changed; add another target");
  }
  const api::Destination& destination = targets.destinations[binding.destination()];
  api::DestinationSettings settings;
  if (exchange.Parameter("creds") == "true") {
    settings.set_url(wanted.settings.url());
    settings.set_access_key_id(wanted.settings.access_key_id());
    settings.set_secret_access_key(wanted.settings.secret_access_key());
  }
  if (exchange.Parameter("bandwidth") == "true") {
    settings.set_bandwidth_bytes_per_second(wanted.settings.bandwidth_bytes_per_second());
  }
  if (settings.ByteSizeLong() == 0) return binding.arn();
  if (!destination.temporary()) {
    return s3::MakeError(kInvalidParameter,
                         absl::StrCat("other buckets may share this target's destination; change "
                                      "it with 'ballast destination set ",
                                      binding.destination(), "'"));
  }
  RETURN_IF_ERROR(ChangeDestination(exchange, binding.destination(), settings));
  return binding.arn();
}

absl::StatusOr<std::string> CreateRemoteTarget(const Exchange& exchange, RemoteTargets& targets,
                                               const WantedTarget& wanted) {
  // mc asks for the target again with each rule that it adds.
  for (const api::ReplicationTarget& binding : targets.bindings.targets()) {
    const api::Destination& destination = targets.destinations[binding.destination()];
    if (binding.remote_bucket() != wanted.remote_bucket ||
        destination.url() != wanted.settings.url())
      continue;
    if (!binding.all() && destination.access_key_id() == wanted.settings.access_key_id())
      return binding.arn();
    return s3::MakeError(
        kRemoteExists,
        absl::StrCat("the bucket is already bound to this remote bucket, through destination '",
                     destination.name(), "'"));
  }
  api::AddDestinationRequest define;
  define.set_name(
      absl::StrCat("mc-", absl::Hex(static_cast<uint32_t>(MakeSeed()), absl::kZeroPad8)));
  define.set_temporary(true);
  *define.mutable_settings() = wanted.settings;
  RETURN_IF_ERROR(exchange.Do(define));
  api::AddReplicationRequest bind;
  bind.set_bucket(exchange.Parameter("bucket"));
  bind.set_destination(define.name());
  bind.set_remote_bucket(wanted.remote_bucket);
  bind.set_bind_only(true);
  const auto bound = exchange.Call<api::AddReplicationResponse>(bind);
  if (bound.ok() && !bound->targets().empty()) return bound->targets(0).arn();
  api::RemoveDestinationRequest undo;
  undo.set_name(define.name());
  exchange.Do(undo).IgnoreError();
  return bound.ok() ? absl::AbortedError("the target was removed meanwhile") : bound.status();
}

}  // namespace

Body SetRemoteTarget(Exchange& exchange) {
  ASSIGN_OR_RETURN(const WantedTarget wanted, ParseRemoteTarget(exchange));
  ASSIGN_OR_RETURN(RemoteTargets targets, ReadRemoteTargets(exchange));
  const absl::StatusOr<std::string> arn = exchange.Parameter("update") == "true"
                                              ? UpdateRemoteTarget(exchange, targets, wanted)
                                              : CreateRemoteTarget(exchange, targets, wanted);
  RETURN_IF_ERROR(Recode(arn.status(), absl::StatusCode::kFailedPrecondition, kRemoteUnusable));
  return TextOf(Value(*arn));
}

Body ListRemoteTargets(Exchange& exchange) {
  ASSIGN_OR_RETURN(RemoteTargets targets, ReadRemoteTargets(exchange));
  Value list = Value::array();
  const std::string type = exchange.Parameter("type");
  if (!type.empty() && type != "replication") return TextOf(list);
  api::GetReplicationRequest request;
  request.set_bucket(exchange.Parameter("bucket"));
  request.set_with_errors(true);
  ASSIGN_OR_RETURN(const auto status,
                   exchange.Call<api::ReplicationStatus>(request, NoSuchBucket()));
  std::map<std::string, bool> offline;
  for (const api::ReplicationProgress& progress : status.targets()) {
    offline[TargetName(progress)] = !progress.destination_error().empty();
  }
  for (const api::ReplicationTarget& binding : targets.bindings.targets()) {
    if (binding.all()) continue;
    const api::Destination& destination = targets.destinations[binding.destination()];
    const std::string& url = destination.url();
    list.push_back({{"sourcebucket", binding.bucket()},
                    {"endpoint", url.substr(url.rfind('/') + 1)},
                    {"secure", absl::StartsWith(url, "https://")},
                    {"credentials", {{"accessKey", destination.access_key_id()}}},
                    {"targetbucket", binding.remote_bucket()},
                    {"region", destination.region()},
                    {"path", "on"},
                    {"api", "s3v4"},
                    {"type", "replication"},
                    {"arn", binding.arn()},
                    {"bandwidthlimit", destination.bandwidth_bytes_per_second()},
                    {"replicationSync", false},
                    {"disableProxy", true},
                    {"isOnline", !offline[TargetName(binding)]}});
  }
  return TextOf(list);
}

Body RemoveRemoteTarget(Exchange& exchange) {
  ASSIGN_OR_RETURN(const RemoteTargets targets, ReadRemoteTargets(exchange));
  ASSIGN_OR_RETURN(const api::ReplicationTarget binding,
                   FindBinding(targets, exchange.Parameter("arn")));
  api::RemoveReplicationRequest request;
  request.set_bucket(binding.bucket());
  request.set_destination(binding.destination());
  request.set_remote_bucket(binding.remote_bucket());
  request.set_only_unused(true);
  return NoBody(Recode(exchange.Do(request), absl::StatusCode::kFailedPrecondition, kRemoteInUse));
}

}  // namespace ballast::admin::minio
