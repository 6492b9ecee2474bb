// SPDX-License-Identifier: Apache-2.0
#include "common/types/command_schema.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/wire_format.h"

namespace ballast {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormat;
using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedInputStream;

constexpr int kNestingMax = 32;

CodedInputStream StreamOver(absl::string_view bytes) {
  return CodedInputStream(reinterpret_cast<const uint8_t*>(bytes.data()),
                          static_cast<int>(bytes.size()));
}

bool IsValidPayload(const FieldDescriptor& field, absl::string_view payload) {
  if (!field.is_packed()) {
    return field.type() != FieldDescriptor::TYPE_STRING || IsValidUtf8(payload);
  }
  const uint32_t element =
      WireFormatLite::MakeTag(field.number(), WireFormat::WireTypeForFieldType(field.type()));
  CodedInputStream in = StreamOver(payload);
  while (!in.ExpectAtEnd()) {
    if (!WireFormatLite::SkipField(&in, element)) {
      return false;
    }
  }
  return true;
}

// Consumes the value after `tag` from `in`, which reads `bytes`. Sets `payload` if the value is
// length-delimited. False if it is not what this build can write for `field`.
bool ConsumeValue(const FieldDescriptor& field, bool is_open_enum, uint32_t tag,
                  absl::string_view bytes, CodedInputStream& in, absl::string_view& payload) {
  if (tag != WireFormat::MakeTag(&field)) {
    return false;
  }
  if (field.type() == FieldDescriptor::TYPE_ENUM && !field.is_packed() && !is_open_enum) {
    uint32_t value = 0;
    return in.ReadVarint32(&value) &&
           field.enum_type()->FindValueByNumber(static_cast<int>(value)) != nullptr;
  }
  if (WireFormatLite::GetTagWireType(tag) != WireFormatLite::WIRETYPE_LENGTH_DELIMITED) {
    return WireFormatLite::SkipField(&in, tag);
  }
  int length = 0;
  if (!in.ReadVarintSizeAsInt(&length)) {
    return false;
  }
  payload = bytes.substr(in.CurrentPosition(), length);
  return in.Skip(length) && IsValidPayload(field, payload);
}

}  // namespace

CommandSchema::CommandSchema(const google::protobuf::Descriptor& root,
                             const std::vector<GatedField>& gated,
                             const std::vector<EmbeddedMessage>& embedded,
                             const std::vector<std::string>& open_enums)
    : prefix_(absl::StrCat(root.file()->package(), ".")), root_(Add(root)) {
  for (const EmbeddedMessage& one : embedded) {
    const auto* type = root.file()->pool()->FindMessageTypeByName(prefix_ + one.type);
    CHECK(type != nullptr) << " no message " << one.type;
    Find(one.field).content = &Add(*type);
  }
  for (const GatedField& one : gated) {
    Find(one.name).level = one.level;
  }
  for (const std::string& name : open_enums) {
    Find(name).is_open_enum = true;
  }
}

const CommandSchema::Message& CommandSchema::Add(const google::protobuf::Descriptor& type) {
  Message& message = messages_[std::string(type.full_name())];
  if (!message.name.empty()) {
    return message;
  }
  message.name = type.full_name();
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    const size_t number = field.number();
    message.fields.resize(std::max(message.fields.size(), number + 1));
    message.fields[number] = {
        .descriptor = &field,
        .content = field.message_type() == nullptr ? nullptr : &Add(*field.message_type())};
  }
  return message;
}

CommandSchema::Field& CommandSchema::Find(const std::string& name) {
  const auto message = messages_.find(prefix_ + name.substr(0, name.rfind('.')));
  CHECK(message != messages_.end()) << " no field " << name;
  std::vector<Field>& fields = message->second.fields;
  const auto found = std::find_if(fields.begin(), fields.end(), [&](const Field& field) {
    return field.descriptor != nullptr && field.descriptor->full_name() == prefix_ + name;
  });
  CHECK(found != fields.end()) << " no field " << name;
  return *found;
}

absl::StatusOr<FeatureLevel> CommandSchema::RequiredLevel(absl::string_view bytes) const {
  FeatureLevel level = 0;
  RETURN_IF_ERROR(Scan(root_, bytes, 0, level));
  return level;
}

absl::Status CommandSchema::Scan(const Message& message, absl::string_view bytes, int depth,
                                 FeatureLevel& level) {
  CodedInputStream in = StreamOver(bytes);
  while (!in.ExpectAtEnd()) {
    const uint32_t tag = in.ReadTag();
    const size_t number = WireFormatLite::GetTagFieldNumber(tag);
    if (number >= message.fields.size() || message.fields[number].descriptor == nullptr) {
      return InvalidArgument(absl::StrCat("unknown field ", number, " of ", message.name));
    }
    const Field& field = message.fields[number];
    absl::string_view payload;
    if (depth > kNestingMax ||
        !ConsumeValue(*field.descriptor, field.is_open_enum, tag, bytes, in, payload)) {
      return InvalidArgument(absl::StrCat("invalid value of ", field.descriptor->full_name()));
    }
    level = std::max(level, field.level);
    if (field.content != nullptr) {
      RETURN_IF_ERROR(Scan(*field.content, payload, depth + 1, level));
    }
  }
  return absl::OkStatus();
}

std::map<std::string, FeatureLevel> CommandSchema::Levels() const {
  std::map<std::string, FeatureLevel> levels;
  for (const auto& [name, message] : messages_) {
    for (const Field& field : message.fields) {
      if (field.descriptor != nullptr) {
        levels[std::string(field.descriptor->full_name()).substr(prefix_.size())] = field.level;
      }
    }
  }
  return levels;
}

}  // namespace ballast
