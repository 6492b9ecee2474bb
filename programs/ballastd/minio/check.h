// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/types/chunks/erasure_profile.h"
#include "programs/ballastd/minio/conversion.h"
#include "programs/ballastd/options.h"

namespace ballast::standalone {

// --minio-data check (docs/start/from_minio.md#check-first). Prints the report, and returns the exit
// status. Changes nothing. Requires: the process has no other thread.
absl::StatusOr<int> RunMinioCheck(const Options& options, std::ostream& out);

// Fits MinIO's data into the store.

// Gives the store MinIO's parity if that is called for (docs/start/from_minio.md),
// and checks the space. FAILED_PRECONDITION with the remedy; the errors of `forecast` and the client.
absl::Status ArrangeSpace(Store& store, const ConversionFlags& flags,
                          const s3::importer::DiskSurvey& survey, bool has_consumed,
                          absl::FunctionRef<absl::StatusOr<s3::importer::SpaceNeeds>()> forecast,
                          std::vector<std::string>& notes);

// The parts that a killed conversion has left would keep their space for a week.
absl::Status DiscardUploads(client::Client& client);

// When converted objects are as safe as they were in MinIO. Pure.

// The profile on `disks` that is closest to MinIO's shards. Disks that are lacking cost data fragments,
// and parity only when it would exceed those. Not coded if no profile applies.
ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks);

// Whether a store that is set to `copies` would survive fewer lost disks than with that profile.
bool NeedsParityOfMinio(ErasureProfile minio, uint32_t disks, uint32_t copies);

}  // namespace ballast::standalone
