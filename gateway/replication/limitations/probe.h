// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/replication/limitations/limitation.h"
#include "gateway/transfer/store.h"

namespace ballast::replication {

// A feature whose test was denied or failed is in neither set.
struct ProbedFeatures {
  Limitations lacks = {};
  Limitations has = {};
  std::vector<std::string> warnings = {};
};

// Tests a store's features in an existing bucket. It aborts each upload that it begins, and stores
// no object.
//
// Failure: the store's, if it is unavailable or a plain upload cannot be begun and aborted.
absl::StatusOr<ProbedFeatures> ProbeFeatures(s3::importer::Store& store, const std::string& bucket);

// Of the response to ListBuckets.
std::vector<std::string> BucketNamesIn(const std::string& listing);

// GetBucketVersioning. A key that is limited to objects may be denied it by a store that has no
// versions at all; the error is then UNIMPLEMENTED too.
absl::StatusOr<s3::importer::StoreReply> ReadVersioning(s3::importer::Store& store,
                                                        const s3::importer::StoreRequest& bucket);

}  // namespace ballast::replication
