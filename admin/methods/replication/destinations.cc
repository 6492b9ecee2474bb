// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/replication/destinations.h"

#include <cstddef>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "admin/methods/edited.h"
#include "admin/request_checks.h"
#include "catalog/records/records.h"
#include "client/client.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/replica_origin.h"
#include "replication/check/copy_comparison.h"
#include "replication/limitations/records.h"
#include "replication/remote_link.h"
#include "replication/transfer/remote_store.h"

namespace ballast::admin {
namespace {

constexpr size_t kDestinationFieldBytesMax = 1024;
constexpr absl::Duration kBucketListSilenceMax = absl::Seconds(5);

// With its reason, the error would be printed as that of a missing object.
absl::Status WithoutObjectReason(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::NotFoundError(status.message()) : status;
}

api::Destination DestinationMessage(const s3::Destination& destination) {
  api::Destination message;
  message.set_name(destination.name);
  message.set_url(destination.url);
  message.set_region(destination.region);
  message.set_access_key_id(destination.key_id);
  message.set_bandwidth_bytes_per_second(destination.bandwidth_bytes_per_second);
  message.set_allow_plaintext(destination.allow_plaintext);
  message.set_has_authorities(!destination.certificates.empty());
  message.set_proxy(destination.proxy);
  message.set_check_interval_ms(destination.check.interval_ms);
  message.set_check_requests(destination.check.requests);
  message.set_check_bytes(destination.check.bytes);
  message.set_temporary(destination.from_mc);
  return message;
}

bool IsFieldOf(absl::string_view text, bool (*allowed)(unsigned char)) {
  return !text.empty() && text.size() <= kDestinationFieldBytesMax && absl::c_all_of(text, allowed);
}

absl::Status ApplyProxySettings(const api::DestinationSettings& settings,
                                s3::Destination& destination) {
  if (const absl::string_view proxy = absl::StripSuffix(settings.proxy(), "/");
      settings.has_proxy() && proxy != destination.proxy) {
    if (!proxy.empty()) {
      RETURN_IF_ERROR(s3::importer::CheckStoreUrl(
          "--proxy", proxy.size() > kDestinationFieldBytesMax ? "" : proxy));
    }
    destination.proxy = std::string(proxy);
    destination.proxy_credentials.clear();
  }
  if (!settings.has_proxy_credentials()) return absl::OkStatus();
  const std::string& credentials = destination.proxy_credentials = settings.proxy_credentials();
  if (credentials.empty()) return absl::OkStatus();
  if (destination.proxy.empty())
    return absl::InvalidArgumentError("--proxy-credentials-file needs --proxy");
  return IsFieldOf(credentials, absl::ascii_isprint) && absl::StrContains(credentials, ':')
             ? absl::OkStatus()
             : absl::InvalidArgumentError(
                   "--proxy-credentials-file must hold USER:PASSWORD, in at most 1024 printable "
                   "ASCII characters");
}

absl::Status ApplyCheckSettings(const api::DestinationSettings& settings, s3::CheckBudget& check) {
  constexpr uint64_t kYearMs = uint64_t{365} * 86'400'000;
  if (settings.has_check_interval_ms()) check.interval_ms = settings.check_interval_ms();
  if (settings.has_check_requests()) check.requests = settings.check_requests();
  if (settings.has_check_bytes()) check.bytes = settings.check_bytes();
  if (check.interval_ms != 0 && (check.interval_ms < 1000 || check.interval_ms > kYearMs)) {
    return absl::InvalidArgumentError(
        "--check-interval must be from 1s to 365d, or 0s for no check");
  }
  return check.requests < 10 ? absl::InvalidArgumentError("--check-requests must be at least 10")
                             : absl::OkStatus();
}

absl::Status ApplyDestinationSettings(const api::DestinationSettings& settings,
                                      s3::Destination& destination) {
  if (settings.has_url()) destination.url = std::string(absl::StripSuffix(settings.url(), "/"));
  if (settings.has_access_key_id()) destination.key_id = settings.access_key_id();
  if (settings.has_secret_access_key()) destination.secret = settings.secret_access_key();
  if (settings.has_region()) destination.region = settings.region();
  if (settings.has_authorities()) destination.certificates = settings.authorities();
  if (settings.has_bandwidth_bytes_per_second()) {
    destination.bandwidth_bytes_per_second = settings.bandwidth_bytes_per_second();
  }
  if (settings.has_allow_plaintext()) destination.allow_plaintext = settings.allow_plaintext();
  RETURN_IF_ERROR(ApplyCheckSettings(settings, destination.check));
  RETURN_IF_ERROR(ApplyProxySettings(settings, destination));

  RETURN_IF_ERROR(s3::importer::CheckStoreUrl(
      "the URL", destination.url.size() > kDestinationFieldBytesMax ? "" : destination.url));
  if (!IsFieldOf(destination.key_id, absl::ascii_isgraph)) {
    return absl::InvalidArgumentError(
        "--key must be 1 to 1024 printable ASCII characters without spaces");
  }
  if (!IsFieldOf(destination.secret, absl::ascii_isprint)) {
    return absl::InvalidArgumentError(
        "--secret-file must hold one line of 1 to 1024 printable ASCII characters");
  }
  if (!IsFieldOf(destination.region,
                 [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; })) {
    return absl::InvalidArgumentError(
        "--region must consist of letters, digits, hyphens and underscores");
  }
  return destination.certificates.empty() ? absl::OkStatus()
                                          : CheckAuthorities(destination.certificates);
}

bool HasStoreRule(const s3::BoundTargets& found, const std::string& name) {
  return absl::c_any_of(found.store_rules,
                        [&](const auto& rule) { return rule.destination == name; });
}

std::set<std::string> BucketsOfDestination(const s3::BoundTargets& found, const std::string& name) {
  std::set<std::string> buckets;
  for (const auto& [bucket, target] : found.targets) {
    if (target.destination == name && !(target.from_all && target.rules.empty()))
      buckets.insert(bucket.name);
  }
  return buckets;
}

// Returns whether it can list buckets.
bool WarnUnlessKeyWorks(Call& call, const s3::Destination& destination,
                        api::DestinationResponse& response) {
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), 0, call.cancel);
  const absl::Status status = remote.Call({.silence_max = kBucketListSilenceMax}).status();
  if (status.ok()) return true;
  response.add_warnings(PrintableText(
      absl::StrCat(s3::importer::ErrorCodeOf(status) == "AccessDenied"
                       ? "the key is wrong or may not list buckets, which only --all needs: "
                       : "the settings were stored, but do not work now: ",
                   status.message())));
  return false;
}

constexpr size_t kProbedBucketsMax = 3;  // the key need not have access to each

// Probes in one of `buckets`, or else in one that the destination lists, and stores the result. With
// `resets`, what only deliveries can show is forgotten. Without any bucket it does nothing.
// After a failure, the record is unchanged.
absl::Status ProbeDestination(Call& call, const s3::Destination& destination,
                              std::vector<std::string> buckets, bool resets,
                              google::protobuf::RepeatedPtrField<std::string>& warnings) {
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), kDestinationRetries,
                                   call.cancel);
  if (buckets.empty()) {
    ASSIGN_OR_RETURN(const auto reply, remote.Call({.silence_max = kBucketListSilenceMax}));
    if (s3::importer::HeaderOf(reply.headers, "server") == "Ballast")
      return replication::StoreProbe(call.client, destination, {});
    buckets = replication::BucketNamesIn(reply.body);
  }
  absl::Status status;
  for (size_t i = 0; i < buckets.size() && i < kProbedBucketsMax && !absl::IsUnavailable(status);
       ++i) {
    auto found = replication::ProbeFeatures(remote, buckets[i]);
    status = found.status();
    if (!found.ok()) continue;
    for (const std::string& warning : found->warnings) warnings.Add(PrintableText(warning));
    if (resets) {
      found->has.insert(replication::Limitation::kConditions);
      found->has.insert(replication::Limitation::kUnequalParts);
    }
    return replication::StoreProbe(call.client, destination, *found);
  }
  return status;
}

// A failure is a warning, unless the probe was asked for.
absl::Status ProbeBoundBuckets(Call& call, const s3::Destination& destination,
                               const s3::BoundTargets& found, bool is_requested,
                               api::DestinationResponse& response) {
  std::vector<std::string> buckets;
  for (const auto& [bucket, target] : found.targets) {
    if (bucket.name != kUnbucketed && !(target.from_all && target.rules.empty()))
      buckets.push_back(target.remote_bucket);
  }
  absl::Status status = BlameDestination(
      ProbeDestination(call, destination, buckets, is_requested, *response.mutable_warnings()));
  if (status.ok() || is_requested) return status;
  response.add_warnings(absl::StrCat("cannot probe it yet: ", status.message()));
  return absl::OkStatus();
}

absl::StatusOr<api::DestinationResponse> AddDestination(Call& call,
                                                        const api::AddDestinationRequest& request) {
  s3::Destination destination{.name = request.name(), .from_mc = request.temporary()};
  RETURN_IF_ERROR(ApplyDestinationSettings(request.settings(), destination));
  RETURN_IF_ERROR(s3::Destinations(call.client).Store(destination));
  api::DestinationResponse response;
  // A temporary one is tested by its binding.
  if (!request.temporary() && WarnUnlessKeyWorks(call, destination, response))
    RETURN_IF_ERROR(ProbeBoundBuckets(call, destination, {}, /*is_requested=*/false, response));
  *response.mutable_destination() = DestinationMessage(destination);
  AddLimitations(call, *response.mutable_destination());
  return response;
}

// A new address must work, and not be this store's. Returns the copies that it lacks.
absl::StatusOr<std::vector<s3::BoundTarget>> PrepareAddress(Call& call,
                                                            const s3::Destination& destination,
                                                            const s3::BoundTargets& found) {
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), kDestinationRetries,
                                   call.cancel);
  for (const auto& [bucket, target] : found.targets) {
    if (target.from_all && target.rules.empty()) continue;
    RETURN_IF_ERROR(
        BlameDestination(s3::PrepareRemoteBucket(call.client, remote, bucket, target.remote_bucket,
                                                 destination.region)
                             .status()));
  }
  return FindLostCopies(call, destination);
}

absl::StatusOr<api::DestinationResponse> SetDestination(Call& call,
                                                        const api::SetDestinationRequest& request) {
  s3::Destinations destinations(call.client);
  const api::DestinationSettings& settings = request.settings();
  absl::StatusOr<s3::Destination> before = destinations.Unseal(request.name());
  // A secret that is replaced need not be readable.
  if (absl::IsDataLoss(before.status()) && settings.has_secret_access_key())
    before = destinations.Describe(request.name());
  RETURN_IF_ERROR(WithoutObjectReason(before.status()));
  RETURN_IF_ERROR(CheckEdited(request, DestinationMessage(*before),
                              {"url", "region", "access_key_id", "bandwidth_bytes_per_second",
                               "allow_plaintext", "has_authorities", "proxy"},
                              "the destination"));
  s3::Destination destination = *before;
  RETURN_IF_ERROR(ApplyDestinationSettings(settings, destination));
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   s3::FindTargets(call.client, {.destination = request.name()}));
  if (HasStoreRule(found, request.name())) RETURN_IF_ERROR(CheckMayReplicateAll(call));
  api::DestinationResponse response;
  const bool moved = destination.url != before->url;
  std::vector<s3::BoundTarget> lost;
  if (moved) {
    ASSIGN_OR_RETURN(lost, PrepareAddress(call, destination, found));
  }
  if (request.probe() || (moved && !found.targets.empty()))
    RETURN_IF_ERROR(ProbeBoundBuckets(call, destination, found, request.probe(), response));
  RETURN_IF_ERROR(destinations.Store(destination));
  // Only now, or the old address would get the new copy.
  RETURN_IF_ERROR(RestartCopies(call, lost, *response.mutable_warnings()));
  if (moved && !found.targets.empty()) {
    response.add_warnings(
        "if this is another store that already had a part of the copy, run 'ballast replicate "
        "verify --repair'");
  } else if (moved || settings.has_access_key_id() || settings.has_secret_access_key() ||
             settings.has_region() || settings.has_authorities() || settings.has_proxy() ||
             settings.has_proxy_credentials()) {
    WarnUnlessKeyWorks(call, destination, response);
  }
  *response.mutable_destination() = DestinationMessage(destination);
  AddLimitations(call, *response.mutable_destination());
  return response;
}

absl::StatusOr<api::ListDestinationsResponse> ListDestinations(
    Call& call, const api::ListDestinationsRequest&) {
  s3::Destinations destinations(call.client);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, destinations.Names());
  api::ListDestinationsResponse response;
  if (names.empty()) return response;
  ASSIGN_OR_RETURN(const s3::BoundTargets found, s3::FindTargets(call.client, {}));
  for (const std::string& name : names) {
    const absl::StatusOr<s3::Destination> read = destinations.Describe(name);
    if (absl::IsNotFound(read.status())) continue;
    if (!read.ok()) {
      response.add_warnings(PrintableText(read.status().message()));
      continue;
    }
    api::Destination& message = *response.add_destinations() = DestinationMessage(*read);
    for (const std::string& bucket : BucketsOfDestination(found, name)) message.add_buckets(bucket);
    AddLimitations(call, message);
    message.set_all_buckets(HasStoreRule(found, name));
    if (read->proxy.empty()) continue;
    const absl::StatusOr<s3::Destination> opened = destinations.Unseal(name);
    message.set_has_proxy_credentials(!opened.ok() || !opened->proxy_credentials.empty());
  }
  return response;
}

absl::StatusOr<api::RemoveDestinationResponse> RemoveDestination(
    Call& call, const api::RemoveDestinationRequest& request) {
  const std::string& name = request.name();
  ASSIGN_OR_RETURN(const s3::BoundTargets found, s3::FindTargets(call.client, {}));
  const std::set<std::string> buckets = BucketsOfDestination(found, name);
  if (HasStoreRule(found, name) || !buckets.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("destination '", name, "' is used by ",
                     HasStoreRule(found, name) ? "all buckets" : absl::StrJoin(buckets, ", "),
                     "; run 'ballast replicate remove' first"));
  }
  RETURN_IF_ERROR(WithoutObjectReason(s3::Destinations(call.client).Remove(name)));
  replication::ForgetLimitations(call.client, name).IgnoreError();
  api::RemoveDestinationResponse response;
  response.set_removed(name);
  return response;
}

void DescribeLimitations(const replication::Limitations& lacks,
                         const replication::Limitations& omitted,
                         google::protobuf::RepeatedPtrField<api::CopyLimitation>& messages) {
  for (const replication::LimitationRow& row : replication::LimitationRows()) {
    if (!lacks.contains(row.limitation) && !omitted.contains(row.limitation)) continue;
    api::CopyLimitation& message = *messages.Add();
    message.set_name(row.name);
    message.set_feature(row.noun);
    message.set_consequence(row.consequence);
    message.set_affects_objects(omitted.contains(row.limitation));
  }
}

}  // namespace

absl::StatusOr<s3::Destination> OpenDestination(Call& call, const std::string& name) {
  absl::StatusOr<s3::Destination> destination = s3::Destinations(call.client).Open(name);
  RETURN_IF_ERROR(WithoutObjectReason(destination.status()));
  return destination;
}

absl::Status BlameDestination(const absl::Status& status) {
  return status.ok() || absl::IsCancelled(status)
             ? status
             : absl::FailedPreconditionError(PrintableText(status.message()));
}

absl::StatusOr<std::vector<s3::BoundTarget>> FindLostCopies(Call& call,
                                                            const s3::Destination& destination,
                                                            const std::string& remote_bucket) {
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   s3::FindTargets(call.client, {.destination = destination.name,
                                                 .remote_bucket = remote_bucket}));
  std::vector<s3::BoundTarget> lost;
  for (const s3::BoundTarget& bound : found.targets) {
    const std::string& bucket = bound.bucket.name;
    replication::RemoteLink link(destination, bound.target.remote_bucket,
                                 BucketIdOf(call.client.cluster().cluster_id(), bucket),
                                 call.cancel);
    const absl::StatusOr<bool> is_lost =
        replication::IsCopyLost(call.client, bucket, bound.target, link, call.cancel);
    RETURN_IF_ERROR(BlameDestination(is_lost.status()));
    if (*is_lost) lost.push_back(bound);
  }
  return lost;
}

absl::Status RestartCopies(Call& call, const std::vector<s3::BoundTarget>& lost,
                           google::protobuf::RepeatedPtrField<std::string>& warnings) {
  for (const s3::BoundTarget& bound : lost) {
    RETURN_IF_ERROR(replication::ForgetOmissions(call.client, bound.target.destination,
                                                 bound.target.remote_bucket));
    RETURN_IF_ERROR(
        replication::RestartCopy(call.client, bound.bucket.name, bound.target, call.cancel));
    warnings.Add(absl::StrCat(bound.Name(), " lacks what was delivered, so the copy starts again"));
  }
  return absl::OkStatus();
}

absl::Status CheckMayReplicateAll(const Call& call) {
  return call.reach == Reach::kStore ? absl::OkStatus()
                                     : absl::PermissionDeniedError(
                                           "the replication of all buckets needs an unrestricted "
                                           "key of the store's own account");
}

void AddDestinationMethods(Handlers& handlers) {
  handlers.Add(AddDestination, SetDestination, ListDestinations, RemoveDestination);
}

void WarnOfLimitations(Call& call, const s3::Destination& destination, const std::string& bucket,
                       google::protobuf::RepeatedPtrField<std::string>& warnings) {
  const absl::Status probed =
      ProbeDestination(call, destination, {bucket}, /*resets=*/false, warnings);
  if (!probed.ok()) {
    warnings.Add(PrintableText(absl::StrCat("cannot probe '", bucket, "': ", probed.message())));
  }
  const auto record = replication::ReadLacks(call.client, destination);
  if (!record.ok()) return;
  for (const replication::Limitation one : record->limitations) {
    const replication::LimitationRow& row = replication::RowOf(one);
    warnings.Add(absl::StrCat(destination.name, " lacks ", row.noun, ": ", row.consequence));
  }
}

void AddLimitations(Call& call, api::Destination& destination) {
  const auto record =
      replication::ReadLacks(call.client, {.name = destination.name(), .url = destination.url()});
  if (!record.ok()) return;
  destination.set_probed(record->probed);
  DescribeLimitations(record->limitations, {}, *destination.mutable_limitations());
}

void AddLimitations(Call& call, api::ReplicationStatus& status) {
  if (status.targets().empty()) return;
  auto records = client::Records(call.client, replication::kLimitationsDirectory)
                     .ReadAll([](const v1::ObjectInfo&) { return true; }, &call.cancel);
  if (!records.ok()) return;
  const auto stored = [&](const std::string& name) {
    return replication::LimitationRecord::Parse((*records)[name].text).limitations;
  };
  for (api::ReplicationProgress& target : *status.mutable_targets()) {
    DescribeLimitations(stored(target.destination()),
                        stored(absl::StrCat(target.destination(), "/", target.remote_bucket())),
                        *target.mutable_limitations());
  }
}

}  // namespace ballast::admin
