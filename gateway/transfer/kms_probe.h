// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "gateway/transfer/store.h"

namespace ballast::s3::importer {

// Begins an upload to `object` with these headers, and aborts it. Returns the algorithm and the key
// id that the store confirms, as headers; some stores ignore what is requested.
absl::StatusOr<Headers> TryEncryptedUpload(Store& store, const StoreRequest& object,
                                           const Headers& requested);

// Which KMS keys one destination has. Thread-safe. Failure: the store's.
class KmsProbe {
 public:
  // An empty id is the default key. Once a minute for each id, it begins an upload to `object` and aborts it.
  absl::StatusOr<bool> HasKey(Store& store, const StoreRequest& object, const std::string& key_id);

  // Adds the encryption headers for a copy of an encrypted object that has those of `described`: the
  // same, or SSE-S3 if the destination lacks the key. Returns false in that case.
  absl::StatusOr<bool> AddEncryption(Store& store, const StoreRequest& object,
                                     const Headers& described, Headers& headers);

 private:
  struct Known {
    bool has_key = false;
    SteadyTime until;
  };

  absl::Mutex mu_;
  std::map<std::string, Known> known_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::importer
