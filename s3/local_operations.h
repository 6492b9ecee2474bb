// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "s3/api/call.h"
#include "s3/api/objects/encryption.h"

namespace ballast::s3 {

// Authorizes and runs S3's operations on buckets where there may be no endpoint, for a caller that is
// authenticated already. Thread-safe; `client` outlives it.
class LocalOperations {
 public:
  LocalOperations(client::Client& client, EndpointOptions options)
      : client_(client),
        options_(std::move(options)),
        buckets_(client),
        rights_(client),
        quotas_(client),
        key_ring_(client, KeyFilesOf(options_)) {}

  // `request` has the method, the headers and the connection. Returns the response's body, or an S3 error.
  // New lifecycle rules keep the bucket's minimum size for transitions, unless a header gives one.
  absl::StatusOr<std::string> Run(const iam::Principal& principal, const Caller& caller,
                                  Request request, const std::string& bucket_name,
                                  const std::string& subresource, const std::string& body);

  const EndpointOptions& options() const { return options_; }
  KeyRingStore& key_ring() { return key_ring_; }

 private:
  client::Client& client_;
  const EndpointOptions options_;
  Buckets buckets_;
  Rights rights_;
  Quotas quotas_;
  KeyRingStore key_ring_;
};

}  // namespace ballast::s3
