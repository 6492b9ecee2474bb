// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/greeting.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "client/health/findings.h"
#include "common/base/printable.h"
#include "programs/ballastd/process/systemd.h"

namespace ballast::standalone {
namespace {

// A shell command that configures the AWS tools and SDKs.
std::string ClientSetup(const std::string& url, const std::string& region,
                        const ProvisionedKey& key, const std::string& get_authority) {
  const bool complete = !key.generated_secret.empty();
  return absl::StrCat("For an S3 client, paste this",
                      complete         ? ""
                      : key.id.empty() ? " and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                                       : " and set AWS_SECRET_ACCESS_KEY",
                      complete ? "" : " (if it is lost, 'ballast key create' prints a new key)",
                      ":\n", get_authority, "  export AWS_ENDPOINT_URL=", url,
                      get_authority.empty() ? "" : " AWS_CA_BUNDLE=\"$PWD/ballast-ca.pem\"",
                      " AWS_DEFAULT_REGION=", region,
                      key.id.empty() ? "" : " AWS_ACCESS_KEY_ID=", key.id,
                      complete ? " AWS_SECRET_ACCESS_KEY=" : "", key.generated_secret, "\n\n");
}

std::string WarningLines(const client::Redundancy& redundancy) {
  std::string text;
  for (const std::string& warning : redundancy.warnings) {
    absl::StrAppend(&text, JournalWarningPrefix(), "warning      ", warning, "\n");
  }
  if (!redundancy.security_warning.empty()) {
    absl::StrAppend(&text, JournalWarningPrefix(), "security     ", redundancy.security_warning,
                    "\n");
  }
  return text;
}

// Without what a cluster of --peers fixes by itself within its first seconds.
client::Redundancy AssessForGreeting(const Store& store, const Options& options) {
  client::Redundancy redundancy = store.AwaitRedundancy();
  if (!store.forms_cluster()) return redundancy;
  redundancy.security_warning.clear();
  if (options.join.peers.size() < 2 || options.join.bootstrap_alone) return redundancy;
  client::Redundancy forming;
  forming.text = absl::StrCat("not assessed yet: the cluster of ", options.join.peers.size(),
                              " machines is still forming");
  return forming;
}

// The configured number of copies is stated only when the store has them.
std::string DataLines(const Store& store, const client::Redundancy& redundancy) {
  std::string text = absl::StrCat("redundancy   ", redundancy.text, "\n");
  if (!redundancy.two_machines.empty()) {
    absl::StrAppend(&text, "machines     ", redundancy.two_machines, "\n");
  }
  if (redundancy.known && !redundancy.degraded && !redundancy.machine_losses.has_value() &&
      store.replicas() <= store.disks()) {
    const ErasureProfile profile = store.Profile();
    absl::StrAppend(
        &text, "default      ",
        profile.coded() ? absl::StrCat(profile.ToString(), " erasure coding, and ") : "",
        client::Quantity(store.replicas(), "copy", "copies"),
        profile.coded() ? " of new small objects, on " : " of each object, on ",
        client::Quantity(store.disks(), "disk", "disks"),
        store.replicas() == 1 ? ": what a disk holds is lost with it" : "", "\n");
  }
  return text + WarningLines(redundancy);
}

}  // namespace

std::string ConsoleLine(const OptionalConsole& console) {
  if (!console.ok()) {
    return absl::StrCat(JournalWarningPrefix(),
                        "console      not started: ", PrintableText(console.status().message()),
                        "; choose another address with --console-address\n");
  }
  if (*console == nullptr) return "";
  return absl::StrCat(
      "console      ", (*console)->url(),
      (*console)->exposed() ? "  (also reachable from the network, without TLS)" : "", "\n");
}

std::string GreetingHead(const Store& store, const Options& options, int port,
                         const std::string& other_addresses, const ProvisionedKey& key) {
  const std::string url = options.s3.Url(port);
  std::string text = options.quiet ? "" : absl::StrCat("S3 endpoint  ", url, "\n");
  text += other_addresses;
  if (!key.id.empty() && (!options.quiet || !key.generated_secret.empty())) {
    absl::StrAppend(&text, "access key   ", key.id, "\n");
  }
  if (!key.generated_secret.empty()) {
    absl::StrAppend(&text, "secret key   ", key.generated_secret, "  (shown this once)\n");
  }
  if (!key.note.empty()) {
    absl::StrAppend(&text, "note         ", key.note, "\n");
  }
  std::vector<std::string> notes = options.notes;
  notes.insert(notes.end(), store.notes().begin(), store.notes().end());
  if (options.converted) std::erase(notes, kNewStoreNote);
  for (const std::string& note : notes) {
    absl::StrAppend(&text, "note         ", PrintableText(note), "\n");
  }
  return text;
}

std::string GreetingTail(const Store& store, const Options& options, int port,
                         const ProvisionedKey& key) {
  const client::Redundancy redundancy = AssessForGreeting(store, options);
  if (options.quiet) return WarningLines(redundancy);
  std::string text = DataLines(store, redundancy) + "\n";
  const std::string cluster = store.ClientAddresses();
  const bool is_default = cluster == "127.0.0.1:7400";
  const std::string get_authority =
      options.s3.signs_itself()
          ? absl::StrCat("  ballast certificate", is_default ? "" : " --cluster " + cluster,
                         " > ballast-ca.pem\n")
          : "";
  absl::StrAppend(
      &text, ClientSetup(options.s3.Url(port), options.s3.region, key, get_authority),
      "'ballast key create' adds an access key, 'ballast status' shows the store's health",
      is_default ? "" : absl::StrCat(", with BALLAST_CLUSTER=", cluster), ".\n");
  return text;
}

}  // namespace ballast::standalone
