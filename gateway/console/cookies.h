// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"

// The console's cookies, which scripts cannot read. Pure.

namespace ballast::s3::console {

struct Cookie {
  absl::string_view prefix;  // of its name
  absl::string_view same_site = "Strict";
  int lifetime_s = 0;  // 0: until the browser closes

  // Empty if the request has none.
  absl::string_view ValueIn(const Request& request) const;
  // An empty value removes the cookie. Without `path` it is valid for the request's directory, under
  // whatever path a proxy serves that.
  void Set(absl::string_view value, absl::string_view path, const Request& request,
           Response& response) const;
};

}  // namespace ballast::s3::console
