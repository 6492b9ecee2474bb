// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "node/minio/conversion.h"

// Fits MinIO's data into the store.

namespace ballast::standalone {

// Gives the store MinIO's parity if that is called for (docs/start/from_minio.md#space-and-parity),
// and checks the space. FAILED_PRECONDITION with the remedy; the errors of `forecast` and the client.
absl::Status ArrangeSpace(Store& store, const ConversionFlags& flags,
                          const s3::importer::DiskSurvey& survey, bool has_consumed,
                          absl::FunctionRef<absl::StatusOr<s3::importer::SpaceNeeds>()> forecast,
                          std::vector<std::string>& notes);

// The parts that a killed conversion has left would keep their space for a week.
absl::Status DiscardUploads(client::Client& client);

}  // namespace ballast::standalone
