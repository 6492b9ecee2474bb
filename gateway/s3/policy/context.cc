// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/policy/context.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3::iam {
namespace {

enum KeyTrait { kFromHeader = 1, kOfNewObject = 2, kOfCaller = 4 };

struct KnownKey {
  absl::string_view name;  // ends with "/": followed by the name of a tag
  int traits = 0;
};

constexpr KnownKey kKnownKeys[] = {
    {"aws:currenttime"},
    {"aws:epochtime"},
    {"aws:principalarn", kOfCaller},
    {"aws:principaltype"},
    {"aws:referer"},
    {"aws:securetransport"},
    {"aws:sourceip", kOfCaller},
    {"aws:useragent"},
    {"aws:userid", kOfCaller},
    {"aws:username", kOfCaller},
    {"s3:authtype"},
    {"s3:delimiter"},
    {"s3:max-keys"},
    {"s3:objectcreationoperation"},
    {"s3:prefix"},
    {"s3:signatureversion"},
    {"s3:versionid"},
    {"s3:x-amz-copy-source"},
    {kExistingTagPrefix},
    {kRequestTagPrefix, kOfNewObject},
    {"s3:requestobjecttagkeys", kOfNewObject},
    {"s3:object-lock-legal-hold", kOfNewObject},
    {"s3:object-lock-mode", kOfNewObject},
    {"s3:object-lock-remaining-retention-days", kOfNewObject},
    {"s3:object-lock-retain-until-date", kOfNewObject},
    {"s3:if-match", kFromHeader},
    {"s3:if-none-match", kFromHeader},
    {"s3:x-amz-content-sha256"},
    {"s3:x-amz-object-ownership", kFromHeader},
    {"s3:x-amz-acl", kFromHeader | kOfNewObject},
    {"s3:x-amz-grant-full-control", kFromHeader | kOfNewObject},
    {"s3:x-amz-grant-read", kFromHeader | kOfNewObject},
    {"s3:x-amz-grant-read-acp", kFromHeader | kOfNewObject},
    {"s3:x-amz-grant-write", kFromHeader | kOfNewObject},
    {"s3:x-amz-grant-write-acp", kFromHeader | kOfNewObject},
    {"s3:x-amz-metadata-directive", kFromHeader | kOfNewObject},
    {"s3:x-amz-server-side-encryption", kFromHeader | kOfNewObject},
    {"s3:x-amz-server-side-encryption-aws-kms-key-id", kFromHeader | kOfNewObject},
    {"s3:x-amz-server-side-encryption-customer-algorithm", kFromHeader | kOfNewObject},
    {"s3:x-amz-storage-class", kFromHeader | kOfNewObject},
    {"s3:x-amz-website-redirect-location", kFromHeader | kOfNewObject},
    // They describe Amazon's own services and networks, so no request has them.
    {"aws:principalorgid", kOfCaller},
    {"aws:sourceaccount", kOfCaller},
    {"aws:sourcearn", kOfCaller},
    {"aws:sourcevpc", kOfCaller},
    {"aws:sourcevpce", kOfCaller},
};

const KnownKey* FindKey(absl::string_view key) {
  for (const KnownKey& known : kKnownKeys) {
    if (known.name.back() == '/'
            ? key.size() > known.name.size() && absl::StartsWith(key, known.name)
            : key == known.name) {
      return &known;
    }
  }
  return nullptr;
}

bool HasTrait(absl::string_view key, KeyTrait trait) {
  const KnownKey* const known = FindKey(key);
  return known != nullptr && (known->traits & trait) != 0;
}

}  // namespace

absl::StatusOr<std::string> ParseKey(absl::string_view name) {
  const size_t slash = std::min(name.find('/'), name.size());
  std::string key = absl::StrCat(absl::AsciiStrToLower(name.substr(0, slash)), name.substr(slash));
  if (FindKey(key) != nullptr) return key;
  return absl::InvalidArgumentError(absl::StrCat("unsupported condition key '", name, "'"));
}

bool IsHeaderKey(absl::string_view key) { return HasTrait(key, kFromHeader); }
bool DescribesNewObject(absl::string_view key) { return HasTrait(key, kOfNewObject); }
bool IdentifiesCaller(absl::string_view key) { return HasTrait(key, kOfCaller); }

void AddTimeKeys(absl::Time now, Context& context) {
  context["aws:currenttime"] = {absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", now, absl::UTCTimeZone())};
  context["aws:epochtime"] = {absl::StrCat(absl::ToUnixSeconds(now))};
}

}  // namespace ballast::s3::iam
