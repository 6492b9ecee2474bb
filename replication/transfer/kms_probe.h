// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "replication/transfer/store.h"

namespace ballast::s3::importer {

// Begins an upload to `object` with these headers, and aborts it. Returns the algorithm and the key
// id that the store confirms, as headers; some stores ignore what is requested.
absl::StatusOr<Headers> TryEncryptedUpload(Store& store, const StoreRequest& object,
                                           const Headers& requested);

bool IsMissingKmsKey(const absl::Status& status);

// Which KMS keys one destination has. Thread-safe. Failure: the store's.
class KmsProbe {
 public:
  // Adds the encryption headers for a copy of an encrypted object that has those of `described`: the same
  // mode and, for SSE-KMS, the same key. Once a minute for each key, it begins an upload to `object` and
  // aborts it. If the destination lacks the key, the error names it and IsMissingKmsKey holds.
  absl::Status AddEncryption(Store& store, const StoreRequest& object, const Headers& described,
                             Headers& headers);

 private:
  // An empty id is the default key.
  absl::StatusOr<bool> HasKey(Store& store, const StoreRequest& object, const std::string& key_id);

  struct Known {
    bool has_key = false;
    SteadyTime until;
  };

  absl::Mutex mu_;
  std::map<std::string, Known> known_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::importer
