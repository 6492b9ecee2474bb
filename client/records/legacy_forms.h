// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>
#include <string>

// The six forms with which versions up to 1.0 kept older ones from misreading a record. Version 1.0 needs them, so
// they are still written. The list is closed: new fields use RequireLevel (envelope.h). Pure.

namespace ballast::client {

// The object that has the record's fields: the record itself, unless it is a wrapped user or access key.
const nlohmann::json& FieldsOf(const nlohmann::json& record);
nlohmann::json& FieldsOf(nlohmann::json& record);
bool IsWrapped(const nlohmann::json& record);

// For a user with fields that version 0.3 would ignore.
nlohmann::json WrapUser(const nlohmann::json& fields);

// For a key with a user, an expiry or `limits` (null: none). Older versions see a key that has expired, or one with
// `decoy_secret` and no rights.
nlohmann::json WrapAccessKey(nlohmann::json fields, const nlohmann::json& limits,
                             const std::string& decoy_secret);

struct BucketGuards {
  bool restrictions = false;  // versioning, encryption, or a denial
  bool notifications = false;
  bool history = false;  // undo, snapshots, replication, or a view
};
// Older versions refuse a bucket in which a field has another type.
void GuardBucket(const BucketGuards& guards, nlohmann::json& record);
void UnguardBucket(nlohmann::json& record);

}  // namespace ballast::client
