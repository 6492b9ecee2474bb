// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "catalog/config/destinations.h"
#include "google/protobuf/repeated_ptr_field.h"
#include "protos/admin_replication.pb.h"
#include "replication/progress.h"
#include "replication/source_reports.h"

namespace ballast::admin {

// What the methods on destinations and those on replication share.

// Of a request to a destination while an administrator waits.
inline constexpr uint32_t kDestinationRetries = 1;

// With its secret. NOT_FOUND.
absl::StatusOr<s3::Destination> OpenDestination(Call& call, const std::string& name);

// The error of a request to a destination as that of a method: FAILED_PRECONDITION, because its own code would be taken
// for this store's.
absl::Status BlameDestination(const absl::Status& status);

// The targets of `destination` whose remote bucket lacks what was delivered; with `remote_bucket`, only that one's.
absl::StatusOr<std::vector<s3::BoundTarget>> FindLostCopies(Call& call,
                                                            const s3::Destination& destination,
                                                            const std::string& remote_bucket = "");
// Starts these copies again, with a warning for each.
absl::Status RestartCopies(Call& call, const std::vector<s3::BoundTarget>& lost,
                           google::protobuf::RepeatedPtrField<std::string>& warnings);

// A rule for all buckets sends every access key to its destination, so no policy suffices to direct it.
absl::Status CheckMayReplicateAll(const Call& call);

// Probes destinations for administrators, and reports what their copies do not hold.

// Probes in a remote bucket that is being bound, and adds a warning for each limitation.
void WarnOfLimitations(Call& call, const s3::Destination& destination, const std::string& bucket,
                       google::protobuf::RepeatedPtrField<std::string>& warnings);

// These set the fields `limitations`. A record that cannot be read counts as absent.
void AddLimitations(Call& call, api::Destination& destination);
void AddLimitations(Call& call, api::ReplicationStatus& status);

// These two make one attempt, ahead of the regular reports.
void ReportToCopies(Call& call, const s3::TargetSelection& selection);
// `last` was measured before the rules were removed: those for all buckets, or else the others.
void ReportEnd(Call& call, s3::SourceReports last, bool of_all);

}  // namespace ballast::admin
