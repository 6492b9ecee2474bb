// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/transfer/report.h"
#include "tools/import/disk_conversion.h"
#include "tools/import/minio/data_keys.h"
#include "tools/import/minio/deployment.h"
#include "tools/import/store_import.h"

// What an import does with MINIO_KMS_SECRET_KEY besides opening objects.

namespace ballast::s3::importer {

// What opens the objects. It must not outlive `disks`.
minio::MasterKeys MasterKeysOf(const minio::Deployment& deployment, const MinioDisks& disks);

// Decrypts the object `key` of .minio.sys. Requires: minio::IsSealedByKeyService(file). UNIMPLEMENTED
// for a wrong or missing key; DATA_LOSS. Pure.
absl::StatusOr<std::string> OpenSealedFile(absl::string_view kms_secret_key, absl::string_view key,
                                           absl::string_view file);

// PERMISSION_DENIED if MinIO's configuration shows that the key of `disks` is wrong, or that it is
// missing and that is not accepted.
absl::Status CheckMasterKey(const minio::Deployment& deployment, const MinioDisks& disks);
// The same for the failures of a survey, since a MinIO that got its key later has a plain configuration.
absl::Status CheckNothingLocked(const Report& survey, const MinioDisks& disks);

// FAILED_PRECONDITION unless the destination is known to protect objects, and with `with_secrets` also
// secret keys, by a key that is not on its disks. `admin` may be null.
absl::Status CheckDestinationKey(const AdminCall& admin, bool with_secrets);

}  // namespace ballast::s3::importer
