// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// What other stores may lack (docs/internals/protocols/delivery.md#limitations). Pure.

namespace ballast::replication {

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

}  // namespace ballast::replication
