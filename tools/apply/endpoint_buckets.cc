// SPDX-License-Identifier: Apache-2.0
#include "tools/apply/endpoint_buckets.h"

#include <string>
#include <utility>

#include "common/base/status_macros.h"
#include "gateway/s3/api/parameters.h"
#include "gateway/transfer/remote_store.h"

namespace ballast::apply {
namespace {

constexpr uint32_t kEndpointRetries = 5;

class EndpointBuckets final : public BucketApi {
 public:
  explicit EndpointBuckets(const client::Command& command)
      : store_(*command.endpoint, kEndpointRetries, command.cancel) {}

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource,
                                   const std::string& body) override {
    s3::importer::StoreRequest request;
    request.method = method;
    request.bucket = bucket;
    if (!subresource.empty()) request.query = {{subresource, ""}};
    request.document = body;
    if (method == "PUT" && subresource == "policy") {
      request.headers[std::string(s3::param::kPolicyScope.name)] = "all";
    }
    ASSIGN_OR_RETURN(s3::importer::StoreReply reply, store_.CallWithRetries(request));
    return std::move(reply.body);
  }

 private:
  s3::importer::RemoteStore store_;
};

}  // namespace

std::unique_ptr<BucketApi> MakeEndpointBuckets(const client::Command& command) {
  return std::make_unique<EndpointBuckets>(command);
}

}  // namespace ballast::apply
