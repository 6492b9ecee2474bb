// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/encryption.h"

#include "gateway/s3/api/handlers.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {

Parameters EncryptionParameters(absl::string_view) { return {}; }

absl::Status GetBucketEncryption(Call& call) {
  return SendSetting(call, &Bucket::encryption,
                     {"ServerSideEncryptionConfigurationNotFoundError", 404});
}

absl::Status PutBucketEncryption(Call&) {
  return MakeError(kNotImplemented, "encryption is not implemented");
}

absl::Status DeleteBucketEncryption(Call& call) { return PutBucketEncryption(call); }

}  // namespace ballast::s3
