// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/bucket_claims.h"

#include <cstdint>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/replication_rules.h"
#include "gateway/transfer/bucket_settings.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kClaimSilenceMax = absl::Seconds(10);

nlohmann::json ClaimOf(const Bucket& bucket) {
  return {{"owner", bucket.owner}, {"created_unix_ms", bucket.created_unix_ms}};
}

std::string RemoteNameOf(const Bucket& bucket, const std::string& destination) {
  const Replication replication = ParseReplication(bucket.replication).value_or(Replication());
  for (const ReplicationTarget& target : replication.targets) {
    if (target.from_all && target.destination == destination) return target.remote_bucket;
  }
  return bucket.name;
}

struct StoredClaim {
  nlohmann::json fields;
  uint64_t generation = 0;  // 0: there is none

  bool Matches(const Bucket& bucket, const char* field) const {
    const nlohmann::json own = ClaimOf(bucket);
    return client::HasShapeOf(fields, own) && fields[field] == own[field];
  }
  bool Covers(const Bucket& bucket) const { return Matches(bucket, "created_unix_ms"); }
};

absl::StatusOr<StoredClaim> ReadClaim(const client::Records& records, const Bucket& bucket) {
  const absl::StatusOr<client::Records::Record> record = records.Read(bucket.name);
  if (absl::IsNotFound(record.status())) return StoredClaim();
  RETURN_IF_ERROR(record.status());
  return StoredClaim{nlohmann::json::parse(record->text, nullptr, false), record->generation};
}

absl::Status WriteClaim(const client::Records& records, const Bucket& bucket,
                        const StoredClaim& stored) {
  return stored.fields == ClaimOf(bucket)
             ? absl::OkStatus()
             : records.Write(bucket.name, ClaimOf(bucket), stored.generation);
}

}  // namespace

BucketClaims::BucketClaims(client::Client& client, const std::string& destination)
    : records_(client, absl::StrCat("s3/claims/", destination)), destination_(destination) {}

absl::Status BucketClaims::Decide(const Bucket& bucket, importer::Store& remote,
                                  bool records) const {
  return client::RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(StoredClaim stored, ReadClaim(records_, bucket));
    if (!stored.Covers(bucket)) {
      importer::StoreRequest list;
      list.bucket = RemoteNameOf(bucket, destination_);
      list.query = {{"list-type", "2"}, {"max-keys", "1"}};
      list.silence_max = kClaimSilenceMax;
      const absl::Status listed = remote.Call(list).status();
      if (!absl::IsNotFound(listed)) RETURN_IF_ERROR(listed);
      bool is_free = !listed.ok();
      if (!is_free && stored.Matches(bucket, "owner")) {
        ASSIGN_OR_RETURN(is_free, importer::IsBucketEmpty(remote, list));
      }
      // Another thread may have claimed and created it meanwhile.
      ASSIGN_OR_RETURN(stored, ReadClaim(records_, bucket));
      if (!is_free && !stored.Covers(bucket)) {
        return absl::FailedPreconditionError(absl::StrCat(
            "the destination already has a bucket '", list.bucket,
            stored.generation == 0 ? "', which replication did not create"
            : stored.Matches(bucket, "owner")
                ? "', with the objects of an earlier bucket of this name"
                : "', the copy of another owner's bucket",
            "; move its objects away and delete it there. If all readers of this bucket may read "
            "them after a promotion, run instead: ballast replicate add ",
            bucket.name, " ", destination_));
      }
    }
    return records ? WriteClaim(records_, bucket, stored) : absl::OkStatus();
  });
}

absl::StatusOr<bool> BucketClaims::IsHeldBy(const Bucket& bucket) const {
  ASSIGN_OR_RETURN(const StoredClaim stored, ReadClaim(records_, bucket));
  return stored.Covers(bucket);
}

absl::StatusOr<bool> BucketClaims::Grant(const Bucket& bucket, bool replaces) const {
  bool is_new = false;
  RETURN_IF_ERROR(client::RepeatOnConflict([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const StoredClaim stored, ReadClaim(records_, bucket));
    is_new = !stored.Covers(bucket) && (replaces || stored.generation == 0);
    return is_new ? WriteClaim(records_, bucket, stored) : absl::OkStatus();
  }));
  return is_new;
}

}  // namespace ballast::s3
