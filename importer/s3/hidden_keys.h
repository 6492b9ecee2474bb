// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "replication/transfer/report.h"
#include "replication/transfer/store.h"

namespace ballast::s3::importer {

// A source whose listings are complete. MinIO serves a key such as "a/b" but does not list it while "a"
// is an object. This finds such keys through the admin API, and notes in the report where it cannot.
// Other stores are listed as they are. Thread-safe. Its arguments outlive it.
class StoreWithHiddenKeys final : public Store {
 public:
  StoreWithHiddenKeys(Store& source, bool searches, uint32_t retries, Report& report,
                      const client::Cancellation& cancel)
      : Store(retries, cancel), source_(source), searches_(searches), report_(report) {}

  bool is_source() const override { return true; }
  bool is_minio() const override { return is_minio_; }
  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request) override;
  // Requires an earlier response to recognize MinIO.
  std::unique_ptr<KeyStream> ListKeys(const std::string& bucket, const std::string& prefix,
                                      bool versions) override;
  // FAILED_PRECONDITION for a key that is hidden and was not found, so that its copy is not pruned.
  absl::StatusOr<History> ListHistory(const std::string& bucket, const std::string& key,
                                      bool versions) override;

 private:
  class Keys;

  // The keys whose directories match `pattern`. RESOURCE_EXHAUSTED if there are too many.
  absl::StatusOr<std::map<std::string, History>> Find(const std::string& bucket,
                                                      const std::string& pattern, bool versions);

  Store& source_;
  const bool searches_;
  Report& report_;
  std::atomic<bool> is_minio_ = false;
  absl::Mutex mu_;
  std::set<std::pair<std::string, std::string>> found_ ABSL_GUARDED_BY(mu_);  // bucket and key
};

}  // namespace ballast::s3::importer
