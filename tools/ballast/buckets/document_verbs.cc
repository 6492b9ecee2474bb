// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <pugixml.hpp>
#include <set>
#include <sstream>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/master/retry_loop.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/rate_limits.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/xml.h"
#include "tools/apply/bucket_documents.h"
#include "tools/ballast/buckets/bucket_client.h"
#include "tools/ballast/buckets/setting_file.h"
#include "tools/ballast/buckets/verbs.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/policy_file.h"
#include "tools/ballast/s3/bucket_text.h"

namespace ballast::bucket_cli {
namespace {

struct DocumentFlags {
  std::string name;
  std::string file;
  Setting setting = {};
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
    return client::PrintEither(bucket_.command(), admin::JsonText(json_), table_.ToString());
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
    api::GetBucketRequest request;
    request.set_bucket(bucket_.name());
    const auto usage = bucket_.command().Call<api::Bucket>(request);
    if (!usage.ok()) return AddFailure("usage", usage.status());
    json_["usage"] = admin::ToJson(*usage);
    table_.Row({"objects", absl::StrCat(usage->objects())});
    table_.Row({"used", FormatBytes(usage->used_bytes())});
    Add("quota", s3::QuotaText(*usage));
    Add("limit", admin::LimitsText(usage->limits()));
    Add("undo", s3::UndoText(*usage));
    Add("compression", usage->has_compression() ? usage->compression() : "follows the store");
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
    pugi::xml_document acl;
    Add("owner", s3::TextOf(apply::LoadXml(acl, documents_["acl"]).child("Owner"), "ID"));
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

absl::Status RunRemove(BucketClient& bucket) {
  const absl::Status removed = bucket.Remove();
  if (absl::StrContains(removed.message(), "still has objects")) {
    client::Note(absl::StrCat("delete the bucket's contents first; 'ballast bucket usage ",
                              bucket.name(), "' counts them"));
  }
  RETURN_IF_ERROR(removed);
  return client::PrintEither(bucket.command(), admin::JsonText({{"bucket", bucket.name()}}),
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
  return client::PrintEither(
      bucket.command(),
      admin::JsonText(
          {{"bucket", bucket.name()}, {"setting", setting.name}, {"document", document}}),
      text.str());
}

absl::Status RunSet(BucketClient& bucket, const DocumentFlags& flags) {
  ASSIGN_OR_RETURN(const std::string text, client::ReadPolicyFile(flags.file));
  const absl::StatusOr<std::string> document = DocumentOfFile(flags.setting, text);
  if (!document.ok()) return client::Annotate(document.status(), flags.file + ": ");
  return bucket.Replace(flags.setting.subresource, *document);
}

absl::Status RunUnset(BucketClient& bucket, const Setting& setting) {
  if (setting.removal != nullptr) return bucket.Replace(setting.subresource, setting.removal);
  return absl::FailedPreconditionError(
      absl::StrCat("the setting '", setting.name, "' can be changed, but not removed"));
}

}  // namespace

FlagSet& AddVerb(client::Verbs& verbs, const std::string& name, const std::string& help,
                 const std::function<absl::Status(BucketClient&)>& run,
                 const client::Verbs::Check& check) {
  const auto bucket = std::make_shared<std::string>();
  const auto run_on_bucket = [bucket, run](client::Command& command) {
    BucketClient target(command, *bucket);
    return run(target);
  };
  const auto check_all = [bucket, check](const std::set<std::string>& given) -> absl::Status {
    RETURN_IF_ERROR(s3::CheckBucketName(*bucket));
    return check != nullptr ? check(given) : absl::OkStatus();
  };
  return verbs.Add("bucket " + name, help, run_on_bucket, check_all)
      .Positional("BUCKET", bucket.get(), "Bucket name");
}

void AddDocumentVerbs(client::Verbs& verbs) {
  const auto flags = std::make_shared<DocumentFlags>();
  const auto check = [flags](const std::set<std::string>&) -> absl::Status {
    ASSIGN_OR_RETURN(flags->setting, FindSetting(flags->name));
    return absl::OkStatus();
  };
  const std::string names = "One of " + SettingNames();
  AddVerb(verbs, "show", "Show a bucket's size and all its settings", [](BucketClient& bucket) {
    return Overview(bucket).Print();
  }).Footer("Example: ballast bucket show photos");
  AddVerb(verbs, "remove", "Remove an empty bucket", RunRemove)
      .Footer(
          "It must have no objects, old versions or snapshots. Open uploads are aborted.\n"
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

}  // namespace ballast::bucket_cli
