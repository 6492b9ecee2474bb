// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "common/env/periodic_job.h"
#include "gateway/s3/observe/request_record.h"

namespace ballast::s3 {

// The access log or the audit log. Its own thread writes the file, so a slow or failing file
// affects no request: lines wait in a bounded queue, and the log reports those that did not fit.
// Thread-safe.
class RequestLog final : public RequestObserver {
 public:
  enum class Kind { kAccess, kAudit };

  // `path` is as for LogFile. INVALID_ARGUMENT, naming the flag, if it cannot be opened.
  static absl::StatusOr<std::unique_ptr<RequestLog>> Open(Kind kind, const std::string& path);
  // Writes the remaining lines, but gives up on a file that blocks for several seconds.
  ~RequestLog() override;

  void OnRequest(const RequestRecord& request) override;

 private:
  class Writer;
  RequestLog(Kind kind, std::shared_ptr<Writer> writer);

  const Kind kind_;
  const std::shared_ptr<Writer> writer_;  // shared with `thread_`, which outlives this if it blocks
  std::thread thread_;
  PeriodicJob health_;  // fails while the file does
};

}  // namespace ballast::s3
