// SPDX-License-Identifier: Apache-2.0
#include "admin/message_json.h"

#include <google/protobuf/unknown_field_set.h>

#include <limits>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "common/types/objects/key.h"
#include "protos/errors.pb.h"

namespace ballast::admin {
namespace {

using Field = google::protobuf::FieldDescriptor;

constexpr int kJsonNestingMax = 32;
constexpr int kStatusCodes = 17;

bool IsBinary(const Field& field) { return field.options().GetExtension(api::base64); }

// One value of a field; `index`: which one, if it is repeated.
Json FieldToJson(const Message& message, const Field& field, int index) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  const bool many = field.is_repeated();
  switch (field.cpp_type()) {
    case Field::CPPTYPE_INT32:
      return many ? from.GetRepeatedInt32(message, &field, index) : from.GetInt32(message, &field);
    case Field::CPPTYPE_INT64:
      return many ? from.GetRepeatedInt64(message, &field, index) : from.GetInt64(message, &field);
    case Field::CPPTYPE_UINT32: {
      const uint32_t value =
          many ? from.GetRepeatedUInt32(message, &field, index) : from.GetUInt32(message, &field);
      return field.name() == "crc32c" ? Json(absl::StrFormat("%08x", value)) : Json(value);
    }
    case Field::CPPTYPE_UINT64: {
      const uint64_t value =
          many ? from.GetRepeatedUInt64(message, &field, index) : from.GetUInt64(message, &field);
      return field.name() == "handle" ? Json(ChunkHandle(value).ToString()) : Json(value);
    }
    case Field::CPPTYPE_DOUBLE:
      return many ? from.GetRepeatedDouble(message, &field, index)
                  : from.GetDouble(message, &field);
    case Field::CPPTYPE_FLOAT:
      return many ? from.GetRepeatedFloat(message, &field, index) : from.GetFloat(message, &field);
    case Field::CPPTYPE_BOOL:
      return many ? from.GetRepeatedBool(message, &field, index) : from.GetBool(message, &field);
    case Field::CPPTYPE_ENUM:
      return (many ? from.GetRepeatedEnum(message, &field, index) : from.GetEnum(message, &field))
          ->name();
    case Field::CPPTYPE_STRING: {
      const std::string value =
          many ? from.GetRepeatedString(message, &field, index) : from.GetString(message, &field);
      return IsBinary(field) ? absl::Base64Escape(value) : value;
    }
    case Field::CPPTYPE_MESSAGE:
      return ToJson(many ? from.GetRepeatedMessage(message, &field, index)
                         : from.GetMessage(message, &field));
  }
  return nullptr;
}

absl::Status BadField(const std::string& path, absl::string_view expected) {
  return InvalidArgument(absl::StrCat("'", path, "' must be ", expected));
}

using Reflection = google::protobuf::Reflection;

template <typename Value>
using Setter = void (Reflection::*)(Message*, const Field*, std::type_identity_t<Value>) const;

absl::Status MergeObject(const nlohmann::json& json, const std::string& prefix,
                         UnknownFields unknown, Message& message);

// Sets one field, or appends to it if it is repeated.
absl::Status MergeValue(const nlohmann::json& json, const Field& field, const std::string& path,
                        UnknownFields unknown, Message& message) {
  const Reflection& to = *message.GetReflection();
  const auto store = [&]<typename Value>(Value value, Setter<Value> set, Setter<Value> add) {
    (to.*(field.is_repeated() ? add : set))(&message, &field, std::move(value));
    return absl::OkStatus();
  };
  const auto store_integer = [&]<typename Number>(Number value, Setter<Number> set,
                                                  Setter<Number> add) {
    const bool hexadecimal =
        json.is_string() && (field.name() == "handle" || field.name() == "crc32c");
    const std::string text = json.is_string() ? json.get<std::string>() : json.dump();
    if (hexadecimal ? absl::SimpleHexAtoi(text, &value) : absl::SimpleAtoi(text, &value))
      return store(value, set, add);
    return BadField(path, absl::StrCat("a whole number from ", std::numeric_limits<Number>::min(),
                                       " to ", std::numeric_limits<Number>::max()));
  };
  switch (field.cpp_type()) {
    case Field::CPPTYPE_INT32:
      return store_integer(int32_t{}, &Reflection::SetInt32, &Reflection::AddInt32);
    case Field::CPPTYPE_INT64:
      return store_integer(int64_t{}, &Reflection::SetInt64, &Reflection::AddInt64);
    case Field::CPPTYPE_UINT32:
      return store_integer(uint32_t{}, &Reflection::SetUInt32, &Reflection::AddUInt32);
    case Field::CPPTYPE_UINT64:
      return store_integer(uint64_t{}, &Reflection::SetUInt64, &Reflection::AddUInt64);
    case Field::CPPTYPE_DOUBLE:
      if (!json.is_number()) return BadField(path, "a number");
      return store(json.get<double>(), &Reflection::SetDouble, &Reflection::AddDouble);
    case Field::CPPTYPE_FLOAT:
      if (!json.is_number()) return BadField(path, "a number");
      return store(json.get<float>(), &Reflection::SetFloat, &Reflection::AddFloat);
    case Field::CPPTYPE_BOOL:
      if (!json.is_boolean()) return BadField(path, "true or false");
      return store(json.get<bool>(), &Reflection::SetBool, &Reflection::AddBool);
    case Field::CPPTYPE_ENUM: {
      const auto& type = *field.enum_type();
      const auto* const value =
          json.is_string() ? type.FindValueByName(json.get<std::string>()) : nullptr;
      if (value != nullptr)
        return store(value->number(), &Reflection::SetEnumValue, &Reflection::AddEnumValue);
      if (unknown == UnknownFields::kIgnore) return absl::OkStatus();
      std::string names;
      for (int i = 0; i < type.value_count(); ++i)
        absl::StrAppend(&names, i == 0 ? "" : ", ", type.value(i)->name());
      return BadField(path, "one of " + names);
    }
    case Field::CPPTYPE_STRING: {
      if (!json.is_string()) return BadField(path, "a string");
      std::string value = json.get<std::string>();
      if (IsBinary(field) && !absl::Base64Unescape(json.get_ref<const std::string&>(), &value))
        return BadField(path, "in base64");
      return store(std::move(value), &Reflection::SetString, &Reflection::AddString);
    }
    case Field::CPPTYPE_MESSAGE:
      break;
  }
  if (!json.is_object()) return BadField(path, "an object");
  return MergeObject(json, path + ".", unknown,
                     field.is_repeated() ? *to.AddMessage(&message, &field)
                                         : *to.MutableMessage(&message, &field));
}

// `prefix` is empty, or the path of `message` and a dot.
absl::Status MergeObject(const nlohmann::json& json, const std::string& prefix,
                         UnknownFields unknown, Message& message) {
  for (const auto& entry : json.items()) {
    const nlohmann::json& value = entry.value();
    const std::string path = prefix + entry.key().substr(0, kQuotedNameBytesMax);
    const Field* const field = message.GetDescriptor()->FindFieldByName(entry.key());
    if (field == nullptr && unknown == UnknownFields::kReject)
      return InvalidArgument(absl::StrCat("unknown field '", path, "'"));
    if (field == nullptr || value.is_null()) continue;
    if (const auto* const choice = field->containing_oneof()) {
      if (const Field* const other =
              message.GetReflection()->GetOneofFieldDescriptor(message, choice)) {
        return InvalidArgument(absl::StrCat("'", path, "' excludes '", other->name(), "'"));
      }
    }
    if (!field->is_repeated()) {
      RETURN_IF_ERROR(MergeValue(value, *field, path, unknown, message));
      continue;
    }
    if (!value.is_array()) return BadField(path, "an array");
    for (const nlohmann::json& element : value)
      RETURN_IF_ERROR(MergeValue(element, *field, path, unknown, message));
  }
  return absl::OkStatus();
}

// Calls `visit` for each value that is set, at any depth. The index is -1 unless it is repeated.
absl::Status ForEachValue(
    const Message& message,
    absl::FunctionRef<absl::Status(const Message&, const Field&, int)> visit) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  std::vector<const Field*> fields;
  from.ListFields(message, &fields);
  for (const Field* const field : fields) {
    const bool many = field->is_repeated();
    for (int i = many ? 0 : -1; i < (many ? from.FieldSize(message, field) : 0); ++i) {
      RETURN_IF_ERROR(visit(message, *field, i));
      if (field->cpp_type() != Field::CPPTYPE_MESSAGE) continue;
      RETURN_IF_ERROR(ForEachValue(
          many ? from.GetRepeatedMessage(message, field, i) : from.GetMessage(message, field),
          visit));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckOwnFields(const Message& message) {
  const auto& unknown = message.GetReflection()->GetUnknownFields(message);
  if (unknown.empty()) return absl::OkStatus();
  return InvalidArgument(absl::StrCat("unknown field number ", unknown.field(0).number(), " in ",
                                      message.GetTypeName(), "; the server may need an upgrade"));
}

struct JsonShape {
  int depth_max = 0;
  size_t values = 1;  // at least
};

// The parser could find this with a callback, but then takes quadratic time.
JsonShape ShapeOfJson(absl::string_view text) {
  JsonShape shape;
  int depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size() && shape.depth_max <= kJsonNestingMax; ++i) {
    const char c = text[i];
    if (c == '"') in_string = !in_string;
    if (in_string) {
      i += c == '\\' ? 1 : 0;
    } else if (c == '{' || c == '[') {
      shape.depth_max = std::max(shape.depth_max, ++depth);
      ++shape.values;
    } else if (c == '}' || c == ']') {
      --depth;
    } else if (c == ',') {
      ++shape.values;
    }
  }
  return shape;
}

Json Redacted(const Message& message) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  std::vector<const Field*> fields;
  from.ListFields(message, &fields);
  // No log line has room for more.
  constexpr int kListedMax = 1000;
  Json json = Json::object();
  for (const Field* const field : fields) {
    if (field->options().GetExtension(api::secret)) continue;
    Json& value = json[std::string(field->name())];
    const bool nested = field->cpp_type() == Field::CPPTYPE_MESSAGE;
    if (!field->is_repeated()) {
      value = nested ? Redacted(from.GetMessage(message, field)) : FieldToJson(message, *field, 0);
      continue;
    }
    for (int n = 0; n < std::min(from.FieldSize(message, field), kListedMax); ++n) {
      value.push_back(nested ? Redacted(from.GetRepeatedMessage(message, field, n))
                             : FieldToJson(message, *field, n));
    }
  }
  return json;
}

}  // namespace

Json ToJson(const Message& message) {
  const google::protobuf::Reflection& from = *message.GetReflection();
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  Json json = Json::object();
  // Json's own insertion searches all members, and copies them when it grows.
  auto& members = json.get_ref<Json::object_t&>();
  members.reserve(type.field_count());
  for (int i = 0; i < type.field_count(); ++i) {
    const Field& field = *type.field(i);
    if (field.is_repeated()) {
      Json& values = members.emplace_back(field.name(), Json::array()).second;
      for (int n = 0; n < from.FieldSize(message, &field); ++n) {
        values.push_back(FieldToJson(message, field, n));
      }
    } else if (!field.has_presence() || from.HasField(message, &field)) {
      members.emplace_back(field.name(), FieldToJson(message, field, 0));
    }
  }
  return json;
}

std::string JsonText(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

absl::StatusOr<nlohmann::json> ParseJson(absl::string_view text, size_t values_max) {
  const JsonShape shape = ShapeOfJson(text);
  if (shape.depth_max > kJsonNestingMax) return InvalidArgument("the JSON is nested too deeply");
  if (shape.values > values_max)
    return InvalidArgument(absl::StrCat("the JSON has more than ", values_max, " values"));
  auto json = nlohmann::json::parse(text.begin(), text.end(), nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) return InvalidArgument(InvalidJsonText("the body", text));
  return absl::StatusOr<nlohmann::json>(absl::in_place, std::move(json));
}

absl::Status FromJson(const nlohmann::json& json, UnknownFields unknown, Message& message) {
  return json.is_object() ? MergeObject(json, "", unknown, message)
                          : InvalidArgument("the body must be a JSON object");
}

std::string RedactedText(const Message& request) { return JsonText(Redacted(request)); }

absl::Status CheckKnownFields(const Message& message) {
  RETURN_IF_ERROR(CheckOwnFields(message));
  return ForEachValue(message, [](const Message& parent, const Field& field, int index) {
    const google::protobuf::Reflection& from = *parent.GetReflection();
    if (field.cpp_type() == Field::CPPTYPE_MESSAGE) {
      return CheckOwnFields(index < 0 ? from.GetMessage(parent, &field)
                                      : from.GetRepeatedMessage(parent, &field, index));
    }
    if (field.cpp_type() != Field::CPPTYPE_ENUM) return absl::OkStatus();
    const int number = index < 0 ? from.GetEnumValue(parent, &field)
                                 : from.GetRepeatedEnumValue(parent, &field, index);
    return field.enum_type()->FindValueByNumber(number) != nullptr
               ? absl::OkStatus()
               : InvalidArgument(
                     absl::StrCat("'", field.name(), "' has the unknown value ", number));
  });
}

absl::Status CheckUtf8Fields(const Message& message, bool also_bytes) {
  return ForEachValue(message, [also_bytes](const Message& parent, const Field& field, int index) {
    if (field.type() != Field::TYPE_STRING && !(also_bytes && field.type() == Field::TYPE_BYTES))
      return absl::OkStatus();
    const google::protobuf::Reflection& from = *parent.GetReflection();
    return IsValidUtf8(index < 0 ? from.GetString(parent, &field)
                                 : from.GetRepeatedString(parent, &field, index))
               ? absl::OkStatus()
               : BadField(std::string(field.name()), "valid UTF-8");
  });
}

api::Error ToError(const absl::Status& status) {
  api::Error error;
  error.set_code(absl::StatusCodeToString(status.code()));
  error.set_reason(std::string(ReasonName(ReasonOf(status))));
  error.set_text(std::string(status.message()));
  return error;
}

absl::Status FromError(const api::Error& error) {
  v1::Reason reason = v1::REASON_UNSPECIFIED;
  if (v1::Reason_Parse("REASON_" + error.reason(), &reason) && reason != v1::REASON_UNSPECIFIED)
    return MakeError(reason, error.text());
  for (int number = 1; number < kStatusCodes; ++number) {
    const auto code = static_cast<absl::StatusCode>(number);
    if (absl::StatusCodeToString(code) == error.code()) return absl::Status(code, error.text());
  }
  return absl::UnknownError(error.text());
}

}  // namespace ballast::admin
