// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "protos/findings.pb.h"

namespace ballast::client {

// The keys that encrypt the cluster's secrets, as its controllers have them. Thread-safe. Failure: that of a
// call to a controller.
class SealingKeys {
 public:
  struct Keys {
    std::string current;              // empty if the cluster has none
    std::vector<std::string> others;  // they only decrypt
  };
  struct Opened {
    std::string plain;
    std::string key;  // that opened it
  };

  explicit SealingKeys(Client& client) : client_(client) {}

  // Always asks, so that nothing is encrypted with a key that a rotation has replaced.
  absl::StatusOr<Keys> Fetch();
  // Whether an earlier call has found a key.
  bool HasAny();
  // Asks only if the keys of earlier calls do not fit. Absent: no key fits.
  absl::StatusOr<std::optional<Opened>> Open(absl::string_view context, absl::string_view sealed);

 private:
  Keys Known();

  Client& client_;
  absl::Mutex mu_;
  Keys known_ ABSL_GUARDED_BY(mu_);
};

// Which sealing keys the operator has copied off the store's disks (common/security/FORMATS.md).

// Durable on return, and repeatable.
absl::Status RecordSealingKeyCopy(Client& client, const std::string& key_id);

// The advice to copy the current key. Absent if there is no key, a copy is recorded, or a call fails.
std::optional<v1::Finding> FindUncopiedSealingKey(Client& client, Cancellation* cancel);

}  // namespace ballast::client
