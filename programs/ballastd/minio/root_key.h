// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/identity/access_keys.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/env/periodic_job.h"
#include "common/types/cluster/nodes.h"
#include "importer/minio/disk_conversion.h"
#include "programs/ballastd/start/start_settings.h"

namespace ballast::standalone {

// ballastd's entries of common/types/migrations.h. Each is for a store that lacks one of its start
// records, and runs where that record is first read.

// MigrationId::kRootKeyRecord, if `root` is not among the `stored` keys. Returns the key that probably was
// the root key, or "" if none was. No result: the store's first key is gone and may have been `root`, which
// then stays removed. The age of `disks` identifies the first key.
std::optional<std::string> InferPreviousRootKey(const std::vector<client::AccessKey>& stored,
                                                const client::AccessKey& root,
                                                const std::vector<std::string>& disks);

// MigrationId::kSkippedDataRecord. Not thread-safe; blocks.
class SkippedDataMigration {
 public:
  // Finds on MinIO's disks what the conversion has skipped, and records it. Only the first call reads them.
  absl::Status Run(client::Client& client, const s3::importer::MinioDisks& disks,
                   client::Cancellation& stop);
  bool has_surveyed() const { return survey_.has_value(); }

 private:
  std::optional<absl::StatusOr<s3::importer::DiskSurvey>> survey_;
};

// The access key that MINIO_ROOT_USER and MINIO_ROOT_PASSWORD describe. A record says which key that is,
// and what each node's variables were at its last start (programs/ballastd/FORMATS.md).

// If this node's variables have changed, creates or updates the key, and removes the previous root key.
// A node whose variables are as before never undoes another node's change, and does not bring back a
// removed key. After a failure or a crash, the next call with the same variables completes the change.
// `node` is Store::NodeKey. The age of `disks` identifies the first key of an earlier release.
absl::StatusOr<ProvisionedKey> ProvisionRootKey(client::Client& client,
                                                const client::AccessKey& root,
                                                const std::string& node,
                                                const std::vector<std::string>& disks);

// Precedes a store's first key, so that it is not taken for the root key of an earlier release. Idempotent.
absl::Status BeginRootKeyRecord(client::Client& client);

// What the conversion has left on MinIO's disks (docs/start/from_minio.md), as a start
// record. An item leaves it only when the store is seen to have it, whichever tool has imported it.

enum class SkipOrigin {
  kConversion,
  kInterrupted,  // the conversion was given up, so anything may be missing
  kSurvey,       // of MinIO's metadata, after a conversion by version 1.0
  kAbandoned,    // the operator has given the rest up
};

// Replaces the record. Durable on return.
absl::Status RecordSkippedData(client::Client& client, SkipOrigin origin,
                               const s3::importer::SkippedData& skipped = {});

// Keeps the record and the finding of a converted store current, on its own thread, until nothing is
// missing. Without a record, it first surveys `disks`. Failures are retried. Thread-safe.
class SkippedDataWatch {
 public:
  using Publish = std::function<void(std::optional<NodeReport>)>;

  // `client` outlives it.
  SkippedDataWatch(client::Client& client, s3::importer::MinioDisks disks, Publish publish);
  ~SkippedDataWatch();

  // Why MinIO's files must be kept; empty if they need not be. Waits briefly for the first result.
  std::string Caution() const;

 private:
  JobResult Run();
  // Returns whether anything is still missing.
  absl::StatusOr<bool> Update();
  absl::Status Survey();
  absl::Status DropImported(StartRecord& record);
  void Show(std::optional<NodeReport> report, std::string caution = "");

  client::Client& client_;
  const s3::importer::MinioDisks disks_;
  const Publish publish_;
  // Only for the thread:
  SkippedDataMigration migration_;
  std::string checked_until_;  // a field of the record

  client::Cancellation stop_;
  client::Cancellation shown_;
  mutable absl::Mutex mu_;
  std::string caution_ ABSL_GUARDED_BY(mu_) =
      "keep MinIO's files: it is not known yet whether all data was converted";
  PeriodicJob job_;
};

// MinIO's `api root_access` (docs/start/from_minio.md). Its state is a start
// record, and it acts through the keys' own status, which every endpoint obeys.

struct RootRestriction {
  std::string reason;  // why access is off, for people; empty: it is on
  // Of the keys of the store's own account, only these are affected. Absent: all.
  std::optional<std::vector<std::string>> keys = std::nullopt;
};

struct RootAccessSources {
  std::string root_user;
  std::string own_key;           // of --access-key, which stays enabled unless it is the root user
  std::optional<bool> variable;  // MINIO_API_ROOT_ACCESS
  // Reads MinIO's configuration; absent if there is none. Called only until something has decided.
  std::function<std::optional<RootRestriction>()> read_stored;
  const char* variable_name = "MINIO_API_ROOT_ACCESS";  // or what else has set `variable`
};

// Disables the root key and its service accounts, or enables those that it has disabled. Returns a
// note for the operator if access is off, and otherwise "". The next call finishes an interrupted one.
absl::StatusOr<std::string> ApplyRootAccess(client::Client& client,
                                            const RootAccessSources& sources);

}  // namespace ballast::standalone
