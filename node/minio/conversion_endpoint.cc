// SPDX-License-Identifier: Apache-2.0
#include "node/minio/conversion_endpoint.h"

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/access_keys.h"
#include "common/base/status_macros.h"

namespace ballast::standalone {

absl::StatusOr<std::unique_ptr<s3::Endpoint>> StartConversionEndpoint(client::Client& client,
                                                                      s3::EndpointOptions options) {
  constexpr absl::Duration kLongerThanAConversion = absl::Hours(24 * 365);
  options.http = {.address = "127.0.0.1"};
  options.website_http.reset();
  options.domains = options.website_domains = {};
  options.access_log = options.audit_log = "";
  options.request_metrics = false;
  options.lifecycle_interval = kLongerThanAConversion;
  RETURN_IF_ERROR(RemoveConversionKey(client));
  RETURN_IF_ERROR(client::AccessKeys(client)
                      .Create({.id = kConversionKeyId, .secret = "", .buckets = {}})
                      .status());
  return s3::Endpoint::Start(options, client);
}

absl::Status RemoveConversionKey(client::Client& client) {
  const absl::Status removed = client::AccessKeys(client).Remove(kConversionKeyId);
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

absl::Status FollowRightsOfMinio(client::Client& client, const s3::importer::MinioDisks& disks,
                                 const s3::EndpointOptions& endpoint, client::Cancellation& cancel,
                                 std::vector<std::string>& notes) {
  ASSIGN_OR_RETURN(const auto own, StartConversionEndpoint(client, endpoint));
  const auto problems = s3::importer::FollowRights(
      client, disks, {.router = &own->router(), .key_id = kConversionKeyId}, cancel);
  RETURN_IF_ERROR(RemoveConversionKey(client));
  RETURN_IF_ERROR(problems.status());
  for (const std::string& problem : *problems)
    notes.push_back("a change in MinIO was NOT applied: " + problem);
  return absl::OkStatus();
}

absl::Status RefuseEarlierRights(const absl::Status& failure, const std::string& import_advice) {
  return absl::FailedPreconditionError(
      absl::StrCat("MinIO has changed users or buckets since the conversion, and this start cannot "
                   "follow that (",
                   failure.message(),
                   "). Add --minio-data ignore for as long as you keep MinIO's files. The store "
                   "has the earlier rights until you ",
                   import_advice));
}

}  // namespace ballast::standalone
