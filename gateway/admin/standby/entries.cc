// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/entries.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "absl/status/status.h"
#include "client/admin/records.h"
#include "gateway/admin/message_json.h"

namespace ballast::admin::standby {
namespace {

constexpr std::array<absl::string_view, 6> kKindTexts = {"policy", "group", "mapping",
                                                         "user",   "key",   "bucket"};
constexpr std::array<absl::string_view, 5> kStateTexts = {"received", "absent", "promoted",
                                                          "shared", "local"};

template <typename Item>
bool DecodeBySource(const nlohmann::json& record, const char* field,
                    std::map<std::string, Item>& items) {
  const nlohmann::json others = record.value(field, nlohmann::json::object());
  for (const auto& other : others.items()) {
    if (!FromJson(other.value(), UnknownFields::kReject, items[other.key()]).ok()) return false;
  }
  return true;
}

}  // namespace

absl::string_view KindText(Kind kind) { return kKindTexts[static_cast<size_t>(kind)]; }

absl::StatusOr<EntryName> ParseEntryName(absl::string_view kind, absl::string_view name) {
  const auto* const found = std::find(kKindTexts.begin(), kKindTexts.end(), kind);
  if (found == kKindTexts.end()) {
    return absl::InvalidArgumentError("a kind must be policy, group, mapping, user, key or bucket");
  }
  return EntryName{static_cast<Kind>(found - kKindTexts.begin()), std::string(name)};
}

api::StandbyEntry EntryMessage(const EntryName& name, absl::string_view detail) {
  api::StandbyEntry message;
  message.set_kind(std::string(KindText(name.kind)));
  message.set_name(name.name);
  message.set_detail(std::string(detail));
  return message;
}

nlohmann::json EncodeEntry(const Entry& entry) {
  nlohmann::json record = {{"state", std::string(kStateTexts[static_cast<size_t>(entry.state)])},
                           {"source", entry.source}};
  if (entry.key.has_value()) {
    record["key"] = {{"read_only", entry.key->read_only}, {"disabled", entry.key->disabled}};
  }
  if (entry.bucket.has_value()) record["bucket"] = ToJson(*entry.bucket);
  for (const auto& [source, settings] : entry.other_policies)
    record["other_policies"][source] = ToJson(settings);
  if (entry.conflicts) record["conflicts"] = true;
  if (entry.mapping.has_value()) record["mapping"] = ToJson(*entry.mapping);
  if (entry.enables_user) record["enables_user"] = true;
  if (entry.offered) record["offered"] = true;
  if (entry.follows) record["follows"] = true;
  for (const auto& [source, mapping] : entry.other_denies)
    record["other_denies"][source] = ToJson(mapping);
  return record;
}

std::optional<Entry> DecodeEntry(absl::string_view text) {
  const nlohmann::json record = ParseJson(text).value_or(nullptr);
  if (!client::HasShapeOf(record, EncodeEntry({}))) return std::nullopt;
  const auto* const state =
      std::find(kStateTexts.begin(), kStateTexts.end(), record["state"].get<std::string>());
  if (state == kStateTexts.end()) return std::nullopt;
  Entry entry{.state = static_cast<Entry::State>(state - kStateTexts.begin()),
              .source = record["source"]};
  entry.conflicts = record.contains("conflicts");
  entry.enables_user = record.contains("enables_user");
  entry.offered = record.contains("offered");
  entry.follows = record.contains("follows");
  if (record.contains("mapping") &&
      !FromJson(record["mapping"], UnknownFields::kReject, entry.mapping.emplace()).ok()) {
    return std::nullopt;
  }
  if (const auto key = record.find("key"); key != record.end()) {
    if (!client::HasShapeOf(*key, {{"read_only", false}, {"disabled", false}})) return std::nullopt;
    entry.key = Entry::KeyRights{.read_only = (*key)["read_only"], .disabled = (*key)["disabled"]};
  }
  if (!DecodeBySource(record, "other_policies", entry.other_policies) ||
      !DecodeBySource(record, "other_denies", entry.other_denies)) {
    return std::nullopt;
  }
  if (record.contains("bucket") &&
      !FromJson(record["bucket"], UnknownFields::kReject, entry.bucket.emplace()).ok()) {
    return std::nullopt;
  }
  return entry;
}

}  // namespace ballast::admin::standby
