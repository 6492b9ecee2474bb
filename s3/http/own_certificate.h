// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/security/certificates.h"

namespace ballast::s3 {

// The certificate of --tls. It is only in memory, and its authority follows from the store's sealing key.
// Until that is known, the authority is one that nobody trusts. Thread-safe.
class OwnCertificate {
 public:
  void UseSealingKey(const std::string& key);

  // For `names`, and the machine's own names and addresses. It is issued anew when one of them or the
  // key has changed, and each month.
  absl::StatusOr<security::Credentials> Current(std::set<std::string> names);

 private:
  absl::Mutex mu_;
  std::string key_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> names_ ABSL_GUARDED_BY(mu_);  // of `current_`; empty: it is outdated
  int64_t month_ ABSL_GUARDED_BY(mu_) = 0;
  security::Credentials current_ ABSL_GUARDED_BY(mu_);
};

// Whether it is an IP address, or a host name that may start with "*.".
bool FitsCertificate(const std::string& name);

}  // namespace ballast::s3
