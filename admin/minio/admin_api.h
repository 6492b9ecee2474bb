// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "admin/service.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "common/base/steady_time.h"

namespace ballast::admin::minio {

inline constexpr absl::string_view kPathPrefix = "/minio/admin/";
inline constexpr absl::string_view kKmsPathPrefix = "/minio/kms/";

// MinIO's admin API (docs/s3/minio_admin.md). It translates requests into calls of the admin service,
// which authorizes and audits them. Thread-safe; `service` outlives it.
class AdminApi {
 public:
  // Unless `enabled`, it refuses all requests.
  AdminApi(Service& service, bool enabled);

  // Requires: the target starts with kPathPrefix or kKmsPathPrefix.
  void Handle(const s3::Request& request, s3::Response& response) const;

 private:
  Service& service_;
  const bool enabled_;
  const SteadyTime started_;
};

}  // namespace ballast::admin::minio
