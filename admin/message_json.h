// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admin/contract.h"

#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/admin_cluster.pb.h"

// The JSON form of messages (docs/reference/admin_api.md#json). Unlike that of Protocol Buffers, it has
// 64-bit numbers as numbers, bytes as text, and a `handle` or `crc32c` in hexadecimal. Pure.

namespace ballast::admin {

// Fields are in the order of their declaration.
using Json = nlohmann::ordered_json;

// Leaves out the fields that can be absent and are.
Json ToJson(const Message& message);
// One line. Invalid UTF-8 is replaced.
std::string JsonText(const Json& json);

// INVALID_ARGUMENT if it is malformed, nested too deeply or has too many values.
absl::StatusOr<nlohmann::json> ParseJson(absl::string_view text, size_t values_max = SIZE_MAX);

enum class UnknownFields { kReject, kIgnore };
// Merges `json` into `message`. Numbers may also be strings, and null is absent. INVALID_ARGUMENT
// names the field.
absl::Status FromJson(const nlohmann::json& json, UnknownFields unknown, Message& message);

// For logs: the fields that are set, without the secret ones.
std::string RedactedText(const Message& request);

// INVALID_ARGUMENT if a binary message had a field or enum value that this release does not know.
absl::Status CheckKnownFields(const Message& message);
// INVALID_ARGUMENT if a string field is not UTF-8; with `also_bytes`, as JSON needs, a bytes field too.
absl::Status CheckUtf8Fields(const Message& message, bool also_bytes);

api::Error ToError(const absl::Status& status);
absl::Status FromError(const api::Error& error);

}  // namespace ballast::admin
