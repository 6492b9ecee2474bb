// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// The values in MinIO's JSON messages and files. Pure.

namespace ballast::admin::minio {

using Value = nlohmann::json;

// Reads the members of an object, which outlives it. A member that is null counts as absent. One of the
// wrong type is absent too, and makes status() INVALID_ARGUMENT; the message quotes no value.
class Fields {
 public:
  explicit Fields(const Value& object);

  const absl::Status& status() const { return status_; }

  // Empty, false or 0 if absent.
  std::string Text(const char* name);
  std::string Line(const char* name);  // with spaces for control characters
  std::vector<std::string> Texts(const char* name);
  bool Flag(const char* name);
  uint64_t Number(const char* name);
  // As ParseDisabled; absent if it is empty.
  std::optional<bool> Disabled(const char* name);
  // In milliseconds since 1970, and 0 for never.
  std::optional<uint64_t> Expiry(const char* name);
  // The text of the policy that narrows a key, and an empty one for none.
  std::optional<std::string> KeyPolicy(const char* name);

 private:
  const Value* Find(const char* name, Value::value_t type, absl::string_view expected);
  void Reject(const char* name, absl::string_view expected);

  const Value& object_;
  absl::Status status_;
};

// Of "enabled" or "on", and "disabled" or "off". Absent for anything else.
std::optional<bool> ParseDisabled(absl::string_view status);
const char* StatusText(bool disabled);
// RFC 3339. MinIO reads the result for 0 as never.
std::string TimeText(uint64_t unix_ms);
std::vector<std::string> SplitNames(absl::string_view joined_by_commas);
// One line. Invalid UTF-8 is replaced.
std::string TextOf(const Value& value);

// A document that means to Ballast what `policy` means to MinIO, which assumes the current Version and
// ignores a Principal.
Value PolicyFromMinio(Value policy);
// The same as a text that does not depend on the order of actions and resources, which MinIO varies.
std::string StablePolicyText(Value policy);
// Whether an object has no Statement, or an empty one.
bool LacksStatements(const Value& policy);
// A stored policy with its statements in an array, which MinIO's clients require.
Value PolicyForMinio(absl::string_view text);

}  // namespace ballast::admin::minio
