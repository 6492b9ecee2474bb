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

// The modes other than the default.
inline constexpr char kAnonymousScope[] = "anonymous";
inline constexpr char kVaryingMinimum[] = "varies_by_storage_class";

class BucketApi {
 public:
  virtual ~BucketApi() = default;

  // Returns the response's body. An empty `subresource` is the bucket itself.
  // A `mode` goes with the PUT of a policy, as its scope, or of lifecycle rules, as their minimum size for
  // transitions. Without one, a policy binds signed requests too, and the minimum size stays.
  //   NOT_FOUND  there is no such bucket or setting
  virtual absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                           const std::string& subresource, const std::string& body,
                                           const std::string& mode) = 0;
  // The mode of an existing policy or lifecycle. It may be empty if it is the default.
  virtual absl::StatusOr<std::string> ReadMode(const std::string& bucket,
                                               const std::string& subresource) = 0;

  // The document of a setting; empty if there is none, or no such bucket.
  absl::StatusOr<std::string> Read(const std::string& bucket, const std::string& subresource) {
    absl::StatusOr<std::string> text = Send("GET", bucket, subresource, "", "");
    return absl::IsNotFound(text.status()) ? "" : text;
  }
  // An empty document removes the setting.
  absl::Status Write(const std::string& bucket, const std::string& subresource,
                     const std::string& document, const std::string& mode = "") {
    return Send(document.empty() ? "DELETE" : "PUT", bucket, subresource, document, mode).status();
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
