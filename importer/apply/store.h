// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "google/protobuf/message.h"

// The two ways by which a file is applied: admin methods, and S3's operations on buckets.

namespace ballast::apply {

// Calls the admin method that takes `request`.
using AdminCall = std::function<absl::Status(const google::protobuf::Message& request,
                                             google::protobuf::Message& response)>;

class BucketApi {
 public:
  virtual ~BucketApi() = default;

  // Sends a policy with the scope "all", so that it binds signed requests even in a bucket from MinIO.
  // Returns the response's body. An empty `subresource` is the bucket itself.
  //   NOT_FOUND  there is no such bucket or setting
  virtual absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                           const std::string& subresource,
                                           const std::string& body) = 0;

  // The document of a setting; empty if there is none, or no such bucket.
  absl::StatusOr<std::string> Read(const std::string& bucket, const std::string& subresource) {
    absl::StatusOr<std::string> text = Send("GET", bucket, subresource, "");
    return absl::IsNotFound(text.status()) ? "" : text;
  }
  // An empty document removes the setting.
  absl::Status Write(const std::string& bucket, const std::string& subresource,
                     const std::string& document) {
    return Send(document.empty() ? "DELETE" : "PUT", bucket, subresource, document).status();
  }

  // Finds out, as far as that changes nothing, whether default encryption can be enabled.
  virtual absl::Status CheckEncryption() { return absl::OkStatus(); }
};

// Runs the handlers of the S3 endpoint in this process, as the store's own account. `client` outlives it.
std::unique_ptr<BucketApi> MakeLocalBuckets(client::Client& client,
                                            const std::string& encryption_key_file,
                                            const std::string& kms_secret_key = "",
                                            bool accepts_unavailable_keys = false);

}  // namespace ballast::apply
