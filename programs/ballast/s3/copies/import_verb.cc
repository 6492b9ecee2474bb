// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "catalog/buckets/views.h"
#include "catalog/keys/key_files.h"
#include "catalog/protocol/xml.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/disk_arguments.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/types/objects/buckets.h"
#include "importer/minio/disk_config.h"
#include "importer/minio/disk_import.h"
#include "importer/s3/destination_space.h"
#include "importer/s3/hidden_keys.h"
#include "importer/s3/selection.h"
#include "importer/s3/store_import.h"
#include "programs/ballast/output/progress_bar.h"
#include "programs/ballast/s3/own_endpoint.h"
#include "programs/ballast/s3/verbs.h"
#include "protos/admin_cluster.pb.h"
#include "replication/delivery/imported_buckets.h"

namespace ballast::s3 {
namespace importer {
namespace {

constexpr uint32_t kParallelKeysMax = 256;
constexpr absl::Duration kProgressLineInterval = absl::Seconds(10);
constexpr absl::Duration kRedundancyPollInterval = absl::Milliseconds(500);

struct ImportArguments {
  StoreOptions source;
  StoreOptions destination;
  bool destination_given = false;
  std::string source_secret_file;
  std::string destination_secret_file;
  std::vector<std::string> names;
  Selection selection;
  ImportOptions options;
  bool identities = false;
  bool no_identities = false;
  bool from_disks = false;
  bool allow_key_on_disks = false;
  bool no_hidden_keys = false;
  std::vector<std::string> buckets;
  MinioDisks disks;
  std::string root_access;

  bool copies_identities() const { return identities || (selection.empty() && !no_identities); }
};

absl::Status ResolveSecret(StoreOptions& store, const std::string& file) {
  const std::string flag = absl::StrCat("--", store.name);
  if (!file.empty()) {
    if (!store.secret.empty()) {
      return client::Misuse(
          absl::StrCat("give ", flag, "-secret or ", flag, "-secret-file, not both"));
    }
    ASSIGN_OR_RETURN(store.secret, ReadFlagFile(flag + "-secret-file", file));
  }
  if (store.key_id.empty() == store.secret.empty() && !(store.is_source && store.key_id.empty())) {
    return absl::OkStatus();
  }
  const std::string variable = absl::StrCat("BALLAST_", absl::AsciiStrToUpper(store.name));
  return client::Misuse(absl::StrCat("the ", store.name,
                                     " needs an access key and its secret: set ", variable,
                                     "_KEY and ", variable, "_SECRET"));
}

// Takes the positional arguments as disks.
absl::Status CheckDisks(ImportArguments& arguments) {
  if (arguments.options.prune) {
    return client::Misuse(
        "--prune cannot be used with --from-disks: it would delete the copies of keys that are "
        "damaged or consumed");
  }
  if (!arguments.root_access.empty()) {
    if (arguments.root_access != "on" && arguments.root_access != "off") {
      return client::Misuse("--minio-root-access must be on or off");
    }
    arguments.disks.root_access = arguments.root_access == "on";
  }
  std::vector<std::string> paths = std::exchange(arguments.names, {});
  paths.insert(paths.begin(), arguments.source.url);
  if (absl::StrContains(paths.front(), "://"))
    return client::Misuse("--from-disks takes MinIO's directories, not a URL");
  ASSIGN_OR_RETURN(arguments.disks.paths, ExpandDisks(paths, [](const std::string& path) {
                     return PosixFileSystem().Exists(path).value_or(false);
                   }));
  return absl::OkStatus();
}

absl::Status CheckSource(ImportArguments& arguments) {
  if (arguments.from_disks) return CheckDisks(arguments);
  if (arguments.options.consume) return client::Misuse("--consume needs --from-disks");
  RETURN_IF_ERROR(CheckStoreUrl("SOURCE", arguments.source.url));
  return ResolveSecret(arguments.source, arguments.source_secret_file);
}

// Only --endpoint or a profile, and only without a destination key, also gives the destination's address.
void WarnOfDefaultDestination(const ImportArguments& arguments, const Given& given) {
  if (arguments.destination_given || (arguments.from_disks && arguments.options.dry_run)) return;
  const bool names_endpoint = given.contains("--endpoint") || given.contains("--profile");
  if (names_endpoint ? arguments.destination.key_id.empty() : !given.contains("--cluster")) return;
  client::Note(absl::StrCat(
      "warning: ", names_endpoint ? "with --destination-key, --endpoint or --profile" : "--cluster",
      " does not choose where the objects are written; they go to ", arguments.destination.url,
      " unless you set --destination"));
}

absl::Status CheckImport(ImportArguments& arguments, client::CliOptions& cli) {
  RETURN_IF_ERROR(CheckSource(arguments));
  if (arguments.identities && arguments.no_identities)
    return client::Misuse("give --identities or --no-identities, not both");
  RETURN_IF_ERROR(CheckStoreUrl("--destination", arguments.destination.url));
  RETURN_IF_ERROR(ResolveSecret(arguments.destination, arguments.destination_secret_file));
  if (arguments.options.parallel < 1 || arguments.options.parallel > kParallelKeysMax) {
    return client::Misuse(absl::StrCat("--parallel must be 1 to ", kParallelKeysMax));
  }
  arguments.names.insert(arguments.names.end(), arguments.buckets.begin(), arguments.buckets.end());
  ASSIGN_OR_RETURN(arguments.selection, ParseSelection(arguments.names));
  cli.offline =
      !arguments.destination.key_id.empty() || (arguments.from_disks && arguments.options.dry_run);
  return absl::OkStatus();
}

void SelectUnbucketed(RemoteStore& source, Report& report, Selection& selection) {
  const auto first = source.ListKeys(kUnbucketed, "", /*versions=*/false)->Next();
  if (absl::IsPermissionDenied(first.status())) {
    report.AddFailure(kUnbucketed, "", "",
                      "objects without a bucket cannot be listed: the source's key lacks "
                      "s3:ReplicateObject; name the buckets to import only those",
                      Report::Failure::kFinal);
  } else if (!first.ok() || first->has_value()) {
    selection[kUnbucketed] = {""};  // the import reports an error that persists
  }
}

absl::StatusOr<Selection> SelectAllBuckets(RemoteStore& source, Report& report) {
  ASSIGN_OR_RETURN(const StoreReply reply, source.CallWithRetries({}));
  pugi::xml_document document;
  const auto root = ParseRoot(document, reply.body, "ListAllMyBucketsResult");
  if (!root.ok()) {
    return absl::InvalidArgumentError(
        "source: the response is not a list of buckets; is this the S3 port, not the console's?");
  }
  Selection selection;
  for (const pugi::xml_node bucket : root->child("Buckets").children("Bucket")) {
    if (bucket.child(kViewOfElement).empty()) selection[TextOf(bucket, "Name")] = {""};
  }
  if (HeaderOf(reply.headers, "server") == "Ballast") SelectUnbucketed(source, report, selection);
  return selection;
}

absl::Status CheckDestination(RemoteStore& destination, const ImportArguments& arguments,
                              bool key_is_temporary) {
  const absl::Status status = destination.CallWithRetries({}).status();
  const std::string code = ErrorCodeOf(status);
  if (code == "AccessDenied") return absl::OkStatus();  // a key for some buckets may not list all
  if (code != "InvalidAccessKeyId" || !key_is_temporary) return status;
  return absl::FailedPreconditionError(
      absl::StrCat(arguments.destination.url,
                   " is not an S3 endpoint of this cluster; set --destination or --cluster"));
}

// Shows a bar on a terminal, and otherwise a line now and then, for logs.
absl::Status ImportWithProgress(const client::Command& command, const BucketJob& job,
                                const std::vector<std::string>& prefixes) {
  const Report::Counts& counts = job.report.counts;
  const uint64_t read_before = counts.bytes_read;
  const client::ProgressBar bar(command.notes_wanted(), PrintableText(job.bucket), [&] {
    return std::pair<uint64_t, uint64_t>(counts.bytes_read - read_before, 0);
  });
  client::Cancellation done;
  std::thread lines([&] {
    if (command.notes_wanted() || command.options.quiet || command.options.json) return;
    while (!done.WaitFor(kProgressLineInterval)) {
      client::Note(absl::StrCat(job.options.dry_run ? "examining " : "importing ", job.bucket,
                                "; so far ", counts.versions.load(), " versions, ",
                                FormatBytes(counts.bytes_read), " read"));
    }
  });
  absl::Status status = ImportBucket(job, prefixes);
  done.Cancel();
  lines.join();
  return status;
}

// Also records each complete bucket, so that it can be replicated back to `url`.
BucketImporter RecordingImporter(const client::Command& command, const std::string& url) {
  return [&command, &url](BucketJob job, const std::vector<std::string>& prefixes) -> absl::Status {
    const int64_t begun_unix_ms = absl::ToUnixMillis(RealClock().WallNow());
    const uint64_t failures = job.report.failure_count();
    int64_t newest_unix_ms = 0;
    job.admit = [&](const BucketJob&, const History& source, const History&,
                    absl::FunctionRef<void()>) {
      if (!source.empty())
        newest_unix_ms = std::max<int64_t>(newest_unix_ms, source.back().modified_unix_ms);
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(ImportWithProgress(command, job, prefixes));
    if (command.client != nullptr && !job.options.dry_run && prefixes.front().empty() &&
        newest_unix_ms != 0 && job.report.failure_count() == failures) {
      // The listing may have missed later writes. Without the record, replication only refuses more.
      replication::RecordImport(*command.client, job.bucket, url,
                                std::min(newest_unix_ms, begun_unix_ms))
          .IgnoreError();
    }
    return absl::OkStatus();
  };
}

absl::Status PrintReport(client::Command& command, const Report& report) {
  command.failed = !report.complete();
  return PrintEither(command, report.Json(), report.Text());
}

DiskImport DiskImportOf(const client::Command& command, const ImportArguments& arguments) {
  return {arguments.disks,
          arguments.options,
          command.cancel,
          arguments.selection,
          arguments.copies_identities(),
          std::bind_front(ImportWithProgress, std::cref(command))};
}

absl::Status CheckRoomToConsume(const DiskImport& import, Store& destination,
                                const AdminCall& admin) {
  Report unused(/*dry_run=*/true);
  ASSIGN_OR_RETURN(const SpaceNeeds needs,
                   import.Forecast(&destination, admin, /*with_reserves=*/true, unused));
  if (needs.missing_to_consume_bytes == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("MinIO's data does not fit: ", needs.ExplainShortage(),
                   ". This run has deleted nothing. Free that much, or run 'ballast disk add'",
                   needs.fits_with_a_copy_less
                       ? "; it also fits if 'ballast protection' is set to survive one failure less"
                       : ""));
}

// As ConversionOptions::await_safety. Fails instead of waiting for what repair cannot restore.
absl::Status AwaitFullRedundancy(client::Command& command) {
  SteadyTime next_note = RealClock().SteadyNow();
  while (!command.cancel.cancelled()) {
    ASSIGN_OR_RETURN(const auto status,
                     command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
    client::Redundancy redundancy;
    redundancy.known = status.redundancy().known();
    redundancy.text = status.redundancy().summary();
    redundancy.findings.assign(status.findings().begin(), status.findings().end());
    absl::Status verdict = CheckProtected(redundancy);
    if (verdict.ok()) return verdict;
    if (redundancy.known && status.redundancy().objects_unavailable() != 0) {
      return absl::FailedPreconditionError(
          "the store has objects without a readable copy, which 'ballast fsck' lists; bring back "
          "their disks or delete them, and run the import again");
    }
    if (!command.options.quiet && RealClock().SteadyNow() >= next_note) {
      client::Note(absl::StrCat("waiting: ", verdict.message(),
                                "; MinIO's files stay until then, see 'ballast status'"));
      next_note = RealClock().SteadyNow() + kProgressLineInterval;
    }
    command.cancel.WaitFor(kRedundancyPollInterval);
  }
  return absl::CancelledError("interrupted");
}

// `refusal` gets the first failure of the wait. No key is copied after it, because none would be
// deleted to make room.
void ConsumeOnlyWithRedundancy(client::Command& command, DiskImport& run, absl::Status& refusal) {
  run.await_safety = [&command, &refusal] {
    if (refusal.ok()) refusal = AwaitFullRedundancy(command);
    return refusal;
  };
  run.import_bucket = [&refusal, inner = run.import_bucket](
                          BucketJob job, const std::vector<std::string>& prefixes) {
    job.admit = [&refusal, admit = job.admit](const BucketJob& bucket, const History& source,
                                              const History& copy,
                                              absl::FunctionRef<void()> drain) {
      return refusal.ok() ? admit(bucket, source, copy, drain) : refusal;
    };
    return refusal.ok() ? inner(job, prefixes) : refusal;
  };
}

absl::Status ImportFromDisks(client::Command& command, const ImportArguments& arguments,
                             Store& destination) {
  DiskImport import = DiskImportOf(command, arguments);
  Report survey(/*dry_run=*/true);
  RETURN_IF_ERROR(import.Survey(survey).status());
  const MinioDisks& disks = arguments.disks;
  if (!disks.kms_secret_key.empty() && !arguments.allow_key_on_disks)
    RETURN_IF_ERROR(CheckDestinationKey(command.Caller(), import.copies_identities));
  if (!command.options.quiet) {
    for (const std::string& line : survey.FailureLines()) client::Note("cannot convert " + line);
  }
  absl::Status refusal;
  if (arguments.options.consume) {
    RETURN_IF_ERROR(CheckRoomToConsume(import, destination, command.Caller()));
    ConsumeOnlyWithRedundancy(command, import, refusal);
  }
  Report report(/*dry_run=*/false);
  RETURN_IF_ERROR(import.Run(destination, command.Caller(), report));
  if (!report.complete()) client::Note("keep MinIO's files: they hold data that was not copied");
  if (!refusal.ok())
    client::Note(absl::StrCat("stopped deleting MinIO's files: ", refusal.message()));
  absl::Status printed = PrintReport(command, report);
  command.failed |= !refusal.ok();
  return printed;
}

absl::Status ImportSelection(client::Command& command, const ImportArguments& arguments,
                             bool key_is_temporary) {
  const ImportOptions& options = arguments.options;
  RemoteStore destination(arguments.destination, options.retries, command.cancel);
  destination.set_pause(std::make_shared<RequestedPause>(kTransferPauseMax));
  RETURN_IF_ERROR(CheckDestination(destination, arguments, key_is_temporary));
  if (arguments.from_disks) return ImportFromDisks(command, arguments, destination);
  RemoteStore source(arguments.source, options.retries, command.cancel);
  source.set_pause(std::make_shared<RequestedPause>(kTransferPauseMax));
  Report report(options.dry_run);
  Selection selection = arguments.selection;
  if (selection.empty()) {
    ASSIGN_OR_RETURN(selection, SelectAllBuckets(source, report));
  }
  StoreWithHiddenKeys whole(source, !arguments.no_hidden_keys, options.retries, report,
                            command.cancel);
  StoreJob job{options,
               whole,
               destination,
               report,
               command.cancel,
               command.Caller(),
               RecordingImporter(command, arguments.source.url)};
  job.origin = OriginOfUrl(job, arguments.source.url);
  if (arguments.copies_identities()) ImportSourceIdentities(job, arguments.source);
  if (arguments.selection.empty()) CloseRemovedBuckets(job, selection);
  ImportBuckets(job, selection).IgnoreError();  // it is in the report
  return PrintReport(command, report);
}

absl::Status RunImport(client::Command& command, ImportArguments arguments) {
  if (arguments.from_disks) {
    ASSIGN_OR_RETURN(arguments.disks.kms_secret_key, KmsSecretKeyOfEnvironment());
    arguments.disks.skips_locked = arguments.options.skip_damaged;
  }
  if (arguments.from_disks && arguments.options.dry_run) {
    Report report(/*dry_run=*/true);
    RETURN_IF_ERROR(DiskImportOf(command, arguments).Survey(report).status());
    if (!command.options.quiet)
      client::Note("this reads only the disks, so it also counts what the store already has");
    return PrintReport(command, report);
  }
  if (arguments.options.consume && command.admin == nullptr) {
    return absl::FailedPreconditionError(
        "--consume deletes MinIO's files only while the store has its full redundancy, which "
        "--destination-key cannot check; use --cluster or --endpoint instead");
  }
  if (command.endpoint != nullptr) {
    const StoreOptions given = arguments.destination;
    arguments.destination = *command.endpoint;
    arguments.destination.name = given.name;
    if (arguments.destination_given) arguments.destination.url = given.url;
    if (!given.ca_file.empty()) arguments.destination.ca_file = given.ca_file;
  }
  if (command.client == nullptr)
    return ImportSelection(command, arguments, /*key_is_temporary=*/false);
  RETURN_IF_ERROR(FollowHttps(command, arguments.destination));
  ASSIGN_OR_RETURN(const api::AccessKey key, CreateTemporaryKey(command));
  arguments.destination.key_id = key.id();
  arguments.destination.secret = key.secret();
  absl::Status status = ImportSelection(command, arguments, /*key_is_temporary=*/true);
  if (const absl::Status removed = RemoveTemporaryKey(command, key.id()); !removed.ok()) {
    client::Note(absl::StrCat("the temporary access key remains (", removed.message(),
                              "); run 'ballast key remove ", key.id(), "'"));
  }
  return status;
}

void AddStoreFlags(FlagSet& flags, StoreOptions& store, std::string& secret_file) {
  const std::string flag = absl::StrCat("--", store.name);
  flags
      .String(flag + "-key", &store.key_id,
              store.is_source
                  ? "Access key id for the source; with --no-hidden-keys, read access is enough"
                  : "Access key id for the destination (default: a temporary key, "
                    "created through --cluster)")
      .Secret(flag + "-secret", &store.secret, "Secret of that key; prefer the variable or a file")
      .String(flag + "-secret-file", &secret_file, "File that contains the secret")
      .String(flag + "-ca", &store.ca_file,
              absl::StrCat("PEM file of the authority that signed the ", store.name,
                           "'s certificate (default: the system's authorities)"));
}

}  // namespace
}  // namespace importer

void AddImportVerb(client::Verbs& verbs) {
  const auto arguments = std::make_shared<importer::ImportArguments>();
  importer::StoreOptions& source = arguments->source;
  importer::StoreOptions& destination = arguments->destination;
  importer::ImportOptions& options = arguments->options;
  source.name = "source";
  source.is_source = true;
  destination.name = "destination";
  destination.url = kDefaultEndpointUrl;
  FlagSet& flags = verbs.Add(
      "import", "Copy buckets and users from another S3 store or from MinIO's disks", arguments,
      importer::RunImport, [arguments, &cli = verbs.options](const Given& given) {
        arguments->destination_given = given.contains("--destination");
        importer::WarnOfDefaultDestination(*arguments, given);
        return importer::CheckImport(*arguments, cli);
      });
  flags
      .Positional("SOURCE", &source.url,
                  "URL of the other store, such as https://minio:9000; with --from-disks, a disk")
      .Positionals("BUCKET[/PREFIX]", &arguments->names,
                   "What to copy (default: all buckets); with --from-disks, the other disks",
                   /*required=*/false);
  importer::AddStoreFlags(flags, source, arguments->source_secret_file);
  flags.Secret("--source-session-token", &source.session_token, "Token of temporary credentials")
      .String("--source-region", &source.region,
              "Region to sign for, unless the source names its own")
      .String("--destination", &destination.url, "URL of Ballast's S3 endpoint");
  importer::AddStoreFlags(flags, destination, arguments->destination_secret_file);
  flags.NoEnvironment()
      .Bool("-n,--dry-run", &options.dry_run, "Report what would be copied, and copy nothing")
      .Bool("--prune", &options.prune, "Delete imported versions that the source no longer has")
      .Bool("--refresh-tags", &options.refresh_tags,
            "Replace the tags and the grants of existing versions with the source's")
      .Bool("--object-acls", &options.object_acls,
            "Copy the ACLs of objects in private buckets too")
      .Bool("--ignore-etags", &options.ignore_etags,
            "For a source whose ETags look like MD5s but are not: verify only sizes and checksums")
      .Bool("--force-settings", &options.force_settings,
            "Copy settings and identities even if the destination has other ones, or other objects")
      .Bool("--identities", &arguments->identities,
            "Copy users, keys, groups and policies even if buckets are named")
      .Bool("--no-identities", &arguments->no_identities,
            "Do not copy users, keys, groups and policies")
      .Bool("--no-hidden-keys", &arguments->no_hidden_keys,
            "Do not search for the keys that MinIO's listing hides, such as a/b below an object a")
      .Bool("--skip-damaged", &options.skip_damaged,
            "Copy the newer versions of a key even if an older one cannot be read")
      .Bool("--allow-key-on-disks", &arguments->allow_key_on_disks,
            "With --from-disks: import encrypted objects although this store keeps its own key on "
            "its disks")
      .Bool("--from-disks", &arguments->from_disks, "Read the disks of a stopped MinIO")
      .Bool("--consume", &options.consume,
            "With --from-disks: delete each key from the disks once its copy is verified; "
            "irreversible")
      .Texts("--bucket", &arguments->buckets, "BUCKET[/PREFIX] to copy; may be repeated")
      .String(
          "--minio-root-user", &arguments->disks.root_user,
          "With --from-disks: MinIO's root user, whose service accounts become keys of the store")
      .Environment("MINIO_ROOT_USER")
      .Secret("--minio-root-password", &arguments->disks.root_password,
              "Its password, if MinIO encrypted its users with it")
      .Environment("MINIO_ROOT_PASSWORD")
      .String("--minio-root-access", &arguments->root_access,
              "With --from-disks: on, or off to import the root user's service accounts disabled "
              "(default: as MinIO has stored it)")
      .Environment("MINIO_API_ROOT_ACCESS")
      .Uint("--parallel", &options.parallel, "Keys to copy at a time")
      .Uint("--retries", &options.retries, "Retries after a temporary error, with growing delays")
      .Footer(
          "Run it again to resume or to catch up. The exit status is 1 if any data was not "
          "copied.\n"
          "Example: BALLAST_SOURCE_KEY=ID BALLAST_SOURCE_SECRET=SECRET ballast import "
          "http://minio:9000\n"
          "Example: ballast import --from-disks /mnt/disk{1...4} --dry-run");
}

}  // namespace ballast::s3
