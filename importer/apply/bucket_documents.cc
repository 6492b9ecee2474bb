// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/bucket_documents.h"

#include <map>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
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

std::string OwnerOfAcl(const std::string& acl) {
  pugi::xml_document document;
  return s3::TextOf(LoadXml(document, acl).child("Owner"), "ID");
}

std::string PrivateAcl(const std::string& owner) {
  pugi::xml_document document;
  pugi::xml_node root = s3::AddRoot(document, "AccessControlPolicy");
  s3::AddText(root.append_child("Owner"), "ID", owner);
  pugi::xml_node grant = root.append_child("AccessControlList").append_child("Grant");
  pugi::xml_node grantee = grant.append_child("Grantee");
  grantee.append_attribute("xmlns:xsi") = "http://www.w3.org/2001/XMLSchema-instance";
  grantee.append_attribute("xsi:type") = "CanonicalUser";
  s3::AddText(grantee, "ID", owner);
  s3::AddText(grant, "Permission", "FULL_CONTROL");
  return s3::ToText(document);
}

namespace {

using admin::Json;

// Adds the children of `node`, whose path is `above`. False if one has no field.
bool DescribeElements(pugi::xml_node node, const std::string& above, Json& fields) {
  // By the path below a rule, without Filter and And. A field that ends with [] is a list.
  static const auto* const kFields = new std::map<std::string, std::string>{
      {"ID", "id"},
      {"Prefix", "prefix"},
      {"ObjectSizeGreaterThan", "size_above"},
      {"ObjectSizeLessThan", "size_below"},
      {"Expiration/Days", "expire_days"},
      {"Expiration/Date", "expire_date"},
      {"Expiration/ExpiredObjectDeleteMarker", "expire_delete_markers"},
      {"NoncurrentVersionExpiration/NoncurrentDays", "noncurrent_days"},
      {"NoncurrentVersionExpiration/NewerNoncurrentVersions", "noncurrent_versions"},
      {"AbortIncompleteMultipartUpload/DaysAfterInitiation", "abort_uploads_days"},
      {"Transition", "transitions[]"},
      {"NoncurrentVersionTransition", "transitions[]"},
      {"Days", "days"},
      {"NoncurrentDays", "noncurrent_days"},
      {"StorageClass", "class"},
      {"AllowedOrigin", "origins[]"},
      {"AllowedMethod", "methods[]"},
      {"AllowedHeader", "headers[]"},
      {"ExposeHeader", "expose_headers[]"},
      {"MaxAgeSeconds", "max_age_seconds"},
      {"IndexDocument/Suffix", "index"},
      {"ErrorDocument/Key", "error"},
      {"RedirectAllRequestsTo/HostName", "redirect_host"},
      {"RedirectAllRequestsTo/Protocol", "redirect_protocol"},
      {"RoutingRules/RoutingRule", "redirects[]"},
      {"Condition/KeyPrefixEquals", "prefix"},
      {"Condition/HttpErrorCodeReturnedEquals", "on_error"},
      {"Redirect/HostName", "host"},
      {"Redirect/Protocol", "protocol"},
      {"Redirect/ReplaceKeyPrefixWith", "new_prefix"},
      {"Redirect/ReplaceKeyWith", "new_key"},
      {"Redirect/HttpRedirectCode", "status"},
      {"Id", "id"},
      {"Queue", "target"},
      {"Event", "events[]"},
      {"Rule/DefaultRetention/Mode", "mode"},
      {"Rule/DefaultRetention/Days", "days"},
      {"Rule/DefaultRetention/Years", "years"},
      {"Rule/ObjectOwnership", "ownership"},
      {"Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm", "algorithm"},
      {"Rule/ApplyServerSideEncryptionByDefault/KMSMasterKeyID", "kms_key"},
      {"BlockPublicAcls", "block_public_acls"},
      {"IgnorePublicAcls", "ignore_public_acls"},
      {"BlockPublicPolicy", "block_public_policy"},
      {"RestrictPublicBuckets", "restrict_public_buckets"}};
  for (const pugi::xml_node child : node.children()) {
    const std::string path = above + child.name();
    const std::string text = child.child_value();
    const bool is_leaf = child.first_child().type() != pugi::node_element;
    const auto known = kFields->find(path);
    if (path == "Filter" || path == "And" || path == "S3Key" || path == "TagSet") {
      if (!DescribeElements(child, "", fields)) return false;
    } else if (path == "Tag") {
      fields["tags"][child.child_value("Key")] = child.child_value("Value");
    } else if (path == "FilterRule") {
      if (*child.child_value("Value") != '\0')
        fields[absl::AsciiStrToLower(child.child_value("Name"))] = child.child_value("Value");
    } else if (path == "Status" || path == "ObjectLockEnabled") {
      if (text == "Disabled") fields["disabled"] = true;
    } else if (known == kFields->end()) {
      if (is_leaf ? text != "false" : !DescribeElements(child, path + "/", fields)) return false;
    } else if (absl::string_view name = known->second; absl::ConsumeSuffix(&name, "[]")) {
      Json item = is_leaf ? Json(text) : Json::object();
      if (!is_leaf && !DescribeElements(child, "", item)) return false;
      fields[std::string(name)].push_back(std::move(item));
    } else if (const Json typed = Json::parse(text, nullptr, /*allow_exceptions=*/false);
               (typed.is_boolean() || typed.is_number_unsigned()) && typed.dump() == text) {
      if (typed != false || name == "id" || name == "prefix") fields[known->second] = typed;
    } else if (!text.empty() || path != "Prefix") {
      fields[known->second] = text;
    }
  }
  return true;
}

}  // namespace

Json DescribeDocument(absl::string_view field, const std::string& document) {
  pugi::xml_document parsed;
  const pugi::xml_node root = LoadXml(parsed, document);
  if (field == "acl") {
    const pugi::xml_node grant = root.child("AccessControlList").first_child();
    const bool is_private = !grant.next_sibling() &&
                            s3::TextOf(grant, "Permission") == "FULL_CONTROL" &&
                            s3::TextOf(grant.child("Grantee"), "ID") == OwnerOfAcl(document);
    return is_private || document.empty() ? "private" : document;
  }
  if (field == "lifecycle" || field == "cors" || field == "events") {
    Json rules = Json::array();
    for (const pugi::xml_node rule : root.children()) {
      if (!DescribeElements(rule, "", rules.emplace_back(Json::object()))) return document;
    }
    return rules;
  }
  Json fields = Json::object();
  if (!DescribeElements(root, "", fields)) return document;
  if (field == "tags") return fields.value("tags", Json::object());
  if (field == "ownership") return fields.value("ownership", "none");
  if (field != "encryption") return fields.empty() ? "none" : fields;
  if (fields.contains("kms_key")) return {{"kms_key", fields["kms_key"]}};
  return fields.value("algorithm", "") == "aws:kms" ? Json("kms") : Json(!fields.empty());
}

}  // namespace ballast::apply
