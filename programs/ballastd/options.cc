// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/options.h"

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/cli/descriptors.h"
#include "common/cli/server_flags.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/minio/machines.h"
#include "programs/ballastd/minio/settings.h"
#include "programs/ballastd/process/systemd.h"
#include "programs/ballastd/start/key_wrapping.h"
#include "programs/ballastd/start/start_settings.h"

namespace ballast::standalone {
namespace {

std::string Variable(const std::string& name) {
  return std::string(absl::NullSafeStringView(std::getenv(name.c_str())));
}

// Fills an empty `value` from the variable NAME, or from the file that NAME_FILE names.
absl::Status FillFromVariable(const std::string& name, std::string& value) {
  if (value.empty()) {
    value = Variable(name);
  }
  const std::string path = Variable(name + "_FILE");
  if (!value.empty() || path.empty()) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(value, ReadSecretFile(name + "_FILE", path));
  return absl::OkStatus();
}

std::vector<std::string> SplitBuckets(std::vector<std::string> lists, MinioVariables& variables) {
  if (lists.empty()) {
    lists.push_back(variables.Take("MINIO_DEFAULT_BUCKETS"));
  }
  std::vector<std::string> names;
  for (const std::string& list : lists) {
    for (const absl::string_view name :
         absl::StrSplit(list, absl::ByAnyChar(",; \t\r\n"), absl::SkipEmpty())) {
      names.emplace_back(name);
    }
  }
  return names;
}

absl::Status ResolveCluster(Options& options) {
  JoinOptions& join = options.join;
  if (!options.store.name.empty()) RETURN_IF_ERROR(ValidateNodeName(options.store.name));
  RETURN_IF_ERROR(ValidateZone(options.store.zone));
  RETURN_IF_ERROR(master::ValidateCacheBytes(options.store.cache_bytes));
  if (options.store.election_timeout < absl::Milliseconds(50) ||
      options.store.election_timeout > absl::Minutes(1)) {
    return absl::InvalidArgumentError("--election-timeout must be 50ms to 1m");
  }
  if (join.peers.empty() && (join.bootstrap_alone || !join.rejoin.empty())) {
    return InvalidArgument("--bootstrap-alone and --rejoin need --peers");
  }
  if (join.peers.empty()) return absl::OkStatus();
  join.rejoin = absl::StrSplit(absl::StrJoin(join.rejoin, ","), ',', absl::SkipEmpty());
  for (const std::string& id : join.rejoin) {
    if (absl::c_all_of(id, absl::ascii_isdigit)) continue;
    return InvalidArgument(absl::StrCat("--rejoin: '", id, "' is not the numeric id of a machine"));
  }
  if (!join.token.empty()) return InvalidArgument("--join and --peers exclude each other");
  for (const std::string& peer : join.peers) RETURN_IF_ERROR(ValidateAddress(peer));
  RETURN_IF_ERROR(FillFromVariable("BALLASTD_CLUSTER_SECRET", join.cluster_secret));
  if ((!join.cluster_secret.empty() || !join.rejoin.empty()) &&
      join.cluster_secret.size() < kClusterSecretBytesMin) {
    return InvalidArgument(kClusterSecretNeededText);
  }
  return absl::OkStatus();
}

// In the root directory of a MinIO's volume, "server" may be a bucket.
bool IsMinioForm(const Options& options) {
  return options.store.disks.front() == "server" &&
         (!IsExistingDisk(backup::StoreDirectory("server")) || HasMinioData("."));
}

absl::StatusOr<MinioVariables> ReadMinioVariables(bool minio_form) {
  MinioVariables variables(ProcessMinioVariables());
  if (minio_form) RETURN_IF_ERROR(variables.ReadConfigFile());
  return variables;
}

absl::Status ResolveOpenId(MinioVariables& variables, Options& options) {
  ASSIGN_OR_RETURN(options.openid, s3::ReadOpenIdSettings(variables.values()));
  for (const std::string& name : options.openid.understood) variables.Take(name);
  absl::c_copy(options.openid.warnings, std::back_inserter(options.notes));
  return absl::OkStatus();
}

// Adds what MinIO's command line and environment mean to the parsed flags.
absl::Status Resolve(const CommandLine::Outcome& parsed, const MinioFlags& minio,
                     Options& options) {
  const bool minio_form = IsMinioForm(options);
  ASSIGN_OR_RETURN(MinioVariables variables, ReadMinioVariables(minio_form));
  RETURN_IF_ERROR(FillFromVariable("BALLASTD_ACCESS_KEY", options.first_key.id));
  RETURN_IF_ERROR(FillFromVariable("BALLASTD_SECRET_KEY", options.first_key.secret));
  RETURN_IF_ERROR(ResolveMinioKey(minio_form, parsed, variables, options));
  RETURN_IF_ERROR(ResolveMinioProtections(variables, options));
  RETURN_IF_ERROR(ResolveMinioAdmission(parsed, variables, options));
  RETURN_IF_ERROR(ResolveMinioDisks(minio_form, variables, options));
  if (options.store.pack_bytes > chunkserver::kLargeChunkBytesMax) {
    return InvalidArgument("--pack-bytes must be at most 4 MiB");
  }
  if (options.store.backups.keep == 0) return InvalidArgument("--backup-keep must be at least 1");
  options.buckets = SplitBuckets(options.buckets, variables);
  RETURN_IF_ERROR(ValidateBucketAccess(options.buckets));
  RETURN_IF_ERROR(options.conversion.Validate());
  options.conversion.random_etags = parsed.given.contains("--no-compat");
  RETURN_IF_ERROR(options.console.Validate());
  if (minio_form) RETURN_IF_ERROR(ResolveMinioServer(parsed, variables, options));
  RETURN_IF_ERROR(ResolveOpenId(variables, options));
  RETURN_IF_ERROR(ResolveMinioCertificates(minio_form, minio, options));
  if (HasDiskUrls(options)) {
    RETURN_IF_ERROR(FillFromVariable("BALLASTD_CLUSTER_SECRET", options.join.cluster_secret));
    RETURN_IF_ERROR(ResolveMinioHosts(options));
  }
  if (minio_form) ResolveMinioDefaults(parsed, variables, options);
  RETURN_IF_ERROR(ResolveCluster(options));
  options.conversion.protection_is_given =
      options.store.replicas != 0 || !options.store.erasure.empty();
  RETURN_IF_ERROR(options.service_accounts.AddProvider(
      Variable("KUBERNETES_SERVICE_HOST"), Variable("KUBERNETES_SERVICE_PORT"), options.openid));
  options.join.s3_address = options.s3.listen;
  RETURN_IF_ERROR(ResolveMinioConfiguration(parsed, variables, options));
  options.conversion.vault = {options.minio_variables, options.authorities};
  RETURN_IF_ERROR(ValidateKeyWrapping(options));
  std::vector<std::string> ignored = MinioFlags::IgnoredAmong(parsed.given);
  absl::c_copy(variables.IgnoredNames(), std::back_inserter(ignored));
  if (!ignored.empty()) {
    options.notes.push_back("these settings of MinIO are ignored: " + absl::StrJoin(ignored, ", "));
  }
  return absl::OkStatus();
}

// --metadata takes all words up to the next flag, and the parser one for each occurrence. Otherwise
// the second directory would become a data disk.
std::vector<std::string> RepeatMetadataFlag(const std::vector<std::string>& arguments) {
  std::vector<std::string> repeated;
  bool in_list = false;
  bool flags_over = false;
  for (const std::string& argument : arguments) {
    const bool is_value = !repeated.empty() && repeated.back() == "--metadata";
    flags_over |= argument == "--";
    if (flags_over || argument.starts_with('-')) {
      in_list = !flags_over && argument.starts_with("--metadata=") && argument != "--metadata=none";
    } else if (is_value) {
      in_list = argument != "none";
    } else if (in_list) {
      repeated.emplace_back("--metadata");
    }
    repeated.push_back(argument);
  }
  return repeated;
}

constexpr char kDescription[] =
    "Run a store with an S3 endpoint in one process, alone or in a cluster.";

// `minio` is null for the text of --help.
void DeclareFlags(CommandLine& command_line, Options& options, MinioFlags* minio) {
  FlagSet& flags = command_line.global();
  flags
      .Positionals("DISK", &options.store.disks,
                   "One directory per disk, formatted if new; disk{1...4} expands to four. In the "
                   "config file: disks = [A, B]")
      .Alias("disks")
      .Environment("BALLASTD_DISKS");
  options.s3.AddTo(flags);
  flags.String("-S,--certs-dir", &options.certificate_directory,
               "Directory with public.crt and private.key, or fullchain.pem and privkey.pem, "
               "instead of the two TLS files (default "
               "after 'server': ~/.minio/certs)");
  options.console.AddTo(flags);
  flags
      .Address("--cluster-address", &options.store.address,
               "HOST:PORT at which 'ballast' and other machines reach this one; uses 2 consecutive "
               "ports plus one per disk; any but a loopback address secures the store "
               "(default: the previous value, initially 127.0.0.1:7400)")
      .Uint(
          "--replicas", &options.store.replicas,
          "Copies of each object, 1 to 5; 0: the previous value, initially one per disk, at most 3")
      .String("--erasure", &options.store.erasure,
              "Erasure coding: compact, auto, off, or K+M such as 4+2 (default: "
              "the previous "
              "value; initially compact, or off with --replicas)")
      .String("--compression", &options.store.compression,
              "Compress new objects: on or off (default: the previous value; initially on)")
      .Bool("--degraded", &options.store.degraded,
            "Start without a missing disk, although it may have newer metadata or is no longer on "
            "the command line. Its data is rebuilt from the other disks")
      .Texts("--metadata", &options.metadata,
             "Directories on SSDs, one per device, that hold the metadata instead of the disks: "
             "--metadata DIR...; none moves it back (default: the previous value, initially none)")
      .Bytes("--pack-bytes", &options.store.pack_bytes,
             "Pack chunks up to this size, at most 4 MiB, into container files; 0: none")
      .Bytes("--cache-bytes", &options.store.cache_bytes, master::kCacheBytesHelp)
      .Duration("--election-timeout", &options.store.election_timeout,
                "Time without contact with a leader before a new election, 50ms to 1m; use the "
                "same value "
                "on all machines, longer than a write to the slowest disk")
      .Duration("--backup-interval", &options.store.backups.interval,
                "Time between automatic backups of the metadata; 0: none")
      .Uint("--backup-keep", &options.store.backups.keep, "Number of automatic backups to keep")
      .String("--backup-dir", &options.store.backups.directory,
              "Directory for automatic backups (default: metadata-backups on each disk in turn)")
      .Secret("--join", &options.join.token,
              "Join the cluster that printed this token with 'ballast machine add'; ignored once "
              "joined")
      .Addresses(
          "--peers", &options.join.peers,
          "Form a cluster with these machines (HOST:PORT, separated by commas, the same list on "
          "all); needs --cluster-secret")
      .Secret("--cluster-secret", &options.join.cluster_secret,
              "Secret that all --peers share, at least 16 characters (also "
              "BALLASTD_CLUSTER_SECRET_FILE)")
      .Bool("--bootstrap-alone", &options.join.bootstrap_alone,
            "Let the first of --peers create the cluster before the other host names resolve. "
            "Remove this flag everywhere before the others join")
      .Texts(
          "--rejoin", &options.join.rejoin,
          "Ids of machines, separated by commas, that join their --peers again if they are locked "
          "out or have lost their metadata")
      .String(
          "--node-name", &options.store.name,
          "Name of this machine when it joins or its cluster is secured (default: the host name)")
      .String("--zone", &options.store.zone,
              "Failure domain of this machine's disks (default: the previous value, initially the "
              "machine's name)")
      .String(
          "--recover", &options.store.recover,
          "Continue alone after most machines are lost permanently. Pass the cluster id to confirm")
      .Environment("")
      .String("--recover-once", &options.store.recover_once,
              "Use instead of --recover if all machines share their settings. Pass 'ask' to log a "
              "code on each machine, then pass the code of the one to recover")
      .String("--access-key", &options.first_key.id,
              "Access key, applied when it or its secret has changed (default: MINIO_ROOT_USER, or "
              "generated)")
      .Secret("--secret-key", &options.first_key.secret,
              "Secret of that key (default: MINIO_ROOT_PASSWORD, or generated once)")
      .String("--sealing-key-wrap", &options.sealing_key_wrap,
              "Encrypt the keys on this machine's disks. vault or vault:KEY: with the Vault at "
              "MINIO_KMS_VAULT_ENDPOINT. secret-key: with MINIO_KMS_SECRET_KEY. none: do not "
              "(default: the previous value; initially secret-key if that variable is set)")
      .Secret("--previous-kms-secret-key", &options.previous_kms_secret_key,
              "Former MINIO_KMS_SECRET_KEY, which opens the keys on the disks after a change")
      .Texts("--buckets", &options.buckets,
             "Buckets to create if missing, separated by commas; NAME:download, NAME:upload or "
             "NAME:public allows anonymous access (default: MINIO_DEFAULT_BUCKETS)")
      .String("--provision", &options.provision_file,
              "File with buckets, policies, groups, users and keys to create or update at every "
              "start, as 'ballast apply' does")
      .String("--minio-data", &options.conversion.mode,
              "What to do with MinIO's data on the disks. convert: copy it into the store. "
              "consume: also delete each converted object, irreversibly. ignore: start an empty "
              "store. check: report what would happen. prepare: copy objects while MinIO runs. "
              "abandon: give up what a conversion skipped")
      .Bool("--skip-unconvertible", &options.conversion.skip_unconvertible,
            "Convert MinIO's data although some of it is encrypted, damaged or otherwise not "
            "convertible")
      .Bool("--check-config", &options.check_config,
            "Check the syntax of the settings and exit, without opening the store")
      .Environment("")
      .Bool("--quiet", &options.quiet,
            "At the start, print only notes, warnings and a generated key")
      .Bool("--verbose", &options.verbose,
            "Log informational messages as well as warnings and errors")
      .Footer(
          "Example: ballastd /srv/disk1 /srv/disk2\n"
          "With the metadata on SSDs: ballastd /srv/disk{1...6} --metadata /ssd1/meta /ssd2/meta\n"
          "To add a disk while it runs: ballast disk add /srv/disk3\n"
          "To add a machine, run 'ballast machine add' here. Run the line that it prints on the "
          "new machine.\n"
          "MinIO syntax is also accepted: ballastd server --address :9000 /srv/disk{1...4}");
  options.service_accounts.AddTo(flags);
  AddClockFlag(flags, &options.ignore_clock_sync);
  AddMemoryFlag(flags, &options.memory_bytes);
  AddMetricsAddressFlag(flags, &options.metrics_address);
  if (minio != nullptr) minio->AddTo(flags);
}

CommandLine::Outcome Parse(const std::vector<std::string>& arguments, Options& options,
                           MinioFlags* minio) {
  CommandLine command_line("ballastd", kDescription, "BALLASTD");
  DeclareFlags(command_line, options, minio);
  return command_line.Parse(arguments);
}

// The list after --metadata also takes the disks that follow it.
bool MetadataTookTheDisks(const std::vector<std::string>& arguments) {
  if (std::ranges::count(arguments, "--metadata") == 0) return false;
  Options options;
  MinioFlags minio;
  return absl::StrContains(Parse(arguments, options, &minio).text, "DISK is missing");
}

[[noreturn]] void ExitWithUsageError(absl::string_view message, bool lines = false) {
  const std::string text = lines ? PrintableLines(message) : PrintableText(message);
  ReportFailure(absl::StrCat("ballastd: ", text, "\n"));
  std::exit(2);
}

}  // namespace

absl::StatusOr<Options> ReadOptionsAgain(const std::vector<std::string>& arguments) {
  Options now;
  now.arguments = arguments;
  MinioFlags minio;
  const CommandLine::Outcome parsed = Parse(arguments, now, &minio);
  if (!parsed.proceed) return InvalidArgument(absl::StripAsciiWhitespace(parsed.text));
  RETURN_IF_ERROR(Resolve(parsed, minio, now));
  RETURN_IF_ERROR(ValidateStoreOptions(now.store));
  if (!now.provision_file.empty())
    RETURN_IF_ERROR(apply::ReadDocument(now.provision_file).status());
  RETURN_IF_ERROR(now.s3.ToOptions().status());
  return now;
}

absl::StatusOr<std::vector<std::string>> ReadDisksAgain(const Options& options) {
  Options now;
  MinioFlags minio;
  if (const CommandLine::Outcome parsed = Parse(options.arguments, now, &minio); !parsed.proceed) {
    return InvalidArgument(absl::StripAsciiWhitespace(parsed.text));
  }
  const bool minio_form = IsMinioForm(now);
  ASSIGN_OR_RETURN(MinioVariables variables, ReadMinioVariables(minio_form));
  RETURN_IF_ERROR(ResolveMinioDisks(minio_form, variables, now));
  if (HasDiskUrls(now)) {
    now.s3 = options.s3;
    now.join.cluster_secret = options.join.cluster_secret;
    RETURN_IF_ERROR(ResolveMinioHosts(now));
  }
  return now.store.disks;
}

Options ParseOptionsOrExit(int argc, char** argv) {
  ResetInheritedState();
  AllowLargeFiles();
  Options options;
  options.arguments = RepeatMetadataFlag(std::vector<std::string>(argv + 1, argv + argc));
  if (MetadataTookTheDisks(options.arguments)) {
    ExitWithUsageError(
        "DISK is missing: --metadata takes all directories after it, so name the disks first");
  }
  MinioFlags minio;
  const bool help = absl::c_any_of(options.arguments, [](const std::string& argument) {
    return argument == "--help" || argument == "-h";
  });
  const CommandLine::Outcome parsed = Parse(options.arguments, options, help ? nullptr : &minio);
  if (!parsed.proceed) {
    (void)std::signal(SIGPIPE, SIG_IGN);
    if (parsed.exit_code == 0) {
      WriteAll(STDOUT_FILENO, parsed.text);
    } else {
      ReportFailure(parsed.text);
    }
    std::exit(parsed.exit_code);
  }
  if (const absl::Status status = Resolve(parsed, minio, options); !status.ok()) {
    ExitWithUsageError(status.message());
  }
  if (!options.provision_file.empty()) {
    auto document = apply::ReadDocument(options.provision_file);
    if (!document.ok()) ExitWithUsageError(document.status().message(), /*lines=*/true);
    options.provision = *std::move(document);
  }
  return options;
}

}  // namespace ballast::standalone
