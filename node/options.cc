// SPDX-License-Identifier: Apache-2.0
#include "node/options.h"

#include <unistd.h>

#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/cli/descriptors.h"
#include "common/cli/disk_arguments.h"
#include "common/cli/metrics_flag.h"
#include "common/cli/text_file.h"
#include "common/types/error.h"
#include "common/types/node_names.h"
#include "common/types/shard_config.h"
#include "node/disk_entries.h"

namespace ballast::standalone {
namespace {

// No argument or variable can contain a NUL. An empty --listen must remain an error.
constexpr absl::string_view kListenNotGiven("\0", 1);

std::string Variable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr ? "" : value;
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
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) {
    return InvalidArgument(absl::StrCat(name, "_FILE: ", text.status().message()));
  }
  value = std::string(absl::StripAsciiWhitespace(*text));
  return value.empty() ? InvalidArgument(name + "_FILE: the file is empty") : absl::OkStatus();
}

absl::Status ResolveKey(bool minio_form, client::AccessKey& key) {
  RETURN_IF_ERROR(FillFromVariable("BALLASTD_ACCESS_KEY", key.id));
  RETURN_IF_ERROR(FillFromVariable("BALLASTD_SECRET_KEY", key.secret));
  client::AccessKey minio;
  if (key.id.empty() || key.secret.empty()) {
    RETURN_IF_ERROR(FillFromVariable("MINIO_ROOT_USER", minio.id));
    RETURN_IF_ERROR(FillFromVariable("MINIO_ROOT_PASSWORD", minio.secret));
    // Client programs use the older names too, so they count only after "server".
    if (minio_form && minio.id.empty() && minio.secret.empty()) {
      RETURN_IF_ERROR(FillFromVariable("MINIO_ACCESS_KEY", minio.id));
      RETURN_IF_ERROR(FillFromVariable("MINIO_SECRET_KEY", minio.secret));
    }
  }
  if (key.id.empty()) {
    key.id = minio.id;
  }
  // One user's password must not replace the secret of another.
  if (key.secret.empty() && (minio.id.empty() || minio.id == key.id)) {
    key.secret = minio.secret;
  }
  return client::ValidateAccessKey(key);
}

bool HasMinioCredentials(bool minio_form) {
  const auto is_set = [](const std::string& name) {
    return !Variable(name).empty() || !Variable(name + "_FILE").empty();
  };
  return is_set("MINIO_ROOT_USER") || (minio_form && is_set("MINIO_ACCESS_KEY"));
}

absl::Status ResolveDisks(bool minio_form, std::vector<std::string>& disks) {
  if (minio_form) {
    disks.erase(disks.begin());
  }
  if (disks.empty()) {
    disks = absl::StrSplit(Variable("MINIO_VOLUMES"), ' ', absl::SkipEmpty());
  }
  if (disks.empty()) {
    return InvalidArgument(
        "DISK is missing after 'server'; use ./server for a directory of that name");
  }
  ASSIGN_OR_RETURN(disks, ExpandDisks(disks, IsExistingDisk));
  return absl::OkStatus();
}

std::vector<std::string> SplitBuckets(std::vector<std::string> lists) {
  if (lists.empty()) {
    lists.push_back(Variable("MINIO_DEFAULT_BUCKETS"));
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
  if (join.peers.empty()) return absl::OkStatus();
  if (!join.token.empty()) return InvalidArgument("--join and --peers exclude each other");
  for (const std::string& peer : join.peers) RETURN_IF_ERROR(ValidateAddress(peer));
  RETURN_IF_ERROR(FillFromVariable("BALLASTD_CLUSTER_SECRET", join.cluster_secret));
  if (!join.cluster_secret.empty() && join.cluster_secret.size() < kClusterSecretBytesMin) {
    return InvalidArgument(kClusterSecretNeededText);
  }
  return absl::OkStatus();
}

bool IsMinioForm(const Options& options) {
  return options.store.disks.front() == "server" && !IsExistingDisk("server");
}

// Adds what MinIO's command line and environment mean to the parsed flags.
absl::Status Resolve(Options& options) {
  const bool minio_form = IsMinioForm(options);
  RETURN_IF_ERROR(ResolveKey(minio_form, options.first_key));
  RETURN_IF_ERROR(ResolveDisks(minio_form, options.store.disks));
  RETURN_IF_ERROR(ResolveCluster(options));
  if (options.store.pack_bytes > chunkserver::kLargeChunkBytesMax) {
    return InvalidArgument("--pack-bytes must be at most 4 MiB");
  }
  if (options.store.backups.keep == 0) return InvalidArgument("--backup-keep must be at least 1");
  options.buckets = SplitBuckets(options.buckets);
  if (options.s3.listen == kListenNotGiven) {
    const std::string address = minio_form ? Variable("MINIO_ADDRESS") : "";
    options.s3.listen = address.empty() ? s3::EndpointFlags().listen : address;
  }
  if (minio_form && options.console.address.empty()) {
    options.console.address = Variable("MINIO_CONSOLE_ADDRESS");
  }
  RETURN_IF_ERROR(options.console.Validate());
  options.join.s3_address = options.s3.listen;
  for (const std::string& disk : options.store.disks) {
    if (HasMinioData(disk)) {
      options.notes.push_back(
          disk + " holds MinIO data, which is not served; copy it over S3 (docs/s3/README.md)");
    }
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
    "Run a store with an S3 endpoint in one process, alone or as a node of a cluster.";

void DeclareFlags(CommandLine& command_line, Options& options) {
  FlagSet& flags = command_line.global();
  flags
      .Positionals("DISK", &options.store.disks,
                   "One directory per disk, formatted if new; disk{1...4} expands to four. In the "
                   "config file: disks = [A, B]")
      .Alias("disks")
      .Environment("BALLASTD_DISKS");
  options.s3.AddTo(flags);
  options.s3.listen = std::string(kListenNotGiven);  // --help has its default by now
  options.console.AddTo(flags);
  flags
      .Address("--cluster-address", &options.store.address,
               "HOST:PORT at which 'ballast' and other machines reach this one; uses 2 consecutive "
               "ports plus one per disk (default: the previous value, initially 127.0.0.1:7400)")
      .Uint(
          "--replicas", &options.store.replicas,
          "Copies of each object, 1 to 5; 0: the previous value, initially one per disk, at most 3")
      .String("--erasure", &options.store.erasure,
              "Erasure coding of large objects: compact, auto, off, or K+M such as 4+2 (default: "
              "the previous "
              "value; initially compact, or off with --replicas)")
      .Bool("--degraded", &options.store.degraded,
            "Start even if disks are missing; their data is rebuilt from the remaining disks")
      .Texts("--metadata", &options.metadata,
             "Directories on SSDs, one per device, that hold the metadata instead of the disks: "
             "--metadata DIR...; none moves it back (default: the previous value, initially none)")
      .Bytes("--pack-bytes", &options.store.pack_bytes,
             "Pack chunks up to this size, at most 4 MiB, into container files; 0: none")
      .Bytes("--cache-bytes", &options.store.cache_bytes, master::kCacheBytesHelp)
      .Duration("--backup-interval", &options.store.backups.interval,
                "Time between automatic backups of the metadata; 0: none")
      .Uint("--backup-keep", &options.store.backups.keep, "Number of automatic backups to keep")
      .String("--backup-dir", &options.store.backups.directory,
              "Directory for automatic backups (default: metadata-backups on each disk in turn)")
      .Secret("--join", &options.join.token,
              "Join the cluster that printed this token with 'ballast invite'; ignored once joined")
      .Addresses(
          "--peers", &options.join.peers,
          "Form a cluster with these nodes (HOST:PORT, separated by commas, the same list on "
          "all); needs --cluster-secret")
      .Secret("--cluster-secret", &options.join.cluster_secret,
              "Secret that all --peers share, at least 16 characters (also "
              "BALLASTD_CLUSTER_SECRET_FILE)")
      .String("--node-name", &options.store.name,
              "Name of this node when it joins or its cluster is secured (default: the host name)")
      .String("--zone", &options.store.zone,
              "Failure domain of this node's disks (default: the previous value, initially the "
              "node's name)")
      .String("--recover", &options.store.recover,
              "Continue alone after a majority of the voters is lost for good; the value is the "
              "cluster id, as confirmation")
      .Environment("")
      .String("--access-key", &options.first_key.id,
              "Access key, created if the store has none (default: MINIO_ROOT_USER, or generated)")
      .Secret(
          "--secret-key", &options.first_key.secret,
          "Secret key, applied at every start (default: MINIO_ROOT_PASSWORD, or generated once)")
      .Texts("--buckets", &options.buckets,
             "Buckets to create if missing, separated by commas (default: MINIO_DEFAULT_BUCKETS)")
      .Bool("--verbose", &options.verbose,
            "Log informational messages as well as warnings and errors")
      .Footer(
          "Example: ballastd /srv/disk1 /srv/disk2\n"
          "With the metadata on SSDs: ballastd /srv/disk{1...6} --metadata /ssd1/meta /ssd2/meta\n"
          "To add a disk while it runs: ballast disk add /srv/disk3\n"
          "To add a machine, run 'ballast invite' on a node, and the line that it prints on the "
          "new one.\n"
          "MinIO syntax is also accepted: ballastd server --address :9000 /srv/disk{1...4}");
  AddMetricsAddressFlag(flags, &options.metrics_address);
}

// The list after --metadata also takes the disks that follow it.
bool MetadataTookTheDisks(const std::vector<std::string>& arguments) {
  if (std::ranges::count(arguments, "--metadata") == 0) return false;
  Options options;
  CommandLine command_line("ballastd", kDescription, "BALLASTD");
  DeclareFlags(command_line, options);
  return absl::StrContains(command_line.Parse(arguments).text, "DISK is missing");
}

[[noreturn]] void ExitWithUsageError(absl::string_view message) {
  WriteAll(STDERR_FILENO, absl::StrCat("ballastd: ", PrintableText(message), "\n"));
  std::exit(2);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ReadDisksAgain(const Options& options) {
  Options now;
  CommandLine command_line("ballastd", kDescription, "BALLASTD");
  DeclareFlags(command_line, now);
  if (const CommandLine::Outcome parsed = command_line.Parse(options.arguments); !parsed.proceed) {
    return InvalidArgument(absl::StripAsciiWhitespace(parsed.text));
  }
  RETURN_IF_ERROR(ResolveDisks(IsMinioForm(now), now.store.disks));
  return now.store.disks;
}

Options ParseOptionsOrExit(int argc, char** argv) {
  Options options;
  options.arguments = RepeatMetadataFlag(std::vector<std::string>(argv + 1, argv + argc));
  CommandLine command_line("ballastd", kDescription, "BALLASTD");
  DeclareFlags(command_line, options);
  // MinIO accepts version 2, with which boto3 presigns by default.
  options.s3.allow_v2 = HasMinioCredentials(argc > 1 && absl::string_view(argv[1]) == "server");
  std::vector<char*> words = {argv[0]};
  for (std::string& argument : options.arguments) words.push_back(argument.data());
  if (MetadataTookTheDisks(options.arguments)) {
    ExitWithUsageError(
        "DISK is missing: --metadata takes all directories after it, so name the disks first");
  }
  command_line.ParseOrExit(static_cast<int>(words.size()), words.data());
  if (const absl::Status status = Resolve(options); !status.ok()) {
    ExitWithUsageError(status.message());
  }
  return options;
}

}  // namespace ballast::standalone
