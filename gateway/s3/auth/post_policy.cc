// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/auth/post_policy.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/http/s3_error.h"

namespace ballast::s3 {
namespace {

using Json = nlohmann::json;

// Fields that need no condition: the signature's own, and those that nobody reads.
bool NeedsNoCondition(absl::string_view field) {
  return field == "policy" || field == "x-amz-signature" || field == "signature" ||
         field == "awsaccesskeyid" || field == "file" || absl::StartsWith(field, "x-ignore-");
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
  const absl::Status unfit = MakeError(kInvalidPolicy, "the policy is no document of a policy");
  const Json json = Json::parse(text.begin(), text.end(), nullptr, false);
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
    if (condition.is_object()) {  // {"acl": "private"}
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
      if (!ReadLength(condition[1], &policy.file_bytes_min_) ||
          !ReadLength(condition[2], &policy.file_bytes_max_)) {
        return unfit;
      }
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
    if (condition.prefix ? !absl::StartsWith(value, condition.value) : value != condition.value) {
      return MakeError(kAccessDenied,
                       absl::StrCat("the policy does not allow this value of ", condition.field));
    }
  }
  for (const FormField& field : fields) {
    const bool named = absl::c_any_of(
        conditions_, [&](const Condition& condition) { return condition.field == field.name; });
    if (!named && !NeedsNoCondition(field.name)) {
      return MakeError(kAccessDenied, absl::StrCat("the policy says nothing of ", field.name));
    }
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
