// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"

namespace ballast::s3 {

// A field of an upload by form, its name in lower case.
struct FormField {
  std::string name;
  std::string value;
};

// What somebody who may write allows the holder of a form to upload: a signed JSON document. Pure.
class PostPolicy {
 public:
  // `json`: the document, no longer in base64. kInvalidPolicy if it is none.
  static absl::StatusOr<PostPolicy> Parse(absl::string_view json);

  // kAccessDenied if it has expired, if a condition does not hold, or if a field has none.
  absl::Status Check(absl::Span<const FormField> fields, absl::string_view bucket,
                     absl::Time now) const;

  uint64_t file_bytes_min() const { return file_bytes_min_; }
  uint64_t file_bytes_max() const { return file_bytes_max_; }

 private:
  struct Condition {
    std::string field;  // lower case
    std::string value;
    bool prefix = false;  // the field only has to begin with `value`
  };

  absl::Time expiration_;
  std::vector<Condition> conditions_;
  uint64_t file_bytes_min_ = 0;
  uint64_t file_bytes_max_ = UINT64_MAX;
};

}  // namespace ballast::s3
