// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/setting_table.h"

// Compares the settings of buckets, and orders the writes that change them. Pure.

namespace ballast::s3::setting {

// The rows whose stored values differ, in the order of the table.
std::vector<const Row*> Differences(Bucket present, const Bucket& wanted);

// Whether two documents are equal but for the layout of XML. The order of rules counts, because the
// first one that matches applies.
bool IsSameDocument(const std::string& a, const std::string& b);

// For another product's documents, which it may reorder: whether two XML or JSON documents are equal
// but for white space, namespaces and order.
bool IsEquivalent(absl::string_view a, absl::string_view b);
// The form in which they are compared. Empty for an empty document. Digests of it are stored.
std::string CanonicalForm(absl::string_view text);

// Gives `bucket` a policy with the Denies of both, and only the Allows that are in force in both.
// It may exceed the size of a valid policy.
void RestrictPolicy(Bucket other, Bucket& bucket);

enum class Phase {
  kRestrict,  // allows nothing that the present settings do not; has all that do not decide access
  kHandOver,  // changes who owns the bucket and its objects
  kOpen,      // allows nothing that the wanted settings do not
};

struct Step {
  Phase phase;
  const Row* row;  // the only one that it writes
  Bucket result;
};

// The writes that lead from `present` to `wanted`, for a caller that cannot make them at once. After
// each, the bucket allows no request that both ends refuse. A row may be written in two phases.
// Requires: both have the same name, and the same records of a promotion.
std::vector<Step> PlanSteps(const Bucket& present, const Bucket& wanted);

}  // namespace ballast::s3::setting
