// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/keys/envelope.h"

namespace ballast::s3 {

// The master keys of --encryption-key-file and MINIO_KMS_SECRET_KEY. Every call reads the file again.
// Of several keys with one name, the first wraps and any opens.
class KeyFiles final : public crypto::KeyService {
 public:
  // Either may be empty. `secret_key` is a result of ReadKmsSecretKey.
  KeyFiles(std::string path, std::string secret_key)
      : path_(std::move(path)), secret_key_(std::move(secret_key)) {}
  // The keys of a file on another machine, which is never opened. `keys` is not empty.
  static KeyFiles Given(std::string file_name, std::vector<crypto::FileKey> keys);

  bool empty() const { return path_.empty() && secret_key_.empty(); }
  bool has_secret_key() const { return !secret_key_.empty(); }
  // Those of the file first. FAILED_PRECONDITION names the file and its problem.
  absl::StatusOr<std::vector<crypto::FileKey>> Keys() const;
  // FAILED_PRECONDITION: `need`, and where the key was expected.
  absl::Status Lacks(absl::string_view need) const;

  absl::StatusOr<std::vector<std::string>> Names() const override;
  absl::StatusOr<std::string> Wrap(const std::string& master, const std::string& label,
                                   const crypto::Key& key) const override;
  absl::StatusOr<crypto::Key> Unwrap(const std::string& master, const std::string& label,
                                     const std::string& wrapped) const override;

 private:
  std::string path_;
  std::string secret_key_;
  std::vector<crypto::FileKey> given_;
};

// "NAME:BASE64", from the values of MINIO_KMS_SECRET_KEY and MINIO_KMS_SECRET_KEY_FILE; empty if there
// is none. INVALID_ARGUMENT never quotes a key.
absl::StatusOr<std::string> ReadKmsSecretKey(std::string value, const std::string& path);
absl::StatusOr<std::string> KmsSecretKeyOfEnvironment();

}  // namespace ballast::s3
