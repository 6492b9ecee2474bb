// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "tools/import/http_client.h"
#include "tools/import/listing_page.h"

namespace ballast::s3::importer {

struct StoreOptions {
  std::string name;  // "source" or "destination"
  std::string url;   // passes CheckStoreUrl
  std::string region = "us-east-1";
  std::string key_id;
  std::string secret;
  std::string session_token;
  std::string ca_file;
  bool is_source = false;  // is only read, and may be behind a proxy
  bool use_proxy = false;
};

// INVALID_ARGUMENT unless it is http[s]://HOST[:PORT]. Does not quote it: it may hold a password.
absl::Status CheckStoreUrl(absl::string_view what, absl::string_view url);

struct StoreRequest {
  std::string method = "GET";
  std::string bucket;
  std::string key;
  QueryPairs query;
  Headers headers;
  std::string document;  // the body, unless there is a `stream`
  BodySource stream;
  uint64_t stream_bytes = 0;
  bool at_most_once = false;  // as in HttpRequest
  bool is_cleanup = false;    // is sent even after an interruption
  absl::Duration silence_max = HttpRequest().silence_max;

  StoreRequest With(std::string other_method, QueryPairs more = {}) const;
};

struct StoreReply {
  Headers headers;
  std::string body;
};

// An S3 endpoint, addressed in path style with signature version 4. Thread-safe.
//
// Errors: those of HttpClient, and by HTTP status: NOT_FOUND (404), PERMISSION_DENIED (403),
// ABORTED (409, 412), UNIMPLEMENTED (405, 501), UNAVAILABLE (408, 429, 5xx but 507), and
// otherwise INVALID_ARGUMENT.
class RemoteStore {
 public:
  RemoteStore(StoreOptions options, uint32_t retries, const client::Cancellation& cancel);

  // One attempt, whatever the status of its response.
  absl::StatusOr<std::unique_ptr<HttpResponse>> Send(const StoreRequest& request);

  // One attempt.
  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request);
  // One attempt, with a response of at most 32 MiB.
  absl::StatusOr<StoreReply> Call(const StoreRequest& request);
  // Call, repeated while it is UNAVAILABLE. For idempotent requests.
  absl::StatusOr<StoreReply> CallWithRetries(const StoreRequest& request);

  // After the failure of attempt number `attempt`, from 0: waits and returns true if another is due.
  bool AwaitRetry(uint32_t attempt) const;

  bool is_source() const { return options_.is_source; }

 private:
  HttpRequest Sign(const StoreRequest& request, const std::string& region) const;

  const StoreOptions options_;
  const uint32_t retries_;
  const client::Cancellation& cancel_;
  HttpClient http_;
  absl::Mutex mu_;
  std::string region_ ABSL_GUARDED_BY(mu_);  // follows what the store asks for
};

// "NoSuchKey" and so on; empty if the error had no such code.
std::string ErrorCodeOf(const absl::Status& status);

// The text of a child of the document's root; empty if there is none.
std::string RootText(absl::string_view xml, const char* child);

}  // namespace ballast::s3::importer
