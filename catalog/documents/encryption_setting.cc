// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/encryption_setting.h"

#include "absl/strings/match.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr char kByDefaultElement[] = "ApplyServerSideEncryptionByDefault";
constexpr char kBlockedElement[] = "BlockedEncryptionTypes";
constexpr char kCustomerType[] = "SSE-C";

}  // namespace

EncryptionSetting EncryptionSetting::Load(absl::string_view document) {
  if (!absl::StrContains(document, kSseKmsAlgorithm) &&
      !absl::StrContains(document, kCustomerType)) {
    return {};
  }
  pugi::xml_document xml;
  xml.load_buffer(document.data(), document.size());
  const pugi::xml_node rule = xml.document_element().child("Rule");
  const pugi::xml_node standard = rule.child(kByDefaultElement);
  return {absl::StartsWith(TextOf(standard, "SSEAlgorithm"), kSseKmsAlgorithm),
          TextOf(standard, "KMSMasterKeyID"),
          TextOf(rule.child(kBlockedElement), "EncryptionType") == kCustomerType};
}

std::string EncryptionSetting::Document() const {
  pugi::xml_document xml;
  pugi::xml_node rule = AddRoot(xml, "ServerSideEncryptionConfiguration").append_child("Rule");
  const pugi::xml_node standard = rule.append_child(kByDefaultElement);
  AddText(standard, "SSEAlgorithm", uses_kms ? kSseKmsAlgorithm : kSseS3Algorithm);
  if (uses_kms && !key_id.empty()) AddText(standard, "KMSMasterKeyID", key_id);
  if (blocks_customer_keys) {
    AddText(rule.append_child(kBlockedElement), "EncryptionType", kCustomerType);
  }
  return ToText(xml);
}

absl::Status CheckSingleLayer(absl::string_view algorithm) {
  if (algorithm != "aws:kms:dsse") return absl::OkStatus();
  return MakeError(kNotImplemented, "aws:kms:dsse is not supported; use aws:kms");
}

absl::Status CheckEncryptionSetting(pugi::xml_node root) {
  RETURN_IF_ERROR(CheckChildren(root, {"Rule/"}));
  const pugi::xml_node rule = root.child("Rule");
  RETURN_IF_ERROR(CheckChildren(rule, {"ApplyServerSideEncryptionByDefault/", "BucketKeyEnabled",
                                       "BlockedEncryptionTypes/"}));
  const pugi::xml_node blocked = rule.child(kBlockedElement);
  RETURN_IF_ERROR(CheckChildren(blocked, {"EncryptionType"}));
  if (const std::string type = TextOf(blocked, "EncryptionType");
      !type.empty() && type != "NONE" && type != kCustomerType) {
    return MakeError(kMalformedXml, "EncryptionType must be NONE or SSE-C");
  }
  if (const std::string enabled = TextOf(rule, "BucketKeyEnabled");
      !enabled.empty() && enabled != "true" && enabled != "false") {
    return MakeError(kMalformedXml, "BucketKeyEnabled must be true or false");
  }
  const pugi::xml_node standard = rule.child(kByDefaultElement);
  RETURN_IF_ERROR(CheckChildren(standard, {"SSEAlgorithm", "KMSMasterKeyID"}));
  const std::string algorithm = TextOf(standard, "SSEAlgorithm");
  RETURN_IF_ERROR(CheckSingleLayer(algorithm));
  if (algorithm == kSseKmsAlgorithm) return absl::OkStatus();
  if (algorithm != kSseS3Algorithm) {
    return MakeError(kMalformedXml,
                     "the configuration needs one Rule with SSEAlgorithm AES256 or aws:kms");
  }
  return TextOf(standard, "KMSMasterKeyID").empty()
             ? absl::OkStatus()
             : MakeError(kInvalidArgument, "KMSMasterKeyID cannot be used with AES256");
}

}  // namespace ballast::s3
