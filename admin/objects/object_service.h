// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "admin/objects/blocking_service.h"
#include "admin/service.h"
#include "catalog/buckets/bucket.h"
#include "catalog/policy/evaluator.h"
#include "client/public/client.h"

namespace ballast::gateway_rpc {

const google::protobuf::ServiceDescriptor& ObjectServiceDescriptor();

// What the logs say of a call.
struct ObjectCallSummary {
  absl::string_view method;     // of the like S3 request
  absl::string_view operation;  // the same; empty for a call that is not logged
  std::string key;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  admin::Requester requester;  // set before the call; a signed call replaces its account and key
  // As in RequestRecord.
  s3::iam::Principal principal = {};
  s3::Bucket found_bucket = {};
};

// Serves one call of the service Objects with the endpoint's client, whose limits on memory apply.
// Calls `await_turn` after authentication, before it reads a message. Its failure ends the call.
absl::Status HandleObjectCall(client::Client& client, s3::Router& router, BlockingCall& rpc,
                              ObjectCallSummary& summary,
                              absl::FunctionRef<absl::Status()> await_turn);

}  // namespace ballast::gateway_rpc
