// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <pugixml.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace ballast::s3 {

// OK if the root of a CORSConfiguration holds valid rules. MalformedXML, InvalidRequest.
absl::Status CheckCors(pugi::xml_node rules);

// The headers that let a page of `origin` make this request, by a bucket's rules (the XML of
// CORSConfiguration); none if no rule allows it. `wanted_headers`: Access-Control-Request-Headers. Pure.
std::vector<std::pair<std::string, std::string>> CorsHeaders(absl::string_view rules,
                                                             absl::string_view origin,
                                                             absl::string_view method,
                                                             absl::string_view wanted_headers);

// The same without rules: any request is allowed if one of `origins`, which may have the wildcards
// * and ?, matches.
std::vector<std::pair<std::string, std::string>> DefaultCorsHeaders(
    const std::vector<std::string>& origins, absl::string_view origin,
    absl::string_view wanted_headers, bool preflight);

}  // namespace ballast::s3
