// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/settings.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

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
#include "catalog/identity/access_keys.h"
#include "catalog/keys/key_files.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/cli/text_file.h"
#include "common/env/files/file_system.h"
#include "common/types/error.h"
#include "importer/backup/install.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/minio/host_options.h"
#include "programs/ballastd/start/start_settings.h"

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

}  // namespace ballast::standalone
