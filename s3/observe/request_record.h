// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "s3/api/entry_outcome.h"

namespace ballast::s3 {

struct Bucket;
namespace iam {
struct Principal;
}  // namespace iam

// A finished request to the S3 endpoint or the console. It has no secret, signature or query string.
// The strings are valid only during OnRequest. Those marked "input" are arbitrary bytes from the client.
struct RequestRecord {
  enum class Origin { kS3, kConsole, kAdminHttp, kGrpc };

  absl::string_view id;  // the x-amz-request-id of the response
  Origin origin = Origin::kS3;
  absl::Time begun;
  absl::Duration elapsed;
  absl::string_view method;  // input
  // From a fixed set: a row of the table of operations, "Health", "Preflight" or "Unknown", or an
  // action of the console, such as "ConsoleLogin" or "ballast key create".
  absl::string_view operation;
  absl::string_view bucket;      // input
  absl::string_view key;         // input
  absl::string_view version_id;  // input
  absl::string_view detail;      // input: the arguments of an administrative action
  bool administrative = false;   // not an S3 operation
  int http_status = 0;
  absl::string_view error;  // the S3 error code; empty on success
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  absl::string_view peer;           // HOST:PORT
  absl::string_view user_agent;     // input
  absl::string_view access_key_id;  // empty unless it was authenticated
  absl::string_view account;
  absl::Span<const EntryOutcome> entries;  // input: of DeleteObjects
  absl::string_view admin_method = {};     // of the admin API, such as "SetQuota"
  absl::string_view reason = {};           // input: the message of `error`
  // Whose usage it is. Both are null unless it is an S3 operation, and empty until they were found.
  const iam::Principal* principal = nullptr;
  const Bucket* found_bucket = nullptr;  // of a view: its source
};

// Implementations are thread-safe and do not block: they run on the thread of the request.
class RequestObserver {
 public:
  virtual ~RequestObserver() = default;
  virtual void OnRequest(const RequestRecord& record) = 0;
};

}  // namespace ballast::s3
