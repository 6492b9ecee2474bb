// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/s3/crypto/cipher.h"

namespace ballast::s3::crypto {

// Holds named master keys outside the store, and need not reveal them. Thread-safe; calls may block.
// Failure: FAILED_PRECONDITION names the key that is missing or different.
class KeyService {
 public:
  virtual ~KeyService() = default;

  // The default key is first. Empty if none is configured.
  virtual absl::StatusOr<std::vector<std::string>> Names() const = 0;
  // The result is printable, and opens only with the same `master` and `label`.
  virtual absl::StatusOr<std::string> Wrap(const std::string& master, const std::string& label,
                                           const Key& key) const = 0;
  virtual absl::StatusOr<Key> Unwrap(const std::string& master, const std::string& label,
                                     const std::string& wrapped) const = 0;
};

}  // namespace ballast::s3::crypto
