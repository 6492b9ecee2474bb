// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/website.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr size_t kRoutingRulesMax = 50;

absl::Status ParseRedirectHost(pugi::xml_node node, RoutingRule& rule) {
  rule.protocol = TextOf(node, "Protocol");
  if (!rule.protocol.empty() && rule.protocol != "http" && rule.protocol != "https")
    return MakeError(kInvalidRequest, "Protocol must be http or https");
  rule.host = TextOf(node, "HostName");
  return absl::c_all_of(rule.host, [](unsigned char c) { return absl::ascii_isgraph(c); }) &&
                 !absl::StrContains(rule.host, "://")
             ? absl::OkStatus()
             : MakeError(kInvalidArgument, "HostName must be a host name, without a protocol");
}

absl::Status ParseStatusCode(pugi::xml_node node, const char* name, int min, int max, int& status) {
  return node.child(name).empty() ||
                 (absl::SimpleAtoi(TextOf(node, name), &status) && status >= min && status <= max)
             ? absl::OkStatus()
             : MakeError(kInvalidRequest, absl::StrCat(name, " must be ", min, " to ", max));
}

absl::StatusOr<RoutingRule> ParseRoutingRule(pugi::xml_node node) {
  RETURN_IF_ERROR(CheckChildren(node, {"Condition/", "Redirect/"}));
  const pugi::xml_node condition = node.child("Condition");
  const pugi::xml_node redirect = node.child("Redirect");
  RETURN_IF_ERROR(CheckChildren(condition, {"KeyPrefixEquals", "HttpErrorCodeReturnedEquals"}));
  RETURN_IF_ERROR(CheckChildren(redirect, {"Protocol", "HostName", "HttpRedirectCode",
                                           "ReplaceKeyPrefixWith", "ReplaceKeyWith"}));
  if (redirect.first_child().type() != pugi::node_element)
    return MakeError(kMalformedXml, "a RoutingRule needs a Redirect that is not empty");
  RoutingRule rule;
  rule.key_prefix = condition.child_value("KeyPrefixEquals");
  RETURN_IF_ERROR(
      ParseStatusCode(condition, "HttpErrorCodeReturnedEquals", 400, 599, rule.error_status));
  RETURN_IF_ERROR(ParseStatusCode(redirect, "HttpRedirectCode", 301, 308, rule.redirect_status));
  RETURN_IF_ERROR(ParseRedirectHost(redirect, rule));
  if (const pugi::xml_node prefix = redirect.child("ReplaceKeyPrefixWith"))
    rule.new_prefix = prefix.child_value();
  if (const pugi::xml_node key = redirect.child("ReplaceKeyWith")) rule.new_key = key.child_value();
  if (rule.new_prefix.has_value() && rule.new_key.has_value())
    return MakeError(kInvalidRequest, "give ReplaceKeyPrefixWith or ReplaceKeyWith, not both");
  return rule;
}

absl::StatusOr<Website> ParseRedirectAll(pugi::xml_node root) {
  if (!CheckChildren(root, {"RedirectAllRequestsTo/"}).ok())
    return MakeError(kInvalidArgument, "RedirectAllRequestsTo excludes all other elements");
  const pugi::xml_node node = root.child("RedirectAllRequestsTo");
  RETURN_IF_ERROR(CheckChildren(node, {"HostName", "Protocol"}));
  Website website;
  RETURN_IF_ERROR(ParseRedirectHost(node, website.rules.emplace_back()));
  if (website.rules.front().host.empty())
    return MakeError(kMalformedXml, "RedirectAllRequestsTo needs a HostName");
  return website;
}

}  // namespace

std::string Website::ObjectKey(absl::string_view key) const {
  return absl::StrCat(key, key.empty() || key.back() == '/' ? index_suffix : "");
}

std::optional<Redirect> Website::FindRedirect(absl::string_view key, int error_status,
                                              absl::string_view origin) const {
  for (const RoutingRule& rule : rules) {
    if (rule.error_status != error_status || !absl::StartsWith(key, rule.key_prefix)) continue;
    const std::pair<std::string, std::string> own = absl::StrSplit(origin, "://");
    // The replacements may hold a fragment, as in "#!/", which single-page applications use.
    const std::string path =
        rule.new_key.has_value()
            ? *rule.new_key
            : absl::StrCat(rule.new_prefix.value_or(UriEncode(rule.key_prefix, Slash::kKept)),
                           UriEncode(key.substr(rule.key_prefix.size()), Slash::kKept));
    return Redirect{rule.redirect_status,
                    absl::StrCat(rule.protocol.empty() ? own.first : rule.protocol, "://",
                                 rule.host.empty() ? own.second : rule.host, "/", path)};
  }
  return std::nullopt;
}

absl::StatusOr<Website> ParseWebsite(absl::string_view xml) {
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node root, ParseRoot(document, xml, "WebsiteConfiguration"));
  return ParseWebsiteRoot(root);
}

absl::StatusOr<Website> ParseWebsiteRoot(pugi::xml_node root) {
  if (root.child("RedirectAllRequestsTo")) return ParseRedirectAll(root);
  RETURN_IF_ERROR(CheckChildren(root, {"IndexDocument/", "ErrorDocument/", "RoutingRules/"}));
  RETURN_IF_ERROR(CheckChildren(root.child("IndexDocument"), {"Suffix"}));
  RETURN_IF_ERROR(CheckChildren(root.child("ErrorDocument"), {"Key"}));
  RETURN_IF_ERROR(CheckChildren(root.child("RoutingRules"), {"*RoutingRule/"}));
  Website website;
  website.index_suffix = root.child("IndexDocument").child_value("Suffix");
  if (website.index_suffix.empty() || absl::StrContains(website.index_suffix, '/'))
    return MakeError(kInvalidArgument, "IndexDocument needs a Suffix without a slash");
  website.error_key = root.child("ErrorDocument").child_value("Key");
  if (root.child("ErrorDocument") && website.error_key.empty())
    return MakeError(kInvalidArgument, "ErrorDocument needs a Key");
  for (const pugi::xml_node node : root.child("RoutingRules").children("RoutingRule")) {
    ASSIGN_OR_RETURN(website.rules.emplace_back(), ParseRoutingRule(node));
  }
  if (website.rules.size() > kRoutingRulesMax)
    return MakeError(kInvalidRequest, "a website has at most 50 routing rules");
  return website;
}

}  // namespace ballast::s3
