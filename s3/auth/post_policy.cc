// SPDX-License-Identifier: Apache-2.0
#include "s3/auth/post_policy.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/json_syntax.h"

namespace ballast::s3 {
namespace {

using Json = nlohmann::json;

// Fields that need no condition: the signature's own, those that nobody reads, and checksums, which
// can only make an upload fail.
bool NeedsNoCondition(absl::string_view field) {
  return field == "policy" || field == "x-amz-signature" || field == "signature" ||
         field == "awsaccesskeyid" || field == "file" || absl::StartsWith(field, "x-ignore-") ||
         absl::StartsWith(field, "x-amz-checksum-");
}

// Browsers use the last of several content types, so each one must have the prefix.
bool HasPrefix(absl::string_view field, absl::string_view value, absl::string_view prefix) {
  if (field != "content-type") return absl::StartsWith(value, prefix);
  const std::vector<absl::string_view> types = absl::StrSplit(value, ',');
  return absl::c_all_of(types, [&](absl::string_view type) {
    return absl::StartsWith(absl::StripLeadingAsciiWhitespace(type), prefix);
  });
}

// Numbers may be quoted.
bool ReadLength(const Json& json, uint64_t* length) {
  if (json.is_number_unsigned()) {
    *length = json.get<uint64_t>();
    return true;
  }
  return json.is_string() && absl::SimpleAtoi(json.get_ref<const std::string&>(), length);
}

}  // namespace

absl::StatusOr<PostPolicy> PostPolicy::Parse(absl::string_view text) {
  const absl::Status unfit = MakeError(kInvalidPolicy, "the policy document is malformed");
  const Json json = Json::parse(text.begin(), text.end(), nullptr, false);
  if (json.is_discarded()) return MakeError(kInvalidPolicy, InvalidJsonText("the policy", text));
  const auto member = [](const Json& object, const char* name) {
    return object.is_object() && object.contains(name) ? object[name] : Json();
  };
  const Json expiration = member(json, "expiration");
  const Json conditions = member(json, "conditions");
  PostPolicy policy;
  if (!expiration.is_string() || !conditions.is_array() ||
      !absl::ParseTime(absl::RFC3339_full, expiration.get<std::string>(), &policy.expiration_,
                       nullptr)) {
    return unfit;
  }
  for (const Json& condition : conditions) {
    if (condition.is_object() && !condition.empty()) {  // {"acl": "private"}
      for (const auto& [name, value] : condition.items()) {
        if (!value.is_string()) {
          return unfit;
        }
        policy.conditions_.push_back({absl::AsciiStrToLower(name), value.get<std::string>()});
      }
      continue;
    }
    if (!condition.is_array() || condition.size() != 3 || !condition[0].is_string()) {
      return unfit;
    }
    const std::string kind = absl::AsciiStrToLower(condition[0].get<std::string>());
    if (kind == "content-length-range") {
      uint64_t bytes_min = 0;
      uint64_t bytes_max = 0;
      if (!ReadLength(condition[1], &bytes_min) || !ReadLength(condition[2], &bytes_max)) {
        return unfit;
      }
      policy.file_bytes_min_ = std::max(policy.file_bytes_min_, bytes_min);
      policy.file_bytes_max_ = std::min(policy.file_bytes_max_, bytes_max);
      continue;
    }
    // ["starts-with", "$key", "user/"]
    if ((kind != "eq" && kind != "starts-with") || !condition[1].is_string() ||
        !condition[2].is_string() || !absl::StartsWith(condition[1].get<std::string>(), "$")) {
      return unfit;
    }
    policy.conditions_.push_back({absl::AsciiStrToLower(condition[1].get<std::string>().substr(1)),
                                  condition[2].get<std::string>(), kind == "starts-with"});
  }
  return policy;
}

absl::Status PostPolicy::Check(absl::Span<const FormField> fields, absl::string_view bucket,
                               absl::Time now) const {
  if (now > expiration_) {
    return MakeError(kAccessDenied, "the policy has expired");
  }
  const auto value_of = [&](absl::string_view name) -> absl::string_view {
    const auto field = absl::c_find_if(fields, [&](const FormField& f) { return f.name == name; });
    if (name == "bucket") {
      return bucket;
    }
    return field == fields.end() ? absl::string_view() : absl::string_view(field->value);
  };
  for (const Condition& condition : conditions_) {
    const absl::string_view value = value_of(condition.field);
    if (condition.prefix ? !HasPrefix(condition.field, value, condition.value)
                         : value != condition.value) {
      return MakeError(kAccessDenied,
                       absl::StrCat("the policy does not allow this value of ", condition.field));
    }
  }
  const auto named = [&](absl::string_view field) {
    return absl::c_any_of(conditions_, [&](const Condition& one) { return one.field == field; });
  };
  if (!named("bucket")) return MakeError(kAccessDenied, "the policy has no condition for bucket");
  for (const FormField& field : fields) {
    if (!named(field.name) && !NeedsNoCondition(field.name)) {
      return MakeError(kAccessDenied, absl::StrCat("the policy has no condition for ", field.name));
    }
    // Conditions are checked against the first field of a name.
    if (field.name != "bucket" && field.value != value_of(field.name)) {
      return MakeError(kInvalidArgument, absl::StrCat("the form has two values of ", field.name));
    }
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
