// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/base/steady_time.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/store_errors.h"

namespace ballast::s3::importer {

// The longest pause while somebody waits for a response, and the longest in a transfer.
inline constexpr absl::Duration kInteractivePauseMax = absl::Seconds(10);
inline constexpr absl::Duration kTransferPauseMax = absl::Minutes(5);

// The delay in a Retry-After header; zero if it is malformed or past. A date counts from the
// response's Date header, because clocks differ, and from `now` if there is none. Pure.
absl::Duration ParseRetryAfter(absl::string_view value, absl::string_view date, absl::Time now);

// The time for which a store has asked to get no requests. Thread-safe.
class RequestedPause {
 public:
  explicit RequestedPause(absl::Duration limit) : limit_(limit) {}

  // Never shortens it.
  void Extend(absl::Duration delay, SteadyTime now);
  void End();
  absl::Duration Remaining(SteadyTime now) const;

 private:
  const absl::Duration limit_;
  mutable absl::Mutex mu_;
  SteadyTime until_ ABSL_GUARDED_BY(mu_);
};

inline constexpr char kQuotaRoute[] = "get-bucket-quota";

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
  std::string admin_route = "";  // of MinIO's admin API, instead of a bucket and a key
  std::shared_ptr<const StoredVersion> stored = nullptr;  // Entry::stored of the version

  StoreRequest With(std::string other_method, QueryPairs more = {}) const;
};

struct StoreReply {
  Headers headers;
  std::string body;
};

struct KeyHistory {
  std::string key;
  History history;
};

// The keys of a bucket, in order. For one thread.
class KeyStream {
 public:
  virtual ~KeyStream() = default;
  // Absent at the end.
  virtual absl::StatusOr<std::optional<KeyHistory>> Next() = 0;
};

// What an import reads or writes, in the terms of S3. Thread-safe. Errors: as RemoteStore's.
class Store {
 public:
  Store(uint32_t retries, const client::Cancellation& cancel)
      : retries_(retries), cancel_(cancel) {}
  virtual ~Store() = default;

  virtual bool is_source() const = 0;
  // Whether it is MinIO's disks: they do not change, and hashes protect their bytes.
  virtual bool is_on_disks() const { return false; }
  // Whether it is MinIO, as far as its responses have shown.
  virtual bool is_minio() const { return is_on_disks(); }
  // Whether bytes reach it without a network, which could change them.
  virtual bool is_in_process() const { return false; }

  // One attempt.
  virtual absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request) = 0;
  // One attempt, with a response of at most 32 MiB.
  absl::StatusOr<StoreReply> Call(const StoreRequest& request);
  // Call, repeated while it is UNAVAILABLE. For idempotent requests.
  absl::StatusOr<StoreReply> CallWithRetries(const StoreRequest& request);

  // Without `versions` it needs only ListObjectsV2, which every store has.
  virtual std::unique_ptr<KeyStream> ListKeys(const std::string& bucket, const std::string& prefix,
                                              bool versions);
  // The present history of one key.
  virtual absl::StatusOr<History> ListHistory(const std::string& bucket, const std::string& key,
                                              bool versions);

  // After the failure of attempt number `attempt`, from 0: waits and returns true if another is due.
  bool AwaitRetry(uint32_t attempt) const;
  // The wait alone, which doubles from 250 ms to 16 s. False if it was interrupted.
  bool AwaitBackoff(uint32_t attempt) const;
  // A conversion outlasts any outage of its store's Vault: after such a failure this waits briefly
  // and returns true.
  bool AwaitKeyService(const absl::Status& failure) const;

  // Waits while a Retry-After is in force. Reads and retries do so by themselves. A first write does
  // not, because its caller may have to check afterwards that it may still write. CANCELLED.
  absl::Status AwaitPause() const;
  // Before the first request. Several clients of one store may share it.
  void set_pause(std::shared_ptr<RequestedPause> pause) { pause_ = std::move(pause); }

 protected:
  void NoteRetryAfter(const HttpResponse& response);
  const client::Cancellation& cancel() const { return cancel_; }

 private:
  const uint32_t retries_;
  const client::Cancellation& cancel_;
  std::shared_ptr<RequestedPause> pause_ = std::make_shared<RequestedPause>(kInteractivePauseMax);
};

// A successful response that is in memory.
std::unique_ptr<HttpResponse> DocumentResponse(std::string document, Headers headers = {});

// INVALID_ARGUMENT if it is larger than 32 MiB.
absl::StatusOr<std::string> ReadWholeBody(HttpResponse& response);

}  // namespace ballast::s3::importer
