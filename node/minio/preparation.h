// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <iosfwd>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "node/options.h"

// --minio-data prepare (docs/internals/decisions/0059-prepared-conversion.md).

namespace ballast::standalone {

// In the record of the conversion, until the store has MinIO's final versions.
inline constexpr char kPreparedField[] = "prepared";

// Lowers the CPU and I/O priority of this thread, and of those that it starts.
void YieldToMinio();

// Before the disks are changed, and before there are other threads. FAILED_PRECONDITION if there is
// nothing to prepare, or no room for a store.
absl::Status BeginPreparation(const Options& options);

// FAILED_PRECONDITION if the mode would serve a prepared store, or delete from any other.
absl::Status CheckPreparedState(const ConversionFlags& flags, const StartRecord& record,
                                bool has_minio_files);

// For a prepared store that serves without a switch, which would have turned undo on again.
absl::Status RestoreUndoWindows(client::Client& client);

// Calls `round` until the store has caught up, or a few times. Returns the report for the operator.
absl::StatusOr<std::string> RunPreparation(
    const s3::importer::DiskSurvey& survey,
    absl::FunctionRef<absl::StatusOr<s3::importer::ConversionResult>()> round);

// Prints it and returns the exit status. FAILED_PRECONDITION if it is empty.
absl::StatusOr<int> EndPreparation(const std::string& report, std::ostream& out);

}  // namespace ballast::standalone
