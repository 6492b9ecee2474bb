// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/s3/endpoint.h"
#include "tools/import/disk_conversion.h"

// The converter calls the router of an endpoint of its own, because the public one does not exist yet.

namespace ballast::standalone {

// Exists only while the public endpoint does not serve.
inline constexpr char kConversionKeyId[] = "ballastd-minio-conversion";

// Also creates that key. `options` are those of the public endpoint.
absl::StatusOr<std::unique_ptr<s3::Endpoint>> StartConversionEndpoint(client::Client& client,
                                                                      s3::EndpointOptions options);
absl::Status RemoveConversionKey(client::Client& client);

// As s3::importer::FollowRights, whose result goes to `notes`.
absl::Status FollowRightsOfMinio(client::Client& client, const s3::importer::MinioDisks& disks,
                                 const s3::EndpointOptions& endpoint, client::Cancellation& cancel,
                                 std::vector<std::string>& notes);
// FAILED_PRECONDITION for a start that could not do that.
absl::Status RefuseEarlierRights(const absl::Status& failure, const std::string& import_advice);

}  // namespace ballast::standalone
