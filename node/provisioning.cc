// SPDX-License-Identifier: Apache-2.0
#include "node/provisioning.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/errors.h"

namespace ballast::standalone {
namespace {

// The stored key that the options refer to, or null.
const client::AccessKey* SelectKey(const std::vector<client::AccessKey>& stored,
                                   const client::AccessKey& wanted) {
  for (const client::AccessKey& key : stored) {
    if (wanted.id.empty() ? !key.secret.empty() && key.secret == wanted.secret
                          : key.id == wanted.id) {
      return &key;
    }
  }
  const bool only_key = wanted.id.empty() && wanted.secret.empty() && stored.size() == 1 &&
                        !stored[0].read_only && stored[0].buckets.empty();
  return only_key ? stored.data() : nullptr;
}

}  // namespace

absl::StatusOr<ProvisionedKey> ProvisionKey(client::Client& client,
                                            const client::AccessKey& wanted) {
  client::AccessKeys keys(client);
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> stored, keys.List());
  ProvisionedKey result;
  if (const client::AccessKey* const key = SelectKey(stored, wanted)) {
    result.id = key->id;
    if (!wanted.secret.empty() && wanted.secret != key->secret) {
      RETURN_IF_ERROR(keys.SetSecret(key->id, wanted.secret));
      result.note = "the secret was changed; the previous one no longer works";
    } else if (key->secret.empty()) {
      result.note =
          "this key's secret cannot be decrypted: restore security/sealing.key on the disks, or "
          "set a new one with --access-key and --secret-key";
    }
  } else if (stored.empty()) {
    ASSIGN_OR_RETURN(const client::AccessKey created, keys.Create(wanted));
    result.id = created.id;
    result.generated_secret = wanted.secret.empty() ? created.secret : "";
  } else if (!wanted.id.empty()) {
    result.note =
        absl::StrCat("--access-key was NOT applied: the store has other keys, and '", wanted.id,
                     "' was removed or never created; to add it, run 'ballast key create --id ",
                     wanted.id, " --secret SECRET'");
  } else if (!wanted.secret.empty()) {
    result.note = "--secret-key was NOT applied: add --access-key to say which key it is for";
  }
  return result;
}

absl::Status ProvisionBuckets(client::Client& client, const std::vector<std::string>& names) {
  s3::Buckets buckets(client);
  std::vector<std::string> missing;
  for (const std::string& name : names) {
    const absl::Status found = buckets.Find(name).status();
    if (found.ok()) {
      continue;
    }
    if (s3::ErrorOf(found).name == s3::kInvalidBucketName.name) {
      return InvalidArgument(absl::StrCat("--buckets: '", name, "': ", found.message()));
    }
    missing.push_back(name);  // Create leaves an existing bucket as it is
  }
  for (const std::string& name : missing) {
    s3::Bucket bucket;
    bucket.name = name;
    bucket.created_unix_ms = absl::ToUnixMillis(RealClock().WallNow());
    RETURN_IF_ERROR(buckets.Create(bucket));
  }
  return absl::OkStatus();
}

}  // namespace ballast::standalone
