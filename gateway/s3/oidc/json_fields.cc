// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/oidc/json_fields.h"

namespace ballast::s3::oidc {

Json ParseObject(absl::string_view text) {
  constexpr int kDepthMax = 16;
  bool too_deep = false;
  Json parsed = Json::parse(
      text.begin(), text.end(),
      [&too_deep](int depth, Json::parse_event_t, Json&) {
        too_deep |= depth > kDepthMax;
        return true;
      },
      /*allow_exceptions=*/false);
  if (too_deep || !parsed.is_object()) return nullptr;
  return parsed;
}

const Json& Member(const Json& object, const std::string& name) {
  static const Json kAbsent;
  const auto found = object.find(name);
  return found == object.end() ? kAbsent : *found;
}

std::string TextOf(const Json& object, const std::string& name) {
  const Json& value = Member(object, name);
  return value.is_string() ? value.get<std::string>() : "";
}

std::vector<std::string> ValuesOf(const Json& value) {
  std::vector<std::string> values;
  if (value.is_object()) return values;
  for (const Json& one : value) {  // a scalar is a range of itself
    if (one.is_string()) values.push_back(one.get<std::string>());
    if (one.is_number() || one.is_boolean()) values.push_back(one.dump());
  }
  return values;
}

std::string Serialize(const Json& value) {
  return value.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace ballast::s3::oidc
