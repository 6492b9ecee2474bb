// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/destination_features.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/records.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/methods/destinations.h"
#include "gateway/replication/limitations/records.h"
#include "gateway/replication/remote_bucket.h"
#include "gateway/transfer/remote_store.h"

namespace ballast::admin {
namespace {

constexpr size_t kProbedBucketsMax = 3;  // the key need not have access to each
constexpr absl::Duration kBucketListSilenceMax = absl::Seconds(5);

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

absl::Status ProbeDestination(Call& call, const s3::Destination& destination,
                              std::vector<std::string> buckets, bool resets,
                              google::protobuf::RepeatedPtrField<std::string>& warnings) {
  s3::importer::RemoteStore remote(s3::StoreOptionsOf(destination), kDestinationRetries,
                                   call.cancel);
  if (buckets.empty()) {
    s3::importer::StoreRequest list;
    list.silence_max = kBucketListSilenceMax;
    ASSIGN_OR_RETURN(const s3::importer::StoreReply reply, remote.Call(list));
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
