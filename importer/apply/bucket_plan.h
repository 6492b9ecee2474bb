// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/config/origins.h"
#include "catalog/documents/setting_plan.h"
#include "importer/apply/document.h"
#include "importer/apply/store.h"

namespace ballast::apply {

// The writes that make one bucket as it is wanted, in their order. Each can be repeated.
struct BucketPlan {
  struct Step {
    std::string setting;  // the field's name; empty: creates the bucket
    int line = 0;
    std::function<absl::Status()> run;
    // Of a step that opens something: makes only those of its changes that close something. Else null.
    std::function<absl::Status()> close = nullptr;
    s3::setting::Phase phase = s3::setting::Phase::kRestrict;  // of `run`, unless `close` is used
  };
  std::vector<Step> steps;
};

// Reads the bucket, and notes in `problems` what cannot be done to it. The arguments outlive the plan.
absl::StatusOr<BucketPlan> PlanBucket(const WantedBucket& wanted, BucketApi& api,
                                      const AdminCall& admin, Problems& problems);

// A start applies identities and the settings of buckets only when the file has changed them. Otherwise every
// restart would undo a revocation or a stronger setting that was made by hand.

// Of the names of a file's entries in the records of the starts.
inline constexpr char kFileEntryPrefix[] = "file ";

s3::Supplied DigestDocument(const Document& document);

// Leaves out what `origin` has had before, with a warning for each entry that differs from the store.
absl::StatusOr<Document> WithoutRepetitions(Document document, const s3::StartOrigin& origin,
                                            BucketApi& api, const AdminCall& admin);

}  // namespace ballast::apply
