// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/s3/endpoint_buckets.h"

#include <string>
#include <utility>

#include "common/base/status_macros.h"
#include "replication/transfer/remote_store.h"
#include "s3/api/parameters.h"

namespace ballast::apply {
namespace {

constexpr uint32_t kEndpointRetries = 5;

class EndpointBuckets final : public BucketApi {
 public:
  EndpointBuckets(const client::Command& command, bool keeps_scope)
      : store_(*command.endpoint, kEndpointRetries, command.cancel), keeps_scope_(keeps_scope) {}

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource,
                                   const std::string& body) override {
    s3::importer::StoreRequest request;
    request.method = method;
    request.bucket = bucket;
    if (!subresource.empty()) request.query = {{subresource, ""}};
    request.document = body;
    if (method == "PUT" && subresource == "policy") RETURN_IF_ERROR(AddScope(request));
    if (method == "PUT" && subresource == "lifecycle") RETURN_IF_ERROR(KeepMinimum(request));
    ASSIGN_OR_RETURN(s3::importer::StoreReply reply, store_.CallWithRetries(request));
    return std::move(reply.body);
  }

 private:
  // A header of the setting that `request` replaces.
  absl::StatusOr<std::string> StoredHeader(s3::importer::StoreRequest request,
                                           const std::string& name) {
    request.method = "GET";
    request.document.clear();
    ASSIGN_OR_RETURN(const s3::importer::StoreReply reply, store_.CallWithRetries(request));
    return s3::importer::HeaderOf(reply.headers, name);
  }

  absl::Status AddScope(s3::importer::StoreRequest& request) {
    const std::string name(s3::param::kPolicyScope.name);
    absl::StatusOr<std::string> kept = absl::NotFoundError("no scope to keep");
    if (keeps_scope_) kept = StoredHeader(request, name);
    if (absl::IsNotFound(kept.status())) {
      request.headers[name] = "all";
      return absl::OkStatus();
    }
    if (absl::IsPermissionDenied(kept.status())) {
      client::Note(
          "if the bucket came from MinIO, its policy may apply to anonymous requests only; "
          "checking that needs s3:GetBucketPolicy");
      return absl::OkStatus();
    }
    if (kept.ok() && *kept == "anonymous") {
      client::Note(
          "as in MinIO, this policy applies to anonymous requests only; 'ballast policy set' "
          "applies one to all");
    }
    return kept.status();
  }

  absl::Status KeepMinimum(s3::importer::StoreRequest& request) {
    const std::string name(s3::param::kTransitionMinimum.name);
    const absl::StatusOr<std::string> kept = StoredHeader(request, name);
    if (absl::IsNotFound(kept.status()) || absl::IsPermissionDenied(kept.status())) {
      return absl::OkStatus();
    }
    if (kept.ok() && !kept->empty()) request.headers[name] = *kept;
    return kept.status();
  }

  s3::importer::RemoteStore store_;
  const bool keeps_scope_;
};

}  // namespace

std::unique_ptr<BucketApi> MakeEndpointBuckets(const client::Command& command, bool keeps_scope) {
  return std::make_unique<EndpointBuckets>(command, keeps_scope);
}

}  // namespace ballast::apply
