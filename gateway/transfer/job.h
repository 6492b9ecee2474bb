// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include <set>
#include "absl/functional/function_ref.h"
#include "client/public/cancellation.h"
#include "gateway/transfer/key_plan.h"
#include "gateway/transfer/kms_probe.h"
#include "gateway/transfer/remote_store.h"
#include "gateway/transfer/report.h"

namespace ballast::s3::importer {

struct ImportOptions {
  uint32_t parallel = 16;
  uint32_t retries = 6;
  bool dry_run = false;
  bool prune = false;
  bool refresh_tags = false;
  bool object_acls = false;
  bool ignore_etags = false;
  bool force_settings = false;
  bool skip_damaged = false;    // a damaged version does not hold back the newer ones
  bool consume = false;         // the source may lack keys because an earlier run has deleted them
  bool source_is_live = false;  // MinIO may write to its disks while they are read
  bool adopts_configuration = false;  // the caller copies the stored settings and the event rules
};

// What decides the owners and grants of imported objects (object_acls.h).
struct AclContext {
  std::set<std::string> users = {};  // of the destination
  bool from_ballast = false;
  bool disabled = false;          // by the ownership controls of either bucket
  std::string bucket_owner = "";  // in the source
  // Gives the destination's bucket to one of `users`.
  std::function<absl::Status(const std::string& user)> assign = nullptr;
};

// What earlier imports from the same source have set in a bucket (followed_settings.h).
struct SettingOrigins {
  std::map<std::string, std::string> digests = {};
  // Makes new digests durable. Null: the destination keeps none.
  std::function<absl::Status(const std::map<std::string, std::string>&)> store = nullptr;
};

// The import of one bucket. Changes only between passes over its keys.
struct BucketJob {
  const ImportOptions& options;
  Store& source;
  Store& destination;
  Report& report;
  const client::Cancellation& cancel;
  std::string bucket;

  Versioning source_versioning = Versioning::kOff;
  bool source_locks = false;
  bool copies_acls = false;
  bool destination_exists = false;  // stays false only in a dry run
  PlanOptions versioning = {};      // of the destination
  bool destination_locks = false;
  bool destination_retains = false;  // it has a default retention
  bool is_first_pass = true;
  // Deletes a key of the source, given its history. Null unless ImportOptions::consume.
  std::function<absl::Status(const History&)> consume = nullptr;
  // Blocks until a key with these histories may be copied; `drain` waits for the keys in flight. An
  // error ends the pass. May be null.
  std::function<absl::Status(const BucketJob& job, const History& source,
                             const History& destination, absl::FunctionRef<void()> drain)>
      admit = nullptr;
  AclContext acls = {};
  // Copies settings that S3 has no request for and that must precede the objects. May be null.
  std::function<void()> before_objects = nullptr;
  // Runs on a key's worker, and may delete entries of the destination. False skips the key, and an
  // error is its failure. May be null.
  std::function<absl::StatusOr<bool>(const BucketJob& job, const std::string& key,
                                     const History& source, History& destination)>
      before_key = nullptr;
  bool may_have_null_versions = true;  // in the source
  std::shared_ptr<KmsProbe> kms = std::make_shared<KmsProbe>();

  std::shared_ptr<SettingOrigins> origins = std::make_shared<SettingOrigins>();
  // The source's takes the place of the destination's: by force_settings, or because that was imported.
  bool replaces_policy = options.force_settings;

  StoreRequest Request(const std::string& key = "") const {
    StoreRequest request;
    request.bucket = bucket;
    request.key = key;
    return request;
  }
  StoreRequest VersionRequest(const std::string& key, const Entry& entry) const {
    return Request(key).With("GET", {{"versionId", entry.version_id}});
  }
  // Stores without versioning may refuse a version id.
  StoreRequest SourceRequest(const std::string& key, const Entry& entry) const {
    StoreRequest request =
        source_versioning == Versioning::kOff ? Request(key) : VersionRequest(key, entry);
    request.stored = entry.stored;
    return request;
  }
};

}  // namespace ballast::s3::importer
