// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/setting_documents.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/protocol/xml.h"

namespace ballast::s3::importer {
namespace {

void TranslateLifecycle(pugi::xml_node root, std::vector<std::string>& dropped) {
  root.remove_child("ExpiryUpdatedAt");  // MinIO's bookkeeping
  for (pugi::xml_node rule = root.child("Rule"); !rule.empty();) {
    const pugi::xml_node next = rule.next_sibling("Rule");
    const auto drop = [&](pugi::xml_node parent, const char* name) {
      if (parent.child(name).empty()) return;
      if (TextOf(parent, name) != "false") {
        dropped.push_back(absl::StrCat("rule '", TextOf(rule, "ID"), "': ",
                                       absl::EndsWith(name, "Transition")
                                           ? absl::StrCat(name, " names a class of the source")
                                           : absl::StrCat("Ballast has no ", name)));
      }
      while (!parent.child(name).empty()) parent.remove_child(name);
    };
    for (const char* name : {"Transition", "NoncurrentVersionTransition", "DelMarkerExpiration",
                             "AllVersionsExpiration"}) {
      drop(rule, name);
    }
    if (CheckChildren(rule, {"ID", "Status", "Filter/", "Prefix"}).ok()) root.remove_child(rule);
    rule = next;
  }
}

std::string TranslateEncryption(const pugi::xml_document& xml) {
  const pugi::xml_node rule = xml.document_element().child("Rule");
  if (TextOf(rule.child("ApplyServerSideEncryptionByDefault"), "SSEAlgorithm").empty()) return "";
  return EncryptionSetting::Load(ToText(xml)).Document();
}

}  // namespace

Translation TranslateSetting(absl::string_view subresource, absl::string_view document) {
  pugi::xml_document xml;
  if (subresource == "policy" ||
      !xml.load_buffer(document.data(), document.size(),
                       pugi::parse_default | pugi::parse_ws_pcdata_single)) {
    return {std::string(document), {}};
  }
  Translation translation;
  const pugi::xml_node root = xml.document_element();
  // A store that does not know the sub-resource lists the bucket.
  if (absl::string_view(root.name()) == "ListBucketResult") return translation;
  if (subresource == "lifecycle") TranslateLifecycle(root, translation.dropped);
  if (subresource == "encryption") return {TranslateEncryption(xml), {}};
  pugi::xml_node content = root;
  if (subresource == "tagging") content = root.child("TagSet");
  if (subresource == "object-lock") content = root.child("Rule");
  if (content.first_child().type() == pugi::node_element) translation.text = ToText(xml);
  return translation;
}

Translation TranslateAcl(absl::string_view document) {
  pugi::xml_document xml;
  xml.load_buffer(document.data(), document.size());
  const pugi::xml_node root = xml.document_element();
  const std::string owner = TextOf(root.child("Owner"), "ID");
  std::set<std::string> grants;
  for (const pugi::xml_node grant : root.child("AccessControlList").children("Grant")) {
    const pugi::xml_node grantee = grant.child("Grantee");
    const std::string uri = TextOf(grantee, "URI");
    const std::string name = absl::StrCat(uri.substr(uri.rfind('/') + 1), TextOf(grantee, "ID"),
                                          TextOf(grantee, "EmailAddress"));
    if (name.empty() || name == owner) continue;  // MinIO does not name the owner
    grants.insert(absl::StrCat(TextOf(grant, "Permission"), " for ", name));
  }
  Translation translation{"private", {}};
  if (grants.erase("READ for AllUsers") != 0) {
    translation.text =
        grants.erase("WRITE for AllUsers") != 0 ? "public-read-write" : "public-read";
  } else if (grants.erase("READ for AuthenticatedUsers") != 0) {
    translation.text = "authenticated-read";
  }
  for (const std::string& grant : grants) {
    translation.dropped.push_back(absl::StrCat("the grant ", grant, " is not copied"));
  }
  return translation;
}

}  // namespace ballast::s3::importer
