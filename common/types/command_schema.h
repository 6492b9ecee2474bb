// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/feature_level.h"
#include "google/protobuf/descriptor.h"

namespace ballast {

// A command, or a field of one, that not every serving group may log yet.
struct GatedField {
  std::string name;  // relative to the proto package: "Command.PutInline.value"
  FeatureLevel level = 0;
};

// A `bytes` field that holds a serialized message. Both names are relative to the proto package.
struct EmbeddedMessage {
  std::string field;
  std::string type;
};

// The fields that this build knows in one type of log command, with the feature level of each.
// Protobuf parsers skip unknown fields, which would make replicas diverge; this class finds them.
// It scans the wire format without building a message, because it sees every log entry.
//
// Immutable and thread-safe. A name that does not exist below `root` CHECK-fails.
class CommandSchema {
 public:
  // `open_enums` names the fields whose value is only stored, so that any number is valid.
  CommandSchema(const google::protobuf::Descriptor& root, const std::vector<GatedField>& gated,
                const std::vector<EmbeddedMessage>& embedded = {},
                const std::vector<std::string>& open_enums = {});
  CommandSchema(const CommandSchema&) = delete;
  CommandSchema& operator=(const CommandSchema&) = delete;

  // The highest level of any field in a serialized `root` message, at any depth.
  // INVALID_ARGUMENT, naming the field, if one or an enum value is unknown or would not parse.
  absl::StatusOr<FeatureLevel> RequiredLevel(absl::string_view bytes) const;

  // Every field by its relative name.
  std::map<std::string, FeatureLevel> Levels() const;

 private:
  struct Message;
  struct Field {
    const google::protobuf::FieldDescriptor* descriptor = nullptr;  // null: unknown
    const Message* content = nullptr;                               // null: not a message
    FeatureLevel level = 0;
    bool is_open_enum = false;
  };
  struct Message {
    std::string name;
    std::vector<Field> fields;  // by field number
  };

  const Message& Add(const google::protobuf::Descriptor& type);
  Field& Find(const std::string& name);
  static absl::Status Scan(const Message& message, absl::string_view bytes, int depth,
                           FeatureLevel& level);

  const std::string prefix_;                 // the package and a dot
  std::map<std::string, Message> messages_;  // by full name
  const Message& root_;
};

}  // namespace ballast
