// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/transfer/remote_store.h"
#include "gateway/transfer/store.h"

namespace ballast::s3 {

// Of a destination that was read with its secret.
importer::StoreOptions StoreOptionsOf(const Destination& destination);

struct RemoteBucket {
  bool created = false;
  bool versioned = false;
  bool locks = false;
  std::vector<std::string> warnings;  // what it lacks of the source's settings
};

// Creates the bucket `name` at the destination if it is missing, in `region`, and enables versioning and object lock
// if the source has them. Tests that it accepts writes, and leaves no object there. Idempotent.
//
// Failure: that of `remote`, and FAILED_PRECONDITION if it is the source bucket, under whatever address.
absl::StatusOr<RemoteBucket> PrepareRemoteBucket(client::Client& client, importer::Store& remote,
                                                 const Bucket& source, const std::string& name,
                                                 const std::string& region = "");

}  // namespace ballast::s3
