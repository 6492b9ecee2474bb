// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "admin/console/login_table.h"
#include "s3/router.h"

namespace ballast::s3::console {

// Downloads of many objects as one zip archive (console/README.md#archives). It lists and reads by S3 requests of
// the login's access key, so S3's rights, limits and logs apply. Thread-safe; `router` outlives it.
class Archives {
 public:
  explicit Archives(Router& router) : router_(router) {}

  // POST keeps a selection and sends its id. GET sends that archive, or with `progress` its state. Only the same
  // login finds it. If an object cannot be read, the response breaks off before the archive's index.
  absl::Status Handle(const Login& login, const Request& request, Response& response);

 private:
  struct Archive;
  class Download;

  Router& router_;
  std::atomic<uint64_t> index_bytes_ = 0;  // of all downloads
  absl::Mutex mu_;
  std::deque<std::shared_ptr<Archive>> recent_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::console
