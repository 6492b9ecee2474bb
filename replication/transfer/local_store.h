// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "replication/transfer/store.h"

namespace ballast::s3 {
class Router;
}  // namespace ballast::s3

namespace ballast::s3::importer {

// An S3 endpoint of this process as a destination. A request runs on the calling thread with the rights
// of an access key, without a socket or a signature. Responses are buffered. `router` outlives it.
class LocalStore final : public Store {
 public:
  LocalStore(Router& router, std::string key_id, uint32_t retries,
             const client::Cancellation& cancel)
      : Store(retries, cancel), router_(router), key_id_(std::move(key_id)) {}

  bool is_in_process() const override { return true; }
  bool is_source() const override { return false; }
  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request) override;

 private:
  Router& router_;
  const std::string key_id_;
};

}  // namespace ballast::s3::importer
