// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "gateway/s3/error_response.h"
#include "gateway/s3/router.h"

namespace ballast::s3 {

// What the router has learned of one request.
struct Router::Exchange {
  const Request& request;
  Response& response;
  const absl::Time begun;
  const Caller* const console_caller;  // null unless the console sent the request
  AdmissionTicket& ticket;
  Throttle* throttle = nullptr;  // null for the store itself
  absl::string_view operation = "Unknown";
  ObjectName name = {};
  Query query = {};
  ErrorFormat format = ErrorFormat::kS3;
  std::string detail = "";  // for the logs
  // Set by Admit.
  std::string access_key_id = "";
  iam::Principal principal = {};
  const iam::Action* action = nullptr;
  Bucket bucket = {};
  std::vector<EntryOutcome> entries = {};
  std::shared_ptr<Tracer::Subscription> trace = nullptr;
};

}  // namespace ballast::s3
