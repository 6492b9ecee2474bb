// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdio>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/request_checks.h"
#include "catalog/identity/access_keys.h"
#include "catalog/identity/session_epoch.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/nodes.h"
#include "common/types/limits.h"
#include "programs/ballast/cluster/server_arguments.h"
#include "programs/ballast/command.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/policy_file.h"
#include "programs/ballast/s3/identity/identity_text.h"
#include "programs/ballast/verbs.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/maintenance.pb.h"
#include "protos/master_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {
namespace {

// health, settings.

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

void AddHealthVerb(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs
      .Add("health", "Check the health of one server of any kind (one attempt, 5s timeout)",
           RunHealth,
           [&options](const Given&) { return CheckAddress("HOST:PORT", options.address); })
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
               [&options, action, texts](const Given&) {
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

// fsck, explain.

std::string FsckProgressText(uint64_t looked_at, uint64_t total, uint64_t bytes_read) {
  constexpr uint64_t kWidth = 30;
  const uint64_t done = total == 0 ? kWidth : std::min(kWidth, looked_at * kWidth / total);
  return absl::StrCat("[", std::string(done, '#'), std::string(kWidth - done, '.'), "] ", looked_at,
                      " of ", total, " chunks, ", FormatBytes(bytes_read), " read");
}

absl::Status RunPurge(Command& command, const v1::Registry& registry) {
  api::PurgeQuarantinedRequest request;
  request.set_chunk(command.options.purge);
  RETURN_IF_ERROR(
      command.Call<api::PurgeQuarantinedResponse>(WithServers(command, registry, request))
          .status());
  return PrintEither(
      command, "{}",
      request.chunk() == "all" ? "no quarantined replicas remain\n" : "ordered to be deleted\n");
}

absl::Status RunFsck(Command& command) {
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  if (!command.options.purge.empty()) return RunPurge(command, registry);
  const ServerNames names = NamesOf(registry);
  uint64_t findings = 0;
  uint64_t examined = 0;
  uint64_t replicas_read = 0;
  uint64_t bytes_read = 0;
  const bool shows_progress = command.options.deep && command.notes_wanted();
  api::FsckRequest request;
  request.set_deep(command.options.deep);
  RETURN_IF_ERROR(command.Follow<v1::FsckResponse>(request, [&](const v1::FsckResponse& page) {
    examined += page.chunks_examined();
    replicas_read += page.replicas_read();
    bytes_read += page.bytes_read();
    if (shows_progress) std::fputs("\r\033[K", stderr);
    for (const v1::FsckResponse::Finding& finding : page.findings()) {
      ++findings;
      RETURN_IF_ERROR(PrintEither(command, finding, FsckFindingText(finding, names)));
    }
    if (shows_progress && page.more())
      std::fputs(FsckProgressText(examined, page.chunks_total(), bytes_read).c_str(), stderr);
    return absl::OkStatus();
  }));
  command.failed |= findings > 0;
  if (command.options.json) {
    return absl::OkStatus();
  }
  return Print(absl::StrCat(
      Quantity(examined, "chunk", "chunks"), ", ",
      command.options.deep
          ? absl::StrCat(replicas_read, " copies read (", FormatBytes(bytes_read), "), ")
          : std::string(),
      findings == 0 ? std::string("nothing wrong") : Quantity(findings, "finding", "findings"),
      "\n"));
}

absl::Status RunExplain(Command& command) {
  if (!command.options.shards.empty()) {
    api::ExplainShardRequest request;
    request.set_shard(command.options.shards[0]);
    ASSIGN_OR_RETURN(const auto shard, command.Call<v1::ShardExplanation>(request));
    return PrintEither(command, shard, ShardText(shard));
  }
  ASSIGN_OR_RETURN(const v1::Registry registry, FetchRegistry(command));
  api::ExplainRequest request;
  request.set_subject(command.options.key);
  ASSIGN_OR_RETURN(const auto explanation, command.Call<v1::ExplainResponse>(request));
  return PrintEither(command, explanation, ExplanationText(explanation, NamesOf(registry)));
}

void AddCheckVerbs(Verbs& verbs) {
  CliOptions& options = verbs.options;
  verbs.Add("fsck", "Check all chunks for problems", RunFsck)
      .Bool("--deep", &options.deep, "Read and verify every copy on disk now")
      .NoEnvironment()
      .String("--purge", &options.purge,
              "Delete this quarantined chunk (16 hexadecimal digits) from --server; 'all' deletes "
              "every quarantined chunk, and what crashes left of unfinished writes")
      .Texts("--server", &options.servers, "Server to purge the chunk from")
      .Footer("Example: ballast fsck --purge 0003000000000012 --server 10.0.0.5:7600");
  const auto shard = std::make_shared<FlagText>();
  verbs
      .Add("explain", "Explain the state of an object, chunk, chunk server or shard", RunExplain,
           [&options, shard](const Given&) -> absl::Status {
             if (shard->has_value() != options.key.empty()) {
               return Misuse("explain takes either WHAT or --shard");
             }
             if (shard->has_value()) {
               ASSIGN_OR_RETURN(const uint64_t number, ParseCount("--shard", **shard));
               options.shards = {static_cast<uint32_t>(std::min<uint64_t>(number, kShardsMax))};
             }
             return absl::OkStatus();
           })
      .Positional("WHAT", &options.key,
                  "Object key, chunk handle (16 hexadecimal digits) or server", false)
      .String("--shard", shard.get(), "Shard number to explain instead of WHAT")
      .Footer("Example: ballast explain films/film.mkv");
}

// The verbs about access keys of the S3 endpoint.

absl::Status RunKeyCreate(Command& command, const AccessKey& wanted, const FlagText& policy_file,
                          bool for_ldap) {
  api::CreateLdapKeyRequest of_directory;
  of_directory.set_user(wanted.user);
  api::CreateKeyRequest& request = *of_directory.mutable_key();
  if (!wanted.user.empty() && !for_ldap) request.set_user(wanted.user);
  if (wanted.expires_unix_ms != 0) request.set_expires_unix_ms(wanted.expires_unix_ms);
  request.set_read_only(wanted.read_only);
  request.mutable_buckets()->Add(wanted.buckets.begin(), wanted.buckets.end());
  request.set_id(wanted.id);
  request.set_secret(wanted.secret);
  request.set_name(wanted.name);
  request.set_description(wanted.description);
  if (policy_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_policy(), ReadPolicyFile(*policy_file));
  }
  ASSIGN_OR_RETURN(const auto key, for_ldap ? command.Call<api::AccessKey>(of_directory)
                                            : command.Call<api::AccessKey>(request));
  // A supplied secret is never printed.
  if (key.secret().empty())
    return PrintEither(command, key, absl::StrCat("access key  ", key.id(), "\n"));
  RETURN_IF_ERROR(PrintEither(
      command, key, absl::StrCat("access key  ", key.id(), "\nsecret      ", key.secret(), "\n")));
  if (command.notes_wanted()) {
    Note("the secret is not shown again");
  }
  return absl::OkStatus();
}

struct RemovalFlags {
  std::string id;
  bool keep_created = false;
  bool disable_created = false;  // the default; it adds a report if there are none
};

absl::Status RunKeyRemove(Command& command, const RemovalFlags& flags) {
  api::RemoveKeyRequest request;
  request.set_id(flags.id);
  if (flags.keep_created || flags.disable_created) request.set_disable_created(!flags.keep_created);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::RemoveKeyResponse>(request));
  if (!response.has_created()) return absl::OkStatus();
  const std::string text = s3::DisabledKeysText(response.created());
  return PrintEither(command, response,
                     text.empty() ? "no other key names it as a creator\n" : text);
}

absl::Status RunEndSessions(Command& command) {
  if (command.client == nullptr) {
    return absl::FailedPreconditionError(
        "run this on a machine of the store, or with --cluster and an administrator's "
        "--credentials");
  }
  RETURN_IF_ERROR(EndAllSessions(*command.client));
  return PrintEither(command, std::string("{}"),
                     "all temporary sessions and console logins end within a second\n");
}

}  // namespace

void AddCreateKeyVerb(Verbs& verbs, bool for_ldap) {
  const auto wanted = std::make_shared<AccessKey>();
  const auto policy = std::make_shared<FlagText>();
  const auto expires = std::make_shared<FlagText>();
  verbs
      .Add(
          for_ldap ? "ldap create-key" : "key create",
          "Create an access key; a generated secret is shown once",
          [wanted, policy, for_ldap](Command& command) {
            return RunKeyCreate(command, *wanted, *policy, for_ldap);
          },
          [wanted, expires, for_ldap](const Given& given) -> absl::Status {
            if (for_ldap && !given.contains("--user")) return Misuse("--user is required");
            // An unset shell variable must not create a key with all rights.
            if (given.contains("--user") && wanted->user.empty()) {
              return Misuse("--user must not be empty");
            }
            if (!expires->has_value()) return absl::OkStatus();
            ASSIGN_OR_RETURN(wanted->expires_unix_ms,
                             admin::ParseKeyExpiry(**expires, RealClock().WallNow()));
            return absl::OkStatus();
          })
      .NoEnvironment()
      .String("--user", &wanted->user,
              for_ldap ? "The directory user's DN or login name"
                       : "The user whose rights the key has (default: the store's own account)")
      .String("--expires", expires.get(),
              "A duration such as 12h or 90d, a date, or an RFC 3339 time (default: never)")
      .Bool("--read-only", &wanted->read_only, "Allow only read access")
      .Texts("--bucket", &wanted->buckets,
             "Restrict the key to this bucket; may be repeated (default: all buckets, including "
             "new ones)")
      .String("--policy", policy.get(),
              "File with a policy that narrows the key; - for standard input")
      .String("--name", &wanted->name, "A name for people")
      .String("--description", &wanted->description, "What the key is for")
      .String("--id", &wanted->id, "3 to 128 letters, digits and -_.@+ (default: generated)")
      .Secret("--secret", &wanted->secret,
              "8 to 128 printable characters without spaces; never printed (default: generated)")
      .Environment("BALLAST_SECRET")
      .Footer(for_ldap ? "Example: ballast ldap create-key --user alice --expires 90d"
                       : "Example: ballast key create --read-only --bucket films");
}

void AddClusterVerbs(Verbs& verbs) {
  AddHealthVerb(verbs);
  AddCheckVerbs(verbs);
  AddSettingsVerb(verbs);
  verbs.Add("key", "Create, list, change and remove S3 access keys");
  AddCreateKeyVerb(verbs, /*for_ldap=*/false);
  const auto removal = std::make_shared<RemovalFlags>();
  verbs
      .Add("key remove",
           "Remove an access key, and disable those that it created; takes effect within a second",
           removal, RunKeyRemove,
           [removal](const Given&) {
             return removal->keep_created && removal->disable_created
                        ? Misuse("--keep-created excludes --disable-created")
                        : absl::OkStatus();
           })
      .Positional("ID", &removal->id, "Access key id, as shown by 'key list'")
      .NoEnvironment()
      .Bool("--keep-created", &removal->keep_created, s3::kKeepCreatedHelp)
      .Bool("--disable-created", &removal->disable_created,
            "Disable the keys that were created with it, which is the default")
      .Footer("Example: ballast key remove GZ3KQ5XN7M2DPA4RWT6B");
  verbs.AddPlain("key end-sessions",
                 "End all temporary credentials and console logins; access keys stay",
                 RunEndSessions);
}

}  // namespace ballast::client
