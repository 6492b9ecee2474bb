// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/origins.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/envelope.h"
#include "catalog/records/sealed_records.h"
#include "common/base/crc.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::s3 {
namespace {

constexpr size_t kOriginsMax = 100'000;
constexpr uint32_t kImportParts = 128;
constexpr size_t kDigestBytes = 12;
constexpr int kOriginAttemptsMax = 32;

// The digests of secrets would help to guess them, so they are sealed.
SealedRecords OriginRecords(client::Client& client) {
  return {client,
          {.prefix = ".ballast/s3/origins/",
           .noun = "origin",
           .count_max = kOriginsMax,
           .replace_hint = "try again",
           .repair_hint = "the next start or import replaces it"}};
}

struct StoredOrigin {
  Supplied supplied = {};
  std::optional<uint64_t> generation = 0;  // absent: it is unreadable
};

absl::StatusOr<StoredOrigin> ReadStoredOrigin(client::Client& client, const std::string& origin) {
  const auto record = OriginRecords(client).Read(DigestOfValue(origin), /*with_secrets=*/true);
  if (absl::IsNotFound(record.status())) return StoredOrigin();
  if (absl::IsDataLoss(record.status())) return StoredOrigin{.generation = std::nullopt};
  RETURN_IF_ERROR(record.status());
  StoredOrigin stored{.generation = record->generation};
  const auto json = nlohmann::json::parse(record->secrets, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return stored;
  for (const auto& [entry, fields] : json.items()) {
    for (const auto& [field, digest] : fields.items()) {
      if (digest.is_string()) stored.supplied[entry][field] = digest.get<std::string>();
    }
  }
  return stored;
}

absl::Status TryChangeOrigin(client::Client& client, const std::string& origin,
                             const Supplied& changes) {
  ASSIGN_OR_RETURN(const StoredOrigin stored, ReadStoredOrigin(client, origin));
  Supplied after = changes;
  after.insert(stored.supplied.begin(), stored.supplied.end());
  std::erase_if(after, [](const auto& entry) { return entry.second.empty(); });
  if (after == stored.supplied) return absl::OkStatus();
  const std::string text = client::RecordText(after);
  return OriginRecords(client).Store(DigestOfValue(origin), {.fields = {}, .secrets = text},
                                     stored.generation);
}

std::string PartOfImport(const std::string& source, uint32_t part) {
  return absl::StrCat("import ", source, " ", part);
}

}  // namespace

std::string DigestOfValue(absl::string_view value) {
  if (value.empty()) return "";
  return absl::BytesToHexString(security::HmacSha256("origin", value).substr(0, kDigestBytes));
}

const std::string* FindDigest(const Supplied& supplied, const std::string& entry,
                              const std::string& field) {
  const auto fields = supplied.find(entry);
  if (fields == supplied.end()) return nullptr;
  const auto digest = fields->second.find(field);
  return digest == fields->second.end() ? nullptr : &digest->second;
}

absl::StatusOr<Supplied> ReadOrigin(client::Client& client, const std::string& origin) {
  ASSIGN_OR_RETURN(StoredOrigin stored, ReadStoredOrigin(client, origin));
  return std::move(stored.supplied);
}

absl::Status ChangeOrigin(client::Client& client, const std::string& origin,
                          const Supplied& changes) {
  for (int attempt = 1;; ++attempt) {
    absl::Status status = TryChangeOrigin(client, origin, changes);
    const bool lost_race = absl::IsAborted(status) || absl::IsAlreadyExists(status);
    if (!lost_race || attempt == kOriginAttemptsMax) return status;
  }
}

absl::StatusOr<Supplied> ReadOriginOfImport(client::Client& client, const std::string& source) {
  Supplied all;
  for (uint32_t part = 0; part < kImportParts; ++part) {
    ASSIGN_OR_RETURN(Supplied supplied, ReadOrigin(client, PartOfImport(source, part)));
    all.merge(supplied);
  }
  return all;
}

absl::Status ChangeOriginOfImport(client::Client& client, const std::string& source,
                                  const Supplied& changes) {
  std::map<uint32_t, Supplied> parts;
  for (const auto& entry : changes)
    parts[ComputeCrc32c(entry.first).value % kImportParts].insert(entry);
  for (const auto& [part, entries] : parts)
    RETURN_IF_ERROR(ChangeOrigin(client, PartOfImport(source, part), entries));
  return absl::OkStatus();
}

absl::StatusOr<StartOrigin> StartOrigin::Read(client::Client& client, const std::string& node) {
  StartOrigin origin(client, node);
  ASSIGN_OR_RETURN(origin.own_, ReadOrigin(client, origin.own_name_));
  ASSIGN_OR_RETURN(origin.latest_, ReadOrigin(client, kStartOrigin));
  return origin;
}

bool StartOrigin::Knows(const std::string& entry) const {
  return own_.contains(entry) || latest_.contains(entry);
}

bool StartOrigin::Repeats(const std::string& entry, const std::string& field,
                          const std::string& digest) const {
  const auto has_it = [&](const Supplied& supplied) {
    const std::string* const found = FindDigest(supplied, entry, field);
    return found != nullptr && *found == digest;
  };
  return has_it(own_) || has_it(latest_);
}

std::string StartOrigin::Latest(const std::string& entry, const std::string& field) const {
  const std::string* const found = FindDigest(latest_, entry, field);
  return found == nullptr ? "" : *found;
}

void StartOrigin::Record(absl::string_view prefix, Supplied now) const {
  for (const auto& [entry, fields] : own_) {
    if (!absl::StartsWith(entry, prefix)) continue;
    const auto [found, is_dropped] = now.try_emplace(entry);
    if (!is_dropped && found->second == fields) now.erase(found);
  }
  if (now.empty()) return;
  absl::Status status = ChangeOrigin(client_, kStartOrigin, now);
  if (status.ok()) status = ChangeOrigin(client_, own_name_, now);
  if (!status.ok()) LogWarning("ballastd.options_not_recorded", {{"error", status.message()}});
}

}  // namespace ballast::s3
