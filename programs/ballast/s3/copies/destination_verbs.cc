// SPDX-License-Identifier: Apache-2.0
#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "catalog/config/check_budget.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_clock.pb.h"
#include "protos/admin_replication.pb.h"

namespace ballast::s3 {
namespace {

struct DestinationFlags {
  std::string name;
  std::string new_url;
  client::FlagText url;
  client::FlagText key;
  client::FlagText secret_file;
  client::FlagText ca_file;
  client::FlagText region;
  client::FlagText bandwidth;
  client::FlagText proxy;
  client::FlagText proxy_credentials_file;
  bool probe = false;
  bool allow_plaintext = false;
  bool no_plaintext = false;
  bool no_ca_file = false;
  CheckBudget check;
  absl::Duration check_interval = absl::Milliseconds(check.interval_ms);
  Given given;
};

absl::StatusOr<uint64_t> ParseBandwidth(const std::string& text) {
  if (text == "none") return 0;
  return client::ParseSize("--bandwidth", text);
}

absl::Status CheckDestinationFlags(DestinationFlags& flags, const Given& given) {
  flags.given = given;
  if (flags.allow_plaintext && flags.no_plaintext)
    return client::Misuse("give --allow-plaintext or --no-plaintext, not both");
  if (flags.ca_file.has_value() && flags.no_ca_file)
    return client::Misuse("give --ca-file or --no-ca-file, not both");
  return flags.bandwidth.has_value() ? ParseBandwidth(*flags.bandwidth).status() : absl::OkStatus();
}

absl::StatusOr<api::DestinationSettings> DestinationSettingsOf(const DestinationFlags& flags) {
  api::DestinationSettings settings;
  if (flags.url.has_value()) settings.set_url(*flags.url);
  if (flags.key.has_value()) settings.set_access_key_id(*flags.key);
  if (flags.region.has_value()) settings.set_region(*flags.region);
  if (flags.secret_file.has_value()) {
    ASSIGN_OR_RETURN(*settings.mutable_secret_access_key(),
                     ReadFlagFile("--secret-file", *flags.secret_file));
  }
  if (flags.ca_file.has_value()) {
    ASSIGN_OR_RETURN(*settings.mutable_authorities(), ReadFlagFile("--ca-file", *flags.ca_file));
    if (settings.authorities().empty())
      return absl::InvalidArgumentError("--ca-file: the file is empty");
  }
  if (flags.proxy.has_value()) settings.set_proxy(*flags.proxy == "none" ? "" : *flags.proxy);
  if (flags.proxy_credentials_file.has_value()) {
    ASSIGN_OR_RETURN(*settings.mutable_proxy_credentials(),
                     ReadFlagFile("--proxy-credentials-file", *flags.proxy_credentials_file));
  }
  if (flags.no_ca_file) settings.set_authorities("");
  if (flags.bandwidth.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t bytes, ParseBandwidth(*flags.bandwidth));
    settings.set_bandwidth_bytes_per_second(bytes);
  }
  if (flags.allow_plaintext || flags.no_plaintext)
    settings.set_allow_plaintext(flags.allow_plaintext);
  if (flags.given.contains("--check-interval")) {
    settings.set_check_interval_ms(
        absl::ToInt64Milliseconds(absl::Ceil(flags.check_interval, absl::Milliseconds(1))));
  }
  if (flags.given.contains("--check-requests")) settings.set_check_requests(flags.check.requests);
  if (flags.given.contains("--check-bytes")) settings.set_check_bytes(flags.check.bytes);
  return settings;
}

std::string LimitationsText(const api::Destination& destination) {
  std::string text;
  for (const api::CopyLimitation& one : destination.limitations())
    absl::StrAppend(&text, "  lacks      ", one.feature(), ": ", one.consequence(), "\n");
  if (!destination.probed()) text += "  probed     not yet; 'ballast replicate add' does it\n";
  return text;
}

std::string CheckBudgetText(const api::Destination& destination) {
  if (destination.check_interval_ms() == 0) return "off";
  return absl::StrCat("up to ", destination.check_requests(), " requests and ",
                      FormatBytes(destination.check_bytes()), " every ",
                      absl::FormatDuration(absl::Milliseconds(destination.check_interval_ms())));
}

std::string DestinationText(const api::Destination& destination) {
  const uint64_t bandwidth = destination.bandwidth_bytes_per_second();
  return absl::StrCat(destination.name(), "\n  url        ", destination.url(), ", region ",
                      destination.region(),
                      destination.has_authorities() ? ", with its own certificate authorities" : "",
                      destination.proxy().empty() ? "" : "\n  proxy      ", destination.proxy(),
                      "\n  key        ", destination.access_key_id(), "\n  bandwidth  ",
                      bandwidth == 0 ? "unlimited" : FormatBytes(bandwidth) + "/s",
                      "\n  check      ", CheckBudgetText(destination), "\n  plaintext  ",
                      destination.allow_plaintext() ? "allowed" : "not allowed", "\n",
                      LimitationsText(destination));
}

absl::Status RunDestinationAdd(client::Command& command, const DestinationFlags& flags) {
  api::AddDestinationRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(*request.mutable_settings(), DestinationSettingsOf(flags));
  request.mutable_settings()->set_url(flags.new_url);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::DestinationResponse>(request));
  return PrintEither(command, response, DestinationText(response.destination()));
}

absl::Status RunDestinationSet(client::Command& command, const DestinationFlags& flags) {
  api::SetDestinationRequest request;
  request.set_name(flags.name);
  ASSIGN_OR_RETURN(*request.mutable_settings(), DestinationSettingsOf(flags));
  request.set_probe(flags.probe);
  if (request.settings().ByteSizeLong() == 0 && !flags.probe)
    return client::Misuse("name a setting to change; see --help");
  ASSIGN_OR_RETURN(const auto response, command.Call<api::DestinationResponse>(request));
  return PrintEither(command, response, DestinationText(response.destination()));
}

absl::Status RunDestinationList(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ListDestinationsResponse>(api::ListDestinationsRequest()));
  command.failed = !response.warnings().empty();
  std::string text = response.destinations().empty() && !command.failed
                         ? "no destinations; see 'ballast destination add --help'\n"
                         : "";
  for (const api::Destination& destination : response.destinations()) {
    absl::StrAppend(&text, DestinationText(destination), "  buckets    ",
                    destination.all_buckets()       ? "all"
                    : destination.buckets().empty() ? "none"
                                                    : absl::StrJoin(destination.buckets(), " "),
                    "\n");
  }
  return PrintEither(command, response, text);
}

absl::Status RunDestinationRemove(client::Command& command, const DestinationFlags& flags) {
  return command.CallAndPrint(RequestFor<api::RemoveDestinationRequest>(flags.name),
                              absl::StrCat("removed destination ", flags.name, "\n"));
}

FlagSet& AddDestinationFlags(FlagSet& set, DestinationFlags& flags, bool is_new) {
  set.NoEnvironment().String("--key", &flags.key, "Access key id at the destination");
  if (is_new) set.Required();
  set.String("--secret-file", &flags.secret_file, "File with the secret of that key");
  if (is_new) set.Required();
  return set
      .String("--ca-file", &flags.ca_file, "PEM certificates to trust instead of the system's")
      .String("--region", &flags.region, "Region of the destination (default: us-east-1)")
      .String("--bandwidth", &flags.bandwidth,
              "Bytes per second to send at most, such as 10MiB, or none")
      .String("--proxy", &flags.proxy, "HTTP proxy to use: http[s]://HOST:PORT, or none")
      .String("--proxy-credentials-file", &flags.proxy_credentials_file,
              "File with USER:PASSWORD for the proxy")
      .Duration("--check-interval", &flags.check_interval,
                "How often the copy is checked; 0s: never")
      .Uint("--check-requests", &flags.check.requests, "Requests of the check in each interval")
      .Bytes("--check-bytes", &flags.check.bytes, "Data that the check reads in each interval")
      .Bool("--allow-plaintext", &flags.allow_plaintext,
            "Allow encrypted objects and access keys to be sent over plain HTTP. Also allow a "
            "destination that cannot encrypt objects");
}

absl::Status RunConfirmCopy(client::Command& command) {
  ASSIGN_OR_RETURN(const auto response,
                   command.Call<api::ConfirmCopyResponse>(api::ConfirmCopyRequest()));
  return PrintEither(command, response,
                     response.was_unconfirmed()
                         ? "confirmed: this store now sends to its destinations and event targets\n"
                         : "this store needs no confirmation\n");
}

void AddConfirmCopyVerb(client::Verbs& verbs) {
  verbs
      .Add("confirm-copy", "Declare that this copied or restored store replaces its original",
           RunConfirmCopy)
      .Footer(
          "Until then it sends no objects, keys, settings or events. Do not confirm a test of a "
          "backup.\nExample: ballast confirm-copy");
}

}  // namespace

void AddDestinationVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<DestinationFlags>();
  verbs.Add("destination",
            "Add, list, change and remove the stores to which buckets are replicated");
  FlagSet& add =
      verbs
          .Add("destination add", "Define another S3 store as a destination", flags,
               RunDestinationAdd, CheckDestinationFlags)
          .Positional("NAME", &flags->name, "1 to 64 letters, digits, hyphens and underscores")
          .Positional("URL", &flags->new_url, "Its S3 endpoint: http[s]://HOST[:PORT]");
  AddDestinationFlags(add, *flags, /*is_new=*/true)
      .Footer(
          "Example: ballast destination add offsite https://s3.example.net --key ID --secret-file "
          "FILE");
  verbs.AddPlain("destination list", "List the destinations with their buckets",
                 RunDestinationList);
  FlagSet& set = verbs
                     .Add("destination set", "Change the address, key or limits of a destination",
                          flags, RunDestinationSet, CheckDestinationFlags)
                     .Positional("NAME", &flags->name, "Its name")
                     .NoEnvironment()
                     .String("--url", &flags->url, "A new address of the same store");
  AddDestinationFlags(set, *flags, /*is_new=*/false)
      .Bool("--probe", &flags->probe, "Test again which features it lacks")
      .Bool("--no-plaintext", &flags->no_plaintext, "Withdraw --allow-plaintext")
      .Bool("--no-ca-file", &flags->no_ca_file, "Trust the system's certificates again")
      .Footer("Example: ballast destination set offsite --bandwidth 10MiB");
  verbs
      .Add("destination remove", "Remove a destination that no bucket uses", flags,
           RunDestinationRemove)
      .Positional("NAME", &flags->name, "Its name")
      .Footer("Example: ballast destination remove offsite");
  AddConfirmCopyVerb(verbs);
}

}  // namespace ballast::s3
