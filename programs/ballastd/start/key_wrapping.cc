// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/key_wrapping.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "admin/console/console.h"
#include "catalog/keys/vault/transit.h"
#include "catalog/keys/wrapped_nodes.h"
#include "client/master/retry_loop.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/mirror/mount_table.h"
#include "common/security/crypto.h"
#include "common/security/key_files.h"
#include "common/security/security_directory.h"
#include "common/types/error.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/disks/disk_survey.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/start/start_settings.h"
#include "programs/ballastd/start/start_wait.h"
#include "protos/findings.pb.h"
#include "s3/waiting_endpoint.h"

namespace ballast::standalone {
namespace {

constexpr absl::string_view kVaultChoicePrefix = "vault:";
constexpr char kRotateAdvice[] =
    "the sealing key is now wrapped, but free disk blocks and old copies may hold it in clear. "
    "Once every machine wraps it, run 'ballast secure --rotate', and then replace the stored "
    "secrets, "
    "including the credentials for Vault";

bool WantsVault(const std::string& choice) {
  return choice == "vault" || absl::StartsWith(choice, kVaultChoicePrefix);
}

std::string ChosenVaultKey(const std::string& choice) {
  return choice == "vault" ? "" : choice.substr(kVaultChoicePrefix.size());
}

absl::Status CheckCredentialsAreElsewhere(const Options& options) {
  const auto resolved = [](const std::string& path) {
    std::error_code error;
    return std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error)
        .string();
  };
  for (const auto& [name, path] : options.conversion.vault.variables) {
    if (!name.starts_with(keys::kVaultVariablePrefix) ||
        !(absl::StrContains(name, "TOKEN_FILE") || absl::StrContains(name, "SECRET_FILE"))) {
      continue;
    }
    for (const std::string& disk : WithMetadata(options.store.disks, options.store.metadata)) {
      const std::string root = resolved(disk);
      if (root.empty() || !mirror::IsWithin(resolved(path), root)) continue;
      return InvalidArgument(absl::StrCat(name, " is within ", disk,
                                          ", so whoever has that disk could open the sealing key"));
    }
  }
  return absl::OkStatus();
}

// Otherwise the order of the disks would decide, and one that missed a change could bring back a key
// that is about to be retired.
absl::Status CheckOneWrappingKey(FileSystem& fs, const std::vector<std::string>& directories) {
  std::optional<security::WrappedFile> first;
  for (const std::string& directory : directories) {
    for (const security::WrappedFile& file : security::ListWrappedFiles(fs, directory)) {
      if (!first.has_value()) first = file;
      if (file.origin == first->origin) continue;
      return InvalidArgument(absl::StrCat(
          first->path, " and ", file.path,
          " have different wrapping keys; choose the one to keep with --sealing-key-wrap"));
    }
  }
  return absl::OkStatus();
}

// A key that Vault does not open matters only if the other disks cannot replace its files.
absl::Status UnlockOnce(FileSystem& fs, const std::vector<std::string>& directories,
                        const std::string& choice, keys::VaultWrapping& vault) {
  const absl::Status unlocked = vault.Unlock(keys::FindVaultOrigins(fs, directories));
  if (WantsVault(choice)) {
    auto key = vault.KeyUnder(ChosenVaultKey(choice));
    if (!key.ok()) return client::Annotate(key.status(), "the sealing key needs Vault: ");
    security::ChooseWrappingKey(*std::move(key));
  }
  absl::Status files = security::SecurityStore::Open(fs, directories).status();
  if (!security::IsLockedFileError(files)) return absl::OkStatus();
  if (unlocked.ok()) return files;
  return client::Annotate(unlocked, absl::StrCat(files.message(), ": "));
}

absl::Status AwaitVault(FileSystem& fs, const std::vector<std::string>& directories,
                        const s3::EndpointOptions& s3, const Options& options) {
  s3::WaitingEndpoint endpoint(s3);
  s3::console::WaitingConsole console(options.console, options.s3);
  const bool has_ports = !options.conversion.prepares();
  // Before the first call, which may hang.
  if (has_ports) endpoint.Show("this machine waits for Vault; its log says why").IgnoreError();
  keys::VaultWrapping vault(options.conversion.vault);
  absl::Status status = AwaitCluster(
      [&](absl::string_view /*reason*/) {
        if (has_ports) console.ShowSentence("This machine waits for Vault; its log says why.");
        client::RealPacer().Wait(absl::Milliseconds(500), nullptr);
      },
      [&] { return UnlockOnce(fs, directories, options.sealing_key_wrap, vault); });
  // Not to be restarted: Vault locks an AppRole for all nodes after five refusals.
  if (s3::vault::IsAppRoleRefusal(status)) return InvalidArgument(status.message());
  return status;
}

// A disk that is away or fails is updated when it returns, like any outdated copy.
void RewriteKeyFiles(security::SecurityStore& files, const std::vector<std::string>& disks) {
  for (const std::string& disk : disks) {
    const std::string directory =
        JoinPath(AbsolutePath(disk).value_or(disk), security::kSecurityDirectoryName);
    if (!files.IsCurrent(directory, security::SecurityPart::kCredentials)) continue;
    const absl::Status written = files.AddDirectory(directory);
    if (!written.ok()) LogWarning("security.copy_not_written", {{"error", written.message()}});
  }
}

absl::Status RecordOwnWrapping(Store& store, bool is_checked, StartRecord& record) {
  const auto before = record.fields;
  const std::string origin = security::WrappingOrigin();
  const std::string own = client::kWrappingNodeField + store.NodeKey();
  const bool is_chosen = security::IsWrappingChosen();
  record.fields.erase(own);
  if (!origin.empty()) {
    record.fields[own] = origin.substr(0, origin.find(' '));
    // A node that joined with a mere variable does not speak for the others.
    if (is_chosen || is_checked || !store.joined()) {
      record.fields[client::kWrappingWantedField] = "yes";
      record.fields.erase("id");
      if (origin == security::kSecretKeyOrigin) record.fields["id"] = security::WrappingKeyId();
    }
  } else if (is_chosen && !record.fields.empty()) {
    ASSIGN_OR_RETURN(const auto nodes, client::CountWrappedNodes(store.client(), record.fields));
    if (nodes.wrapped == 0) record.fields.clear();
  }
  return record.fields == before ? absl::OkStatus() : WriteStartRecord(store.client(), record);
}

keys::VaultCheck::Needs VaultNeedsOfStart(const Options& options) {
  keys::VaultCheck::Needs needs{options.conversion.vault, security::WrappingOrigin()};
  if (needs.origin == security::kSecretKeyOrigin) needs.origin.clear();
  if (WantsVault(options.sealing_key_wrap))
    needs.new_key = ChosenVaultKey(options.sealing_key_wrap);
  return needs;
}

absl::Duration WrappingCheckInterval(const keys::VaultAccess& access) {
  absl::Duration interval = absl::Minutes(5);
  for (const auto& entry :
       s3::vault::EntriesOf(s3::config::SettingsOfVariables(access.variables), ""))
    interval = std::min(interval, entry.cache_ttl);
  return interval;
}

bool IsCurrentSecretKey(const std::string& text) {
  const std::string key = security::ParseSecretKey(text).key;
  return !key.empty() && security::SealingKeyId(key) == security::WrappingKeyId();
}

// Absolute and without links, with a slash at the end. Empty if that cannot be determined.
std::string ResolvedAsDirectory(const std::string& path) {
  std::error_code error;
  const auto resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return error ? "" : (resolved / "").string();
}

}  // namespace

absl::Status ValidateKeyWrapping(const Options& options) {
  const std::string& choice = options.sealing_key_wrap;
  const std::string& previous = options.previous_kms_secret_key;
  if (!previous.empty() && security::ParseSecretKey(previous).key.empty())
    return InvalidArgument("--previous-kms-secret-key must be NAME:BASE64, with 32 bytes");
  if (!previous.empty() && choice.empty()) {
    return InvalidArgument(
        "--previous-kms-secret-key needs --sealing-key-wrap, such as secret-key");
  }
  if (choice.empty() || choice == "none") return absl::OkStatus();
  if (choice == security::kSecretKeyOrigin) {
    if (!security::ParseSecretKey(options.conversion.kms_secret_key).key.empty())
      return absl::OkStatus();
    return InvalidArgument("--sealing-key-wrap secret-key needs MINIO_KMS_SECRET_KEY");
  }
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("._-", c);
  };
  if (!WantsVault(choice) || choice == kVaultChoicePrefix ||
      !absl::c_all_of(ChosenVaultKey(choice), is_plain)) {
    return InvalidArgument("--sealing-key-wrap must be vault, vault:KEY, secret-key or none");
  }
  ASSIGN_OR_RETURN(const auto vaults, options.conversion.vault.Clients());
  if (!vaults.empty()) return absl::OkStatus();
  return InvalidArgument(
      "--sealing-key-wrap vault needs MINIO_KMS_VAULT_ENDPOINT and the other variables; the stored "
      "configuration cannot be read without the sealing key");
}

absl::Status PrepareKeyWrapping(FileSystem& fs, const s3::EndpointOptions& s3, Options& options) {
  const std::string& choice = options.sealing_key_wrap;
  const std::string& secret_key = options.conversion.kms_secret_key;
  const auto disks = WithMetadata(options.store.disks, options.store.metadata);
  const std::vector<std::string> directories = SecurityDirectories(disks);
  security::SetWrappingKey(secret_key);
  security::AddUnwrappingKey(security::ParseSecretKey(options.previous_kms_secret_key));
  if (WantsVault(choice)) {
    RETURN_IF_ERROR(CheckCredentialsAreElsewhere(options));
  } else if (choice.empty()) {
    RETURN_IF_ERROR(CheckOneWrappingKey(fs, directories));
  } else {
    security::ChooseWrappingKey(security::ParseSecretKey(choice == "none" ? "" : secret_key));
  }
  if (WantsVault(choice) || !keys::FindVaultOrigins(fs, directories).empty())
    RETURN_IF_ERROR(AwaitVault(fs, directories, s3, options));
  if (absl::c_none_of(disks, IsExistingDisk)) security::StartWrapping();
  const auto is_clear = [&fs](const std::string& directory) {
    const auto text = ReadFile(fs, JoinPath(directory, "sealing.key"), KiB(64));
    return text.ok() && absl::StartsWith(*text, "ballast sealing key, format 1");
  };
  if (security::IsWrapping() && absl::c_any_of(directories, is_clear))
    options.notes.emplace_back(kRotateAdvice);
  return absl::OkStatus();
}

absl::Status SettleKeyWrapping(Store& store, const std::vector<std::string>& directories,
                               bool is_checked, std::vector<std::string>& notes) {
  ASSIGN_OR_RETURN(StartRecord record,
                   ReadStartRecordOrBlank(store.client(), client::kWrappingRecord));
  if (!security::IsWrapping() && (is_checked || record.Field("id") == security::WrappingKeyId())) {
    security::StartWrapping();
    if (security::IsWrapping()) {
      RewriteKeyFiles(store.security_store(), directories);
      notes.emplace_back(kRotateAdvice);
    }
  }
  absl::Status status = RecordOwnWrapping(store, is_checked, record);
  while (ReasonOf(status) == v1::REASON_GENERATION_MISMATCH) {  // another node was faster
    ASSIGN_OR_RETURN(record, ReadStartRecordOrBlank(store.client(), client::kWrappingRecord));
    status = RecordOwnWrapping(store, is_checked, record);
  }
  if (!security::IsWrapping() && record.fields.contains(client::kWrappingWantedField)) {
    notes.emplace_back(
        "this machine lacks the store's wrapping key, which therefore does NOT protect the secrets "
        "on "
        "its disks; see --sealing-key-wrap");
  }
  return status;
}

KeyWrappingWatch::KeyWrappingWatch(client::Client& client, const Options& options)
    : client_(client) {
  const keys::VaultCheck::Needs needs = VaultNeedsOfStart(options);
  if (needs.origin.empty()) return;
  const absl::Duration interval = WrappingCheckInterval(needs.access);
  job_.Start({.name = "key_wrapping",
              .interval = interval,
              .first_delay = interval,
              .remedy = "keep the machine running until Vault opens its key files again"},
             [this, needs] {
               JobResult result(periodic_.Run(needs));
               if (result.status.ok()) return result;
               result.status = absl::UnavailableError(absl::StrCat(
                   "the machine would not start again, because its key files need Vault: ",
                   result.status.message()));
               result.finding = v1::Finding::CODE_KEY_SERVICE_UNAVAILABLE;
               return result;
             });
}

absl::Status KeyWrappingWatch::CheckStartWith(const Options& next) {
  if (security::WrappingOrigin() == security::kSecretKeyOrigin &&
      !IsCurrentSecretKey(next.conversion.kms_secret_key) &&
      !IsCurrentSecretKey(next.previous_kms_secret_key)) {
    return InvalidArgument("its key files need the MINIO_KMS_SECRET_KEY that it runs with");
  }
  if (WantsVault(next.sealing_key_wrap)) RETURN_IF_ERROR(CheckCredentialsAreElsewhere(next));
  absl::Status status = on_request_.Run(VaultNeedsOfStart(next));
  if (status.ok()) return status;
  return {status.code(), absl::StrCat("its key files need Vault: ", status.message())};
}

absl::StatusOr<std::optional<NodeReport>> CheckMasterKeyFile(
    const std::string& key_file, const std::vector<std::string>& directories, bool is_new_store) {
  if (key_file.empty()) return std::nullopt;
  const std::string file = ResolvedAsDirectory(key_file);
  for (const std::string& directory : directories) {
    const std::string disk = ResolvedAsDirectory(directory);
    if (disk.empty() || !absl::StartsWith(file, disk)) continue;
    const std::string text = absl::StrCat("the encryption key file ", key_file, " is on the disk ",
                                          directory, ", so that disk reveals encrypted objects");
    if (is_new_store) return absl::InvalidArgumentError(text + "; move it off the store's disks");
    return NodeReport{.code = v1::Finding::CODE_MASTER_KEY_ON_DISKS,
                      .severity = v1::Finding::SEVERITY_DEGRADED,
                      .text = text,
                      .remedy = "move it off the store's disks, and restart with its new path"};
  }
  return std::nullopt;
}

}  // namespace ballast::standalone
