// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/json_fields.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"

namespace ballast::admin::minio {
namespace {

constexpr char kDenyAll[] =
    R"({"Statement":[{"Action":["s3:*"],"Effect":"Deny","Resource":["arn:aws:s3:::*"]}],)"
    R"("Version":"2012-10-17"})";

bool LacksVersion(const Value& policy) {
  const Value version = policy.value("Version", Value());
  return version.is_null() || (version.is_string() && version.get<std::string>().empty());
}

// Those that are objects; the parser of policies reports the others.
std::vector<Value*> StatementsOf(Value& policy) {
  std::vector<Value*> statements;
  if (!policy.contains("Statement") || !policy["Statement"].is_array()) return statements;
  for (Value& statement : policy["Statement"]) {
    if (statement.is_object()) statements.push_back(&statement);
  }
  return statements;
}

}  // namespace

Fields::Fields(const Value& object) : object_(object) {
  if (!object.is_object()) status_ = absl::InvalidArgumentError("a JSON object is required");
}

void Fields::Reject(const char* name, absl::string_view expected) {
  status_.Update(absl::InvalidArgumentError(absl::StrCat("'", name, "' must be ", expected)));
}

const Value* Fields::Find(const char* name, Value::value_t type, absl::string_view expected) {
  const auto found = object_.find(name);
  if (found == object_.end() || found->is_null()) return nullptr;
  if (found->type() == type) return &*found;
  Reject(name, expected);
  return nullptr;
}

std::string Fields::Text(const char* name) {
  const Value* const value = Find(name, Value::value_t::string, "a string");
  return value == nullptr ? "" : value->get<std::string>();
}

std::string Fields::Line(const char* name) {
  std::string text = Text(name);
  std::replace_if(text.begin(), text.end(), absl::ascii_iscntrl, ' ');
  return text;
}

std::vector<std::string> Fields::Texts(const char* name) {
  constexpr absl::string_view kExpected = "a list of strings";
  const Value* const list = Find(name, Value::value_t::array, kExpected);
  if (list == nullptr) return {};
  if (std::all_of(list->begin(), list->end(), [](const Value& one) { return one.is_string(); }))
    return list->get<std::vector<std::string>>();
  Reject(name, kExpected);
  return {};
}

bool Fields::Flag(const char* name) {
  const Value* const value = Find(name, Value::value_t::boolean, "true or false");
  return value != nullptr && value->get<bool>();
}

uint64_t Fields::Number(const char* name) {
  const Value* const value = Find(name, Value::value_t::number_unsigned, "a whole number from 0");
  return value == nullptr ? 0 : value->get<uint64_t>();
}

std::optional<bool> Fields::Disabled(const char* name) {
  const std::string text = Text(name);
  const std::optional<bool> disabled = ParseDisabled(text);
  if (!disabled.has_value() && !text.empty()) Reject(name, "enabled, disabled, on or off");
  return disabled;
}

std::optional<uint64_t> Fields::Expiry(const char* name) {
  constexpr absl::string_view kExpected = "a time such as 2030-01-31T12:00:00Z";
  const Value* const value = Find(name, Value::value_t::string, kExpected);
  if (value == nullptr) return std::nullopt;
  const std::string text = value->get<std::string>();
  if (text.empty()) return 0;
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) ||
      absl::ToCivilYear(time, absl::UTCTimeZone()).year() > 9999) {
    Reject(name, kExpected);
    return std::nullopt;
  }
  if (time == absl::UnixEpoch() || absl::ToCivilYear(time, absl::UTCTimeZone()).year() <= 1)
    return 0;
  return std::max<int64_t>(absl::ToUnixMillis(time), 1);
}

std::optional<std::string> Fields::KeyPolicy(const char* name) {
  const Value* const policy = Find(name, Value::value_t::object, "a policy document");
  if (policy == nullptr) return std::nullopt;
  if (!LacksStatements(*policy)) return StablePolicyText(*policy);
  // A misspelled Statement must not result in a key without limits.
  for (const auto& member : policy->items()) {
    if (member.key() != "Version" && member.key() != "Statement" && member.key() != "ID") {
      Reject(name, "a policy document with a Statement");
      return std::nullopt;
    }
  }
  return LacksVersion(*policy) ? "" : kDenyAll;
}

std::optional<bool> ParseDisabled(absl::string_view status) {
  if (status == "enabled" || status == "on") return false;
  if (status == "disabled" || status == "off") return true;
  return std::nullopt;
}

const char* StatusText(bool disabled) { return disabled ? "disabled" : "enabled"; }

std::string TimeText(uint64_t unix_ms) {
  constexpr uint64_t kEndOfYear9999 = 253'402'300'799'000;
  const absl::Time time =
      absl::FromUnixMillis(static_cast<int64_t>(std::min(unix_ms, kEndOfYear9999)));
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", time, absl::UTCTimeZone());
}

std::vector<std::string> SplitNames(absl::string_view joined_by_commas) {
  std::vector<std::string> names = absl::StrSplit(joined_by_commas, ',', absl::SkipWhitespace());
  for (std::string& name : names) absl::StripAsciiWhitespace(&name);
  return names;
}

std::string TextOf(const Value& value) {
  return value.dump(-1, ' ', false, Value::error_handler_t::replace);
}

Value PolicyFromMinio(Value policy) {
  if (!policy.is_object()) return policy;
  if (LacksVersion(policy)) policy["Version"] = "2012-10-17";
  for (Value* const statement : StatementsOf(policy)) statement->erase("Principal");
  return policy;
}

std::string StablePolicyText(Value policy) {
  policy = PolicyFromMinio(std::move(policy));
  for (Value* const statement : StatementsOf(policy)) {
    for (Value& member : *statement) {
      if (member.is_array()) std::sort(member.begin(), member.end());
    }
  }
  return TextOf(policy);
}

bool LacksStatements(const Value& policy) {
  return policy.is_object() && policy.value("Statement", Value()).empty();
}

Value PolicyForMinio(absl::string_view text) {
  Value policy = Value::parse(text.begin(), text.end(), nullptr, /*allow_exceptions=*/false);
  if (!policy.is_object()) return Value::object();
  if (policy["Statement"].is_object()) policy["Statement"] = Value::array({policy["Statement"]});
  return policy;
}

}  // namespace ballast::admin::minio
