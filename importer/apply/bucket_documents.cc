// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/bucket_documents.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/xml.h"

namespace ballast::apply {

pugi::xml_node LoadXml(pugi::xml_document& document, const std::string& text) {
  document.load_string(text.c_str(), pugi::parse_default | pugi::parse_ws_pcdata_single);
  return document.document_element();
}

std::string VersioningDocument(absl::string_view status) {
  pugi::xml_document document;
  s3::AddText(s3::AddRoot(document, "VersioningConfiguration"), "Status", status);
  return s3::ToText(document);
}

std::string WithDefaultEncryption(const std::string& stored, bool uses_kms,
                                  const std::string& key) {
  pugi::xml_document before;
  pugi::xml_document after;
  pugi::xml_node rule =
      LoadXml(after, s3::EncryptionSetting{uses_kms, key}.Document()).child("Rule");
  for (const pugi::xml_node child : LoadXml(before, stored).child("Rule").children()) {
    if (child.type() == pugi::node_element && !rule.child(child.name())) rule.append_copy(child);
  }
  return s3::ToText(after);
}

std::string AnonymousPolicy(const std::string& bucket, absl::string_view access) {
  if (access == "none") return "";
  std::vector<std::string> on_bucket = {"s3:GetBucketLocation"};
  std::vector<std::string> on_objects;
  if (access != "upload") on_objects.emplace_back("s3:GetObject");
  if (access == "download" || access == "public") on_bucket.emplace_back("s3:ListBucket");
  if (access == "upload" || access == "public") {
    on_bucket.emplace_back("s3:ListBucketMultipartUploads");
    on_objects.insert(on_objects.end(), {"s3:AbortMultipartUpload", "s3:DeleteObject",
                                         "s3:ListMultipartUploadParts", "s3:PutObject"});
  }
  const auto statement = [&](const std::vector<std::string>& actions, absl::string_view keys) {
    using nlohmann::json;
    return json{{"Effect", "Allow"},
                {"Principal", {{"AWS", json::array({"*"})}}},
                {"Action", actions},
                {"Resource", json::array({absl::StrCat(s3::iam::kArnPrefix, bucket, keys)})}};
  };
  return nlohmann::json{{"Version", "2012-10-17"},
                        {"Statement", {statement(on_bucket, ""), statement(on_objects, "/*")}}}
      .dump();
}

std::string WithoutAnonymousGrants(const std::string& acl) {
  pugi::xml_document document;
  pugi::xml_node grants = LoadXml(document, acl).child("AccessControlList");
  const auto is_public = [](pugi::xml_node grant) {
    return absl::EndsWith(s3::TextOf(grant.child("Grantee"), "URI"), "/AllUsers");
  };
  if (!grants.find_child(is_public)) return "";
  while (const pugi::xml_node grant = grants.find_child(is_public)) grants.remove_child(grant);
  return s3::ToText(document);
}

}  // namespace ballast::apply
