// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/listing_page.h"
#include "replication/transfer/store.h"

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
  std::string certificates = "";  // PEM, instead of `ca_file`
  std::string probe_url = "";     // as in HttpClient::Options
  bool replicates = false;        // its requests pass a write fence
  std::string proxy = "";         // passes CheckProxyUrl; overrides `use_proxy`
};

// INVALID_ARGUMENT unless it is http[s]://HOST[:PORT]. Does not quote it: it may hold a password.
absl::Status CheckStoreUrl(absl::string_view what, absl::string_view url);
// The same, but it may have credentials.
absl::Status CheckProxyUrl(absl::string_view what, absl::string_view url);

// An S3 endpoint, addressed in path style with signature version 4. Thread-safe.
//
// Errors: those of HttpClient, and by HTTP status: NOT_FOUND (404), PERMISSION_DENIED (403),
// ABORTED (409, 412), UNIMPLEMENTED (405, 501), UNAVAILABLE (407, 408, 429, 5xx but 507, and
// the codes of throttling), and otherwise INVALID_ARGUMENT.
class RemoteStore final : public Store {
 public:
  RemoteStore(StoreOptions options, uint32_t retries, const client::Cancellation& cancel);

  // One attempt, whatever the status of its response.
  absl::StatusOr<std::unique_ptr<HttpResponse>> Send(const StoreRequest& request);

  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request) override;
  bool is_source() const override { return options_.is_source; }
  // How many it has made.
  uint64_t requests() const { return requests_; }

 private:
  absl::StatusOr<std::unique_ptr<HttpResponse>> Exchange(const StoreRequest& request,
                                                         const std::string& region);
  absl::StatusOr<std::unique_ptr<HttpResponse>> OpenAdminRoute(const StoreRequest& request);
  std::string CurrentRegion();
  HttpRequest Sign(const StoreRequest& request, const std::string& region) const;

  const StoreOptions options_;
  HttpClient http_;
  mutable std::atomic<uint64_t> requests_ = 0;
  absl::Mutex mu_;
  std::string region_ ABSL_GUARDED_BY(mu_);  // follows what the store asks for
};

// The encoded path and query.
std::string TargetOf(const StoreRequest& request);

// The error for a response of the store with this name.
absl::Status RefusalOf(absl::string_view store, int status, absl::string_view body);

// The text of a child of the document's root; empty if there is none.
std::string RootText(absl::string_view xml, const char* child);

// Reads a bucket's listing key by key. Holds one page and the versions of one key. For one thread.
class KeyLister final : public KeyStream {
 public:
  // Without `versions` it uses ListObjectsV2, which every store has.
  KeyLister(Store& store, std::string bucket, std::string prefix, bool versions,
            size_t page_entries = 1000);

  // As in ParseListingPage. By default, only for a source.
  void set_merge_by_time(bool merge) { merge_by_time_ = merge; }
  // Before the first Next.
  void StartAfter(const std::string& key) {
    page_.next = QueryPairs(1, {versions_ ? "key-marker" : "start-after", key});
  }
  void AddHeader(const std::string& name, const std::string& value) {
    request_.headers[name] = value;
  }

  absl::StatusOr<std::optional<KeyHistory>> Next() override;
  // The present history of the key that is the prefix.
  absl::StatusOr<History> First(const std::string& key);

 private:
  absl::Status ReadPage();

  Store& store_;
  const bool versions_;
  bool merge_by_time_ = store_.is_source();
  StoreRequest request_;
  ListingPage page_;
  size_t position_ = 0;
  bool started_ = false;
};

}  // namespace ballast::s3::importer
