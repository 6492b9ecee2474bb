// SPDX-License-Identifier: Apache-2.0
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/keys/vault/vault_wrapping.h"
#include "catalog/objects/object_facts.h"
#include "catalog/records/envelope.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/objects/buckets.h"
#include "importer/restore/job.h"
#include "programs/ballast/connection/admin_clients.h"
#include "programs/ballast/output/progress_bar.h"
#include "programs/ballast/s3/own_endpoint.h"
#include "programs/ballast/s3/verbs.h"
#include "replication/remote_link.h"

namespace ballast::recovery {
namespace {

constexpr uint32_t kRestoreRetries = 6;
constexpr uint32_t kRestoreThreadsMax = 256;

struct RestoreArguments {
  s3::Destination copy = {.name = "of the copy"};
  s3::importer::StoreOptions endpoint;
  std::string secret_file;
  std::string ca_file;
  std::string sealing_key_file;
  std::string sealing_key;
  std::string generation;
  RestoreOptions options;
};

absl::Status ReadFlagFile(const char* flag, const std::string& path, std::string& content) {
  if (path.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(content, s3::ReadFlagFile(flag, path));
  return absl::OkStatus();
}

absl::Status CheckArguments(RestoreArguments& arguments) {
  s3::Destination& copy = arguments.copy;
  RETURN_IF_ERROR(s3::importer::CheckStoreUrl("URL", copy.url));
  RETURN_IF_ERROR(s3::importer::CheckStoreUrl("--destination", arguments.endpoint.url));
  if (!copy.proxy.empty())
    RETURN_IF_ERROR(s3::importer::CheckProxyUrl("--source-proxy", copy.proxy));
  RETURN_IF_ERROR(ReadFlagFile("--source-secret-file", arguments.secret_file, copy.secret));
  RETURN_IF_ERROR(ReadFlagFile("--source-ca", arguments.ca_file, copy.certificates));
  if (copy.key_id.empty() || copy.secret.empty())
    return client::Misuse("give --source-key and --source-secret-file");
  std::string text;
  RETURN_IF_ERROR(ReadFlagFile("--sealing-key", arguments.sealing_key_file, text));
  ASSIGN_OR_RETURN(arguments.sealing_key,
                   keys::OpenSealingKey(arguments.sealing_key_file, text + "\n"));
  if (arguments.sealing_key.empty()) {
    return client::Misuse(
        "--sealing-key needs the file that 'ballast sealing-key export' wrote at the lost store");
  }
  if (arguments.options.parallel < 1 || arguments.options.parallel > kRestoreThreadsMax) {
    return client::Misuse(absl::StrCat("--parallel must be 1 to ", kRestoreThreadsMax));
  }
  return absl::OkStatus();
}

// Objects are encrypted again, so a key only needs its name. Leaves in the plan those to create.
absl::Status PlanKmsKeys(client::Command& command, StorePlan& plan) {
  const auto uses_kms = [](const BucketPlan& bucket) {
    return s3::EncryptionSetting::Load(bucket.settings.encryption).uses_kms;
  };
  if (plan.kms_keys.empty() && absl::c_none_of(plan.buckets, uses_kms)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto present,
                   command.Call<v1::admin::ListKmsKeysResponse>(v1::admin::ListKmsKeysRequest()));
  if (present.keys().empty()) {
    return absl::FailedPreconditionError(
        "the source used SSE-KMS; start this store with a named key, which may be a new one: "
        "MINIO_KMS_SECRET_KEY, kms_vault, or a line NAME:BASE64 in the --encryption-key-file");
  }
  for (const auto& key : present.keys()) std::erase(plan.kms_keys, key.name());
  return absl::OkStatus();
}

absl::Status RefuseGaps(const RestoreJob& job, const Tally& tally) {
  const std::vector<std::string> gaps = tally.gaps.Lines();
  if (gaps.empty() || job.options.allow_incomplete) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the copy is incomplete: ", absl::StrJoin(gaps, "; "),
                   ". --allow-incomplete restores the rest"));
}

absl::Status PrintResult(client::Command& command, const RestoreJob& job, const StorePlan& plan,
                         const Tally& tally) {
  const Description& description = job.source.description;
  const auto buckets = absl::c_count_if(
      plan.buckets, [](const BucketPlan& one) { return one.settings.name != kUnbucketed; });
  const nlohmann::json json = {{"dry_run", job.options.dry_run},
                               {"cluster_id", description.cluster_id()},
                               {"generation", description.catalog().generation()},
                               {"generations", job.source.generations},
                               {"complete_unix_ms", plan.complete_unix_ms},
                               {"buckets", buckets},
                               {"versions", tally.versions.load()},
                               {"markers", tally.markers.load()},
                               {"bytes", tally.bytes.load()},
                               {"records", plan.records.size()},
                               {"missing", tally.gaps.Lines()},
                               {"notes", tally.notes.Lines()},
                               {"resume_command", plan.resume_command}};
  std::string text = absl::StrCat(
      job.options.dry_run ? "would restore " : "restored ", buckets, " buckets, ",
      tally.versions.load(), " versions (", FormatBytes(tally.bytes), "), ", tally.markers.load(),
      " delete markers and ", plan.records.size(), " records of identities and settings\n");
  if (tally.gaps.Lines().empty())
    absl::StrAppend(&text, "complete up to ", s3::XmlDate(plan.complete_unix_ms), "\n");
  for (const std::string& line : tally.gaps.Lines())
    absl::StrAppend(&text, "missing  ", line, "\n");
  for (const std::string& line : tally.notes.Lines())
    absl::StrAppend(&text, "note     ", line, "\n");
  if (job.options.dry_run) {
    absl::StrAppend(&text, "generations: ", absl::StrJoin(job.source.generations, ", "), "\n");
  } else {
    absl::StrAppend(
        &text, "This is the state of the copy, without sessions; ", kRevivedAccessWarning, "\n",
        "This store has its own sealing key; save it: ballast sealing-key export FILE\n",
        "It sends no events and no replicas until you run: ", kConfirmCopyCommand, "\n",
        "If the source is gone for good, do that and continue its copy: ", plan.resume_command,
        "\n");
  }
  return PrintEither(command, client::RecordText(json), text);
}

absl::Status FillStore(client::Command& command, NewStore& store, StorePlan& plan, uint64_t bytes,
                       Tally& tally) {
  RETURN_IF_ERROR(store.Begin());
  for (const std::string& name : plan.kms_keys) {
    RETURN_IF_ERROR(command
                        .Call<v1::admin::CreateKmsKeyResponse>(
                            client::RequestFor<api::CreateKmsKeyRequest>(name))
                        .status());
  }
  const client::ProgressBar bar(command.notes_wanted(), "restore", [&] {
    return std::pair<uint64_t, uint64_t>(tally.bytes.load(), bytes);
  });
  for (BucketPlan& bucket : plan.buckets) RETURN_IF_ERROR(store.Fill(bucket, tally));
  return absl::OkStatus();
}

absl::Status Restore(client::Command& command, const RestoreJob& job) {
  NewStore store(job);
  ASSIGN_OR_RETURN(const NewStore::Stage stage, store.Check());
  if (stage == NewStore::Stage::kDone) {
    return PrintEither(command, std::string(R"({"already_restored":true})"),
                       "this store has already been restored from the copy\n");
  }
  absl::Status reached = job.endpoint.CallWithRetries({}).status();
  if (s3::importer::ErrorCodeOf(reached) == "InvalidAccessKeyId") {
    return absl::FailedPreconditionError("--destination is not an S3 endpoint of this cluster");
  }
  RETURN_IF_ERROR(reached);
  Tally survey;
  ASSIGN_OR_RETURN(StorePlan plan,
                   PlanStore(job.source.description, job.options.with_deleted, survey));
  RETURN_IF_ERROR(PlanKmsKeys(command, plan));
  for (BucketPlan& bucket : plan.buckets)
    RETURN_IF_ERROR(WalkBucket(job, Walk::kSurvey, bucket, survey));
  RETURN_IF_ERROR(RefuseGaps(job, survey));
  if (job.options.dry_run) return PrintResult(command, job, plan, survey);
  // Once settings are in force, lifecycle rules and clients may have deleted objects.
  const bool has_objects = stage == NewStore::Stage::kSettings;
  Tally written;
  Tally& tally = has_objects ? survey : written;
  if (!has_objects) {
    RETURN_IF_ERROR(PlanStore(job.source.description, job.options.with_deleted, written)
                        .status());  // for its remarks
    RETURN_IF_ERROR(FillStore(command, store, plan, survey.bytes, written));
    RETURN_IF_ERROR(RefuseGaps(job, written));
  }
  RETURN_IF_ERROR(store.Finish(plan, tally));
  return PrintResult(command, job, plan, tally);
}

absl::Status RunRestore(client::Command& command, RestoreArguments arguments) {
  if (command.client == nullptr) {
    return absl::FailedPreconditionError(
        "run this on a machine of the new store, or with --cluster and an administrator's "
        "--credentials");
  }
  s3::importer::StoreOptions copy_options = s3::StoreOptionsOf(arguments.copy);
  copy_options.name = "source";  // as in its flags
  s3::importer::RemoteStore copy(std::move(copy_options), kRestoreRetries, command.cancel);
  ASSIGN_OR_RETURN(const CopySource source,
                   OpenCopySource(copy, arguments.sealing_key, arguments.generation));
  arguments.copy.predecessors.assign(source.description.predecessors().begin(),
                                     source.description.predecessors().end());
  RETURN_IF_ERROR(s3::FollowHttps(command, arguments.endpoint));
  ASSIGN_OR_RETURN(const auto key, s3::CreateTemporaryKey(command));
  arguments.endpoint.key_id = key.id();
  arguments.endpoint.secret = key.secret();
  s3::importer::RemoteStore endpoint(arguments.endpoint, kRestoreRetries, command.cancel);
  // Only an endpoint knows its master keys.
  client::Command at_endpoint = command;
  at_endpoint.endpoint = std::make_shared<s3::importer::StoreOptions>(arguments.endpoint);
  at_endpoint.admin = client::MakeEndpointAdmin(at_endpoint, command.options.timeout);
  absl::Status status = Restore(at_endpoint, {arguments.options, arguments.copy, source,
                                              *command.client, endpoint, command.cancel});
  if (!s3::RemoveTemporaryKey(command, key.id()).ok()) {
    client::Note(
        absl::StrCat("the temporary access key remains; run 'ballast key remove ", key.id(), "'"));
  }
  return status;
}

}  // namespace
}  // namespace ballast::recovery

namespace ballast::s3 {

void AddRestoreCopyVerb(client::Verbs& verbs) {
  const auto arguments = std::make_shared<recovery::RestoreArguments>();
  arguments->endpoint.name = "destination";
  arguments->endpoint.url = s3::kDefaultEndpointUrl;
  recovery::RestoreOptions& options = arguments->options;
  verbs
      .Add("replicate restore", "Fill an empty store from the copy of a lost one", arguments,
           recovery::RunRestore, recovery::CheckArguments)
      .Positional("URL", &arguments->copy.url, "The destination of 'ballast replicate add --all'")
      .String("--sealing-key", &arguments->sealing_key_file,
              "File with the lost store's sealing key")
      .Environment("")
      .String("--source-key", &arguments->copy.key_id, "Access key id for the copy")
      .Secret("--source-secret", &arguments->copy.secret,
              "Secret of that key; prefer the variable or a file")
      .String("--source-secret-file", &arguments->secret_file, "File that contains the secret")
      .String("--source-region", &arguments->copy.region, "Region to sign for")
      .String("--source-ca", &arguments->ca_file,
              "PEM file of the authority that signed the copy's certificate")
      .Secret("--source-proxy", &arguments->copy.proxy, "URL of an HTTP proxy for the copy")
      .String("--destination", &arguments->endpoint.url, "URL of this store's S3 endpoint")
      .String("--destination-ca", &arguments->endpoint.ca_file,
              "PEM file of the authority that signed its certificate")
      .NoEnvironment()
      .Bool("-n,--dry-run", &options.dry_run, "Check the copy and report what would be restored")
      .Bool("--with-deleted", &options.with_deleted,
            "Also restore what the source had deleted and the copy still has")
      .Bool("--allow-incomplete", &options.allow_incomplete,
            "Restore the rest of an incomplete copy")
      .String("--generation", &arguments->generation,
              "Restore earlier users and settings; --dry-run lists the generations")
      .Uint("--parallel", &options.parallel, "Keys to copy at a time")
      .Footer(
          "Run it again to resume.\n"
          "Example: ballast replicate restore https://s3.example.net --sealing-key sealing.key "
          "--source-key ID --source-secret-file FILE");
}

}  // namespace ballast::s3
