// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "catalog/config/destinations.h"
#include "client/public/client.h"
#include "replication/transfer/store.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::replication {

// What other stores may lack (docs/design/replication.md#delivery). Pure.

enum class Limitation {
  kVersions,
  kLocks,
  kTags,
  kAcls,
  kEncryption,
  kNamedKeys,
  kLargeMetadata,
  kRedirects,
  kChecksums,
  kUnequalParts,
  kConditions,
};
using Limitations = std::set<Limitation>;

struct LimitationRow {
  Limitation limitation;
  const char* name;  // in records and JSON
  const char* noun;
  const char* consequence;
};
absl::Span<const LimitationRow> LimitationRows();
const LimitationRow& RowOf(Limitation limitation);

// Whether a store has refused the form of a request. A denied right, a transient error and the
// response of a proxy say nothing about its features.
bool IsUnsupported(const absl::Status& refusal);

// What a provider documents, and only a stored object could show.
Limitations DocumentedLimitations(absl::string_view url);

// Takes out of an upload what a store other than Ballast refuses, but never its lock or its
// encryption. Pure.

// Returns those of `lacks` that have changed the upload. The ACL and the metadata stay.
Limitations ReduceInAdvance(const Limitations& lacks, s3::importer::Upload& upload);

struct Reduction {
  Limitation removed;
  bool is_named = false;    // by the refusal; otherwise it is a guess
  bool is_general = false;  // the refusal shows that the store lacks it for every object
};
// Removes the most likely cause. Absent if there is none, so repeated calls end.
std::optional<Reduction> ReduceAfter(const absl::Status& refusal, s3::importer::Upload& upload);

// A feature whose test was denied or failed is in neither set.
struct ProbedFeatures {
  Limitations lacks = {};
  Limitations has = {};
  std::vector<std::string> warnings = {};
};

// Tests a store's features in an existing bucket. It aborts each upload that it begins, and stores
// no object.
//
// Failure: the store's, if it is unavailable or a plain upload cannot be begun and aborted.
absl::StatusOr<ProbedFeatures> ProbeFeatures(s3::importer::Store& store, const std::string& bucket);

// Of the response to ListBuckets.
std::vector<std::string> BucketNamesIn(const std::string& listing);

// GetBucketVersioning. A key that is limited to objects may be denied it by a store that has no
// versions at all; the error is then UNIMPLEMENTED too.
absl::StatusOr<s3::importer::StoreReply> ReadVersioning(s3::importer::Store& store,
                                                        const s3::importer::StoreRequest& bucket);

// What each destination lacks, and what was left out of each remote bucket
// (replication/FORMATS.md#limitations). Failure: the client's.

inline constexpr char kLimitationsDirectory[] = "s3/limitations";

struct LimitationRecord {
  std::string url = "";  // of a destination; its record does not apply to another
  bool probed = false;
  Limitations limitations = {};

  // A damaged record is empty.
  static LimitationRecord Parse(const std::string& text);
  bool operator==(const LimitationRecord&) const = default;
};

absl::StatusOr<LimitationRecord> ReadLacks(client::Client& client,
                                           const s3::Destination& destination);
// Changes only the features that were decided.
absl::Status StoreProbe(client::Client& client, const s3::Destination& destination,
                        const ProbedFeatures& found);
// Removes all records of a destination.
absl::Status ForgetLimitations(client::Client& client, const std::string& destination);
// For a copy that starts again.
absl::Status ForgetOmissions(client::Client& client, const std::string& destination,
                             const std::string& bucket);

// A sender's cache of the records for one remote bucket. Thread-safe.
class KnownLimitations {
 public:
  KnownLimitations(const s3::Destination& destination, std::string bucket)
      : destination_{.name = destination.name, .url = destination.url},
        bucket_(std::move(bucket)) {}

  // Reads the destination's record. If it was never probed, it is probed in `bucket`, unless
  // that is empty. A failure costs only refused requests.
  void Refresh(client::Client& client, s3::importer::Store& store, const std::string& bucket);
  Limitations lacks();
  // Likewise ignores a failure.
  void Learn(client::Client& client, Limitation lack);
  // Records durably that a replica is without these.
  absl::Status NoteOmitted(client::Client& client, const Limitations& omitted);

 private:
  const s3::Destination destination_;
  const std::string bucket_;
  absl::Mutex mu_;
  Limitations lacks_ ABSL_GUARDED_BY(mu_);
  Limitations omitted_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::replication
