// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/identity/access_keys.h"
#include "catalog/keys/vault/vault_wrapping.h"
#include "client/public/cancellation.h"
#include "importer/minio/disk_conversion.h"
#include "programs/ballastd/minio/machines.h"
#include "programs/ballastd/minio/root_key.h"
#include "programs/ballastd/start/start_settings.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

struct ConversionFlags {
  std::string mode = "convert";  // or "check", "prepare", "consume", "ignore" or "abandon"
  bool skip_unconvertible = false;
  bool random_etags = false;  // MinIO ran with --no-compat
  std::string root_user;      // MinIO's, with which it may have encrypted its identities
  std::string root_password;
  std::string kms_secret_key = {};
  // Absent: as before.
  std::optional<bool> root_access = std::nullopt;
  std::optional<bool> auto_encryption = std::nullopt;
  std::vector<std::string> hosts = {};  // the cluster addresses of a MinIO on several machines
  bool is_first_host = false;
  bool has_weak_secret = false;                  // it admits the hosts only until the store serves
  bool protection_is_given = false;              // by --replicas or --erasure
  std::map<std::string, std::string> variables;  // all of MinIO's
  keys::VaultAccess vault = {};

  // INVALID_ARGUMENT with one line that names the flag.
  absl::Status Validate() const;
  bool prepares() const { return mode == "prepare"; }
  // Without its paths.
  s3::importer::MinioDisks Source() const;
};

// Converts MinIO's data at the first start on its disks (docs/start/from_minio.md). The state is a record in
// the store (programs/ballastd/FORMATS.md), so the process may be killed at any step. Not
// thread-safe. Failures:
//   FAILED_PRECONDITION   the conversion cannot begin or end as it is; the text has the remedy
//   CANCELLED             a stop signal is pending
//   those of the converter and the client
class MinioConversion {
 public:
  // Tells clients what the node is doing, and returns the S3 port. The first call, which is on the
  // caller's thread, takes the port. Calls are never concurrent.
  using Show = std::function<absl::StatusOr<int>(const std::string& progress)>;

  // `directories` are those of the store.
  MinioConversion(ConversionFlags flags, std::vector<std::string> directories, Show show);

  // Before the disks are changed. Checks that MinIO's disks can be used, and on a first start also that
  // their data can be converted. `peers`: this node is one of several that form a cluster.
  absl::Status Prepare(bool peers, bool joins);
  // Converts, continues to, or does nothing. The store must not serve unless this has returned OK.
  absl::Status Run(Store& store, const s3::EndpointOptions& endpoint);

  // After Run, and before `first_key` is stored: applies MinIO's root access, also to that key.
  absl::Status RestrictRoot(client::Client& client, client::AccessKey& first_key);
  // After Run: notes whether MinIO's files are needed, and reports it to `store` while the result
  // lives. Null if the store was not converted.
  std::unique_ptr<SkippedDataWatch> WatchSkippedData(Store& store);

  // After Run: the store has been converted, and has yet to get its first key.
  bool awaits_first_key() const;
  absl::Status OnFirstKey(client::Client& client);

  // Whether the store may still lack some of MinIO's data or restrictions, so that no other node may
  // join it. The machines of a distributed MinIO wait in Run instead. Thread-safe.
  bool pending() const { return flags_.hosts.empty() && !source_.paths.empty() && !finished_; }
  // After Run and RestrictRoot.
  void OnFinished() { finished_ = true; }
  MinioMachines& machines() { return machines_; }

  // For the operator.
  const std::vector<std::string>& notes() const { return notes_; }
  // After Run with --minio-data prepare, after which the store must not serve.
  const std::string& preparation_report() const { return preparation_report_; }

 private:
  bool sees_all_disks() const { return flags_.hosts.empty() || machines_.leads(); }
  absl::Status FollowLaterRun(client::Client& client, const s3::EndpointOptions& endpoint);
  absl::Status JoinMachines(Store& store);
  // Checks that MinIO has stopped here, and takes its port.
  absl::Status TakeOverFromMinio();
  absl::Status AwaitSafety(client::Client& client) const;
  absl::Status LoadRecord(client::Client& client);
  absl::Status Convert(Store& store, const s3::EndpointOptions& endpoint);
  std::optional<RootRestriction> ReadRootRestriction();
  absl::Status Survey();
  absl::Status Begin(Store& store);
  absl::Status CheckSpace(Store& store, const s3::importer::ConversionOptions& options);
  absl::Status CheckMinioWasIdle(int64_t since) const;
  absl::StatusOr<s3::importer::ConversionResult> Copy(Store& store, s3::EndpointOptions endpoint);
  absl::StatusOr<s3::importer::ConversionResult> RunStage(
      client::Client& client, const s3::importer::ConversionOptions& options);
  // Gives a prepared store MinIO's final versions, and sets the stage that remains.
  absl::Status CatchUp(client::Client& client, s3::importer::ConversionOptions& options);
  bool is_prepared() const;
  absl::Status Judge(const s3::importer::ConversionResult& result) const;
  // Logs it now and then, and cancels the work if it should not continue.
  void OnProgress(const char* event, const std::string& text);
  // The reason for a cancellation, if `status` is one.
  absl::Status Explain(const absl::Status& status) const;
  absl::Status SetState(client::Client& client, const char* state);
  void NoteUnusedData(const std::string& why);

  const ConversionFlags flags_;
  const std::vector<std::string> directories_;
  const Show show_;
  s3::importer::MinioDisks source_;
  std::optional<s3::importer::DiskSurvey> survey_;
  int64_t last_write_ = 0;  // of MinIO, before the survey
  StartRecord record_;
  bool is_new_store_ = false;
  std::atomic<bool> finished_ = false;
  client::Cancellation cancel_;
  MinioMachines machines_{flags_, source_, cancel_};
  std::optional<SteadyTime> next_log_;
  std::vector<std::string> notes_;
  std::string preparation_report_;
};

}  // namespace ballast::standalone
