// SPDX-License-Identifier: Apache-2.0
#include "tools/import/import_origin.h"

#include <nlohmann/json.hpp>

#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "gateway/admin/methods/supplied_identities.h"

namespace ballast::s3::importer {
namespace {

absl::Status CallIfSupported(const StoreJob& job, const api::RecordOriginRequest& request,
                             api::RecordOriginResponse& response) {
  if (job.admin == nullptr || job.origin.empty()) return absl::OkStatus();
  absl::Status status = job.admin(request, response);
  const bool lacks_method =
      absl::IsUnimplemented(status) || absl::IsNotFound(status) || absl::IsPermissionDenied(status);
  return lacks_method ? absl::OkStatus() : status;
}

}  // namespace

std::string OriginOfDeployment(const std::string& minio_id) { return "disks " + minio_id; }

std::string OriginOfUrl(StoreJob job, absl::string_view url) {
  StoreRequest request;
  request.admin_route = "info";
  const StoreReply reply = job.source.Call(request).value_or(StoreReply());
  auto info = nlohmann::json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  if (info.is_object() && info["deploymentID"].is_string()) {
    job.origin = OriginOfDeployment(info["deploymentID"].get<std::string>());
    if (!ReadImportOrigin(job).value_or(Supplied()).empty()) return job.origin;
  }
  return std::string(absl::StripSuffix(url, "/"));
}

absl::StatusOr<Supplied> ReadImportOrigin(const StoreJob& job) {
  api::RecordOriginRequest request;
  request.set_source(job.origin);
  api::RecordOriginResponse response;
  RETURN_IF_ERROR(CallIfSupported(job, request, response));
  Supplied supplied;
  for (const api::OriginEntry& entry : response.entries()) {
    const auto digests = nlohmann::json::parse(entry.digests(), nullptr, false);
    if (!digests.is_object()) continue;
    for (const auto& [field, digest] : digests.items()) {
      if (digest.is_string()) supplied[entry.name()][field] = digest.get<std::string>();
    }
  }
  return supplied;
}

absl::Status ChangeImportOrigin(const StoreJob& job, const Supplied& changes) {
  if (job.options.dry_run) return absl::OkStatus();
  api::RecordOriginResponse response;
  for (const api::RecordOriginRequest& request : admin::PlanOriginRequests(job.origin, changes))
    RETURN_IF_ERROR(CallIfSupported(job, request, response));
  return absl::OkStatus();
}

}  // namespace ballast::s3::importer
