// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::s3::importer {

// Decrypts the object `key` of .minio.sys with the value of MINIO_KMS_SECRET_KEY. Requires:
// minio::IsSealedByKeyService(file). FAILED_PRECONDITION, INVALID_ARGUMENT. Pure.
absl::StatusOr<std::string> OpenSealedFile(absl::string_view kms_secret_key, absl::string_view key,
                                           absl::string_view file);

}  // namespace ballast::s3::importer
