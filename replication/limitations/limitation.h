// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::replication {

// What other stores may lack (docs/design/replication.md#delivery). Pure.

enum class Limitation {
  kVersions,
  kLocks,
  kTags,
  kAcls,
  kEncryption,
  kNamedKeys,
  kLargeMetadata,
  kRedirects,
  kChecksums,
  kUnequalParts,
  kConditions,
};
using Limitations = std::set<Limitation>;

struct LimitationRow {
  Limitation limitation;
  const char* name;  // in records and JSON
  const char* noun;
  const char* consequence;
};
absl::Span<const LimitationRow> LimitationRows();
const LimitationRow& RowOf(Limitation limitation);

// Whether a store has refused the form of a request. A denied right, a transient error and the
// response of a proxy say nothing about its features.
bool IsUnsupported(const absl::Status& refusal);

// What a provider documents, and only a stored object could show.
Limitations DocumentedLimitations(absl::string_view url);

// Takes out of an upload what a store other than Ballast refuses, but never its lock or its
// encryption. Pure.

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
