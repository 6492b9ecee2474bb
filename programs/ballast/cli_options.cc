// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/cli_options.h"

#include <set>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/types/cluster/shard_config.h"
#include "programs/ballast/objects/folder_verbs.h"
#include "programs/ballast/objects/s3_names.h"
#include "programs/ballast/verbs.h"

namespace ballast::client {

absl::Status Misuse(absl::string_view text) { return absl::InvalidArgumentError(text); }

absl::Status CheckAddress(absl::string_view what, const std::string& address) {
  if (IsBareIpv6(address)) {
    return Misuse(absl::StrCat(
        what, ": '", address,
        "' is an IPv6 address without brackets; use [ADDRESS]:PORT, such as [::1]:7400"));
  }
  const absl::Status status = ValidateAddress(address);
  return status.ok() ? status : Misuse(absl::StrCat(what, ": ", status.message()));
}

absl::StatusOr<uint64_t> ParseCount(absl::string_view flag, const std::string& text) {
  uint64_t value = 0;
  if (!ParseNumber(text, &value)) {
    return Misuse(absl::StrCat(flag, ": '", text, "' is not a whole number"));
  }
  return value;
}

absl::StatusOr<uint64_t> ParseSize(absl::string_view flag, const std::string& text) {
  uint64_t value = 0;
  if (!ParseBytes(text, &value)) {
    return Misuse(absl::StrCat(
        flag, ": '", text,
        "' is not a valid size; use a whole number of bytes such as 64MiB, 10GB or 4096"));
  }
  return value;
}

namespace {

// Nobody may retry a request for longer: servers do not keep the answers (retry_policy.h).
constexpr absl::Duration kTimeoutMax = absl::Minutes(10);

constexpr absl::Duration kCompletionTimeout = absl::Seconds(1);

constexpr char kExamples[] = R"(Examples:
  ballast cp film.mkv s3://films/              store a file
  ballast sync photos s3://backup/photos       store what has changed in a directory
  tar c src | ballast cp - s3://backup/s.tar   store standard input
  ballast ls s3://films/ --long                list objects
  ballast cp s3://films/film.mkv .             read one back
  ballast rm -r s3://films/old                 remove a folder
  ballast help sync                            explain a subcommand
  ballast version                              print the release
  ballast status                               show the store's health
  ballast --profile office status              the same from anywhere, with an access key
Exit status: 0 success, 1 failure, 2 invalid usage, 130 interrupted.)";

absl::Status CheckGlobalFlags(const CliOptions& options) {
  for (const std::string& address : options.cluster) {
    RETURN_IF_ERROR(CheckAddress("--cluster", address));
  }
  return options.timeout > kTimeoutMax ? Misuse("--timeout: at most 10m") : absl::OkStatus();
}

// A flag outranks a variable; two of the same rank would leave it open which store is changed.
absl::Status ChooseTarget(const CommandLine::Outcome& outcome, CliOptions& options) {
  const std::set<std::string>& given = outcome.given;
  options.cluster_given = given.contains("--cluster") || given.contains("--credentials");
  if ((given.contains("--endpoint") && options.endpoint.empty()) ||
      (given.contains("--profile") && options.profile.empty())) {
    return Misuse("--endpoint and --profile must not be empty");
  }
  const bool endpoint = outcome.on_command_line.contains("--endpoint");
  const bool profile = outcome.on_command_line.contains("--profile");
  if (profile && !endpoint) options.endpoint.clear();
  if (!given.contains("--cluster") || (options.endpoint.empty() && options.profile.empty()))
    return absl::OkStatus();
  const bool cluster = outcome.on_command_line.contains("--cluster");
  if (cluster == (endpoint || profile))
    return Misuse("give either --cluster, or --endpoint or --profile");
  if (cluster) options.endpoint = options.profile = "";
  return absl::OkStatus();
}

// Makes `parse` a listing, if the argument that is being typed names something in the store.
void PrepareCompletion(const CommandLine::Outcome& outcome, const std::string& partial,
                       CliParse& parse) {
  const std::string& name = outcome.completed;
  const bool is_url = absl::StartsWith(partial, kS3Scheme);
  const bool is_key = IsObjectSubcommand(outcome.verb) &&
                      (name == "KEY" || name == "PREFIX" || (name == "PATH" && is_url));
  CliOptions& given = parse.options;
  if ((!is_key && name != "BUCKET") || !ChooseTarget(outcome, given).ok()) return;
  given = {.verb = "ls",
           .cluster = given.cluster,
           .credentials = given.credentials,
           .quiet = true,
           .timeout = kCompletionTimeout,
           .timeout_given = true,
           .prefix = partial,
           .delimiter = is_key ? "/" : "",
           .endpoint = given.endpoint,
           .profile = given.profile,
           .endpoint_ca = given.endpoint_ca,
           .cluster_given = given.cluster_given};
  parse.run = [partial, names = parse.text](Command& command) {
    RETURN_IF_ERROR(PrintBytes(names));
    return RunCompletion(command, partial);
  };
  parse.proceed = true;
}

}  // namespace

CliParse ParseCli(const std::vector<std::string>& arguments, void (*add_verbs)(Verbs&)) {
  CliParse parse;
  CliOptions& options = parse.options;
  CommandLine line("ballast", "Store and read objects, and administer a Ballast cluster.",
                   "BALLAST");
  line.global()
      .Addresses("--cluster", &options.cluster,
                 "Shard controller addresses (HOST:PORT), separated by commas")
      .String(
          "--credentials", &options.credentials,
          "Directory written by 'ballast credentials', for a secured cluster; not needed by root "
          "and the store's user on a machine")
      .String(
          "--endpoint", &options.endpoint,
          "URL of an S3 endpoint, to use with an access key from AWS_ACCESS_KEY_ID and "
          "AWS_SECRET_ACCESS_KEY or a profile (default: AWS_ENDPOINT_URL, if no store runs here)")
      .String(
          "--profile", &options.profile,
          "Profile in ~/.aws/config and ~/.aws/credentials with an access key and an endpoint_url")
      .String("--endpoint-ca", &options.endpoint_ca,
              "PEM file of the authority that signed the endpoint's certificate (default: "
              "AWS_CA_BUNDLE, the profile's ca_bundle, or the system's)")
      .Bool("--json", &options.json, "Print machine-readable JSON")
      .Bool("-q,--quiet", &options.quiet, "Suppress progress bars and notices on standard error")
      .Duration("--timeout", &options.timeout,
                "Time limit for retries, including connecting, at most 10m (default: 5s to find "
                "the cluster, then 10m)")
      .Footer(kExamples);
  Verbs verbs(line, options);
  for (const auto add :
       {AddObjectVerbs, AddServerVerbs, AddGroupVerbs, AddProtectionVerbs, AddClusterVerbs}) {
    add(verbs);
  }
  if (add_verbs != nullptr) add_verbs(verbs);
  const CommandLine::Outcome outcome = line.Parse(arguments);
  if (!outcome.proceed) {
    parse.exit_code = outcome.exit_code;
    parse.text = outcome.text;
    if (!outcome.completed.empty()) PrepareCompletion(outcome, arguments.back(), parse);
    return parse;
  }
  options.verb = outcome.verb;
  options.timeout_given = outcome.given.contains("--timeout");
  const Verbs::Code& code = verbs.Find(options.verb);
  absl::Status status = CheckGlobalFlags(options);
  if (status.ok()) status = ChooseTarget(outcome, options);
  if (status.ok() && code.check) {
    status = code.check(outcome.given);
  }
  if (!status.ok()) {
    parse.exit_code = 2;
    parse.text = PrintableText(absl::StrCat("ballast: ", status.message(), " (see ballast ",
                                            options.verb, " --help)")) +
                 "\n";
    return parse;
  }
  parse.run = code.run;
  parse.proceed = true;
  return parse;
}

}  // namespace ballast::client
