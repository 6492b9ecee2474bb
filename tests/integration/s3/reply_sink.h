// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "catalog/protocol/response.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {

// Collects one response in memory. It asks for HTTP/1.0, whose bodies have no chunk framing.
class ReplySink final : public s3::ResponseSink {
 public:
  explicit ReplySink(bool head_only) : response_(*this, {.head_only = head_only, .http10 = true}) {}

  absl::Status Write(absl::Span<const absl::string_view> pieces) override;
  bool KeepsAlive() override { return false; }

  s3::Response& response() { return response_; }
  Reply Finish(std::string request) const;

 private:
  s3::Response response_;
  std::string bytes_;
};

}  // namespace ballast::harness
