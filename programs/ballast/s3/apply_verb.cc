// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/s3/verbs.h"

#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "catalog/keys/key_files.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "importer/apply/provision.h"
#include "replication/transfer/remote_store.h"
#include "s3/api/parameters.h"

namespace ballast::apply {
namespace {

constexpr int kDriftExitCode = 3;
constexpr size_t kGeneratedSecretBytes = 30;

using Secrets = std::map<std::string, std::string>;  // by access key

struct ApplyFlags {
  std::string file;
  bool dry_run = false;
  bool checks = false;
  client::FlagText key_file;
};

absl::Status PrintReport(const client::Command& command, const Report& report, bool dry_run,
                         const Secrets& generated) {
  for (const std::string& warning : report.warnings) client::Note("warning: " + warning);
  nlohmann::ordered_json json = {{"dry_run", dry_run},
                                 {"changes", nlohmann::ordered_json::array()},
                                 {"unchanged", report.unchanged}};
  std::string text;
  for (const Report::Change& change : report.changes) {
    const char* const action = change.created ? "create" : "update";
    json["changes"].push_back({{"action", action},
                               {"kind", change.kind},
                               {"name", change.name},
                               {"settings", change.settings}});
    absl::StrAppend(&text, dry_run ? "would " : "", action, dry_run ? " " : "d ", change.kind, " ",
                    PrintableKey(change.name), change.settings.empty() ? "" : ": ",
                    absl::StrJoin(change.settings, ", "), "\n");
  }
  if (!generated.empty()) json["generated_secrets"] = generated;
  for (const auto& [id, secret] : generated)
    absl::StrAppend(&text, "secret of ", PrintableKey(id), ": ", secret, "  (shown this once)\n");
  absl::StrAppend(&text, dry_run ? "dry run, nothing was changed: " : "", Summary(report), "\n");
  return PrintEither(command, json.dump(), text);
}

// For a shell without a master key: a server sets default encryption, because only it has one.
class KeylessBuckets final : public BucketApi {
 public:
  explicit KeylessBuckets(client::Command& command)
      : command_(command), local_(MakeLocalBuckets(*command.client, "")) {}

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource, const std::string& body,
                                   const std::string& mode) override {
    if (method != "PUT" || subresource != "encryption") {
      return local_->Send(method, bucket, subresource, body, mode);
    }
    api::SetBucketSettingRequest request;
    request.set_bucket(bucket);
    request.set_setting(subresource);
    request.set_document(body);
    RETURN_IF_ERROR(command_.Call<api::BucketSetting>(request).status());
    return "";
  }
  absl::StatusOr<std::string> ReadMode(const std::string& bucket,
                                       const std::string& subresource) override {
    return local_->ReadMode(bucket, subresource);
  }

 private:
  client::Command& command_;
  const std::unique_ptr<BucketApi> local_;
};

// The servers may not have this shell's key, so it only opens a ring and never creates one.
absl::StatusOr<std::string> SecretKeyOfRing(client::Command& command) {
  const std::string key = s3::KmsSecretKeyOfEnvironment().value_or("");
  if (key.empty() || command.endpoint != nullptr) return "";
  ASSIGN_OR_RETURN(const auto ring, command.Call<api::KeyRing>(api::GetEncryptionRequest()));
  return ring.has_master_key() ? key : "";
}

// For the access keys that are new, and whose optional secret is not set.
absl::StatusOr<Secrets> GenerateSecrets(client::Command& command, Document& document) {
  Secrets generated;
  const auto fill = [&](const char* kind, const std::string& id, auto& entry) -> absl::Status {
    if (!document.unset_secrets.contains({kind, id})) return absl::OkStatus();
    absl::Status found =
        command.Call<api::AccessKey>(client::RequestFor<api::GetKeyRequest>(id)).status();
    if (!absl::IsNotFound(found)) return found;
    entry.set_secret(generated[id] =
                         absl::WebSafeBase64Escape(security::RandomBytes(kGeneratedSecretBytes)));
    return absl::OkStatus();
  };
  for (auto& user : *document.identities.mutable_users())
    RETURN_IF_ERROR(fill("user", user.name(), user));
  for (auto& key : *document.identities.mutable_keys()) RETURN_IF_ERROR(fill("key", key.id(), key));
  return generated;
}

absl::Status ApplyFile(client::Command& command, const ApplyFlags& flags) {
  ASSIGN_OR_RETURN(const auto read, ReadDocument(flags.file == "-" ? "/dev/stdin" : flags.file));
  Document document = *read;
  ASSIGN_OR_RETURN(const Secrets generated, GenerateSecrets(command, document));
  ASSIGN_OR_RETURN(const std::string secret_key, SecretKeyOfRing(command));
  std::unique_ptr<BucketApi> buckets;
  if (command.endpoint != nullptr) {
    buckets = MakeEndpointBuckets(command);
  } else if (flags.key_file.has_value() || !secret_key.empty()) {
    buckets = MakeLocalBuckets(*command.client, flags.key_file.value_or(""), secret_key);
  } else {
    buckets = std::make_unique<KeylessBuckets>(command);
  }
  const bool dry_run = flags.dry_run || flags.checks;
  const absl::StatusOr<Report> report = Apply(document, *buckets, command.Caller(), dry_run);
  if (!report.ok() && !dry_run && !absl::IsInvalidArgument(report.status())) {
    // A repeated command would find these keys, and show nothing.
    for (const auto& [id, secret] : generated)
      client::Note(absl::StrCat("if the key ", id, " was created, its secret is ", secret));
  }
  RETURN_IF_ERROR(report.status());
  if (flags.checks && !report->changes.empty()) command.exit_code = kDriftExitCode;
  return PrintReport(command, *report, dry_run, dry_run ? Secrets() : generated);
}

absl::Status RunExport(client::Command& command) {
  const std::unique_ptr<BucketApi> buckets = command.endpoint != nullptr
                                                 ? MakeEndpointBuckets(command)
                                                 : MakeLocalBuckets(*command.client, "");
  ASSIGN_OR_RETURN(const Exported exported, Export(*buckets, command.Caller()));
  for (const std::string& one : exported.left_out) client::Note("not exported: " + one);
  const std::string text =
      command.options.json ? admin::JsonText(exported.file) + "\n" : YamlOf(exported);
  if (text.size() > MiB(1)) client::Note("'ballast apply' reads at most 1 MiB; split this file");
  return client::PrintBytes(text);
}

absl::Status RunApply(client::Command& command, const ApplyFlags& flags) {
  absl::Status status = ApplyFile(command, flags);
  if (!absl::IsInvalidArgument(status) || command.options.json) return status;
  client::Complain(absl::StrCat(status.message(), "\n"));
  return absl::InvalidArgumentError("nothing was changed");
}

constexpr uint32_t kEndpointRetries = 5;

class EndpointBuckets final : public BucketApi {
 public:
  EndpointBuckets(const client::Command& command, bool keeps_scope)
      : store_(*command.endpoint, kEndpointRetries, command.cancel), keeps_scope_(keeps_scope) {}

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket,
                                   const std::string& subresource, const std::string& body,
                                   const std::string& mode) override {
    s3::importer::StoreRequest request;
    request.method = method;
    request.bucket = bucket;
    if (!subresource.empty()) request.query = {{subresource, ""}};
    request.document = body;
    if (!mode.empty()) {
      request.headers[ModeHeader(subresource)] = mode;
    } else if (method == "PUT" && subresource == "policy") {
      RETURN_IF_ERROR(AddScope(request));
    } else if (method == "PUT" && subresource == "lifecycle") {
      RETURN_IF_ERROR(KeepMinimum(request));
    }
    ASSIGN_OR_RETURN(s3::importer::StoreReply reply, store_.CallWithRetries(request));
    return std::move(reply.body);
  }

  absl::StatusOr<std::string> ReadMode(const std::string& bucket,
                                       const std::string& subresource) override {
    s3::importer::StoreRequest request;
    request.bucket = bucket;
    request.query = {{subresource, ""}};
    ASSIGN_OR_RETURN(const s3::importer::StoreReply reply, store_.CallWithRetries(request));
    return s3::importer::HeaderOf(reply.headers, ModeHeader(subresource));
  }

 private:
  static std::string ModeHeader(absl::string_view subresource) {
    return std::string(
        (subresource == "policy" ? s3::param::kPolicyScope : s3::param::kTransitionMinimum).name);
  }

  absl::Status AddScope(s3::importer::StoreRequest& request) {
    absl::StatusOr<std::string> kept = absl::NotFoundError("no scope to keep");
    if (keeps_scope_) kept = ReadMode(request.bucket, "policy");
    if (absl::IsNotFound(kept.status())) {
      request.headers[ModeHeader("policy")] = "all";
      return absl::OkStatus();
    }
    if (absl::IsPermissionDenied(kept.status())) {
      client::Note(
          "if the bucket came from MinIO, its policy may apply to anonymous requests only; "
          "checking that needs s3:GetBucketPolicy");
      return absl::OkStatus();
    }
    if (kept.ok() && *kept == kAnonymousScope) {
      client::Note(
          "as in MinIO, this policy applies to anonymous requests only; 'ballast policy set' "
          "applies one to all");
    }
    return kept.status();
  }

  absl::Status KeepMinimum(s3::importer::StoreRequest& request) {
    const absl::StatusOr<std::string> kept = ReadMode(request.bucket, "lifecycle");
    if (absl::IsNotFound(kept.status()) || absl::IsPermissionDenied(kept.status())) {
      return absl::OkStatus();
    }
    if (kept.ok() && !kept->empty()) request.headers[ModeHeader("lifecycle")] = *kept;
    return kept.status();
  }

  s3::importer::RemoteStore store_;
  const bool keeps_scope_;
};

}  // namespace

void AddApplyVerb(client::Verbs& verbs) {
  const auto flags = std::make_shared<ApplyFlags>();
  verbs
      .Add("apply", "Create and update buckets, users, keys, policies and integrations from a file",
           flags, RunApply,
           [flags](const client::Given&) {
             return flags->key_file == ""
                        ? client::Misuse("--encryption-key-file must not be empty")
                        : absl::OkStatus();
           })
      .Positional("FILE", &flags->file, "YAML or JSON; - is standard input")
      .Bool("-n,--dry-run", &flags->dry_run, "Check the file and show the changes, but make none")
      .Bool("--check", &flags->checks,
            "The same, and exit with 3 if the store differs from the file")
      .Environment("")
      .String("--encryption-key-file", &flags->key_file,
              "The servers' key file, in a cluster without ballastd; not used with --endpoint")
      .Footer(
          "It deletes nothing, and can be repeated.\n\nExample: ballast apply store.yaml "
          "--dry-run");
  verbs
      .Add("export", "Print the store's configuration as a file for 'apply', without secrets",
           RunExport)
      .Footer("Example: ballast export > store.yaml");
}

std::unique_ptr<BucketApi> MakeEndpointBuckets(const client::Command& command, bool keeps_scope) {
  return std::make_unique<EndpointBuckets>(command, keeps_scope);
}

}  // namespace ballast::apply
