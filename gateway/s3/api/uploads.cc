// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/uploads.h"

#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "client/object/uploads.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {

// Digits alone would be a number to minio-js, which then asks for another upload
// (tests/upstream/).
std::string UploadIdText(uint64_t id) { return absl::StrFormat("u%016x", id); }

absl::StatusOr<uint64_t> ParseUploadId(absl::string_view text) {
  uint64_t id = 0;
  if (!absl::SimpleHexAtoi(absl::StripPrefix(text, "u"), &id) || id == 0 ||
      text != UploadIdText(id)) {
    return MakeError(kNoSuchUpload, "the upload does not exist");
  }
  return id;
}

std::optional<ChecksumKind> UploadChecksum(const v1::UploadInfo& upload) {
  return ChecksumKindOfAlgorithm(MetadataOf(upload, kChecksumAlgorithmName));
}

void DescribeUpload(const Call& call, const v1::UploadInfo& upload, pugi::xml_node node) {
  if (UploadChecksum(upload).has_value()) {
    AddText(node, "ChecksumAlgorithm", MetadataOf(upload, kChecksumAlgorithmName));
    AddText(node, "ChecksumType", MetadataOf(upload, kChecksumTypeName));
  }
  const absl::string_view owner = OwnerOf(*call.bucket.access, upload);
  AddOwner(call, node, owner, "Initiator");
  AddOwner(call, node, owner);
  AddText(node, "StorageClass", StorageClassOf(upload));
  if (const absl::string_view fingerprint = MetadataOf(upload, kUploadName);
      IsMd5Etag(fingerprint)) {
    AddText(node, "BallastFingerprint", fingerprint);
  }
}

absl::StatusOr<v1::UploadInfo> FindUpload(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t id, ParseUploadId(call.arguments.Text(param::kUploadId)));
  ASSIGN_OR_RETURN(const auto page,
                   call.client.uploads().ListParts(call.key(), id, kUploadPartsMax, 1));
  return page.upload();
}

absl::StatusOr<PartTarget> FindPartTarget(Call& call) {
  const uint64_t number = call.arguments.Number(param::kPartNumber).value_or(0);
  if (number < 1 || number > kUploadPartsMax) {
    return MakeError(kInvalidArgument, "partNumber must be 1 to 10000");
  }
  ASSIGN_OR_RETURN(const v1::UploadInfo upload, FindUpload(call));
  return PartTarget{upload.upload_id(), static_cast<uint32_t>(number), UploadChecksum(upload),
                    upload};
}

}  // namespace ballast::s3
