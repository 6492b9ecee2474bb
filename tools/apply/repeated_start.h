// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "gateway/s3/model/origins.h"
#include "tools/apply/document.h"
#include "tools/apply/store.h"

// A start applies identities and the settings of buckets only when the file has changed them. Otherwise every
// restart would undo a revocation or a stronger setting that was made by hand.

namespace ballast::apply {

// Of the names of a file's entries in the records of the starts.
inline constexpr char kFileEntryPrefix[] = "file ";

s3::Supplied DigestDocument(const Document& document);

// Leaves out what `origin` has had before, with a warning for each entry that differs from the store.
absl::StatusOr<Document> WithoutRepetitions(Document document, const s3::StartOrigin& origin,
                                            BucketApi& api, const AdminCall& admin);

}  // namespace ballast::apply
