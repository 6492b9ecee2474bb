// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/target.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/version_ids.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {

RawTarget SplitTarget(absl::string_view target) {
  const size_t scheme = absl::StartsWith(target, "/") ? target.npos : target.find("://");
  if (scheme != target.npos) {
    const size_t path = target.find('/', scheme + 3);
    target = path == target.npos ? "/" : target.substr(path);
  }
  const std::pair<absl::string_view, absl::string_view> halves =
      absl::StrSplit(target, absl::MaxSplits('?', 1));
  return {halves.first, halves.second};
}

bool Query::Has(absl::string_view name) const {
  for (const QueryParameter& parameter : parameters_) {
    if (parameter.name == name) {
      return true;
    }
  }
  return false;
}

absl::string_view Query::Get(absl::string_view name) const {
  for (const QueryParameter& parameter : parameters_) {
    if (parameter.name == name) {
      return parameter.value;
    }
  }
  return "";
}

absl::StatusOr<Query> ParseQuery(absl::string_view raw_query) {
  std::vector<QueryParameter> parameters;
  parameters.reserve(raw_query.empty() ? 0 : 8);  // of a presigned URL
  for (const absl::string_view part : absl::StrSplit(raw_query, '&', absl::SkipEmpty())) {
    constexpr size_t kParametersMax = 1000;
    if (parameters.size() == kParametersMax) {
      return MakeError(kInvalidArgument, "a request has at most 1000 parameters");
    }
    const std::pair<absl::string_view, absl::string_view> sides =
        absl::StrSplit(part, absl::MaxSplits('=', 1));
    ASSIGN_OR_RETURN(std::string name, UriDecode(sides.first, Plus::kIsSpace));
    ASSIGN_OR_RETURN(std::string value, UriDecode(sides.second, Plus::kIsSpace));
    parameters.push_back({std::move(name), std::move(value)});
  }
  return Query(std::move(parameters));
}

absl::string_view BucketOfHost(absl::string_view host, absl::Span<const std::string> domains) {
  if (absl::StartsWith(host, "[")) {
    return "";  // IPv6
  }
  host = absl::StripSuffix(host.substr(0, host.find(':')), ".");
  absl::string_view bucket;  // the shortest, since one domain may be part of another
  for (const std::string& given : domains) {
    const absl::string_view domain = absl::StripSuffix(given, ".");
    if (absl::EqualsIgnoreCase(host, domain)) {
      return "";
    }
    if (host.size() > domain.size() + 1 && absl::EndsWithIgnoreCase(host, domain) &&
        host[host.size() - domain.size() - 1] == '.') {
      const absl::string_view found = host.substr(0, host.size() - domain.size() - 1);
      bucket = bucket.empty() || found.size() < bucket.size() ? found : bucket;
    }
  }
  return bucket;
}

absl::StatusOr<ObjectName> ParseObjectName(absl::string_view raw_path, absl::string_view host,
                                           absl::Span<const std::string> domains) {
  absl::ConsumePrefix(&raw_path, "/");
  const absl::string_view host_bucket = BucketOfHost(host, domains);
  ObjectName name{absl::AsciiStrToLower(host_bucket), ""};
  if (host_bucket.empty()) {
    const size_t slash = raw_path.find('/');
    ASSIGN_OR_RETURN(name.bucket, UriDecode(raw_path.substr(0, slash), Plus::kIsSpace));
    raw_path = slash == raw_path.npos ? "" : raw_path.substr(slash + 1);
  }
  ASSIGN_OR_RETURN(name.key, UriDecode(raw_path, Plus::kIsSpace));
  return name;
}

constexpr absl::string_view kCopiedVersion = "?versionId=";

std::string VersionOfCopySource(absl::string_view value) {
  const size_t start = value.find(kCopiedVersion);
  if (start == value.npos) return "";
  return UriDecode(value.substr(start + kCopiedVersion.size()), Plus::kIsPlus).value_or("");
}

absl::StatusOr<ObjectName> ParseCopySource(absl::string_view value,
                                           std::optional<uint64_t>* version_id) {
  const size_t question = value.find(kCopiedVersion);
  if (question != value.npos && !absl::EndsWith(value, kCopiedVersion)) {
    const std::optional<uint64_t> id = ReadVersionId(VersionOfCopySource(value));
    if (!id.has_value() || (version_id == nullptr && *id != 0)) {
      return WithCause(MakeError(kInvalidArgument, "the version id of the copy source is invalid"),
                       "invalid source version");
    }
    if (version_id != nullptr) *version_id = id;
  }
  ASSIGN_OR_RETURN(const std::string decoded, UriDecode(value.substr(0, question), Plus::kIsPlus));
  absl::string_view path = decoded;
  absl::ConsumePrefix(&path, "/");
  const size_t slash = path.find('/');
  if (slash == 0 || slash == path.npos || slash + 1 == path.size()) {
    return MakeError(kInvalidArgument, "the copy source must have the form BUCKET/KEY");
  }
  return ObjectName{std::string(path.substr(0, slash)), std::string(path.substr(slash + 1))};
}

}  // namespace ballast::s3
