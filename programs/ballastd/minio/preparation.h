// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/types/chunks/erasure_profile.h"
#include "importer/minio/disk_conversion.h"
#include "programs/ballastd/minio/conversion.h"
#include "programs/ballastd/options.h"

namespace ballast::standalone {

// --minio-data prepare: copies the objects while MinIO still serves.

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

// What a conversion tells the operator. Errors are FAILED_PRECONDITION, with the remedy.

// Whether this process can create its store on a disk of MinIO.
absl::Status CheckMayNestStore(const std::string& disk);

void LogEach(const char* event, const std::vector<std::string>& lines);
absl::Status RefuseLoss(uint64_t count, const std::vector<std::string>& listed);
std::string ImportAdvice(const std::vector<std::string>& disks, bool of_several_machines);

// Whether the store may serve. Logs the failures, and the notes that the survey did not have.
absl::Status JudgeConversion(const s3::importer::DiskSurvey& survey,
                             const s3::importer::ConversionResult& result, bool skip_unconvertible);
std::string SummarizeConversion(const s3::importer::DiskSurvey& survey,
                                const s3::importer::ConversionResult& result,
                                bool resumes_consuming);

// Empty, or ". " and a sentence with the --erasure that fits and what it gives up.
std::string ShortageAdvice(const s3::importer::SpaceNeeds& needs, bool of_several_machines);

// For the greeting. A note that many buckets share does not displace the others.
std::vector<std::string> SelectConversionNotes(const std::vector<std::string>& notes);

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
