// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <set>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/types/master_groups.h"
#include "protos/admin_cluster.pb.h"
#include "protos/shardctl_service.pb.h"
#include "tools/ballast/cli_options.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/verbs.h"

// health, settings.

namespace ballast::client {
namespace {

// A health check is asked often and by programs with deadlines of their own.
constexpr absl::Duration kHealthTimeout = absl::Seconds(5);

// Needs no cluster, only the server it is about.
absl::Status RunHealth(Command& command) {
  const CliOptions& options = command.options;
  const absl::Duration timeout = std::min(options.timeout, kHealthTimeout);
  RETURN_IF_ERROR(command.check_health(options.address, timeout));
  if (command.lacks_room(options.address, timeout)) {
    return Print(options.json ? "{\"serving\":true,\"disk_full\":true}\n"
                              : "serving, but its disk is full: it takes nothing new\n");
  }
  return Print(options.json ? "{\"serving\":true}\n" : "serving\n");
}

absl::Status RunSettings(Command& command) {
  ASSIGN_OR_RETURN(const v1::Settings settings,
                   command.options.changes_settings
                       ? command.Call<v1::Settings>(command.options.settings)
                       : command.Call<v1::Settings>(api::GetSettingsRequest()));
  return PrintEither(command, settings, SettingsText(settings));
}

// What can be set, in the order of --help.
enum class Kind { kNumber, kBytes, kDuration, kSwitch, kGroupCount, kCompression };
struct Setting {
  const char* flag;
  Kind kind;
  void (v1::UpdateSettingsRequest::*set)(uint32_t);  // null for kCompression
  const char* help;
};
constexpr Setting kSettings[] = {
    {"--default-replicas", Kind::kNumber, &v1::UpdateSettingsRequest::set_default_replicas,
     "Default number of copies per object, 1 to 5"},
    {"--min-replicas", Kind::kNumber, &v1::UpdateSettingsRequest::set_min_replicas,
     "Copies that must be on disk before a write is acknowledged, 1 to default-replicas"},
    {"--inline-bytes", Kind::kBytes, &v1::UpdateSettingsRequest::set_inline_bytes,
     "Objects up to this size are stored with the metadata, 0 to 64KiB"},
    {"--heartbeat-interval", Kind::kDuration, &v1::UpdateSettingsRequest::set_heartbeat_interval_ms,
     "Chunk server heartbeat interval, 100ms to 60s; a server is dead after 3 missed heartbeats"},
    {"--draft-expiry", Kind::kDuration, &v1::UpdateSettingsRequest::set_draft_expiry_ms,
     "Idle time after which an unfinished write is aborted, 1s to 24h"},
    {"--grace", Kind::kDuration, &v1::UpdateSettingsRequest::set_grace_ms,
     "Time for which replaced and removed objects stay readable; the default undo window; 0s to "
     "24h"},
    {"--session-idle", Kind::kDuration, &v1::UpdateSettingsRequest::set_session_idle_ms,
     "Idle time after which a client session expires, 1s to 24h"},
    {"--repair-mbps", Kind::kNumber, &v1::UpdateSettingsRequest::set_repair_server_mbps,
     "Repair rate limit in MB/s to and from each server; 0: no limit"},
    {"--repair-mbps-total", Kind::kNumber, &v1::UpdateSettingsRequest::set_repair_total_mbps,
     "Repair rate limit in MB/s for the whole cluster; 0: no limit"},
    {"--rebalance-mbps", Kind::kNumber, &v1::UpdateSettingsRequest::set_rebalance_server_mbps,
     "Like --repair-mbps, for rebalancing and draining"},
    {"--rebalance-mbps-total", Kind::kNumber, &v1::UpdateSettingsRequest::set_rebalance_total_mbps,
     "Like --repair-mbps-total, for rebalancing and draining"},
    {"--rebalance-auto", Kind::kSwitch, &v1::UpdateSettingsRequest::set_rebalance_auto,
     "on: rebalance in the background; off: only with 'ballast rebalance run'"},
    {"--scrub-days", Kind::kNumber, &v1::UpdateSettingsRequest::set_scrub_days,
     "Interval in days within which every chunk is read and verified, 1 to 365"},
    {"--master-groups", Kind::kGroupCount, &v1::UpdateSettingsRequest::set_master_groups,
     "Groups of masters in a cluster of ballastd, 1 to 64, each on five machines; auto: one for "
     "every six machines"},
    {"--compression", Kind::kCompression, nullptr,
     "on or off: compress new objects, unless they are encrypted or their bucket says otherwise"},
};

absl::StatusOr<uint64_t> ParseSetting(const Setting& setting, const std::string& text) {
  switch (setting.kind) {
    case Kind::kNumber:
      return ParseCount(setting.flag, text);
    case Kind::kGroupCount: {
      absl::StatusOr<uint64_t> count = ParseCount(setting.flag, text == "auto" ? "0" : text);
      if (count.ok() && *count <= kFixedGroupsMax) return count;
      return Misuse(absl::StrCat(setting.flag, " must be auto or 1 to ", kFixedGroupsMax));
    }
    case Kind::kBytes:
      return ParseSize(setting.flag, text);
    case Kind::kSwitch:
    case Kind::kCompression:
      if (text != "on" && text != "off") {
        return Misuse(absl::StrCat(setting.flag, " must be on or off"));
      }
      return text == "on" ? 1 : 2;
    case Kind::kDuration:
      break;
  }
  absl::Duration value;
  if (!ParseTimeSpan(text, absl::Milliseconds(1), &value)) {
    return Misuse(absl::StrCat(
        setting.flag, ": '", text,
        "' is not a valid duration; use whole milliseconds such as 5s, 200ms or 1h30m"));
  }
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(value));
}

absl::Status CheckSettings(const std::string& action, const std::vector<FlagText>& texts,
                           CliOptions* options) {
  for (size_t i = 0; i < texts.size(); ++i) {
    if (!texts[i].has_value()) {
      continue;
    }
    const Setting& setting = kSettings[i];
    ASSIGN_OR_RETURN(const uint64_t value, ParseSetting(setting, *texts[i]));
    if (value > UINT32_MAX) {
      return Misuse(absl::StrCat(setting.flag, ": too large"));
    }
    if (setting.kind == Kind::kCompression) {
      options->settings.set_compression(value == 1 ? v1::COMPRESSION_ON : v1::COMPRESSION_OFF);
    } else {
      (options->settings.*setting.set)(static_cast<uint32_t>(value));
    }
    options->changes_settings = true;
  }
  if (!action.empty() && action != "show" && action != "set") {
    return Misuse(absl::StrCat("settings: '", action, "' is neither show nor set"));
  }
  if (action == "show" && options->changes_settings) {
    return Misuse("settings show does not change settings; omit 'show' to change them");
  }
  if (action == "set" && !options->changes_settings) {
    return Misuse("settings set: specify a setting; 'ballast settings --help' lists them");
  }
  return absl::OkStatus();
}

}  // namespace

void AddHealthVerb(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs
      .Add("health", "Check the health of one server of any kind (one attempt, 5s timeout)",
           RunHealth,
           [&options](const std::set<std::string>&) {
             return CheckAddress("HOST:PORT", options.address);
           })
      .Positional("HOST:PORT", &options.address, "Server address")
      .Footer(
          "Exit status: 0 if the server is serving, 1 if not. Intended for container health "
          "checks.");
}

void AddSettingsVerb(Verbs& verbs) {
  CliOptions& options = verbs.options;
  const auto action = std::make_shared<std::string>();
  const auto texts = std::make_shared<std::vector<FlagText>>(std::size(kSettings));
  FlagSet& flags =
      verbs
          .Add("settings", "Show or change the cluster settings", RunSettings,
               [&options, action, texts](const std::set<std::string>&) {
                 return CheckSettings(*action, *texts, &options);
               })
          .Positional("ACTION", action.get(), "show or set (optional)", false)
          .Footer("Example for a cluster with one chunk server: ballast settings --min-replicas 1");
  for (size_t i = 0; i < texts->size(); ++i) {
    flags.String(kSettings[i].flag, &(*texts)[i], kSettings[i].help);
    // Left over in a shell, these variables would make a query delete data or copies of it.
    const absl::string_view flag = kSettings[i].flag;
    if (flag == "--default-replicas" || flag == "--draft-expiry" || flag == "--grace" ||
        kSettings[i].kind == Kind::kGroupCount) {
      flags.Environment("");
    }
  }
}

}  // namespace ballast::client
