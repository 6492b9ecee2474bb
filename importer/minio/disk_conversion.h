// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "common/types/chunks/erasure_profile.h"
#include "importer/minio/disks/deployment.h"

// Converts the disks of a stopped MinIO (importer/minio/FORMATS.md). The functions block.
// Texts in their results are single printable lines without secrets.

namespace ballast::client {
class Client;
}  // namespace ballast::client

namespace ballast::s3 {
class Router;
}  // namespace ballast::s3

namespace ballast::s3::importer {

struct MinioDisks {
  // The directories that contain .minio.sys, of all sets and pools, in any order. One that is missing
  // or has no format.json counts as a lost disk. A directory `.ballast` in them is ignored.
  std::vector<std::string> paths;
  // Needed only if MinIO encrypted its identity files with them.
  std::string root_user;
  std::string root_password;
  std::string kms_secret_key = {};  // MINIO_KMS_SECRET_KEY
  // Whether the root user's service accounts work. Absent: as in the stored configuration.
  std::optional<bool> root_access = std::nullopt;
  minio::DiskFiles* files = nullptr;  // null: the paths are this machine's
  // What needs a master key that is not given is unconvertible, instead of an error.
  bool skips_locked = false;
  bool is_live = false;
  std::map<std::string, std::string> variables = {};  // they override the stored configuration

  absl::StatusOr<minio::Deployment> Open() const { return minio::OpenDeployment(paths, files); }
};

// Of each file system, which a copy beside a running MinIO leaves to it.
inline constexpr int kHeadroomPercent = 5;

// Sizes are those of the objects, without parity.
struct DiskProgress {
  std::string bucket;
  uint64_t versions = 0;  // surveyed; or converted, also by earlier runs
  uint64_t bytes = 0;
};
// Called about once a second, on another thread, never concurrently or after the return. May be null.
using OnDiskProgress = std::function<void(const DiskProgress&)>;

// What only MinIO's disks may have, in terms that show when the store has it too.
struct SkippedData {
  static constexpr int64_t kAnyTime = 0;
  static constexpr int64_t kUnknownTime = -1;  // no copy can be recognized

  struct Item {
    std::string key;  // in the store: BUCKET/KEY, or that of an identity's record
    int64_t modified_unix_ms = kAnyTime;
  };
  std::vector<Item> items;
  uint64_t unlisted = 0;
};

struct DiskSurvey {
  std::string deployment_id;
  uint64_t buckets = 0;
  // What can be converted, whether or not an earlier run has copied it.
  uint64_t versions = 0;
  uint64_t markers = 0;
  uint64_t bytes = 0;
  uint64_t users = 0;
  uint64_t service_accounts = 0;
  // Data that cannot be converted, as "BUCKET/KEY (VERSION): REASON". At most 10,000 are listed.
  std::vector<std::string> unconvertible;
  uint64_t unconvertible_count = 0;
  // Other things that users should know, such as a lost disk or an identity that is left out.
  std::vector<std::string> notes;
  SkippedData skipped = {};
  ErasureProfile shards =
      {};  // of the best protected versions; may be beyond what Ballast can store
  std::set<std::string> buckets_without_null_versions = {};
  absl::Duration took = {};
};

// Reads all metadata, but not the objects' bytes, and changes nothing.
//   FAILED_PRECONDITION   not MinIO's disks, disks of two deployments, too few disks of a set, a missing
//                         pool, or a format that cannot be read at all
//   PERMISSION_DENIED     this user cannot read MinIO's files, or the root user and password do not
//                         decrypt the identities, or the master key is wrong or missing
//   CANCELLED
absl::StatusOr<DiskSurvey> SurveyDisks(const MinioDisks& disks, const client::Cancellation& cancel,
                                       const OnDiskProgress& progress = nullptr);

struct ConversionOptions {
  // Objects are written through this endpoint of `client`'s cluster, in this process, with an
  // unrestricted key of the store's own account. Not null.
  Router* router = nullptr;
  std::string key_id;
  // Converts the rest although the survey lists unconvertible data.
  bool accept_unconvertible = false;
  // Deletes MinIO's files of each key once all its versions are verified and durable. Irreversible.
  bool consume = false;
  // For a MinIO that ran with --no-compat, whose ETags look like MD5s but are random.
  bool ignore_etags = false;
  uint32_t parallel = 32;  // keys
  // Blocks until all that was written has its full protection; keys are consumed only after it has
  // returned OK. Called on the caller's thread. May be null.
  std::function<absl::Status()> await_safety = nullptr;
  enum class Stage {
    kAll,
    kDifference,  // only CopyDifference, which deletes from the store
    kRest,        // after kDifference has ended without a failure, and without `consume`
  };
  Stage stage = Stage::kAll;
};

struct ConversionResult {
  // Everything that the survey found convertible is in the store. If not, the conversion can be repeated;
  // damage that only reading the bytes reveals fails every time.
  bool complete = false;
  // Not complete, but only because of damaged data: a repetition would not convert more.
  bool only_damage_remains = false;
  uint64_t versions = 0;  // copied by this run
  uint64_t bytes = 0;
  std::vector<std::string> failures;  // as DiskSurvey::unconvertible, and including those
  uint64_t failure_count = 0;
  std::vector<std::string> notes;  // settings and identities that were left out or changed
  SkippedData skipped = {};
};

// For what remains to be converted. Bytes are those of all disks together.
struct SpaceNeeds {
  uint64_t written_bytes = 0;
  uint64_t freed_bytes = 0;  // on the store's file systems, by consuming
  // At the fullest step; 0: it fits.
  uint64_t missing_to_copy_bytes = 0;
  uint64_t missing_to_consume_bytes = 0;
  uint32_t copies = 1;                 // of small objects
  bool fits_with_a_copy_less = false;  // when consuming, and with at least two
  ErasureProfile fitting_profile =
      {};  // if coded: that of WithLessParity, with which consuming fits
  bool counts_on_compression = false;
  std::string largest_key = {};  // BUCKET/KEY
  uint64_t largest_key_bytes = 0;

  // Why consuming does not fit, for people.
  std::string ExplainShortage() const;
};

// Changes nothing. `options.router` may be null if the store has no objects. `resumes_consuming`: the
// store's reserves were allowed for when that began. UNAVAILABLE, and the errors of SurveyDisks.
absl::StatusOr<SpaceNeeds> ForecastConversion(client::Client& client, const MinioDisks& disks,
                                              const ConversionOptions& options,
                                              bool resumes_consuming, client::Cancellation& cancel,
                                              const OnDiskProgress& progress);

// For a converted store whose MinIO has run again: follows the changes of identities and of the settings of
// its buckets, as a repeated import does, and copies no object. Uses `router` and `key_id` of the options.
// Returns what it could not follow. NOT_FOUND: the store has no record of origin for these disks.
absl::StatusOr<std::vector<std::string>> FollowRights(client::Client& client,
                                                      const MinioDisks& disks,
                                                      const ConversionOptions& options,
                                                      client::Cancellation& cancel);

struct StoredRootAccess {
  absl::StatusOr<bool> allowed;                    // an error if the configuration is unreadable
  std::vector<std::string> service_accounts = {};  // of all users, unless access is allowed
};

// What `mc admin config set ALIAS api root_access` has stored. Errors: as SurveyDisks.
absl::StatusOr<StoredRootAccess> ReadRootAccess(const MinioDisks& disks);

// Copies buckets, versions, settings, quotas and identities. `survey` is that of `disks`. Keeps no state
// outside the two stores: it can be cancelled or killed at any step, and a later call continues. A call
// after clients have used the store would bring back what they deleted, so the caller records the end.
// MinIO's settings and identities replace those that the store has.
//   FAILED_PRECONDITION   the survey lists unconvertible data, which is not accepted; nothing was changed
//   CANCELLED, and the errors of SurveyDisks
absl::StatusOr<ConversionResult> ConvertDisks(client::Client& client, const MinioDisks& disks,
                                              const DiskSurvey& survey,
                                              const ConversionOptions& options,
                                              client::Cancellation& cancel,
                                              const OnDiskProgress& progress = nullptr);

// Its `skipped` is what version 1.0 left out, which could neither decrypt nor decompress. Errors: as
// SurveyDisks.
absl::StatusOr<DiskSurvey> SurveyAsVersion1(MinioDisks disks, const client::Cancellation& cancel);

}  // namespace ballast::s3::importer
