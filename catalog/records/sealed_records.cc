// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/sealed_records.h"

#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/objects/events.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {

std::string SealedRecords::ObjectKey(const std::string& name) const {
  return absl::StrCat(kind_.prefix, name);
}

absl::Status SealedRecords::Explain(const std::string& name, const absl::Status& status) const {
  if (ReasonOf(status) != v1::REASON_OBJECT_NOT_FOUND) return status;
  return ballast::MakeError(v1::REASON_OBJECT_NOT_FOUND,
                            absl::StrCat("no such ", kind_.noun, ": '", name, "'"));
}

absl::Status SealedRecords::Store(const std::string& name, const SealedRecord& record,
                                  std::optional<uint64_t> generation) {
  if (!IsEventTargetName(name)) {
    return InvalidArgument(absl::StrCat(
        "a ", kind_.noun, "'s name has 1 to 64 letters, digits, hyphens and underscores"));
  }
  if (generation.value_or(0) == 0) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, Names());
    if (names.size() >= kind_.count_max && !absl::c_linear_search(names, name)) {
      return InvalidArgument(
          absl::StrCat("a store has at most ", kind_.count_max, " ", kind_.noun, "s"));
    }
  }
  ASSIGN_OR_RETURN(const client::SealingKeys::Keys sealing, keys_.Fetch());
  const std::string& sealing_key = sealing.current;
  const std::string key = ObjectKey(name);
  nlohmann::json stored(record.fields);
  if (sealing_key.empty()) {
    stored["secrets"] = absl::Base64Escape(record.secrets);
  } else {
    stored["sealed_secrets"] = absl::Base64Escape(security::Seal(sealing_key, key, record.secrets));
  }
  const absl::Status status =
      client::Records(client_).Store(key, client::RecordText(stored), generation).status();
  if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) return Explain(name, status);
  const std::string subject = absl::StrCat(kind_.noun, " '", name, "'");
  return generation == 0
             ? absl::AlreadyExistsError(
                   absl::StrCat(subject, " already exists; ", kind_.replace_hint))
             : absl::AbortedError(absl::StrCat(subject, " was changed meanwhile; try again"));
}

absl::StatusOr<std::vector<std::string>> SealedRecords::Names() {
  ASSIGN_OR_RETURN(
      const auto records,
      client::Records(client_, absl::StripPrefix(kind_.prefix, kReservedPrefix)).List());
  return std::ranges::to<std::vector>(std::views::keys(records));
}

absl::Status SealedRecords::Remove(const std::string& name) {
  return Explain(name, client::Records(client_).Remove(ObjectKey(name)));
}

absl::StatusOr<SealedRecord> SealedRecords::Read(const std::string& name, bool with_secrets) {
  const auto got = client::Records(client_).Read(ObjectKey(name));
  if (client::IsUnreadableRecord(got.status())) return absl::DataLossError(got.status().message());
  RETURN_IF_ERROR(Explain(name, got.status()));
  const nlohmann::json stored =
      nlohmann::json::parse(got->text, nullptr, /*allow_exceptions=*/false);
  SealedRecord record{.fields = {}, .generation = got->generation};
  if (stored.is_object()) {
    for (const auto& [field, value] : stored.items()) {
      if (value.is_string()) record.fields[field] = value.get<std::string>();
    }
  }
  const auto unusable = [&](absl::string_view why) {
    return absl::DataLossError(
        absl::StrCat(kind_.noun, " '", name, "' ", why, "; ", kind_.repair_hint));
  };
  const bool sealed = record.fields.contains("sealed_secrets");
  std::string secrets;
  if (!absl::Base64Unescape(record.fields[sealed ? "sealed_secrets" : "secrets"], &secrets) ||
      secrets.empty()) {
    return unusable("has a damaged record");
  }
  record.fields.erase("sealed_secrets");
  record.fields.erase("secrets");
  if (!with_secrets) return record;
  if (sealed) {
    ASSIGN_OR_RETURN(auto opened, keys_.Open(ObjectKey(name), secrets));
    if (!opened.has_value()) {
      return unusable(keys_.HasAny() ? "was encrypted with another sealing key"
                                     : "needs a sealing key that this store does not have");
    }
    secrets = std::move(opened->plain);
  }
  record.secrets = std::move(secrets);
  return record;
}

}  // namespace ballast::s3
