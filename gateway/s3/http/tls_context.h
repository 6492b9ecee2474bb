// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/asio/ssl/context.hpp>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "gateway/s3/http/server.h"

namespace ballast::s3 {

// The certificate that new connections get. Thread-safe.
class TlsContext {
 public:
  // Fails if the files cannot be read or do not belong together.
  static absl::StatusOr<std::unique_ptr<TlsContext>> Load(const TlsFiles& files);

  std::shared_ptr<boost::asio::ssl::context> current() const;
  // Of the current certificate; none if its date is malformed.
  std::optional<absl::Time> Expiry() const;

  // Reads the files, and takes them if they have changed. If they do not fit, which is logged once
  // for each content, the old certificate stays.
  void Refresh();

 private:
  explicit TlsContext(const TlsFiles& files) : files_(files) {}
  absl::Status ReadAgain();

  const TlsFiles files_;
  mutable absl::Mutex mu_;
  std::string content_ ABSL_GUARDED_BY(mu_);  // of both files, as last seen
  std::shared_ptr<boost::asio::ssl::context> current_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
