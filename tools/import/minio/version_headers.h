// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tools/import/minio/xl_meta.h"

// A version's metadata in the terms of S3. Pure.

namespace ballast::s3::importer::minio {

bool IsEncryptedRecord(const Record& record);

// x-amz-checksum-* and x-amz-checksum-type; none if the record has no checksum of a known form.
Metadata ChecksumHeaders(const Record& record);

// Empty if there is none.
absl::string_view ValueOf(const Metadata& metadata, const std::string& name);

}  // namespace ballast::s3::importer::minio
