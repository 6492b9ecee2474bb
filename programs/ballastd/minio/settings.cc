// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/settings.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/integration_rules.h"
#include "catalog/identity/access_keys.h"
#include "catalog/keys/key_files.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/cli/stop_signal.h"
#include "common/cli/text_file.h"
#include "common/env/files/file_system.h"
#include "common/types/error.h"
#include "importer/backup/install.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/minio/machines.h"
#include "programs/ballastd/minio/root_key.h"
#include "programs/ballastd/start/key_wrapping.h"
#include "programs/ballastd/start/start_settings.h"
#include "s3/config/config_watch.h"

namespace ballast::standalone {
namespace {

constexpr std::array kIgnoredSwitches = {"--anonymous", "--json", "--log-compress"};
constexpr std::array kIgnoredFlags = {"--conn-client-read-deadline",
                                      "--conn-client-write-deadline",
                                      "--conn-read-deadline",
                                      "--conn-user-timeout",
                                      "--conn-write-deadline",
                                      "--crossdomain-xml",
                                      "--dns-cache-ttl",
                                      "--ftp",
                                      "--idle-timeout",
                                      "--interface",
                                      "--log-dir",
                                      "--log-prefix",
                                      "--log-size",
                                      "--max-idle-conns-per-host",
                                      "--memlimit",
                                      "--read-header-timeout",
                                      "--recv-buf-size",
                                      "--send-buf-size",
                                      "--sftp"};

// Both the user and the password of a MinIO without credentials.
constexpr char kMinioDefaultCredential[] = "minioadmin";
// The certificate and its key, as MinIO and certbot name them.
constexpr std::pair<const char*, const char*> kCertificateNames[] = {
    {"public.crt", "private.key"}, {"fullchain.pem", "privkey.pem"}};

std::vector<std::string> WordsOf(absl::string_view text) {
  return absl::StrSplit(text, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
}

// Absent if it is not set.
absl::StatusOr<std::optional<bool>> TakeSwitch(MinioVariables& variables, const std::string& name) {
  const std::string value = absl::AsciiStrToLower(variables.Take(name));
  if (value.empty()) return std::nullopt;
  const bool is_on = absl::c_linear_search(WordsOf("on true t 1 enabled"), value);
  if (is_on || absl::c_linear_search(WordsOf("off false f 0 disabled"), value))
    return std::optional(is_on);
  return InvalidArgument(name + " must be on or off");
}

bool HoldsStore(const std::string& disk) { return IsExistingDisk(backup::StoreDirectory(disk)); }

// Has providers and webhooks trust the certificates in `directory`. False if there are none.
bool TrustAuthorities(const std::string& directory, Options& options) {
  FileSystem& fs = PosixFileSystem();
  std::string authorities;
  for (const std::string& name : ListOrNone(fs, directory)) {
    const std::string text = cli::ReadTextFile(JoinPath(directory, name)).value_or("");
    if (absl::StrContains(text, "-----BEGIN CERTIFICATE-----") &&
        !absl::StrContains(text, "PRIVATE KEY-----")) {
      absl::StrAppend(&authorities, text, "\n");
    }
  }
  if (authorities.empty()) return false;
  options.authorities = authorities;
  for (auto& provider : options.openid.providers) provider.certificates = authorities;
  return true;
}

// Ballast serves one certificate, and none for further host names.
void ReadSubdirectories(const std::string& directory, Options& options) {
  FileSystem& fs = PosixFileSystem();
  std::vector<std::string> ignored;
  for (const std::string& name : ListOrNone(fs, directory)) {
    // Kubernetes keeps the files of a mounted secret in such directories.
    if (absl::StartsWith(name, "..")) continue;
    if (name == "CAs" && TrustAuthorities(JoinPath(directory, name), options)) continue;
    if (const auto inside = fs.List(JoinPath(directory, name)); inside.ok() && !inside->empty()) {
      ignored.push_back(name + "/");
    }
  }
  if (ignored.empty()) return;
  options.notes.push_back(
      absl::StrCat("ignored in ", directory, ": ", absl::StrJoin(ignored, ", ")));
}

absl::Status ResolveBrowser(const CommandLine::Outcome& parsed, MinioVariables& variables,
                            Options& options) {
  // On the command line, the flag is also MinIO's, which the variable overrides.
  if (parsed.given.contains("--console-address") &&
      !parsed.on_command_line.contains("--console-address")) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::optional<bool> browser, TakeSwitch(variables, "MINIO_BROWSER"));
  if (!browser.value_or(true)) {
    options.console.address = "off";
    if (options.s3.admin_api.empty()) options.s3.admin_api = "on";  // MinIO's does not depend on it
  }
  if (options.console.address.empty()) {
    options.console.address = variables.Take("MINIO_CONSOLE_ADDRESS");
  }
  return absl::OkStatus();
}

void ResolveRegion(MinioVariables& variables, std::string& region) {
  std::string chosen;
  for (const char* name : {"MINIO_REGION", "MINIO_SITE_REGION", "MINIO_REGION_NAME"}) {
    if (chosen.empty() || variables.Peek(name) == chosen) chosen = variables.Take(name);
  }
  if (!chosen.empty()) region = chosen;
}

}  // namespace

void MinioFlags::AddTo(FlagSet& flags) {
  flags.String("-C,--config-dir", &config_directory_, "").Environment("");
  // It asks for the ETags of S3, which Ballast always has.
  flags.Bool("--compat", &ignored_switch_, "").Environment("");
  flags.Bool("--no-compat", &ignored_switch_, "").Environment("");
  for (const char* name : kIgnoredSwitches) flags.Bool(name, &ignored_switch_, "").Environment("");
  for (const char* name : kIgnoredFlags) flags.Texts(name, &ignored_values_, "").Environment("");
}

std::vector<std::string> MinioFlags::IgnoredAmong(const std::set<std::string>& given) {
  std::vector<std::string> ignored;
  for (const std::string& name : given) {
    if (absl::c_linear_search(kIgnoredSwitches, name) ||
        absl::c_linear_search(kIgnoredFlags, name)) {
      ignored.push_back(name);
    }
  }
  return ignored;
}

absl::Status ResolveMinioKey(bool minio_form, const CommandLine::Outcome& parsed,
                             MinioVariables& variables, Options& options) {
  client::AccessKey& key = options.first_key;
  RETURN_IF_ERROR(client::ValidateAccessKey(key));
  const auto is_set = [&variables](const std::string& name) {
    return !variables.Peek(name).empty() || !variables.Peek(name + "_FILE").empty();
  };
  // Client programs use the older names too, so they count only after "server".
  const bool older = minio_form && !is_set("MINIO_ROOT_USER") && !is_set("MINIO_ROOT_PASSWORD");
  const std::string user_name = older ? "MINIO_ACCESS_KEY" : "MINIO_ROOT_USER";
  const std::string password_name = older ? "MINIO_SECRET_KEY" : "MINIO_ROOT_PASSWORD";
  const absl::StatusOr<std::string> user = variables.TakeSecret(user_name);
  const absl::StatusOr<std::string> password = variables.TakeSecret(password_name);
  if (key.id.empty() || key.secret.empty()) {
    RETURN_IF_ERROR(user.status());
    RETURN_IF_ERROR(password.status());
  }
  const client::AccessKey minio = {
      .id = user.value_or(""), .secret = password.value_or(""), .buckets = {}};
  options.conversion.root_user = minio.id.empty() ? kMinioDefaultCredential : minio.id;
  options.conversion.root_password = minio.secret.empty() ? kMinioDefaultCredential : minio.secret;
  options.minio_root =
      key.id.empty() && key.secret.empty() && !minio.id.empty() && !minio.secret.empty();
  // MinIO accepts version 2, with which boto3 presigns by default.
  if (!parsed.given.contains("--allow-v2")) options.s3.allow_v2 = is_set(user_name);

  if (key.id.empty()) key.id = minio.id;
  // One user's password must not replace the secret of another.
  if (key.secret.empty() && (minio.id.empty() || minio.id == key.id)) key.secret = minio.secret;
  if (key.id != minio.id) variables.Ignore(user_name);
  if (key.secret != minio.secret) variables.Ignore(password_name);
  if (const absl::Status valid = client::ValidateAdoptedKey(key); !valid.ok()) {
    return InvalidArgument(absl::StrCat(user_name, " and ", password_name, ": ", valid.message()));
  }
  if (minio_form && key.id.empty() && key.secret.empty()) {
    options.notes.emplace_back(
        "MinIO's default credentials (minioadmin) are not created, because everybody knows them; "
        "set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD to choose the root key");
  }
  return absl::OkStatus();
}

absl::Status ResolveMinioProtections(MinioVariables& variables, Options& options) {
  ConversionFlags& flags = options.conversion;
  ASSIGN_OR_RETURN(flags.root_access, TakeSwitch(variables, "MINIO_API_ROOT_ACCESS"));
  ASSIGN_OR_RETURN(flags.auto_encryption, TakeSwitch(variables, "MINIO_KMS_AUTO_ENCRYPTION"));
  ASSIGN_OR_RETURN(flags.kms_secret_key,
                   s3::ReadKmsSecretKey(variables.Take("MINIO_KMS_SECRET_KEY"),
                                        variables.Take("MINIO_KMS_SECRET_KEY_FILE")));
  options.s3.kms_secret_key = flags.kms_secret_key;
  return absl::OkStatus();
}

absl::Status ResolveMinioAdmission(const CommandLine::Outcome& parsed, MinioVariables& variables,
                                   Options& options) {
  const auto take = [&](const char* flag, const char* name) {
    return parsed.given.contains(flag) ? std::string() : variables.Take(name);
  };
  s3::AdmissionOptions& admission = options.s3.admission;
  const std::string count = take("--requests-max", "MINIO_API_REQUESTS_MAX");
  if (!count.empty() && !absl::SimpleAtoi(count, &admission.requests_max)) {
    return InvalidArgument("MINIO_API_REQUESTS_MAX must be a number, or 0 for automatic");
  }
  const std::string wait = take("--requests-deadline", "MINIO_API_REQUESTS_DEADLINE");
  if (!wait.empty() && (wait[0] == '-' || !absl::ParseDuration(wait, &admission.deadline))) {
    return InvalidArgument("MINIO_API_REQUESTS_DEADLINE must be a duration, such as 30s");
  }
  return absl::OkStatus();
}

absl::Status ResolveMinioDisks(bool minio_form, MinioVariables& variables, Options& options) {
  std::vector<std::string>& disks = options.store.disks;
  if (minio_form) disks.erase(disks.begin());
  const std::vector<std::string> volumes = WordsOf(variables.Peek("MINIO_VOLUMES"));
  if (minio_form && !volumes.empty()) {
    // MinIO prefers the variable. Earlier releases did not, and their stores must still be found.
    const auto named = ExpandDisks(disks, HoldsStore);
    if (disks == volumes || !named.ok() || absl::c_none_of(*named, HoldsStore)) {
      if (!disks.empty() && disks != volumes) {
        options.notes.emplace_back(
            "as in MinIO, MINIO_VOLUMES replaces the disks on the command line");
      }
      disks = WordsOf(variables.Take("MINIO_VOLUMES"));
    }
  }
  if (disks.empty()) {
    return InvalidArgument(
        "DISK is missing after 'server'; use ./server for a directory of that name");
  }
  if (minio_form && HasDiskUrls(options)) return absl::OkStatus();  // for ResolveMinioHosts
  ASSIGN_OR_RETURN(disks, ExpandDisks(disks, HoldsStore));
  return absl::OkStatus();
}

absl::Status ResolveMinioCertificates(bool minio_form, const MinioFlags& flags, Options& options) {
  std::string directory = options.certificate_directory;
  if (directory.empty() && !flags.config_directory().empty()) {
    directory = JoinPath(flags.config_directory(), "certs");
  }
  const bool named = !directory.empty();
  if (!options.s3.tls_certificate.empty() || !options.s3.tls_key.empty()) {
    if (named) options.notes.emplace_back("--certs-dir is ignored because of --tls-certificate");
    return absl::OkStatus();
  }
  if (!named) {
    const char* const home = std::getenv("HOME");
    if (!minio_form || home == nullptr || access(JoinPath(home, ".minio").c_str(), F_OK) != 0) {
      return absl::OkStatus();
    }
    directory = JoinPath(home, ".minio/certs");
  }
  ReadSubdirectories(directory, options);
  const auto listed = PosixFileSystem().List(directory);
  const std::vector<std::string> names = listed.value_or(std::vector<std::string>());
  for (const auto& [certificate, key] : kCertificateNames) {
    const std::string paths[] = {JoinPath(directory, certificate), JoinPath(directory, key)};
    const auto is_readable = [](const std::string& path) {
      return access(path.c_str(), R_OK) == 0;
    };
    if (absl::c_all_of(paths, is_readable)) {
      options.s3.tls_certificate = paths[0];
      options.s3.tls_key = paths[1];
      return absl::OkStatus();
    }
    for (const std::string& path : paths) {
      if (is_readable(path) || errno != EACCES) continue;
      return InvalidArgument(absl::StrCat("permission denied: ballastd runs as user ", geteuid(),
                                          ", who cannot read ", path));
    }
  }
  // MinIO's charts and images name the directory also without TLS, and it can hold only authorities.
  const bool has_tls_files = absl::c_any_of(names, [](const std::string& name) {
    return absl::EndsWith(name, ".crt") || absl::EndsWith(name, ".key") ||
           absl::EndsWith(name, ".pem");
  });
  const std::string lack = absl::StrCat(
      directory, " has no public.crt with private.key, and no fullchain.pem with privkey.pem");
  if (has_tls_files || (!minio_form && !absl::c_linear_search(names, "CAs"))) {
    return InvalidArgument(lack + "; name other files with --tls-certificate and --tls-key");
  }
  if (named) options.notes.push_back("TLS is off: " + lack);
  return absl::OkStatus();
}

absl::Status ResolveMinioServer(const CommandLine::Outcome& parsed, MinioVariables& variables,
                                Options& options) {
  if (!parsed.given.contains("--listen") && !variables.Peek("MINIO_ADDRESS").empty()) {
    options.s3.listen = variables.Take("MINIO_ADDRESS");
  }
  RETURN_IF_ERROR(ResolveBrowser(parsed, variables, options));
  if (!parsed.given.contains("--region")) ResolveRegion(variables, options.s3.region);
  if (options.s3.domains.empty()) {
    options.s3.domains =
        absl::StrSplit(variables.Take("MINIO_DOMAIN"), absl::ByAnyChar(", "), absl::SkipEmpty());
  }
  if (options.console.public_url.empty()) {
    options.console.public_url = variables.Take("MINIO_SERVER_URL");
    if (const absl::Status valid = options.console.Validate(); !valid.ok()) {
      return InvalidArgument(
          absl::StrReplaceAll(valid.message(), {{"--public-url", "MINIO_SERVER_URL"}}));
    }
  }
  // MinIO does not read this variable. Its service file puts the words on the command line.
  const auto is_argument = [&options](const std::string& word) {
    return absl::c_linear_search(options.arguments, word);
  };
  if (absl::c_all_of(WordsOf(variables.Peek("MINIO_OPTS")), is_argument))
    variables.Take("MINIO_OPTS");
  return absl::OkStatus();
}

namespace {

// By name, whether it has content. The conversion reads MinIO's own disks, whose stores are nested.
std::map<std::string, bool> FindBucketDirectories(const Options& options) {
  const StoreOptions& store = options.store;
  std::vector<std::string> configured = WithMetadata({}, store.metadata);
  configured.insert(configured.end(), {store.backups.directory, options.certificate_directory});
  FileSystem& fs = PosixFileSystem();
  const auto is_content = [](const std::string& name) {
    return !absl::StartsWith(name, ".") && name != "lost+found";
  };
  std::map<std::string, bool> found;
  for (const std::string& disk : store.disks) {
    if (store.host.still_hangs(disk) || HasMinioData(disk)) continue;
    for (const std::string& name : ListOrNone(fs, disk)) {
      const std::string path = JoinPath(disk, name);
      const auto is_below = [&path](const std::string& other) {
        return absl::StartsWith(other + "/", path + "/");
      };
      if (IsStoreEntry(name) || !s3::CheckBucketName(name).ok() ||
          !s3::CheckNewBucketName(name).ok() || store.host.still_hangs(path) ||
          absl::c_any_of(configured, is_below) || IsExistingDisk(path)) {
        continue;
      }
      if (const auto inside = fs.List(path); inside.ok()) {
        found[name] |= absl::c_any_of(*inside, is_content);
      }
    }
  }
  return found;
}

}  // namespace

void ResolveMinioDefaults(const CommandLine::Outcome& parsed, MinioVariables& variables,
                          Options& options) {
  options.directory_buckets = true;
  if (!parsed.given.contains("--cors-origin")) {
    const std::string origins = variables.Take("MINIO_API_CORS_ALLOW_ORIGIN");
    options.s3.cors_origins = {origins.empty() ? "*" : origins};
  }
  constexpr char kStorageClass[] = "MINIO_STORAGE_CLASS_STANDARD";
  const size_t disks =
      options.store.disks.size() * std::max<size_t>(options.conversion.hosts.size(), 1);
  uint32_t parity = 0;
  if (absl::SimpleAtoi(absl::StripPrefix(variables.Peek(kStorageClass), "EC:"), &parity) &&
      parity <= disks / 2) {
    variables.Take(kStorageClass);
    options.store.survived_at_first = parity;
  }
  constexpr char kAuthType[] = "MINIO_PROMETHEUS_AUTH_TYPE";
  const std::string type = absl::AsciiStrToLower(variables.Peek(kAuthType));
  if (!parsed.given.contains("--public-metrics") && (type == "public" || type == "jwt")) {
    variables.Take(kAuthType);
    options.s3.public_metrics = type == "public";
  }
}

absl::Status CreateDirectoryBuckets(client::Client& client, Options& options) {
  if (!options.directory_buckets) return absl::OkStatus();
  const std::map<std::string, bool> directories = FindBucketDirectories(options);
  if (directories.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(client).List());
  const bool first = keys.empty();
  s3::Buckets buckets(client);
  std::vector<std::string> noted;
  for (const auto& [name, has_content] : directories) {
    // A sync tool would copy the empty listing.
    if (first && !has_content) RETURN_IF_ERROR(ProvisionBuckets(client, {name}));
    if (first ? has_content : !has_content && !buckets.HasRecord(name).value_or(true)) {
      noted.push_back(name);
    }
  }
  if (noted.empty()) return absl::OkStatus();
  options.notes.push_back(absl::StrCat(
      first ? "these directories did not become buckets, because their files would not be served: "
            : "directories become buckets only at the first start; use --buckets to create ",
      absl::StrJoin(noted, ", ")));
  return absl::OkStatus();
}

namespace {

constexpr std::pair<const char*, const char*> kOverridingVariables[] = {
    {"--region", "MINIO_REGION"},
    {"--region", "MINIO_SITE_REGION"},
    {"--region", "MINIO_REGION_NAME"},
    {"--cors-origin", "MINIO_API_CORS_ALLOW_ORIGIN"},
    {"--requests-max", "MINIO_API_REQUESTS_MAX"},
    {"--requests-deadline", "MINIO_API_REQUESTS_DEADLINE"}};

std::atomic<bool> restart_requested = false;

// With exit code 0, requests in flight get their time as at any stop.
absl::Status RequestRestart(const std::vector<std::string>& arguments, KeyWrappingWatch& wrapping,
                            bool dry_run) {
  const absl::StatusOr<Options> next = ReadOptionsAgain(arguments);
  if (const absl::Status valid = next.ok() ? wrapping.CheckStartWith(*next) : next.status();
      !valid.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("this machine would not start again: ", valid.message()));
  }
  if (dry_run || restart_requested.exchange(true)) return absl::OkStatus();
  LogWarning("ballastd.restart_requested");
  RequestStop(0);
  return absl::OkStatus();
}

// Those that describe records of the whole store.
Variables SharedVariables(const Variables& all) {
  Variables shared;
  if (all.contains(s3::config::kConsoleUrl)) shared.insert(*all.find(s3::config::kConsoleUrl));
  for (const auto& [entry, values] : s3::config::SettingsOfVariables(all)) {
    if (!s3::config::IsIntegration(entry) && !s3::config::IsEntryOf(entry, s3::config::kOpenId)) {
      continue;
    }
    for (const auto& [key, value] : values) shared[s3::config::VariableOf(entry, key)] = value;
  }
  return shared;
}

absl::Status DeclareVariables(Store& store, const Options& options, s3::config::Stored& stored) {
  const std::pair<std::string, Variables> own(store.NodeKey(),
                                              SharedVariables(options.minio_variables));
  if (absl::c_any_of(stored.declared, [&](const auto& one) { return one.first != own.first; })) {
    ASSIGN_OR_RETURN(const auto cluster, store.client().controller().Call<v1::ListNodesResponse>(
                                             v1::ListNodesRequest()));
    std::erase_if(stored.declared, [&](const auto& one) {
      return one.first != own.first && s3::HasLeftCluster(cluster, one.first);
    });
  }
  if (!absl::c_linear_search(stored.declared, own)) {
    std::erase_if(stored.declared, [&](const auto& one) { return one.first == own.first; });
    if (!own.second.empty()) stored.declared.push_back(own);
  }
  if (stored.authorities != options.authorities &&
      (!options.authorities.empty() || stored.authorities_node == own.first)) {
    stored.authorities = options.authorities;
    stored.authorities_node = own.first;
  }
  return absl::OkStatus();
}

// Returns notes.
absl::StatusOr<std::vector<std::string>> LoadConfiguration(Store& store, const Options& options,
                                                           s3::config::Process& process) {
  absl::Status status = s3::config::Change(
      store.client(), s3::config::IfUnreadable::kFail,
      [&](s3::config::Stored& stored) { return DeclareVariables(store, options, stored); });
  ASSIGN_OR_RETURN(process.at_start, s3::config::Read(store.client()));
  RETURN_IF_ERROR(status);
  if (process.at_start->generation == 0) return std::vector<std::string>();
  return s3::config::SyncTargets(store.client());
}

// SyncTargets reports the webhooks.
void NoteInvalidIntegrations(const s3::config::Settings& settings, Options& options) {
  for (const std::string& entry : s3::config::IntegrationsInUse(settings)) {
    if (s3::config::IsEntryOf(entry, s3::config::kEventWebhook)) continue;
    if (const absl::Status valid = s3::config::CheckService(settings, entry); !valid.ok())
      options.notes.push_back(absl::StrCat("NOT applied: ", valid.message()));
  }
}

void ApplyToNode(const s3::config::Settings& settings, Options& options,
                 s3::EndpointOptions& endpoint) {
  for (const std::string& problem :
       s3::config::ApplyStartSettings(settings, options.overriding_flags, endpoint)) {
    options.notes.push_back("NOT applied: " + problem);
  }
  options.s3.region = endpoint.region;
  if (const auto unused = s3::config::Classify(settings).not_carried; !unused.empty())
    options.notes.push_back("these stored settings have no effect: " + absl::StrJoin(unused, ", "));
  // SyncTargets has combined these with the variables.
  for (const auto& entry : settings) {
    if (!s3::config::IsEntryOf(entry.first, s3::config::kOpenId)) continue;
    std::erase_if(options.openid.providers, [&entry](const auto& provider) {
      return provider.name == s3::config::ProviderNameOf(entry.first) &&
             provider.service_accounts.empty();
    });
  }
}

}  // namespace

absl::Status ResolveMinioConfiguration(const CommandLine::Outcome& parsed,
                                       MinioVariables& variables, Options& options) {
  variables.Take(s3::config::kConsoleUrl);
  options.conversion.variables = variables.values();
  for (const auto& variable : variables.values()) {
    for (const auto& [entry, values] : s3::config::SettingsOfVariables({variable})) {
      if (!s3::config::SubsystemOf(entry)->address.empty()) variables.Take(variable.first);
    }
  }
  for (const std::string& refusal : s3::config::RefusalsOfVariables(variables.values()))
    options.notes.push_back("NOT applied: " + refusal);
  for (const char* name : {"MINIO_COMPRESSION_ENABLE", "MINIO_COMPRESS_ENABLE", "MINIO_COMPRESS"}) {
    const std::optional<bool> on = s3::config::ParseSwitch(variables.Peek(name));
    if (!on.has_value() || !options.store.compression.empty()) continue;
    variables.Take(name);
    options.store.compression = *on ? "on" : "off";
  }
  options.minio_variables = variables.values();
  for (const std::string& name : variables.IgnoredNames()) options.minio_variables.erase(name);
  for (const auto& [flag, name] : kOverridingVariables) {
    if (parsed.given.contains(flag) || options.minio_variables.contains(name))
      options.overriding_flags.insert(flag);
  }
  ASSIGN_OR_RETURN(options.minio_variables, s3::config::ReadVariableFiles(options.minio_variables));
  return absl::OkStatus();
}

absl::Status DeclareIntegrations(Store& store, const Options& options) {
  const s3::config::Settings own = s3::config::SettingsOfVariables(options.minio_variables);
  if (options.provision == nullptr && s3::config::IntegrationsInUse(own).empty())
    return absl::OkStatus();
  s3::config::Process process;
  const absl::Status status = store.RunStartStep(
      nullptr, [&] { return LoadConfiguration(store, options, process).status(); });
  return absl::IsCancelled(status) ? status : absl::OkStatus();
}

absl::Status ApplyStoredConfiguration(Store& store, Options& options,
                                      s3::EndpointOptions& endpoint) {
  const auto process = std::make_shared<s3::config::Process>();
  endpoint.process = process;
  process->variables = s3::config::SettingsOfVariables(options.minio_variables);
  process->restart = [arguments = options.arguments,
                      wrapping = std::make_shared<KeyWrappingWatch>(store.client(), options)](
                         bool dry_run) { return RequestRestart(arguments, *wrapping, dry_run); };
  process->set_root_access = [&store, user = options.conversion.root_user,
                              own = options.first_key.id](bool on) {
    return ApplyRootAccess(store.client(), {user, own, on, nullptr, "api root_access"}).status();
  };
  absl::Status status = store.RunStartStep(nullptr, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const auto notes, LoadConfiguration(store, options, *process));
    options.notes.insert(options.notes.end(), notes.begin(), notes.end());
    return absl::OkStatus();
  });
  const bool was_read = process->at_start.has_value();
  if (absl::IsCancelled(status) || (!was_read && !absl::IsDataLoss(status))) return status;
  if (!status.ok()) {
    options.notes.push_back(absl::StrCat(was_read ? "integrations and providers were NOT updated: "
                                                  : "the stored configuration was NOT applied: ",
                                         status.message()));
  }
  if (was_read) {
    NoteInvalidIntegrations(process->at_start->Effective(), options);
    ApplyToNode(process->at_start->settings, options, endpoint);
  } else if (!options.overriding_flags.contains("--cors-origin")) {
    endpoint.cors_origins.clear();  // the record may have restricted them
  }
  return absl::OkStatus();
}

bool IsRestartRequested() { return restart_requested; }

}  // namespace ballast::standalone
