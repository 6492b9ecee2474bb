// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast::admin::minio {

// The bearer token of `mc admin prometheus generate`: a JWT with the issuer "prometheus", which the
// secret of an access key signs. Pure.
class MetricsToken {
 public:
  // Takes an Authorization header. Absent unless it has such a token that is valid at `now`; the
  // signature is not verified yet.
  static std::optional<MetricsToken> Parse(absl::string_view authorization, absl::Time now);

  const std::string& access_key_id() const { return access_key_id_; }
  bool IsSignedWith(absl::string_view secret) const;

 private:
  std::string access_key_id_;
  std::string algorithm_;
  std::string signed_text_;
  std::string signature_;
};

}  // namespace ballast::admin::minio
