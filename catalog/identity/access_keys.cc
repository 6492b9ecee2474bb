// SPDX-License-Identifier: Apache-2.0
#include "catalog/identity/access_keys.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/records/decoded_records.h"
#include "catalog/records/envelope.h"
#include "catalog/records/storage.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/security/crypto.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "protos/cluster_service.pb.h"

namespace ballast::client {
namespace {

using Json = nlohmann::json;

constexpr uint64_t kValueBytesMax = KiB(64);

constexpr size_t kDrawnIdLength = 20;
constexpr size_t kDrawnSecretLength = 40;
constexpr absl::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567abcdefghijklmnopqrstuvwxyz";
constexpr size_t kCapitals = 32;  // of them, digits included

constexpr size_t kKeyTextBytesMax = 256;
constexpr size_t kKeyCreatorsMax = 32;
// The metadata entry with the key's user after a colon, so that a listing finds a user's keys.
constexpr char kKeyUserEntry[] = "user";
constexpr char kKeySealedEntry[] = "sealed";  // present if the secret is; see SealedMark

constexpr absl::string_view kKeyDirectory = "access_keys";

Records KeyRecords(Client& client) { return {client, kKeyDirectory}; }

std::string Draw(size_t length, size_t letters) {
  std::string text;
  while (text.size() < length) {
    text.push_back(kLetters[MakeSeed() % letters]);
  }
  return text;
}

bool IsId(absl::string_view text) {
  return text.size() >= 3 && text.size() <= 128 && absl::ascii_isalnum(text[0]) &&
         std::all_of(text.begin(), text.end(), [](char c) {
           return absl::ascii_isalnum(c) || absl::StrContains("-_.@+", c);
         });
}

bool IsSecret(absl::string_view text) {
  return text.size() >= 8 && text.size() <= 128 &&
         std::all_of(text.begin(), text.end(), [](char c) { return absl::ascii_isgraph(c); });
}

absl::Status NoSuchKey(absl::string_view id) {
  return absl::NotFoundError(absl::StrCat("no such access key: '", id, "'"));
}

std::string SealingContext(const std::string& id) { return absl::StrCat(kAccessKeyContext, id); }

// Lets a listing find the secrets that a rotation has yet to encrypt again.
std::string SealedMark(const SealingKeys::Keys& keys) {
  return keys.others.empty() ? "1" : security::SealingKeyId(keys.current);
}

bool Works(const AccessKey& key, uint64_t now_unix_ms) {
  return !key.disabled && (key.expires_unix_ms == 0 || now_unix_ms < key.expires_unix_ms);
}

Json LimitFields(const AccessKey& key) {
  return {
      {"disabled", key.disabled}, {"policy", key.policy}, {"expires_unix_ms", key.expires_unix_ms}};
}

Json Encode(const AccessKey& key, const std::string& sealing_key) {
  Json json = {{"secret", key.secret},
               {"read_only", key.read_only},
               {"buckets", key.buckets},
               {"created_unix_ms", key.created_unix_ms}};
  if (!sealing_key.empty()) {
    json["sealed_secret"] =
        absl::Base64Escape(security::Seal(sealing_key, SealingContext(key.id), key.secret));
    json["secret"] = "";
  }
  if (!key.name.empty()) json["name"] = key.name;
  if (!key.description.empty()) json["description"] = key.description;
  const bool limited = key.disabled || !key.policy.empty();
  if (limited || !key.user.empty() || key.expires_unix_ms != 0) {
    json["user"] = key.user;
    json["expires_unix_ms"] = key.expires_unix_ms;
    if (limited) json["limits"] = LimitFields(key);
    return {{"scoped", json}};
  }
  return json;
}

// A key's record, whose secret may be encrypted.
struct SealedKey {
  AccessKey key;
  std::optional<std::string> sealed_secret;
  std::vector<std::string> creators;
};

absl::StatusOr<SealedKey> Decode(const std::string& id, const std::string& text) {
  const Json record = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  const bool scoped = IsWrapped(record);
  const Json& json = FieldsOf(record);
  const auto field = [&json](const char* name) {
    return json.is_object() ? json.value(name, Json()) : Json();
  };
  const Json secret = field("secret");
  const Json read_only = field("read_only");
  const Json buckets = field("buckets");
  const Json created = field("created_unix_ms");
  const Json user = scoped ? field("user") : Json("");
  const Json expires = scoped ? field("expires_unix_ms") : Json(0u);
  const Json limits = field("limits");
  const bool sound = secret.is_string() && read_only.is_boolean() && buckets.is_array() &&
                     std::all_of(buckets.begin(), buckets.end(),
                                 [](const Json& bucket) { return bucket.is_string(); }) &&
                     created.is_number_unsigned() && user.is_string() &&
                     expires.is_number_unsigned() &&
                     (limits.is_null() || HasShapeOf(limits, LimitFields({})));
  if (!sound) {
    return absl::DataLossError(
        absl::StrCat("access key '", id, "' is stored in an unrecognized format"));
  }
  SealedKey decoded{{id, secret, read_only, buckets, created, user, expires}, {}, {}};
  if (const Json sealed = field("sealed_secret"); !sealed.is_null()) {
    absl::Base64Unescape(sealed.is_string() ? sealed.get<std::string>() : "",
                         &decoded.sealed_secret.emplace());
  }
  AccessKey& key = decoded.key;
  if (!limits.is_null()) {
    key.disabled = limits["disabled"];
    key.policy = limits["policy"];
    key.expires_unix_ms = limits["expires_unix_ms"];
  }
  if (const Json name = field("name"); name.is_string()) key.name = name;
  if (const Json about = field("description"); about.is_string()) key.description = about;
  for (const Json& creator : field("creators")) {
    if (creator.is_string()) decoded.creators.push_back(creator.get<std::string>());
  }
  return decoded;
}

// The key with its secret, which is empty if no sealing key fits. Sets `sealed_with` to the one that does.
absl::StatusOr<AccessKey> UnsealKey(const SealedKey& sealed, SealingKeys& sealing_keys,
                                    std::string* sealed_with = nullptr) {
  AccessKey key = sealed.key;
  if (!sealed.sealed_secret.has_value()) return key;
  ASSIGN_OR_RETURN(const auto opened,
                   sealing_keys.Open(SealingContext(key.id), *sealed.sealed_secret));
  key.secret = opened.has_value() ? opened->plain : "";
  if (opened.has_value() && sealed_with != nullptr) *sealed_with = opened->key;
  return key;
}

// By id. A record that is damaged or unreadable is a DATA_LOSS. The first error of `visit` is returned.
absl::Status ForEachKey(
    Client& client,
    absl::FunctionRef<absl::Status(const std::string& id, const absl::StatusOr<SealedKey>&)> visit,
    DecodedRecords::Filter wanted = DecodedRecords::All) {
  static auto* const decoded = new DecodedRecords(kKeyDirectory);
  absl::Status first;
  RETURN_IF_ERROR(decoded->ForEach<absl::StatusOr<SealedKey>>(
      client,
      [](const std::string& id, const Records::Record& record) {
        return IsAdoptedName(id) ? Decode(id, record.text) : NoSuchKey(id);
      },
      [&](const std::string& id, const absl::StatusOr<SealedKey>& key) {
        if (first.ok() && !absl::IsNotFound(key.status())) first = visit(id, key);
      },
      wanted));
  return first;
}

}  // namespace

bool IsAccessKeyRecord(const std::string& text) { return Decode("", text).ok(); }

absl::Status ValidateAccessKey(const AccessKey& key) {
  if (!key.id.empty() && !IsId(key.id)) {
    return InvalidArgument(
        "an access key id must be 3 to 128 letters and digits; -_.@+ are allowed after the first "
        "character");
  }
  if (!key.secret.empty() && !IsSecret(key.secret)) {
    return InvalidArgument("a secret must be 8 to 128 printable ASCII characters without spaces");
  }
  return ValidateAdoptedKey(key);
}

absl::Status ValidateAdoptedKey(const AccessKey& key) {
  if (!key.id.empty() && !IsAdoptedName(key.id)) {
    return InvalidArgument(absl::StrCat("an access key id must have ", kAdoptedNameRule));
  }
  if (!key.secret.empty() && (key.secret.size() < 8 || !IsOneLine(key.secret, 128))) {
    return InvalidArgument("a secret must be one line of 8 to 128 bytes");
  }
  if (!IsOneLine(key.name, kKeyTextBytesMax) || !IsOneLine(key.description, kKeyTextBytesMax)) {
    return InvalidArgument("a key's name or description must be one line of at most 256 bytes");
  }
  return absl::OkStatus();
}

AccessKeys::AccessKeys(Client& client, Clock& clock)
    : client_(client), clock_(clock), found_(client, kKeyDirectory), sealing_keys_(client) {}

absl::StatusOr<AccessKey> AccessKeys::Create(AccessKey wanted) {
  RETURN_IF_ERROR(ValidateAccessKey(wanted));
  return Adopt(std::move(wanted));
}

AccessKey AccessKeys::GenerateMissing(AccessKey wanted) {
  if (wanted.id.empty()) {
    wanted.id = Draw(kDrawnIdLength, kCapitals);
  }
  if (wanted.secret.empty()) {
    wanted.secret = Draw(kDrawnSecretLength, kLetters.size());
  }
  return wanted;
}

absl::StatusOr<AccessKey> AccessKeys::Adopt(AccessKey wanted) {
  return AdoptFrom("", std::move(wanted));
}

absl::StatusOr<std::vector<std::string>> AccessKeys::ChainEndingIn(const std::string& id) {
  if (id.empty()) return std::vector<std::string>();
  const absl::StatusOr<Stored> last = Read(id);
  if (last.ok() ? last->key.disabled : absl::IsNotFound(last.status())) {
    return absl::PermissionDeniedError("your access key has been removed or disabled");
  }
  RETURN_IF_ERROR(last.status());
  std::vector<std::string> chain = last->creators;
  chain.push_back(id);
  if (chain.size() <= kKeyCreatorsMax) return chain;
  // A key that exists is never forgotten, or a long chain would hide a key from it.
  for (auto link = chain.begin(); link != chain.end(); ++link) {
    const absl::Status status = Read(*link).status();
    if (absl::IsNotFound(status)) {
      chain.erase(link);
      return chain;
    }
    RETURN_IF_ERROR(status);
  }
  return absl::FailedPreconditionError(
      absl::StrCat("your access key follows ", kKeyCreatorsMax,
                   " keys of which each has created the next; remove one of them, such as '",
                   last->creators.back(), "'"));
}

absl::StatusOr<std::vector<AccessKey>> AccessKeys::ListCreatedBy(const std::string& id) {
  std::vector<AccessKey> keys;
  RETURN_IF_ERROR(ForEachKey(client_, [&](const std::string&, const auto& sealed) -> absl::Status {
    if (!sealed.ok() || !std::ranges::contains(sealed->creators, id)) return absl::OkStatus();
    ASSIGN_OR_RETURN(keys.emplace_back(), UnsealKey(*sealed, sealing_keys_));
    return absl::OkStatus();
  }));
  return keys;
}

absl::StatusOr<std::map<std::string, std::vector<std::string>>> AccessKeys::ListCreators() {
  std::map<std::string, std::vector<std::string>> creators;
  RETURN_IF_ERROR(ForEachKey(client_, [&creators](const std::string& id, const auto& sealed) {
    if (sealed.ok() && !sealed->creators.empty()) creators[id] = sealed->creators;
    return absl::OkStatus();
  }));
  return creators;
}

absl::StatusOr<AccessKey> AccessKeys::AdoptFrom(const std::string& creator, AccessKey wanted) {
  wanted = GenerateMissing(std::move(wanted));
  RETURN_IF_ERROR(ValidateAdoptedKey(wanted));
  wanted.created_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(clock_.WallNow()));
  ASSIGN_OR_RETURN(const std::vector<std::string> creators, ChainEndingIn(creator));
  const absl::Status status = Write(wanted, 0, creators);
  if (ReasonOf(status) == v1::REASON_GENERATION_MISMATCH) {
    return absl::AlreadyExistsError(absl::StrCat("access key '", wanted.id, "' already exists"));
  }
  RETURN_IF_ERROR(status);
  return wanted;
}

absl::StatusOr<AccessKey> AccessKeys::Change(const std::string& id,
                                             absl::FunctionRef<absl::Status(AccessKey&)> change) {
  AccessKey key;
  RETURN_IF_ERROR(RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const Stored before, Read(id));
    key = before.key;
    RETURN_IF_ERROR(change(key));
    if (key == before.key) return absl::OkStatus();
    if (key.secret.empty()) {
      return before.key.secret.empty() ? absl::FailedPreconditionError(
                                             "the key's secret cannot be decrypted; set a new one")
                                       : InvalidArgument("the secret is empty");
    }
    RETURN_IF_ERROR(ValidateAdoptedKey(key));
    const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(clock_.WallNow()));
    if (!Works(before.key, now_unix_ms) && Works(key, now_unix_ms)) ++key.created_unix_ms;
    return Write(key, before.generation);
  }));
  return key;
}

absl::StatusOr<AccessKey> AccessKeys::Get(const std::string& id) {
  ASSIGN_OR_RETURN(Stored stored, Read(id));
  return std::move(stored.key);
}

absl::Status AccessKeys::Write(const AccessKey& key, uint64_t generation,
                               const std::vector<std::string>& creators) {
  const absl::StatusOr<SealingKeys::Keys> fetched = sealing_keys_.Fetch();
  // Keys of an open cluster can be changed while its controllers are down.
  if (!fetched.ok() &&
      (client_.cluster().security_mode() != v1::SECURITY_MODE_OPEN || sealing_keys_.HasAny())) {
    return fetched.status();
  }
  const SealingKeys::Keys sealing = fetched.value_or(SealingKeys::Keys());
  Json record = Encode(key, sealing.current);
  if (!creators.empty()) FieldsOf(record)["creators"] = creators;
  if (record.dump(-1, ' ', false, Json::error_handler_t::replace).size() > kValueBytesMax) {
    return InvalidArgument("too many buckets for one access key");
  }
  MetadataPairs entries = {{kKeyUserEntry, ":" + key.user}};
  if (!sealing.current.empty()) entries.emplace_back(kKeySealedEntry, SealedMark(sealing));
  absl::Status status = KeyRecords(client_).Write(key.id, record, generation, entries);
  found_.Forget();
  return status;
}

absl::StatusOr<std::vector<AccessKey>> AccessKeys::ReadAll(const std::string* user) {
  std::set<std::string> of_user;
  const auto may_fit = [&](const v1::ObjectInfo& object) {
    for (const auto& entry : object.metadata()) {
      if (user == nullptr || entry.name() != kKeyUserEntry) continue;
      if (entry.value() != ":" + *user) return false;
      of_user.insert(object.key().substr(kAccessKeysPrefix.size()));
    }
    return true;
  };
  std::vector<AccessKey> keys;
  const auto add = [&](const std::string& id, const auto& sealed) -> absl::Status {
    if (sealed.ok() && (user == nullptr || sealed->key.user == *user)) {
      ASSIGN_OR_RETURN(keys.emplace_back(), UnsealKey(*sealed, sealing_keys_));
    } else if (!sealed.ok() && user != nullptr && !user->empty() && of_user.contains(id)) {
      // It may become readable again, so it has to be removed with its user.
      keys.push_back({.id = id, .user = *user, .disabled = true});
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEachKey(client_, add, may_fit));
  return keys;
}

absl::StatusOr<std::vector<AccessKey>> AccessKeys::ListOf(const std::string& user) {
  return ReadAll(&user);
}

absl::StatusOr<std::vector<AccessKey>> AccessKeys::List() { return ReadAll(); }

absl::Status AccessKeys::SealAll() {
  ASSIGN_OR_RETURN(const SealingKeys::Keys sealing, sealing_keys_.Fetch());
  if (sealing.current.empty()) return absl::OkStatus();
  const auto may_be_stale = [mark = SealedMark(sealing)](const v1::ObjectInfo& object) {
    return std::ranges::none_of(object.metadata(), [&](const auto& entry) {
      return entry.name() == kKeySealedEntry && entry.value() == mark;
    });
  };
  ASSIGN_OR_RETURN(const auto records, KeyRecords(client_).ReadAll(may_be_stale));
  absl::Status first;
  for (const auto& record : records) {
    const absl::Status status = RepeatOnConflict([&]() -> absl::Status {
      ASSIGN_OR_RETURN(const Stored stored, Read(record.first));
      if (stored.key.secret.empty() || stored.sealed_with == sealing.current)
        return absl::OkStatus();
      return Write(stored.key, stored.generation);
    });
    if (absl::IsNotFound(status) || absl::IsDataLoss(status)) continue;
    if (EndsResealing(status)) RETURN_IF_ERROR(status);
    first.Update(status);
  }
  return first;
}

absl::Status AccessKeys::Remove(const std::string& id) {
  const absl::Status status = IsAdoptedName(id) ? KeyRecords(client_).Remove(id) : NoSuchKey(id);
  found_.Forget();
  return absl::IsNotFound(status) ? NoSuchKey(id) : status;
}

absl::StatusOr<AccessKey> AccessKeys::Find(absl::string_view id) {
  if (!IsAdoptedName(id)) return NoSuchKey(id);
  const auto read = [&](uint64_t& generation) -> absl::StatusOr<AccessKey> {
    ASSIGN_OR_RETURN(Stored stored, Read(std::string(id)));
    if (stored.key.secret.empty()) return NoSuchKey(id);
    generation = stored.generation;
    return std::move(stored.key);
  };
  ASSIGN_OR_RETURN(const auto key, found_.Find<AccessKey>(id, clock_.SteadyNow(), read));
  if (key == nullptr) return NoSuchKey(id);
  return *key;
}

absl::StatusOr<AccessKeys::Stored> AccessKeys::Read(const std::string& id) {
  if (!IsAdoptedName(id)) {
    return NoSuchKey(id);
  }
  const absl::StatusOr<Records::Record> record = KeyRecords(client_).Read(id);
  if (!record.ok()) return absl::IsNotFound(record.status()) ? NoSuchKey(id) : record.status();
  ASSIGN_OR_RETURN(const SealedKey sealed, Decode(id, record->text));
  Stored stored{.generation = record->generation, .creators = sealed.creators};
  ASSIGN_OR_RETURN(stored.key, UnsealKey(sealed, sealing_keys_, &stored.sealed_with));
  return stored;
}

}  // namespace ballast::client
