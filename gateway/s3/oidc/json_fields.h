// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// Reads JSON from untrusted sources without exceptions. Pure.

namespace ballast::s3::oidc {

using Json = nlohmann::json;

// Null if the text is not an object, or is nested too deeply.
Json ParseObject(absl::string_view text);
// Null if `object` is not one, or has no such member.
const Json& Member(const Json& object, const std::string& name);
// Empty if the member is not a string.
std::string TextOf(const Json& object, const std::string& name);
// A string, number or boolean, or those in an array, as text.
std::vector<std::string> ValuesOf(const Json& value);
// Replaces bytes that are not UTF-8.
std::string Serialize(const Json& value);

}  // namespace ballast::s3::oidc
