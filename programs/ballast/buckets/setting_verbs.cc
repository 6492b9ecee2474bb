// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <pugixml.hpp>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "admin/message_json.h"
#include "admin/rate_limits.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/object_lock.h"
#include "catalog/protocol/errors.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "importer/apply/bucket_documents.h"
#include "programs/ballast/buckets/settings.h"
#include "programs/ballast/output/text_output.h"
#include "programs/ballast/policy_file.h"
#include "programs/ballast/s3/verbs.h"
#include "replication/transfer/store.h"

namespace ballast::bucket_cli {
namespace {

// One bucket of a command. With an endpoint it sends S3 requests, so any key works that has the
// right. Otherwise the admin service runs the same handlers. `command` outlives it.
class BucketClient {
 public:
  // Requires: `name` is a valid bucket name; a path would address an object.
  BucketClient(client::Command& command, std::string name)
      : command_(command),
        name_(std::move(name)),
        endpoint_(command.endpoint != nullptr
                      ? apply::MakeEndpointBuckets(command, /*keeps_scope=*/true)
                      : nullptr) {}

  client::Command& command() const { return command_; }
  const std::string& name() const { return name_; }

  // Empty if the bucket has no such document. NOT_FOUND if there is no such bucket.
  absl::StatusOr<std::string> Read(const std::string& subresource) {
    if (endpoint_ != nullptr) {
      absl::StatusOr<std::string> document = endpoint_->Send("GET", name_, subresource, "", "");
      // A 404 without a code is a proxy's.
      const std::string code = s3::importer::ErrorCodeOf(document.status());
      if (absl::IsNotFound(document.status()) && !code.empty() && code != s3::kNoSuchBucket.name) {
        return "";
      }
      return document;
    }
    api::GetBucketSettingRequest request;
    request.set_bucket(name_);
    request.set_setting(subresource);
    ASSIGN_OR_RETURN(const auto setting, command_.Call<api::BucketSetting>(request));
    return setting.document();
  }

  // An empty document removes the setting.
  absl::Status Write(const std::string& subresource, const std::string& document) {
    if (endpoint_ != nullptr) return endpoint_->Write(name_, subresource, document);
    api::SetBucketSettingRequest request;
    request.set_bucket(name_);
    request.set_setting(subresource);
    if (document.empty()) {
      request.set_remove(true);
    } else {
      request.set_document(document);
    }
    RETURN_IF_ERROR(command_.Call<api::BucketSetting>(request).status());
    if (subresource == "policy" && !document.empty()) {
      // Its warnings tell of a policy that is only for anonymous requests.
      api::GetPolicyRequest policy;
      policy.set_bucket(name_);
      command_.Call<api::GetPolicyResponse>(policy).IgnoreError();
    }
    return absl::OkStatus();
  }

  absl::Status Remove(bool force) {
    if (endpoint_ != nullptr && !force)
      return endpoint_->Send("DELETE", name_, "", "", "").status();
    api::RemoveBucketRequest request;
    request.set_bucket(name_);
    request.set_force(force);
    return command_.Call<api::RemoveBucketResponse>(request).status();
  }

  // Prints "BUCKET: SETTING SUMMARY", or JSON.
  absl::Status Print(absl::string_view setting, const std::string& summary) const {
    return PrintEither(command_,
                       admin::JsonText({{"bucket", name_}, {std::string(setting), summary}}),
                       absl::StrCat(name_, ": ", setting, " ", PrintableText(summary), "\n"));
  }

  // Each prints the summary of the document afterwards.
  absl::Status Show(const std::string& subresource) {
    ASSIGN_OR_RETURN(const Setting setting, FindSetting(subresource));
    ASSIGN_OR_RETURN(const std::string document, Read(subresource));
    return Print(setting.name, Summarize(setting, document));
  }

  absl::Status Replace(const std::string& subresource, const std::string& document) {
    ASSIGN_OR_RETURN(const Setting setting, FindSetting(subresource));
    RETURN_IF_ERROR(Write(subresource, document));
    // The caller may lack the right to read it back.
    return Print(setting.name, Summarize(setting, Read(subresource).value_or(document)));
  }

 private:
  client::Command& command_;
  const std::string name_;
  const std::unique_ptr<apply::BucketApi> endpoint_;  // null without one
};

using client::Given;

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

// Adds `bucket NAME BUCKET`, and validates the bucket's name before `check`, which may be null.
FlagSet& AddVerb(client::Verbs& verbs, const std::string& name, const std::string& help,
                 const std::function<absl::Status(BucketClient&)>& run,
                 const client::Verbs::Check& check = nullptr) {
  const auto bucket = std::make_shared<std::string>();
  const auto run_on_bucket = [bucket, run](client::Command& command) {
    BucketClient target(command, *bucket);
    return run(target);
  };
  const auto check_all = [bucket, check](const Given& given) -> absl::Status {
    RETURN_IF_ERROR(s3::CheckBucketName(*bucket));
    return check != nullptr ? check(given) : absl::OkStatus();
  };
  return verbs.Add("bucket " + name, help, run_on_bucket, check_all)
      .Positional("BUCKET", bucket.get(), "Bucket name");
}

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
    return bucket.Print("owner", apply::OwnerOfAcl(acl));
  }
  api::AssignBucketRequest request;
  request.set_bucket(bucket.name());
  request.set_user(flags.value);
  ASSIGN_OR_RETURN(const auto assigned, bucket.command().Call<api::AssignBucketResponse>(request));
  return bucket.Print("owner", assigned.owner());
}

struct DocumentFlags {
  std::string name;
  std::string file;
  Setting setting = {};
  bool force = false;
};

// Collects what the caller may read of a bucket.
class Overview {
 public:
  explicit Overview(BucketClient& bucket) : bucket_(bucket) {}

  absl::Status Print() {
    Add("bucket", bucket_.name());
    RETURN_IF_ERROR(AddUsage());
    for (const Setting& setting : Settings()) RETURN_IF_ERROR(AddDocument(setting));
    if (documents_.empty() && !json_.contains("usage")) return denial_;
    if (documents_.contains("acl")) AddAccess();
    json_["documents"] = documents_;
    return PrintEither(bucket_.command(), admin::JsonText(json_), table_.ToString());
  }

 private:
  void Add(const char* name, const std::string& summary) {
    json_[name] = summary;
    table_.Row({name, PrintableText(summary)});
  }

  absl::Status AddFailure(const char* name, const absl::Status& status) {
    if (!absl::IsPermissionDenied(status)) return status;
    json_["denied"].push_back(name);
    table_.Row({name, "(access denied)"});
    return absl::OkStatus();
  }

  absl::Status AddUsage() {
    const auto usage = bucket_.command().GetBucket(bucket_.name());
    if (!usage.ok()) return AddFailure("usage", usage.status());
    json_["usage"] = admin::ToJson(*usage);
    if (usage->has_fork()) Add("fork of", s3::ForkText(usage->fork()));
    if (!usage->forks().empty()) Add("forks", absl::StrJoin(usage->forks(), " "));
    table_.Row({usage->has_fork() ? "own objects" : "objects", absl::StrCat(usage->objects())});
    table_.Row({"used", FormatBytes(usage->used_bytes())});
    Add("quota", s3::QuotaText(*usage));
    Add("limit", admin::LimitsText(usage->limits()));
    Add("undo", s3::UndoText(*usage));
    Add("compression", usage->has_compression() ? usage->compression() : "follows the store");
    if (usage->has_storage_class()) Add("storage class", usage->storage_class());
    return absl::OkStatus();
  }

  absl::Status AddDocument(const Setting& setting) {
    const absl::StatusOr<std::string> document = bucket_.Read(setting.subresource);
    denial_.Update(document.status());
    if (!document.ok()) return AddFailure(setting.name, document.status());
    documents_[setting.name] = *document;
    Add(setting.name, Summarize(setting, *document));
    return absl::OkStatus();
  }

  void AddAccess() {
    Add("owner", apply::OwnerOfAcl(documents_["acl"]));
    if (!documents_.contains("policy")) return;
    const auto block = documents_.find("public-access-block");
    Add("public", SummarizePublic(bucket_.name(), documents_["policy"], documents_["acl"],
                                  block == documents_.end() ? "" : block->second));
  }

  BucketClient& bucket_;
  client::Table table_{{client::Table::Align::kLeft, client::Table::Align::kLeft}};
  admin::Json json_;
  std::map<std::string, std::string> documents_;
  absl::Status denial_;  // the first
};

absl::Status RunRemove(BucketClient& bucket, bool force) {
  RETURN_IF_ERROR(bucket.Remove(force));
  return PrintEither(bucket.command(), admin::JsonText({{"bucket", bucket.name()}}),
                     absl::StrCat("bucket ", bucket.name(), " is removed\n"));
}

absl::Status RunGet(BucketClient& bucket, const Setting& setting) {
  ASSIGN_OR_RETURN(const std::string document, bucket.Read(setting.subresource));
  if (document.empty()) {
    return absl::NotFoundError(absl::StrCat("the bucket has no setting '", setting.name, "'"));
  }
  std::ostringstream text;
  if (pugi::xml_document xml; setting.root != nullptr && apply::LoadXml(xml, document)) {
    xml.save(text, "  ", pugi::format_indent | pugi::format_no_declaration);
  } else {
    text << absl::StripTrailingAsciiWhitespace(document) << "\n";
  }
  // A file must get the exact text, so that `bucket set` can read it back.
  if (!bucket.command().options.json && ::isatty(STDOUT_FILENO) == 0) {
    return client::PrintBytes(
        setting.root == nullptr ? text.str() : absl::StrReplaceAll(text.str(), {{"\r", "&#13;"}}));
  }
  return PrintEither(
      bucket.command(),
      admin::JsonText(
          {{"bucket", bucket.name()}, {"setting", setting.name}, {"document", document}}),
      text.str());
}

absl::Status RunSet(BucketClient& bucket, const DocumentFlags& flags) {
  ASSIGN_OR_RETURN(const std::string text, client::ReadPolicyFile(flags.file));
  const absl::StatusOr<std::string> document = DocumentOfFile(flags.setting, text);
  if (!document.ok()) return client::Annotate(document.status(), flags.file + ": ");
  return client::InFile(bucket.Replace(flags.setting.subresource, *document), flags.file, text);
}

absl::Status RunUnset(BucketClient& bucket, const Setting& setting) {
  if (setting.removal != nullptr) return bucket.Replace(setting.subresource, setting.removal);
  return absl::FailedPreconditionError(
      absl::StrCat("the setting '", setting.name, "' can be changed, but not removed"));
}

void AddDocumentVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<DocumentFlags>();
  const auto check = [flags](const Given&) -> absl::Status {
    ASSIGN_OR_RETURN(flags->setting, FindSetting(flags->name));
    return absl::OkStatus();
  };
  const std::string names = "One of " + SettingNames();
  AddVerb(verbs, "show", "Show a bucket's size and all its settings", [](BucketClient& bucket) {
    return Overview(bucket).Print();
  }).Footer("Example: ballast bucket show photos");
  AddVerb(verbs, "remove", "Remove an empty bucket, or a fork",
          [flags](BucketClient& bucket) { return RunRemove(bucket, flags->force); })
      .Bool("--force", &flags->force, "Remove a fork with all its objects")
      .Environment("")
      .Footer(
          "It must have no objects, old versions, snapshots or forks. Open uploads are aborted.\n"
          "Example: ballast bucket remove photos");
  AddVerb(
      verbs, "get", "Print the S3 document of a setting",
      [flags](BucketClient& bucket) { return RunGet(bucket, flags->setting); }, check)
      .Positional("SETTING", &flags->name, names)
      .Footer("Example: ballast bucket get photos cors");
  AddVerb(
      verbs, "set", "Replace a setting, such as cors, website or policy, from a file",
      [flags](BucketClient& bucket) { return RunSet(bucket, *flags); }, check)
      .Positional("SETTING", &flags->name, names)
      .Positional("FILE", &flags->file,
                  "JSON as for 'aws s3api', or S3's XML; - for standard input")
      .Footer("Example: ballast bucket set photos cors cors.json");
  AddVerb(
      verbs, "unset", "Remove a setting",
      [flags](BucketClient& bucket) { return RunUnset(bucket, flags->setting); }, check)
      .Positional("SETTING", &flags->name, "As for 'bucket set', except versioning, lock and acl")
      .Footer("Example: ballast bucket unset photos cors");
}

}  // namespace

void AddSettingVerbs(client::Verbs& verbs) {
  AddDocumentVerbs(verbs);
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
      .NoEnvironment()
      .String("--old-versions", &flags->old_versions,
              "Delete versions this long after they were replaced, or none")
      .String("--uploads", &flags->uploads, "Abort open uploads of this age, or none")
      .String("--prefix", &flags->prefix, "Only for keys with this prefix")
      .Footer(
          "It also applies to existing objects. Other lifecycle rules stay in effect.\n"
          "Example: ballast bucket expiry logs 30d --prefix debug/");
  add("public", "Show or set what anyone may do without a key", RunPublic, CheckPublic)
      .Positional("MODE", &flags->mode,
                  "off, read, download (read and list), upload (write and delete) or public (all)",
                  false)
      .Footer(
          "off also closes the objects that have a public ACL of their own.\n"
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
