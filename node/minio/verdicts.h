// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/import/disk_conversion.h"

// What a conversion tells the operator. Errors are FAILED_PRECONDITION, with the remedy.

namespace ballast::standalone {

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

}  // namespace ballast::standalone
