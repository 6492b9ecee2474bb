// SPDX-License-Identifier: Apache-2.0
#include "client/records/legacy_forms.h"

#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

template <typename Record>
Record& InnerObject(Record& record) {
  for (const char* wrapper : {"extended", "scoped"}) {
    if (record.contains(wrapper)) return record[wrapper];
  }
  return record;
}

}  // namespace

const nlohmann::json& FieldsOf(const nlohmann::json& record) { return InnerObject(record); }
nlohmann::json& FieldsOf(nlohmann::json& record) { return InnerObject(record); }
bool IsWrapped(const nlohmann::json& record) { return &FieldsOf(record) != &record; }

nlohmann::json WrapUser(const nlohmann::json& fields) { return {{"extended", fields}}; }

nlohmann::json WrapAccessKey(nlohmann::json fields, const nlohmann::json& limits,
                             const std::string& decoy_secret) {
  if (!limits.is_null()) {
    fields["limits"] = limits;
    fields["expires_unix_ms"] = 1u;
  }
  return {{"secret", decoy_secret},
          {"read_only", true},
          {"buckets", nlohmann::json::array({std::string(kReservedPrefix)})},
          {"created_unix_ms", fields["created_unix_ms"]},
          {"scoped", fields}};
}

void GuardBucket(const BucketGuards& guards, nlohmann::json& record) {
  const auto wrap = [&record](const char* field) {
    record[field] = nlohmann::json::array({record[field]});
  };
  // Version 0.3 unwraps only `public_read`, and versions without notifications do so only once.
  if (guards.history) wrap("quota_bytes");
  if (guards.restrictions || guards.notifications || guards.history) wrap("public_read");
  if (guards.notifications) wrap("public_read");
}

void UnguardBucket(nlohmann::json& record) {
  for (const char* field : {"public_read", "quota_bytes"}) {
    while (record.contains(field) && record[field].is_array()) {
      record[field] = nlohmann::json(record[field][0]);
    }
  }
}

}  // namespace ballast::client
