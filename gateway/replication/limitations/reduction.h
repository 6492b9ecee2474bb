// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "gateway/replication/limitations/limitation.h"
#include "gateway/transfer/verified_upload.h"

// Takes out of an upload what a store other than Ballast refuses, but never its lock or its
// encryption. Pure.

namespace ballast::replication {

// Returns those of `lacks` that have changed the upload. The ACL and the metadata stay.
Limitations ReduceInAdvance(const Limitations& lacks, s3::importer::Upload& upload);

struct Reduction {
  Limitation removed;
  bool is_named = false;    // by the refusal; otherwise it is a guess
  bool is_general = false;  // the refusal shows that the store lacks it for every object
};
// Removes the most likely cause. Absent if there is none, so repeated calls end.
std::optional<Reduction> ReduceAfter(const absl::Status& refusal, s3::importer::Upload& upload);

}  // namespace ballast::replication
