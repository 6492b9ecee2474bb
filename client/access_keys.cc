// SPDX-License-Identifier: Apache-2.0
#include "client/access_keys.h"

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/error.h"
#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

using Json = nlohmann::json;

constexpr uint64_t kValueBytesMax = KiB(64);

constexpr size_t kDrawnIdLength = 20;
constexpr size_t kDrawnSecretLength = 40;
constexpr absl::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567abcdefghijklmnopqrstuvwxyz";
constexpr size_t kCapitals = 32;  // of them, digits included

std::string Prefix() { return absl::StrCat(kReservedPrefix, "access_keys/"); }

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

std::string Encode(const AccessKey& key) {
  return Json{{"secret", key.secret},
              {"read_only", key.read_only},
              {"buckets", key.buckets},
              {"created_unix_ms", key.created_unix_ms}}
      .dump(-1, ' ', false, Json::error_handler_t::replace);
}

absl::StatusOr<AccessKey> Decode(const std::string& id, const std::string& text) {
  const Json json = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto field = [&json](const char* name) {
    return json.is_object() ? json.value(name, Json()) : Json();
  };
  const Json secret = field("secret");
  const Json read_only = field("read_only");
  const Json buckets = field("buckets");
  const Json created = field("created_unix_ms");
  const bool sound = secret.is_string() && read_only.is_boolean() && buckets.is_array() &&
                     std::all_of(buckets.begin(), buckets.end(),
                                 [](const Json& bucket) { return bucket.is_string(); }) &&
                     created.is_number_unsigned();
  if (!sound) {
    return absl::DataLossError(
        absl::StrCat("access key '", id, "' is stored in an unrecognized format"));
  }
  return AccessKey{id, secret, read_only, buckets, created};
}

}  // namespace

absl::Status ValidateAccessKey(const AccessKey& key) {
  if (!key.id.empty() && !IsId(key.id)) {
    return InvalidArgument(
        "an access key id must be 3 to 128 letters and digits; -_.@+ are allowed after the first "
        "character");
  }
  if (!key.secret.empty() && !IsSecret(key.secret)) {
    return InvalidArgument("a secret must be 8 to 128 printable ASCII characters without spaces");
  }
  return absl::OkStatus();
}

absl::StatusOr<AccessKey> AccessKeys::Create(AccessKey wanted) {
  if (wanted.id.empty()) {
    wanted.id = Draw(kDrawnIdLength, kCapitals);
  }
  if (wanted.secret.empty()) {
    wanted.secret = Draw(kDrawnSecretLength, kLetters.size());
  }
  RETURN_IF_ERROR(ValidateAccessKey(wanted));
  wanted.created_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(clock_.WallNow()));
  const std::string value = Encode(wanted);
  if (value.size() > kValueBytesMax) {
    return InvalidArgument("too many buckets for one access key");
  }
  const std::unique_ptr<Source> source = MakeStringSource(value);
  PutOptions put;
  put.if_generation_match = 0;
  const absl::Status status = client_.Put(Prefix() + wanted.id, *source, put).status();
  found_.Forget(wanted.id);
  if (ReasonOf(status) == v1::REASON_GENERATION_MISMATCH) {
    return absl::AlreadyExistsError(absl::StrCat("access key '", wanted.id, "' already exists"));
  }
  RETURN_IF_ERROR(status);
  return wanted;
}

absl::Status AccessKeys::SetSecret(const std::string& id, const std::string& secret) {
  if (secret.empty()) {
    return InvalidArgument("the secret is empty");
  }
  // The generation is read first, so that any later change fails the Put.
  const absl::StatusOr<v1::ObjectInfo> stored = client_.Stat(Prefix() + id);
  ASSIGN_OR_RETURN(AccessKey key, Read(id));
  RETURN_IF_ERROR(stored.status());
  key.secret = secret;
  RETURN_IF_ERROR(ValidateAccessKey(key));
  const std::string value = Encode(key);
  if (value.size() > kValueBytesMax) {
    return InvalidArgument("too many buckets for one access key");
  }
  PutOptions put;
  put.if_generation_match = stored->generation();
  absl::Status status = client_.Put(Prefix() + id, *MakeStringSource(value), put).status();
  found_.Forget(id);
  return status;
}

absl::StatusOr<std::vector<AccessKey>> AccessKeys::List() {
  std::vector<AccessKey> keys;
  ListOptions options;
  options.prefix = Prefix();
  ListResult page;
  do {
    ASSIGN_OR_RETURN(page, client_.List(options));
    for (const v1::ObjectInfo& object : page.objects) {
      options.start_after = object.key();
      absl::StatusOr<AccessKey> key = Read(object.key().substr(options.prefix.size()));
      if (key.ok()) {
        keys.push_back(*std::move(key));
      } else if (!absl::IsNotFound(key.status())) {  // else it was removed meanwhile
        return key.status();
      }
    }
  } while (page.more);
  return keys;
}

absl::Status AccessKeys::Remove(const std::string& id) {
  const absl::Status status = IsId(id) ? client_.Delete(Prefix() + id, {}).status() : NoSuchKey(id);
  found_.Forget(id);
  return absl::IsNotFound(status) ? NoSuchKey(id) : status;
}

absl::StatusOr<AccessKey> AccessKeys::Find(absl::string_view id) {
  const SteadyTime now = clock_.SteadyNow();
  if (auto found = found_.Find(id, now); found.has_value()) {
    return *std::move(found);
  }
  absl::StatusOr<AccessKey> key = Read(std::string(id));
  if (key.ok() || absl::IsNotFound(key.status())) {
    found_.Keep(id, now, key);
  }
  return key;
}

absl::StatusOr<AccessKey> AccessKeys::Read(const std::string& id) {
  if (!IsId(id)) {
    return NoSuchKey(id);
  }
  std::string value;
  const std::unique_ptr<Sink> sink = MakeStringSink(&value, kValueBytesMax);
  const absl::Status status = client_.Get(Prefix() + id, *sink, {}).status();
  if (absl::IsNotFound(status)) {
    return NoSuchKey(id);
  }
  RETURN_IF_ERROR(status);
  return Decode(id, value);
}

}  // namespace ballast::client
