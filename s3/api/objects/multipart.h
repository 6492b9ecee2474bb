// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "s3/api/call.h"
#include "s3/body/checksum.h"

// What the operations on multipart uploads have in common.

namespace ballast::s3 {

// An upload's id is the cluster's, in hexadecimal. NoSuchUpload.
std::string UploadIdText(uint64_t id);
absl::StatusOr<uint64_t> ParseUploadId(absl::string_view text);

// Adds ChecksumAlgorithm and ChecksumType, Initiator, Owner and StorageClass.
void DescribeUpload(const Call& call, const v1::UploadInfo& upload, pugi::xml_node node);

struct PartTarget {
  uint64_t upload_id;
  uint32_t number;
  std::optional<ChecksumKind> checksum;  // that every part must have
  v1::UploadInfo upload;
};
// The part that the request writes.
absl::StatusOr<PartTarget> FindPartTarget(Call& call);

}  // namespace ballast::s3
