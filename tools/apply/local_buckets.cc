// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>

#include "common/base/status_macros.h"
#include "gateway/s3/api/parameters.h"
#include "gateway/s3/local_operations.h"
#include "tools/apply/store.h"

namespace ballast::apply {
namespace {

class LocalBuckets final : public BucketApi {
 public:
  LocalBuckets(client::Client& client, const s3::EndpointOptions& options)
      : operations_(client, options) {
    principal_.account = s3::iam::kStoreAccount;
  }

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource,
                                   const std::string& body) override {
    s3::Request request;
    request.method = method;
    const s3::HeaderField scope[] = {{s3::param::kPolicyScope.name, "all"}};
    if (method == "PUT" && subresource == "policy") request.headers = scope;
    return operations_.Run(principal_, s3::Caller(), request, bucket, subresource, body);
  }

  absl::Status CheckEncryption() override {
    if (operations_.options().accepts_unavailable_keys) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto ring, operations_.encryption().ring().Describe());
    if (ring.has_value()) return operations_.encryption().ring().CheckOpens(*ring);
    return operations_.encryption().ring().CheckMayCreate();
  }

 private:
  s3::LocalOperations operations_;
  s3::iam::Principal principal_;
};

}  // namespace

std::unique_ptr<BucketApi> MakeLocalBuckets(client::Client& client,
                                            const std::string& encryption_key_file,
                                            const std::string& kms_secret_key,
                                            bool accepts_unavailable_keys) {
  s3::EndpointOptions options;
  options.encryption_key_file = encryption_key_file;
  options.kms_secret_key = kms_secret_key;
  options.accepts_unavailable_keys = accepts_unavailable_keys;
  return std::make_unique<LocalBuckets>(client, options);
}

}  // namespace ballast::apply
