// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/identity_files.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer::minio {
namespace {

using Json = nlohmann::json;

constexpr int kIdentityDepthMax = 32;

struct IdentityPlace {
  absl::string_view prefix;
  absl::string_view suffix;
  absl::string_view archive_file;
  IdentityKind kind = IdentityKind::kRights;
};
constexpr IdentityPlace kIdentityPlaces[] = {
    {"users/", "/identity.json", "users", IdentityKind::kCredentials},
    {"service-accounts/", "/identity.json", "svcaccts", IdentityKind::kCredentials},
    {"groups/", "/members.json", "groups"},
    {"policies/", "/policy.json", "policies"},
    {"policydb/users/", ".json", "user_mappings"},
    {"policydb/groups/", ".json", "group_mappings"},
    {"policydb/sts-users/", ".json", "stsuser_mappings"}};

// Null if there is none. Otherwise `key` becomes the name of the user, key, group or policy.
const IdentityPlace* FindPlace(absl::string_view& key) {
  for (const IdentityPlace& place : kIdentityPlaces) {
    absl::string_view name = key;
    if (absl::ConsumePrefix(&name, kIdentityPrefix) && absl::ConsumePrefix(&name, place.prefix) &&
        absl::ConsumeSuffix(&name, place.suffix)) {
      key = name;
      return &place;
    }
  }
  return nullptr;
}

absl::StatusOr<Json> ParseObject(absl::string_view text, absl::string_view what) {
  bool is_too_deep = false;
  const auto keep = [&](int depth, Json::parse_event_t /*event*/, Json& /*parsed*/) {
    is_too_deep |= depth > kIdentityDepthMax;
    return !is_too_deep;
  };
  Json json = Json::parse(text.begin(), text.end(), keep, false);
  if (json.is_object() && !is_too_deep) return json;
  if (json.is_discarded()) return absl::DataLossError(InvalidJsonText(what, text));
  return absl::DataLossError(absl::StrCat(what, " is not a JSON object"));
}

absl::StatusOr<Json> ClaimsOf(const Json& token) {
  const std::vector<std::string> pieces =
      absl::StrSplit(token.is_string() ? token.get<std::string>() : "", '.');
  std::string text;
  if (pieces.size() != 3 || !absl::WebSafeBase64Unescape(pieces[1], &text)) {
    return absl::DataLossError("its session token, which holds its policy, is malformed");
  }
  ASSIGN_OR_RETURN(Json claims, ParseObject(text, "the payload of its session token"));
  if (claims["sa-policy"] != "inherited-policy" && !claims.contains("sessionPolicy")) {
    return absl::DataLossError("its session token lacks its policy");
  }
  return claims;
}

absl::StatusOr<Json> ArchiveEntry(absl::string_view archive_file, Json stored) {
  // The first releases stored a policy without its dates.
  if (archive_file == "policies" && stored.contains("Policy")) return Json(stored["Policy"]);
  if (archive_file != "users" && archive_file != "svcaccts") return stored;
  Json entry = stored["credentials"];
  if (!entry.is_object()) return absl::DataLossError("it has no credentials");
  if (archive_file == "users") {
    entry["status"] =
        entry["status"] == "off" || entry["status"] == "disabled" ? "disabled" : "enabled";
    return entry;
  }
  ASSIGN_OR_RETURN(Json claims, ClaimsOf(entry["sessionToken"]));
  entry["claims"] = std::move(claims);
  entry["parent"] = Json(entry["parentUser"]);
  return entry;
}

}  // namespace

IdentityKind KindOfIdentityFile(absl::string_view key) {
  const IdentityPlace* place = FindPlace(key);
  return place == nullptr ? IdentityKind::kNone : place->kind;
}

// The byte 1, the 32-bit length of a JSON object that names the key, and that object.
bool IsSealedByKeyService(absl::string_view file) {
  return file.size() > 6 && file[0] == 1 && file[4] == 0 && absl::StartsWith(file.substr(5), "{\"");
}

absl::Status IdentityFiles::Add(absl::string_view key, absl::string_view file) {
  const IdentityPlace& place = *FindPlace(key);
  ASSIGN_OR_RETURN(Json stored, ParseObject(file, "it"));
  ASSIGN_OR_RETURN(const Json entry, ArchiveEntry(place.archive_file, std::move(stored)));
  const auto text = [](const Json& json) {
    return json.dump(-1, ' ', false, Json::error_handler_t::replace);
  };
  std::string& members = members_[std::string(place.archive_file)];
  absl::StrAppend(&members, members.empty() ? "" : ",", text(std::string(key)), ":", text(entry));
  return absl::OkStatus();
}

std::map<std::string, std::string> IdentityFiles::Archive() const {
  std::map<std::string, std::string> files;
  for (const IdentityPlace& place : kIdentityPlaces) files.emplace(place.archive_file, "{}");
  for (const auto& [name, members] : members_) files[name] = absl::StrCat("{", members, "}");
  return files;
}

}  // namespace ballast::s3::importer::minio
