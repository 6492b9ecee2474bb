// SPDX-License-Identifier: Apache-2.0
#include "client/admin/users.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/access_keys.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/key.h"
#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

constexpr uint64_t kUserRecordBytesMax = KiB(256);
constexpr size_t kUserNameBytesMax = 128;
constexpr size_t kUserTextBytesMax = 256;

std::string UserKey(absl::string_view name) {
  return absl::StrCat(kReservedPrefix, "s3/users/", name);
}

absl::Status NoSuchUser(absl::string_view name) {
  return absl::NotFoundError(absl::StrCat("no such user: '", name, "'"));
}

bool IsUserText(absl::string_view text) {
  return text.size() <= kUserTextBytesMax && IsValidUtf8(text) &&
         std::none_of(text.begin(), text.end(), absl::ascii_iscntrl);
}

nlohmann::json UserRecord(const User& user) {
  return {{"display_name", user.display_name},
          {"email", user.email},
          {"creates_buckets", user.creates_buckets},
          {"policy", user.policy},
          {"created_unix_ms", user.created_unix_ms}};
}

absl::StatusOr<User> DecodeUser(const std::string& name, const std::string& text) {
  const auto record = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const nlohmann::json expected = UserRecord(User{});
  for (const auto& field : expected.items()) {
    if (!record.contains(field.key()) || record[field.key()].type() != field.value().type()) {
      return absl::DataLossError(absl::StrCat("the record of user '", name, "' is damaged"));
    }
  }
  return User{name,
              record["display_name"],
              record["email"],
              record["creates_buckets"],
              record["policy"],
              record["created_unix_ms"]};
}

}  // namespace

bool IsUserName(absl::string_view name) {
  return !name.empty() && name.size() <= kUserNameBytesMax && absl::ascii_isalnum(name[0]) &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return absl::ascii_isalnum(c) || absl::StrContains("-_.@+$", c);
         });
}

absl::StatusOr<User> Users::Create(User wanted) {
  if (!IsUserName(wanted.name)) {
    return InvalidArgument(
        "a user name must be 1 to 128 letters and digits; -_.@+$ are allowed after the first "
        "character");
  }
  if (wanted.name == "ballast" || wanted.name == "anonymous") {
    return InvalidArgument(absl::StrCat("the name '", wanted.name, "' is reserved"));
  }
  if (!IsUserText(wanted.display_name) || !IsUserText(wanted.email)) {
    return InvalidArgument("a display name or email address must be one line of at most 256 bytes");
  }
  const absl::Status taken =
      absl::AlreadyExistsError(absl::StrCat("user '", wanted.name, "' already exists"));
  if (const absl::Status found = Find(wanted.name).status(); !absl::IsNotFound(found)) {
    return found.ok() ? taken : found;
  }
  if (!wanted.email.empty()) {
    ASSIGN_OR_RETURN(const std::vector<User> users, List());
    for (const User& other : users) {
      if (!absl::EqualsIgnoreCase(other.email, wanted.email)) continue;
      return absl::AlreadyExistsError(
          absl::StrCat("user '", other.name, "' already has this email address"));
    }
  }
  // Keys that an interrupted removal left behind must not become valid again.
  RETURN_IF_ERROR(RemoveKeys(wanted.name));
  if (wanted.display_name.empty()) wanted.display_name = wanted.name;
  wanted.created_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  wanted.generation = 0;
  const absl::Status status = Write(wanted);
  if (ReasonOf(status) == v1::REASON_GENERATION_MISMATCH) return taken;
  RETURN_IF_ERROR(status);
  return wanted;
}

absl::StatusOr<User> Users::Find(const std::string& name) {
  if (!IsUserName(name)) return NoSuchUser(name);
  std::string text;
  const auto sink = MakeStringSink(&text, kUserRecordBytesMax);
  const absl::StatusOr<GetResult> got = client_.Get(UserKey(name), *sink, {});
  if (absl::IsNotFound(got.status())) return NoSuchUser(name);
  RETURN_IF_ERROR(got.status());
  ASSIGN_OR_RETURN(User user, DecodeUser(name, text));
  user.generation = got->object.generation();
  return user;
}

absl::StatusOr<std::vector<User>> Users::List() {
  std::vector<User> users;
  ListOptions options;
  options.prefix = UserKey("");
  ListResult page;
  do {
    ASSIGN_OR_RETURN(page, client_.List(options));
    for (const v1::ObjectInfo& object : page.objects) {
      options.start_after = object.key();
      absl::StatusOr<User> user = Find(object.key().substr(options.prefix.size()));
      if (absl::IsNotFound(user.status())) continue;
      ASSIGN_OR_RETURN(users.emplace_back(), std::move(user));
    }
  } while (page.more);
  return users;
}

absl::Status Users::SetPolicy(const std::string& name, const std::string& policy) {
  ASSIGN_OR_RETURN(User user, Find(name));
  user.policy = policy;
  return Write(user);
}

absl::Status Users::Remove(const std::string& name) {
  if (!IsUserName(name)) return NoSuchUser(name);
  // The record goes first: without it, no key of the user works.
  const absl::Status status = client_.Delete(UserKey(name), {}).status();
  if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(RemoveKeys(name));
  return status.ok() ? status : NoSuchUser(name);
}

absl::Status Users::Write(const User& user) {
  const std::string text =
      UserRecord(user).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  if (text.size() > kUserRecordBytesMax) return InvalidArgument("the policy is too large");
  PutOptions put;
  put.if_generation_match = user.generation;
  return client_.Put(UserKey(user.name), *MakeStringSource(text), put).status();
}

absl::Status Users::RemoveKeys(const std::string& name) {
  AccessKeys keys(client_);
  ASSIGN_OR_RETURN(const std::vector<AccessKey> all, keys.List());
  for (const AccessKey& key : all) {
    const absl::Status status = key.user == name ? keys.Remove(key.id) : absl::OkStatus();
    if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  }
  return absl::OkStatus();
}

}  // namespace ballast::client
