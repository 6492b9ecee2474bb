// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <optional>
#include <pugixml.hpp>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/xml.h"
#include "protos/admin_s3.pb.h"
#include "tools/apply/bucket_documents.h"
#include "tools/ballast/buckets/bucket_client.h"
#include "tools/ballast/buckets/edits.h"
#include "tools/ballast/buckets/settings.h"
#include "tools/ballast/buckets/verbs.h"

namespace ballast::bucket_cli {
namespace {

using Given = std::set<std::string>;

struct SettingFlags {
  std::string mode;   // empty: show the setting
  std::string value;  // PERIOD, KEY, AGE or USER
  client::FlagText prefix;
  client::FlagText old_versions;
  client::FlagText uploads;
  std::vector<std::string> pairs;
  std::vector<std::string> removed_tags;
  // Parsed by the checks.
  Period period;
  std::optional<ExpiryChange> expiry;
  s3::Tags tags;
};

absl::Status CheckMode(const SettingFlags& flags, const Given& given,
                       absl::Span<const absl::string_view> modes) {
  if (!given.contains("MODE") || absl::c_linear_search(modes, flags.mode)) return absl::OkStatus();
  return client::Misuse("MODE must be one of " + absl::StrJoin(modes, ", "));
}

absl::Status CheckVersioning(SettingFlags& flags, const Given& given) {
  if (flags.mode == "enabled") flags.mode = "on";  // as it is shown
  return CheckMode(flags, given, {"on", "suspended", "off"});
}

absl::Status RunVersioning(BucketClient& bucket, const SettingFlags& flags) {
  if (flags.mode.empty()) return bucket.Show("versioning");
  if (flags.mode != "off") {
    const char* const status =
        flags.mode == "on" ? s3::kVersioningEnabled : s3::kVersioningSuspended;
    return bucket.Replace("versioning", apply::VersioningDocument(status));
  }
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("versioning"));
  pugi::xml_document document;
  if (!apply::LoadXml(document, stored).child("Status")) return bucket.Print("versioning", "off");
  return absl::FailedPreconditionError(
      absl::StrCat("versioning cannot be turned off again; run 'ballast bucket versioning ",
                   bucket.name(), " suspended'"));
}

absl::Status CheckLock(SettingFlags& flags, const Given& given) {
  return CheckMode(flags, given, {"on", "off"});
}

absl::Status RunLock(BucketClient& bucket, const SettingFlags& flags) {
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("object-lock"));
  // Writing it again would remove the default retention.
  if (flags.mode == "on" && stored.empty()) {
    return bucket.Replace("object-lock", s3::LockEnabledDocument());
  }
  if (flags.mode != "off" || stored.empty()) return bucket.Show("object-lock");
  return absl::FailedPreconditionError(
      absl::StrCat("object lock cannot be turned off; 'ballast bucket retention ", bucket.name(),
                   " none' removes the default retention"));
}

absl::Status CheckRetention(SettingFlags& flags, const Given& given) {
  RETURN_IF_ERROR(CheckMode(flags, given, {"governance", "compliance", "none"}));
  if (flags.mode.empty() || flags.mode == "none") {
    return given.contains("PERIOD") ? client::Misuse("none takes no PERIOD") : absl::OkStatus();
  }
  ASSIGN_OR_RETURN(flags.period, Period::Parse("PERIOD", flags.value));
  return absl::OkStatus();
}

absl::Status RunRetention(BucketClient& bucket, const SettingFlags& flags) {
  if (flags.mode.empty()) return bucket.Show("object-lock");
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("object-lock"));
  // Object lock cannot be undone, so nothing else turns it on.
  if (stored.empty()) {
    if (flags.mode == "none") return bucket.Show("object-lock");
    return absl::FailedPreconditionError(
        absl::StrCat("retention requires object lock; 'ballast bucket lock ", bucket.name(),
                     " on' enables it permanently"));
  }
  return bucket.Replace("object-lock", flags.mode == "none"
                                           ? s3::LockEnabledDocument()
                                           : RetentionDocument(flags.mode, flags.period));
}

absl::Status CheckEncryption(SettingFlags& flags, const Given& given) {
  if (given.contains("KEY") && (flags.mode != "sse-kms" || flags.value.empty())) {
    return client::Misuse("KEY needs the mode sse-kms, and must not be empty");
  }
  return CheckMode(flags, given, {"on", "off", "sse-s3", "sse-kms"});
}

absl::Status RunEncryption(BucketClient& bucket, const SettingFlags& flags) {
  if (flags.mode.empty()) return bucket.Show("encryption");
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("encryption"));
  return bucket.Replace("encryption", EditEncryption(stored, flags.mode, flags.value));
}

absl::Status ParseAge(absl::string_view what, const client::FlagText& text,
                      std::optional<uint64_t>& days) {
  if (!text.has_value()) return absl::OkStatus();
  days = 0;
  if (*text == "none" || *text == "off") return absl::OkStatus();
  ASSIGN_OR_RETURN(const Period period, Period::Parse(what, *text));
  days = period.days();
  return absl::OkStatus();
}

absl::Status CheckExpiry(SettingFlags& flags, const Given& given) {
  if (flags.prefix == "") return client::Misuse("--prefix must not be empty");
  if (!given.contains("AGE") && !flags.old_versions.has_value() && !flags.uploads.has_value()) {
    return flags.prefix.has_value()
               ? client::Misuse("--prefix needs AGE, --old-versions or --uploads")
               : absl::OkStatus();
  }
  ExpiryChange& change = flags.expiry.emplace(ExpiryChange{flags.prefix.value_or("")});
  if (given.contains("AGE")) RETURN_IF_ERROR(ParseAge("AGE", flags.value, change.object_days));
  RETURN_IF_ERROR(ParseAge("--old-versions", flags.old_versions, change.old_version_days));
  return ParseAge("--uploads", flags.uploads, change.upload_days);
}

absl::Status RunExpiry(BucketClient& bucket, const SettingFlags& flags) {
  if (!flags.expiry.has_value()) return bucket.Show("lifecycle");
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("lifecycle"));
  ASSIGN_OR_RETURN(const std::string edited, EditExpiry(stored, *flags.expiry));
  RETURN_IF_ERROR(bucket.Replace("lifecycle", edited));
  if (flags.expiry->object_days == 0U && !edited.empty()) {
    client::Note(absl::StrCat("other expiry remains; 'ballast bucket unset ", bucket.name(),
                              " lifecycle' removes all rules"));
  }
  return absl::OkStatus();
}

absl::Status CheckPublic(SettingFlags& flags, const Given& given) {
  if (flags.mode == "none") flags.mode = "off";  // as in a provisioning file
  return CheckMode(flags, given, {"off", "read", "download", "upload", "public"});
}

// Returns the new policy. A custom one is never replaced, because its Deny statements would be lost.
absl::StatusOr<std::string> ChangePublicPolicy(BucketClient& bucket, const std::string& stored,
                                               const std::string& mode) {
  const std::string present = PublicModeOf(bucket.name(), stored);
  if (present == mode || (mode == "off" && !IsPublicPolicy(bucket.name(), stored))) return stored;
  if (present.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the bucket has a custom policy, so nothing was changed; edit it with 'ballast bucket get' "
        "and 'set', or run 'ballast bucket unset ",
        bucket.name(), " policy' first"));
  }
  std::string policy = mode == "off" ? "" : apply::AnonymousPolicy(bucket.name(), mode);
  RETURN_IF_ERROR(bucket.Write("policy", policy));
  return policy;
}

// Or objects with a public ACL of their own would stay public.
absl::Status IgnorePublicAcls(BucketClient& bucket) {
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("publicAccessBlock"));
  auto block = s3::LoadPublicAccessBlock(stored);
  if (std::exchange(block.ignore_acls, true)) return absl::OkStatus();
  return bucket.Write("publicAccessBlock", s3::PublicAccessBlockDocument(block));
}

absl::Status RunPublic(BucketClient& bucket, const SettingFlags& flags) {
  ASSIGN_OR_RETURN(std::string policy, bucket.Read("policy"));
  ASSIGN_OR_RETURN(std::string acl, bucket.Read("acl"));
  if (!flags.mode.empty()) {
    ASSIGN_OR_RETURN(policy, ChangePublicPolicy(bucket, policy, flags.mode));
    acl = apply::WithoutAnonymousGrants(acl);
    if (!acl.empty()) RETURN_IF_ERROR(bucket.Write("acl", acl));
  }
  if (flags.mode == "off") RETURN_IF_ERROR(IgnorePublicAcls(bucket));
  const std::string block = bucket.Read("publicAccessBlock").value_or("");
  return bucket.Print("public", SummarizePublic(bucket.name(), policy, acl, block));
}

absl::Status CheckTags(SettingFlags& flags, const Given& /*given*/) {
  for (const std::string& pair : flags.pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) return client::Misuse("TAG must have the form KEY=VALUE");
    if (!flags.tags.emplace(pair.substr(0, equals), pair.substr(equals + 1)).second) {
      return client::Misuse("TAG: a key is given twice");
    }
  }
  return absl::OkStatus();
}

absl::Status RunTags(BucketClient& bucket, const SettingFlags& flags) {
  if (flags.tags.empty() && flags.removed_tags.empty()) return bucket.Show("tagging");
  ASSIGN_OR_RETURN(const std::string stored, bucket.Read("tagging"));
  ASSIGN_OR_RETURN(const std::string edited, EditTags(stored, flags.tags, flags.removed_tags));
  return bucket.Replace("tagging", edited);
}

absl::Status CheckOwner(SettingFlags& flags, const Given& given) {
  return given.contains("USER") && flags.value.empty() ? client::Misuse("USER must not be empty")
                                                       : absl::OkStatus();
}

absl::Status RunOwner(BucketClient& bucket, const SettingFlags& flags) {
  if (flags.value.empty()) {
    ASSIGN_OR_RETURN(const std::string acl, bucket.Read("acl"));
    pugi::xml_document document;
    return bucket.Print("owner", s3::TextOf(apply::LoadXml(document, acl).child("Owner"), "ID"));
  }
  api::AssignBucketRequest request;
  request.set_bucket(bucket.name());
  request.set_user(flags.value);
  ASSIGN_OR_RETURN(const auto assigned, bucket.command().Call<api::AssignBucketResponse>(request));
  return bucket.Print("owner", assigned.owner());
}

}  // namespace

void AddSettingVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<SettingFlags>();
  const auto add = [&](const char* name, const char* help, auto* run, auto* check) -> FlagSet& {
    return AddVerb(
        verbs, name, help, [flags, run](BucketClient& bucket) { return run(bucket, *flags); },
        [flags, check](const Given& given) { return check(*flags, given); });
  };
  add("versioning", "Show or set whether a bucket keeps old versions", RunVersioning,
      CheckVersioning)
      .Positional("MODE", &flags->mode, "on or suspended", false)
      .Footer("Example: ballast bucket versioning photos on");
  add("lock", "Show or enable object lock", RunLock, CheckLock)
      .Positional("MODE", &flags->mode, "on, which requires versioning and is permanent", false)
      .Footer("Example: ballast bucket lock backups on");
  add("retention", "Show or set how long new versions are locked", RunRetention, CheckRetention)
      .Positional("MODE", &flags->mode, "governance, compliance or none", false)
      .Positional("PERIOD", &flags->value, "Days or years, such as 30d or 2y", false)
      .Footer(
          "In compliance mode nobody can delete a version early, not even an administrator.\n"
          "Example: ballast bucket retention backups governance 30d");
  add("encryption", "Show or set whether new objects are encrypted", RunEncryption, CheckEncryption)
      .Positional("MODE", &flags->mode, "on, off, sse-s3 or sse-kms", false)
      .Positional("KEY", &flags->value, "Named key for sse-kms (default: the default key)", false)
      .Footer(
          "'ballast encryption apply' encrypts existing objects.\n"
          "Example: ballast bucket encryption photos on");
  add("expiry", "Show or set when objects, old versions and uploads are deleted", RunExpiry,
      CheckExpiry)
      .Positional("AGE", &flags->value, "Delete objects of this age, such as 30d, or none", false)
      .String("--old-versions", &flags->old_versions,
              "Delete versions this long after they were replaced, or none")
      .Environment("")
      .String("--uploads", &flags->uploads, "Abort open uploads of this age, or none")
      .Environment("")
      .String("--prefix", &flags->prefix, "Only for keys with this prefix")
      .Environment("")
      .Footer(
          "It also applies to existing objects. Other lifecycle rules stay in effect.\n"
          "Example: ballast bucket expiry logs 30d --prefix debug/");
  add("public", "Show or set what anyone may do without a key", RunPublic, CheckPublic)
      .Positional("MODE", &flags->mode,
                  "off, read, download (read and list), upload (write and delete) or public (all)",
                  false)
      .Footer(
          "Objects with a public ACL of their own stay public.\n"
          "Example: ballast bucket public photos read");
  add("tags", "Show, add or remove a bucket's tags", RunTags, CheckTags)
      .Positionals("TAG", &flags->pairs, "KEY=VALUE to add or replace", false)
      .Texts("--remove", &flags->removed_tags, "Key of a tag to remove; can be repeated")
      .Environment("")
      .Footer("Example: ballast bucket tags photos team=web");
  add("owner", "Show or set the user who owns a bucket", RunOwner, CheckOwner)
      .Positional("USER", &flags->value, "'ballast' is the store's own account", false)
      .Footer("Example: ballast bucket owner photos alice");
}

}  // namespace ballast::bucket_cli
