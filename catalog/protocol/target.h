// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// Which bucket, key and parameters a request means. Pure.

namespace ballast::s3 {

// A request's target in its two halves, as sent. An absolute one loses scheme and host.
struct RawTarget {
  absl::string_view path;   // begins with a slash
  absl::string_view query;  // without the question mark
};
RawTarget SplitTarget(absl::string_view target);

struct QueryParameter {
  std::string name;
  std::string value;
};

// Decoded parameters. An empty one is an absent one, but `?uploads` and `?uploads=` both name a
// sub-resource: ask Has for those, Get for values.
class Query {
 public:
  Query() = default;
  explicit Query(std::vector<QueryParameter> parameters) : parameters_(std::move(parameters)) {}
  bool Has(absl::string_view name) const;
  absl::string_view Get(absl::string_view name) const;  // the first; empty if there is none
  const std::vector<QueryParameter>& parameters() const { return parameters_; }

 private:
  std::vector<QueryParameter> parameters_;
};
// kInvalidUri for a `%` without two hex digits.
absl::StatusOr<Query> ParseQuery(absl::string_view raw_query);

// Names are decoded and otherwise unchecked: any bytes, any length.
struct ObjectName {
  std::string bucket;  // empty: the service
  std::string key;     // empty: the bucket
};

// `/bucket/key`, or `/key` where Host is `bucket.DOMAIN` for one of `domains` (lower case, without
// port). The bucket is split off before the rest is decoded, so that `dir%2F` is a key; a `+` is a
// space. kInvalidUri as above.
absl::StatusOr<ObjectName> ParseObjectName(absl::string_view raw_path, absl::string_view host,
                                           absl::Span<const std::string> domains);

// The bucket that Host names; empty for path style, which IP addresses and unknown names have.
absl::string_view BucketOfHost(absl::string_view host, absl::Span<const std::string> domains);

// The value of x-amz-copy-source: decoded before it is split, with or without a leading slash; a
// `+` stays one. kInvalidArgument if there is no bucket or no key in it, or the version id is invalid.
// Without `version_id`, which receives it, only the id "null" is valid.
absl::StatusOr<ObjectName> ParseCopySource(absl::string_view value,
                                           std::optional<uint64_t>* version_id = nullptr);
// The text of that id; empty if there is none.
std::string VersionOfCopySource(absl::string_view value);

}  // namespace ballast::s3
