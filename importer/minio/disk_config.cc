// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disk_config.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/minio/encrypted_body.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/integration_rules.h"
#include "catalog/config/webhooks.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/errors.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/types/objects/key.h"
#include "importer/minio/disks/content.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/key_walker.h"
#include "protos/admin_s3.pb.h"
#include "s3/config/config_watch.h"

namespace ballast::s3::importer {
namespace {

struct DiskConfiguration {
  config::Settings settings;
  std::map<std::string, std::string> rules;  // by bucket
  std::vector<std::string> lost;
};

// It may have restricted the origins.
void NoteUnreadableConfiguration(const absl::Status& problem, DiskConfiguration& found) {
  found.settings["api"]["cors_allow_origin"] = "none";
  found.lost.push_back(absl::StrCat("the stored configuration, which is unreadable (",
                                    problem.message(),
                                    "); browsers of other origins need 'api cors_allow_origin'"));
}

void AdoptSettings(const config::Settings& settings, DiskConfiguration& found) {
  found.settings = settings;
  for (const auto& entry : settings) {
    const absl::Status read = config::ReadPemFiles(found.settings, entry.first);
    if (!read.ok()) found.lost.push_back(PrintableText(read.message()));
  }
}

void AddEventRules(const std::string& bucket, const std::string& document,
                   DiskConfiguration& found) {
  const AdoptedEventRules adopted = AdoptEventRules(document);
  if (!adopted.document.empty()) found.rules[bucket] = adopted.document;
  for (const std::string& rule : adopted.dropped)
    found.lost.push_back(PrintableText(absl::StrCat("events of bucket ", bucket, ": ", rule)));
}

absl::StatusOr<DiskConfiguration> ReadDiskConfiguration(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  DiskConfiguration found;
  const absl::StatusOr<minio::ServerConfig> server = ReadServerConfig(deployment, disks);
  if (absl::IsUnavailable(server.status())) return server.status();
  if (server.ok()) {
    AdoptSettings(server->settings, found);
  } else {
    NoteUnreadableConfiguration(server.status(), found);
  }
  ASSIGN_OR_RETURN(const std::set<std::string> buckets, minio::ListTopDirectories(deployment));
  for (const std::string& bucket : buckets) {
    const auto file = minio::ReadSystemObject(deployment, "buckets/" + bucket + "/.metadata.bin");
    if (absl::IsUnavailable(file.status())) return file.status();
    // The copy of the bucket reports unreadable settings.
    auto documents = minio::ParseBucketSettings(file.value_or(""));
    if (!documents.ok() || !documents->contains("notification")) continue;
    AddEventRules(bucket, documents->at("notification"), found);
  }
  return found;
}

// MinIO ignores such rules.
void DropRulesWithoutBroker(config::Stored stored, const config::Values& variables,
                            DiskConfiguration& found) {
  stored.declared.emplace_back("", variables);
  for (auto& [bucket, document] : found.rules) {
    for (const std::string& rule : RemoveRulesWithoutBroker(document, stored))
      found.lost.push_back(absl::StrCat("events of bucket ", PrintableText(bucket), ": ", rule));
  }
  std::erase_if(found.rules,
                [](const auto& one) { return DescribeEventRules(one.second).empty(); });
}

config::CarryOver ClassifyConfiguration(DiskConfiguration& found, const config::Values& variables) {
  const config::Stored stored{.settings = found.settings};
  DropRulesWithoutBroker(stored, variables, found);
  for (const auto& entry : stored.settings) {
    const absl::Status valid = config::CheckEntry(stored, entry.first);
    if (valid.ok()) continue;
    found.lost.push_back(PrintableText(valid.message()));
    found.settings.erase(entry.first);
  }
  config::CarryOver result = config::Classify(found.settings);
  for (const auto& [bucket, document] : found.rules) {
    result.carried.push_back(PrintableText(
        absl::StrCat("events of bucket ", bucket, ": ", DescribeEventRules(document))));
  }
  result.not_carried.insert(result.not_carried.end(), found.lost.begin(), found.lost.end());
  return result;
}

// Those of all targets of the subsystem that are set.
std::vector<std::string> ValuesOfKey(const config::Subsystem& row, absl::string_view key,
                                     const config::Values& variables) {
  const std::string prefix = config::VariableOf(row.name, key);
  std::vector<std::string> values;
  for (const auto& [name, value] : variables) {
    if (name.starts_with(prefix) && !value.empty()) values.push_back(value);
  }
  return values;
}

// MinIO keeps each entry in a file of a subdirectory.
bool HasQueuedEntry(const std::string& directory) {
  FileSystem& fs = PosixFileSystem();
  for (const std::string& target : fs.List(directory).value_or(std::vector<std::string>())) {
    if (target.starts_with("minio-") &&
        !fs.List(JoinPath(directory, target)).value_or(std::vector<std::string>()).empty()) {
      return true;
    }
  }
  return false;
}

// Empty if there is none. The advice to skip completes the text.
std::string LossOf(const config::Subsystem& row, const config::Values& variables) {
  const bool is_lacking = row.is_unsupported() && !ValuesOfKey(row, row.address, variables).empty();
  if (is_lacking && absl::StartsWith(row.name, "policy_")) {
    return absl::StrCat("MinIO's ", row.name,
                        " is not supported, so the stored policies would decide access in its "
                        "place. Review them, and");
  }
  if (!absl::StartsWith(row.name, "notify_") && !absl::StartsWith(row.name, "audit_")) return "";
  if (is_lacking) {
    return absl::StrCat("MinIO's ", row.name, " would get no further entries; ", row.advice,
                        ". Remove it from MinIO, or");
  }
  for (const std::string& directory : ValuesOfKey(row, "queue_dir", variables)) {
    if (!HasQueuedEntry(directory)) continue;
    return absl::StrCat("MinIO's ", row.name, " has undelivered entries in ",
                        PrintableText(directory), ". Run MinIO until it has sent them, or");
  }
  return "";
}

constexpr uint64_t kIdentityFileBytesMax = MiB(4);

// Decrypts the object `key` of .minio.sys. Requires: minio::IsSealedByKeyService(file). UNIMPLEMENTED
// for a wrong or missing key; DATA_LOSS. Pure.
absl::StatusOr<std::string> OpenSealedFile(absl::string_view kms_secret_key, absl::string_view key,
                                           absl::string_view file) {
  using admin::minio::BodyCipher;
  ASSIGN_OR_RETURN(const minio::SealedFile sealed,
                   minio::OpenFileHeader(kms_secret_key, key, file));
  auto plain = admin::minio::DecryptFragments(
      sealed.key, sealed.nonce,
      sealed.is_aes ? BodyCipher::kArgon2idAesGcm : BodyCipher::kArgon2idChaCha20,
      sealed.fragments);
  if (!plain.ok()) return absl::DataLossError("its encrypted bytes are damaged");
  return plain;
}

absl::StatusOr<std::string> ReadIdentityFile(const std::string& key, const minio::Version& version,
                                             const MinioDisks& disks) {
  absl::StatusOr<std::string> bytes = minio::ReadVersion(version, kIdentityFileBytesMax);
  RETURN_IF_ERROR(minio::ExplainAccess(bytes.status()));
  if (minio::IsSealedByKeyService(*bytes)) return OpenSealedFile(disks.kms_secret_key, key, *bytes);
  if (IsValidUtf8(*bytes)) return bytes;
  absl::StatusOr<std::string> plain =
      admin::minio::DecryptBody(absl::StrCat(disks.root_user, ":", disks.root_password), *bytes);
  if (plain.ok()) return plain;
  if (!absl::IsInvalidArgument(plain.status())) {
    return absl::UnavailableError(plain.status().message());
  }
  return absl::PermissionDeniedError(
      "MinIO's users and keys are encrypted with its root user and password; set MINIO_ROOT_USER "
      "and MINIO_ROOT_PASSWORD to those that it last ran with");
}

absl::Status MasterKeyError(absl::string_view what) {
  return absl::PermissionDeniedError(absl::StrCat(
      "cannot read MinIO's ", what,
      ". Set it to the value that MinIO last ran with. If MinIO uses KES (MINIO_KMS_KES_*), only "
      "KES opens its data, even if Vault is behind it: start MinIO again, start Ballast on empty "
      "directories, and run 'ballast import URL' with MinIO's URL"));
}

}  // namespace

absl::Status CheckNothingEnds(const MinioDisks& disks, const config::Values& variables) {
  if (disks.skips_locked) return absl::OkStatus();
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  const auto server = ReadServerConfig(deployment, disks).value_or(minio::ServerConfig());
  config::Values all = variables;
  for (const auto& [entry, values] : server.settings) {
    if (config::SubsystemOf(entry) == nullptr || !config::IsInUse(server.settings, entry)) continue;
    for (const auto& [key, value] : values) all.emplace(config::VariableOf(entry, key), value);
  }
  if (auto former = all.extract("MINIO_IAM_OPA_URL")) all["MINIO_POLICY_OPA_URL"] = former.mapped();
  for (const config::Subsystem& row : config::Subsystems()) {
    const std::string loss = LossOf(row, all);
    if (!loss.empty())
      return absl::FailedPreconditionError(absl::StrCat(loss, " start with --skip-unconvertible"));
  }
  return absl::OkStatus();
}

absl::StatusOr<config::CarryOver> SurveyConfiguration(const MinioDisks& disks) {
  ASSIGN_OR_RETURN(DiskConfiguration found, ReadDiskConfiguration(disks));
  return ClassifyConfiguration(found, disks.variables);
}

config::CarryOver SurveyConfiguration(const config::Settings& settings,
                                      const config::Values& variables,
                                      const std::map<std::string, std::string>& notifications) {
  DiskConfiguration found;
  AdoptSettings(settings, found);
  for (const auto& [bucket, document] : notifications) {
    if (!document.empty()) AddEventRules(bucket, document, found);
  }
  return ClassifyConfiguration(found, variables);
}

absl::Status AdoptConfiguration(client::Client& client, const MinioDisks& disks, bool gives_up,
                                std::vector<std::string>& notes) {
  const absl::StatusOr<DiskConfiguration> read = disks.paths.empty()
                                                     ? absl::NotFoundError("MinIO's files are gone")
                                                     : ReadDiskConfiguration(disks);
  if (!gives_up) RETURN_IF_ERROR(read.status());
  DiskConfiguration found = read.value_or(DiskConfiguration());
  if (!read.ok()) NoteUnreadableConfiguration(read.status(), found);
  const absl::Status status =
      config::Change(client, config::IfUnreadable::kReplace, [&](config::Stored& stored) {
        if (read.ok() || stored.settings.empty()) stored.settings = found.settings;
        return absl::OkStatus();
      });
  if (!absl::IsInvalidArgument(status)) RETURN_IF_ERROR(status);
  if (!status.ok()) found.lost.emplace_back(status.message());
  const absl::StatusOr<config::Stored> adopted = config::Read(client);
  if (!absl::IsDataLoss(adopted.status())) RETURN_IF_ERROR(adopted.status());
  DropRulesWithoutBroker(adopted.value_or(config::Stored()), disks.variables, found);
  Buckets buckets(client);
  for (const auto& rules : found.rules) {
    const absl::Status changed = buckets.ChangeRules(rules.first, [&rules](Bucket& bucket) {
      bucket.notification = rules.second;
      return absl::OkStatus();
    });
    if (changed.ok()) continue;
    if (ErrorOf(ToS3(changed)).http_status >= 500) return changed;
    found.lost.push_back(absl::StrCat("events of bucket ", rules.first, ": ", changed.message()));
  }
  for (const std::string& line : found.lost) {
    notes.push_back("NOT converted: " + line);
    LogWarning("ballastd.conversion_note", {{"what", notes.back()}});
  }
  return absl::OkStatus();
}

absl::StatusOr<api::Identities> ReadDiskIdentities(const minio::Deployment& deployment,
                                                   const MinioDisks& disks, Report& report,
                                                   const client::Cancellation& cancel) {
  const auto fail = [&report](const std::string& key, absl::string_view reason,
                              absl::string_view code = "") {
    report.AddFailure(minio::kSystemBucket, key, "", reason, Report::Failure::kUnconvertible, code);
  };
  minio::IdentityFiles files;
  bool may_widen_rights = false;
  minio::KeyWalker walker(deployment, minio::kSystemBucket, minio::kIdentityPrefix);
  while (true) {
    if (cancel.cancelled()) return absl::CancelledError("interrupted");
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) break;
    if (stored->versions.empty()) continue;
    const minio::Version& version = stored->versions.back();
    const minio::IdentityKind kind = minio::KindOfIdentityFile(stored->key);
    const bool hides_files = stored->files.empty();  // a directory that cannot be listed
    if ((kind == minio::IdentityKind::kNone && !hides_files) || version.record.is_marker) continue;
    if (version.is_dangling) {
      report.AddNote(minio::kSystemBucket, stored->key, "most disks do not have it");
      continue;
    }
    const absl::StatusOr<std::string> text = ReadIdentityFile(stored->key, version, disks);
    if (!minio::IsDiskFault(text.status())) RETURN_IF_ERROR(text.status());
    const absl::Status status = text.ok() ? files.Add(stored->key, *text) : text.status();
    if (status.ok()) continue;
    fail(stored->key, status.message(), ErrorCodeOf(status));
    may_widen_rights |= kind != minio::IdentityKind::kCredentials;
  }
  absl::StatusOr<api::Identities> identities =
      may_widen_rights
          ? absl::DataLossError("a policy or group that may deny something is unreadable")
          : IdentitiesOfFiles(files.Archive(), disks.root_user, report);
  if (identities.ok()) return identities;
  fail(minio::kIdentityPrefix,
       absl::StrCat("no user or key is converted: ", identities.status().message()));
  return api::Identities();
}

absl::StatusOr<minio::ServerConfig> ReadServerConfig(const minio::Deployment& deployment,
                                                     const MinioDisks& disks) {
  ASSIGN_OR_RETURN(const auto stored,
                   minio::LoadKey(deployment, minio::kSystemBucket, minio::kServerConfigKey));
  if (stored->directories.empty()) return minio::ServerConfig();
  ASSIGN_OR_RETURN(std::string file, minio::ReadSystemObject(deployment, minio::kServerConfigKey));
  if (minio::IsSealedByKeyService(file)) {
    ASSIGN_OR_RETURN(file, OpenSealedFile(disks.kms_secret_key, minio::kServerConfigKey, file));
  } else if (!IsValidUtf8(file)) {
    ASSIGN_OR_RETURN(file,
                     admin::minio::DecryptBody(disks.root_user + ":" + disks.root_password, file));
  }
  return minio::ParseServerConfig(file);
}

void ApplyServerConfig(const minio::Deployment& deployment, const MinioDisks& disks,
                       bool is_adopted, api::Identities& identities, Report& report) {
  const absl::StatusOr<minio::ServerConfig> config = ReadServerConfig(deployment, disks);
  auto [names, others] = s3::config::Classify(config.value_or(minio::ServerConfig()).settings);
  names.insert(names.end(), others.begin(), others.end());
  if (!is_adopted && (!config.ok() || !names.empty())) {
    report.AddNote("", "MinIO's stored configuration",
                   config.ok()
                       ? "not applied; see 'mc admin config import': " + absl::StrJoin(names, ", ")
                       : absl::StrCat("unreadable: ", config.status().message()));
  }
  if (disks.root_access.value_or(config.ok() && config->root_access)) return;
  for (api::Identities::Key& key : *identities.mutable_keys()) {
    if (key.user() != iam::kStoreAccount || key.disabled()) continue;
    key.set_disabled(true);
    report.AddNote(
        "", "service account " + key.id(),
        "it is disabled, because MinIO's root access is off or unknown; see 'ballast key enable'");
  }
}

absl::Status CheckMasterKey(const minio::Deployment& deployment, const MinioDisks& disks) {
  if (disks.kms_secret_key.empty() && disks.skips_locked) return absl::OkStatus();
  const auto stored = minio::ReadSystemObject(deployment, minio::kServerConfigKey);
  if (!minio::IsDiskFault(stored.status())) RETURN_IF_ERROR(stored.status());
  const std::string file = stored.value_or("");
  if (!minio::IsSealedByKeyService(file)) return absl::OkStatus();
  const absl::Status opened =
      minio::OpenFileHeader(disks.kms_secret_key, minio::kServerConfigKey, file).status();
  if (!absl::IsUnimplemented(opened)) return absl::OkStatus();
  return MasterKeyError(absl::StrCat("configuration: ", opened.message()));
}

absl::Status CheckNothingLocked(const Report& survey, const MinioDisks& disks) {
  if (disks.skips_locked) return absl::OkStatus();
  const std::vector<std::string> locked = survey.FailureLines(minio::kNeedsMasterKeyCode);
  return locked.empty() ? absl::OkStatus() : MasterKeyError(locked.front());
}

absl::Status CheckDestinationKey(const AdminCall& admin, bool with_secrets) {
  v1::admin::KeyRing ring;
  if (admin != nullptr) RETURN_IF_ERROR(admin(v1::admin::GetEncryptionRequest(), ring));
  if (ring.sealing_key_is_wrapped() ||
      (!with_secrets &&
       (ring.master_key().source() == "key_file" || ring.master_key().has_vault_key())))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "MinIO's key is not on its disks, but the destination may protect the copies only with one "
      "that is. Import into a store that has --sealing-key-wrap or was created with "
      "MINIO_KMS_SECRET_KEY, or pass --allow-key-on-disks");
}

}  // namespace ballast::s3::importer
