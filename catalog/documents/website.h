// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// A bucket's WebsiteConfiguration (docs/s3/websites.md). Pure.

namespace ballast::s3 {

struct RoutingRule {
  // The conditions.
  std::string key_prefix;
  int error_status = 0;  // 0: the rule applies before the object is looked up
  // What it changes in the request's URL.
  std::string protocol;
  std::string host;
  std::optional<std::string> new_prefix;
  std::optional<std::string> new_key;
  int redirect_status = 301;
};

struct Redirect {
  int status = 0;
  std::string location;
};

struct Website {
  std::string index_suffix;
  std::string error_key;           // empty: none
  std::vector<RoutingRule> rules;  // RedirectAllRequestsTo is one without conditions

  // The object that a request for `key` reads.
  std::string ObjectKey(absl::string_view key) const;
  // By the first rule for this key and error status. `origin` is the request's, as in "http://HOST:PORT".
  std::optional<Redirect> FindRedirect(absl::string_view key, int error_status,
                                       absl::string_view origin) const;
};

// MalformedXML, InvalidArgument, InvalidRequest.
absl::StatusOr<Website> ParseWebsite(absl::string_view xml);
absl::StatusOr<Website> ParseWebsiteRoot(pugi::xml_node root);

}  // namespace ballast::s3
