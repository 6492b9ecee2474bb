// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "gateway/admin/minio/handlers.h"

namespace ballast::admin::minio {

enum RouteTrait {
  kEncryptedRequest = 1,
  kEncryptedResponse = 2,
  kNoContent = 4,
  kArchiveRequest = 8,
  kArchiveResponse = 16,
};

struct Route {
  absl::string_view http_method;
  absl::string_view path;  // below /minio/admin/v3/, or absolute; with a final slash, a prefix
  absl::string_view action;
  // Of the admin service. Whoever may not call it with `action` is refused before the body is read.
  absl::string_view method;
  Body (*handle)(Exchange&);
  int traits = 0;

  bool Has(RouteTrait trait) const { return (traits & trait) != 0; }
};

// Null if there is none.
const Route* FindRoute(absl::string_view http_method, absl::string_view path,
                       const Exchange& exchange);
// The error for a path without a route, which names its replacement.
absl::Status RefuseRoute(absl::string_view path);

}  // namespace ballast::admin::minio
