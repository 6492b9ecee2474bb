// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/model/destinations.h"
#include "google/protobuf/repeated_ptr_field.h"
#include "protos/admin_replication.pb.h"

// Probes destinations for administrators, and reports what their copies do not hold.

namespace ballast::admin {

// Probes in one of `buckets`, or else in one that the destination lists, and stores the result. With
// `resets`, what only deliveries can show is forgotten. Without any bucket it does nothing.
// After a failure, the record is unchanged.
absl::Status ProbeDestination(Call& call, const s3::Destination& destination,
                              std::vector<std::string> buckets, bool resets,
                              google::protobuf::RepeatedPtrField<std::string>& warnings);

// Probes in a remote bucket that is being bound, and adds a warning for each limitation.
void WarnOfLimitations(Call& call, const s3::Destination& destination, const std::string& bucket,
                       google::protobuf::RepeatedPtrField<std::string>& warnings);

// These set the fields `limitations`. A record that cannot be read counts as absent.
void AddLimitations(Call& call, api::Destination& destination);
void AddLimitations(Call& call, api::ReplicationStatus& status);

}  // namespace ballast::admin
