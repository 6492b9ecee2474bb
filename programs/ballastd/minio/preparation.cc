// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/preparation.h"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ostream>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/buckets/deleted_buckets.h"
#include "client/health/protection.h"
#include "client/object/uploads.h"
#include "common/base/byte_units.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/types/chunks/profile_choice.h"
#include "common/types/cluster/nodes.h"
#include "importer/backup/install.h"
#include "importer/minio/downtime.h"
#include "importer/minio/live_check.h"
#include "programs/ballastd/disks/disk_access.h"
#include "programs/ballastd/disks/disk_entries.h"

namespace ballast::standalone {
namespace {

// The lowest priorities could starve the store's heartbeats.
constexpr int kNicenessBesideMinio = 5;
constexpr int kIoPriorityOfThread = 1;
constexpr int kLowestBestEffort = (2 << 13) | 7;
constexpr int kPreparationRoundsMax = 3;
constexpr uint64_t kSegmentsOfNewStore = 4;

absl::Status RefusePreparation() {
  return absl::FailedPreconditionError(
      "--minio-data prepare: the store on these disks is in use, or its conversion has begun; "
      "start "
      "without the flag");
}

}  // namespace

void YieldToMinio() {
  (void)setpriority(PRIO_PROCESS, 0, std::max(getpriority(PRIO_PROCESS, 0), kNicenessBesideMinio));
  (void)syscall(SYS_ioprio_set, kIoPriorityOfThread, 0, kLowestBestEffort);
}

absl::Status BeginPreparation(const Options& options) {
  const std::vector<std::string>& disks = options.store.disks;
  if (options.conversion.hosts.empty()) {
    if (!options.join.token.empty())
      return absl::InvalidArgumentError("--minio-data prepare and --join exclude each other");
    if (absl::c_none_of(disks, [](const std::string& disk) { return HasMinioData(disk); }))
      return absl::FailedPreconditionError("--minio-data prepare: no disk has data of MinIO");
  }
  for (const std::string& disk : disks) {
    const absl::StatusOr<SpaceInfo> space = PosixFileSystem().Space(disk);
    if (!space.ok() || IsExistingDisk(backup::StoreDirectory(disk))) continue;
    const uint64_t needed =
        space->capacity_bytes / 100 * s3::importer::kHeadroomPercent +
        kSegmentsOfNewStore * std::min<uint64_t>(kLogSegmentBytes, space->capacity_bytes / 16);
    if (space->free_bytes >= needed) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "a copy does not fit beside the running MinIO: ", disk, " has only ",
        FormatBytes(space->free_bytes), " free. --minio-data check shows the alternatives"));
  }
  YieldToMinio();
  return absl::OkStatus();
}

absl::Status CheckPreparedState(const ConversionFlags& flags, const StartRecord& record,
                                bool has_minio_files) {
  if (record.Field(kPreparedField).empty())
    return flags.prepares() && record.generation != 0 ? RefusePreparation() : absl::OkStatus();
  if (flags.mode != "ignore" || !has_minio_files) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this store is only prepared: it may have objects that MinIO has deleted, and has no "
      "identities or settings. Start without --minio-data ignore to finish it, or delete the "
      "directories .ballast for an empty store");
}

absl::Status RestoreUndoWindows(client::Client& client) {
  s3::Buckets buckets(client);
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> all, buckets.List());
  for (const s3::Bucket& listed : all) {
    RETURN_IF_ERROR(buckets.ChangeRules(listed.name, [](s3::Bucket& bucket) {
      bucket.undo = s3::EncodeUndoWindow(std::nullopt);
      return absl::OkStatus();
    }));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> RunPreparation(
    const s3::importer::DiskSurvey& survey,
    absl::FunctionRef<absl::StatusOr<s3::importer::ConversionResult>()> round) {
  uint64_t versions = 0;
  uint64_t bytes = 0;
  for (int number = 1;; ++number) {
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const s3::importer::ConversionResult result, round());
    const absl::Duration took = RealClock().SteadyNow() - begin;
    versions += result.versions;
    bytes += result.bytes;
    LogEach("ballastd.conversion_note", result.notes);
    if (result.versions != 0 && number < kPreparationRoundsMax) continue;
    LogEach("ballastd.not_prepared", result.failures);
    return absl::StrCat(
        "prepared     copied ", versions, " versions (", FormatBytes(bytes), ")",
        result.failure_count == 0
            ? ""
            : absl::StrCat("; NOT copied: ", result.failure_count, ", see the log"),
        "\ndowntime     about ", s3::importer::RoughDuration(survey.took + took),
        ", as long as reading MinIO's metadata and the last round took here; add the start, one "
        "write for each locked version, and what changes until then\n\n"
        "Keep MinIO's files: the switch deletes the copy of whatever is missing there.\n"
        "To switch, stop MinIO and any other machine's preparation, and start ballastd without "
        "--minio-data prepare.\n");
  }
}

absl::StatusOr<int> EndPreparation(const std::string& report, std::ostream& out) {
  if (report.empty()) return RefusePreparation();
  out << report << std::flush;
  return 0;
}

absl::Status CheckMayNestStore(const std::string& disk) {
  const std::string directory = JoinPath(disk, backup::kNestedStoreName);
  if (const absl::Status writable = CheckMayWrite(directory); !writable.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat(writable.message(), ", or start it as the user that ran MinIO"));
  }
  if (access(disk.c_str(), W_OK) != 0 && errno == EROFS && access(directory.c_str(), W_OK) != 0) {
    return absl::FailedPreconditionError(
        absl::StrCat(disk, " is read-only, but Ballast needs to create ", directory,
                     "; mount it for writing, or start with other disks and run 'ballast import "
                     "--from-disks'"));
  }
  return absl::OkStatus();
}

void LogEach(const char* event, const std::vector<std::string>& lines) {
  for (const std::string& line : lines) LogWarning(event, {{"what", line}});
}

absl::Status RefuseLoss(uint64_t count, const std::vector<std::string>& listed) {
  return absl::FailedPreconditionError(
      absl::StrCat("some of MinIO's data cannot be converted (", count, " in all; see the log)",
                   listed.empty() ? "" : ", such as " + listed.front(),
                   ". Start with --skip-unconvertible to convert the rest, or copy the data from a "
                   "running MinIO with "
                   "'ballast import'"));
}

std::string ImportAdvice(const std::vector<std::string>& disks, bool of_several_machines) {
  if (of_several_machines)
    return "start MinIO on another port, and copy it with 'ballast import URL'";
  std::string text = "copy it with 'ballast import --from-disks";
  for (const std::string& disk : disks) absl::StrAppend(&text, " ", ShellWord(disk));
  return text + "'";
}

absl::Status JudgeConversion(const s3::importer::DiskSurvey& survey,
                             const s3::importer::ConversionResult& result,
                             bool skip_unconvertible) {
  std::vector<std::string> notes = result.notes;
  const std::set<std::string> logged(survey.notes.begin(), survey.notes.end());
  std::erase_if(notes, [&logged](const std::string& note) { return logged.contains(note); });
  LogEach("ballastd.conversion_note", notes);
  LogEach("ballastd.not_converted", result.failures);
  if (result.complete || (result.only_damage_remains && skip_unconvertible)) {
    return absl::OkStatus();
  }
  if (result.only_damage_remains) return RefuseLoss(result.failure_count, result.failures);
  return absl::FailedPreconditionError(
      absl::StrCat("the conversion of MinIO's data is incomplete (", result.failure_count,
                   " failures; see the log)",
                   result.failures.empty() ? "" : ", such as " + result.failures.back(),
                   ". The next start continues it; if the disks are full, free some space or name "
                   "further disks"));
}

std::string SummarizeConversion(const s3::importer::DiskSurvey& survey,
                                const s3::importer::ConversionResult& result,
                                bool resumes_consuming) {
  return absl::StrCat(
      "converted MinIO's data: buckets ", survey.buckets, ", versions ", survey.versions, " (",
      FormatBytes(survey.bytes), ")",
      resumes_consuming ? " besides those that earlier starts consumed" : "", ", users ",
      survey.users, ", service accounts ", survey.service_accounts,
      result.failure_count == 0
          ? ""
          : absl::StrCat("; NOT converted: ", result.failure_count, ", see the log"));
}

std::vector<std::string> SelectConversionNotes(const std::vector<std::string>& notes) {
  constexpr size_t kShownMax = 10;
  if (notes.size() <= kShownMax) return notes;
  std::vector<std::string> shown;
  std::set<std::string> seen;
  for (const std::string& note : notes) {
    const size_t end_of_bucket = note.find(": ");
    const std::string text = note.substr(end_of_bucket == std::string::npos ? 0 : end_of_bucket);
    if (shown.size() < kShownMax && seen.insert(text).second) shown.push_back(note);
  }
  shown.emplace_back("the log has more notes");
  return shown;
}

std::string ShortageAdvice(const s3::importer::SpaceNeeds& needs, bool of_several_machines) {
  const ErasureProfile profile = needs.fitting_profile;
  if (!profile.coded()) return "";
  return absl::StrCat(
      ". It fits in place with --erasure ", profile.ToString(), ", with which objects survive ",
      of_several_machines ? "one lost machine, or " : "", profile.parity,
      profile.parity == 1 ? " lost disk" : " lost disks", " instead of ", profile.parity + 1);
}

namespace {

using s3::importer::BucketLayout;
using s3::importer::DiskCheck;

// As ApplySettings and then ArrangeSpace choose them.
std::vector<BucketLayout> LayoutsOfStart(const Options& options, const FailureDomains& domains,
                                         ErasureProfile minio) {
  const auto disks = static_cast<uint32_t>(domains.size() * domains.front().size());
  const auto coded = [](ErasureProfile profile) {
    return BucketLayout{.copies = profile.parity + 1, .profile = profile, .bundles = true};
  };
  const uint32_t replicas = options.store.replicas;
  const std::string& erasure = options.store.erasure;
  BucketLayout own{.copies = std::min(disks, replicas == 0 ? 3 : replicas), .bundles = true};
  if (const auto fixed = ErasureProfile::Parse(erasure); fixed && fixed->fragments() <= disks) {
    own = coded(*fixed);
  } else if (erasure == "compact" || (erasure.empty() && replicas == 0)) {
    own.profile = ChooseCompactProfile(domains, domains.size(), own.copies - 1);
  } else if (!erasure.empty() && erasure != "off") {
    own.profile = ChooseProfile(domains, own.copies - 1);
  }
  const ErasureProfile adopted = ProfileLikeMinio(minio, disks);
  if (options.conversion.protection_is_given || !adopted.coded() || adopted == own.profile)
    return {own};
  if (domains.size() > 1 || NeedsParityOfMinio(minio, disks, own.copies)) return {coded(adopted)};
  return {own, coded(adopted)};
}

// MinIO trusts its own certificate, and those in CAs beside it.
std::string CertificatesOfMinio(const std::string& own) {
  std::string text = cli::ReadTextFile(own).value_or("");
  const std::string directory = JoinPath(ParentPath(own), "CAs");
  for (const std::string& name : ListOrNone(PosixFileSystem(), directory)) {
    absl::StrAppend(&text, "\n", cli::ReadTextFile(JoinPath(directory, name)).value_or(""));
  }
  return text;
}

s3::importer::PlannedStore PlanStore(const Options& options) {
  s3::importer::PlannedStore planned{options.store.disks};
  planned.disks_hold_metadata = options.metadata.empty() || options.metadata.front() == "none";
  planned.ignores_etags = options.conversion.random_etags;
  planned.compresses =
      options.store.compression != "off" && !options.conversion.auto_encryption.value_or(false);
  planned.layouts = [&options](const FailureDomains& domains, ErasureProfile minio) {
    return LayoutsOfStart(options, domains, minio);
  };
  if (options.conversion.hosts.empty()) return planned;
  planned.machines = options.conversion.hosts.size();
  const std::string& certificate = options.s3.tls_certificate;
  const std::string& listen = options.s3.listen;
  planned.url = absl::StrCat(options.s3.scheme(), HostOfAddress(options.store.address), ":",
                             PortOfAddress(listen));
  if (!certificate.empty()) planned.certificates = CertificatesOfMinio(certificate);
  return planned;
}

void PrintSection(std::ostream& out, const std::string& title,
                  const std::vector<std::vector<std::string>>& lists) {
  std::string text;
  for (const std::vector<std::string>& lines : lists) {
    for (const std::string& line : lines) absl::StrAppend(&text, "  ", PrintableText(line), "\n");
  }
  out << title << "\n" << (text.empty() ? "  nothing\n" : text) << "\n";
}

std::string SpaceVerdict(const DiskCheck& check, bool of_several_machines) {
  const s3::importer::SpaceNeeds& needs = check.needs;
  if (check.leaves_headroom) return "it fits beside the running MinIO";
  if (needs.missing_to_copy_bytes == 0) {
    return absl::StrCat(
        "it fits once MinIO has stopped; a preparation would leave MinIO less than ",
        s3::importer::kHeadroomPercent, " % of the disks");
  }
  if (needs.missing_to_consume_bytes != 0) {
    return "it does not fit, even in place of the original: " + needs.ExplainShortage() +
           ShortageAdvice(needs, of_several_machines);
  }
  return absl::StrCat("it fits only with --minio-data consume, or with ",
                      FormatBytes(needs.missing_to_copy_bytes), " more");
}

void PrintCheck(std::ostream& out, const Options& options, const DiskCheck& check) {
  using Lines = std::vector<std::string>;
  const s3::importer::DiskSurvey& survey = check.survey;
  Lines carried = {absl::StrCat("buckets ", survey.buckets, ", versions ", survey.versions, " (",
                                FormatBytes(survey.bytes), "), delete markers ", survey.markers,
                                ", with their ids, tags, locks and settings"),
                   absl::StrCat("users ", survey.users, ", service accounts ",
                                survey.service_accounts, ", with their groups and policies")};
  const auto add_name = [](std::string* out, const auto& variable) { *out += variable.first; };
  if (!options.minio_variables.empty())
    carried.push_back("variables: " + absl::StrJoin(options.minio_variables, ", ", add_name));
  PrintSection(out, "Carried over, unless it is named below", {carried, check.settings.carried});
  PrintSection(out, absl::StrCat("Not convertible: ", survey.unconvertible_count),
               {survey.unconvertible});
  PrintSection(out, "Not carried over, or changed",
               {survey.notes, check.settings.not_carried, options.notes,
                Lines{"incomplete uploads and temporary sessions, if there are any"}});
  Lines differences;
  for (const auto& [row, example] : check.differences)
    differences.push_back(absl::StrCat(row, ", as for ", example));
  PrintSection(out, "Rows of the manual's \"Differences from MinIO\" that concern this data",
               {differences});
  const BucketLayout& layout = check.layout;
  PrintSection(
      out, "Space",
      {Lines{absl::StrCat("the copy takes ", FormatBytes(check.needs.written_bytes), " (",
                          layout.profile.coded() ? "erasure coding " + layout.profile.ToString()
                                                 : absl::StrCat("copies: ", layout.copies),
                          check.needs.counts_on_compression ? ", if it compresses as in MinIO"
                                                            : ", uncompressed",
                          "), and ", FormatBytes(check.free_bytes), " are free"),
             SpaceVerdict(check, options.conversion.hosts.size() > 1)}});
  const s3::importer::Downtime downtime = s3::importer::EstimateDowntime(check.downtime);
  Lines times = {"about " + s3::importer::RoughDuration(downtime.unprepared)};
  if (check.leaves_headroom) {
    times.push_back("about " + s3::importer::RoughDuration(downtime.prepared) +
                    " after --minio-data prepare, plus the time for what changes until the switch");
  }
  PrintSection(out, "Downtime", {times, Lines{downtime.basis}});
}

}  // namespace

absl::StatusOr<int> RunMinioCheck(const Options& options, std::ostream& out) {
  YieldToMinio();
  const ConversionFlags& flags = options.conversion;
  RETURN_IF_ERROR(options.s3.ToOptions().status());
  if (!options.store.erasure.empty())
    RETURN_IF_ERROR(client::ParseErasure(options.store.erasure).status());
  if (options.store.replicas > kReplicasMax)
    return absl::InvalidArgumentError(absl::StrCat("--replicas: at most ", kReplicasMax));
  s3::importer::MinioDisks disks = flags.Source();
  disks.paths = options.store.disks;
  ASSIGN_OR_RETURN(const DiskCheck check, s3::importer::CheckDisks(disks, PlanStore(options)));
  PrintCheck(out, options, check);
  if (!flags.hosts.empty()) {
    out << "The objects are those of the erasure sets on this machine's disks, and the other "
           "machines are assumed to have the same disks. Check one machine of each pool.\n";
  }
  const auto has_store = [](const std::string& disk) {
    return IsExistingDisk(backup::StoreDirectory(disk));
  };
  if (absl::c_any_of(disks.paths, has_store)) {
    out << "The disks already have a store, whose copies the space and downtime do not allow "
           "for. If it is prepared, --minio-data prepare measures the rest.\n";
  }
  const bool loses = check.survey.unconvertible_count != 0 && !flags.skip_unconvertible;
  const bool fits = check.needs.missing_to_copy_bytes == 0;
  out << (loses  ? "A start would refuse without --skip-unconvertible."
          : fits ? "A start would convert this MinIO."
                 : "A start would refuse for lack of space.")
      << " Nothing was changed.\n"
      << std::flush;
  return loses || !fits ? 1 : 0;
}

namespace {

// A bound for each version, with which a copy onto roomy disks needs no forecast.
constexpr uint64_t kAmpleOverheadBytes = KiB(64);
constexpr absl::Duration kDeletionWait = absl::Seconds(10);

absl::Status RefuseForSpace(const s3::importer::SpaceNeeds& needs, const ConversionFlags& flags) {
  if (needs.missing_to_consume_bytes == 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "a copy of MinIO's data does not fit: the disks lack ",
        FormatBytes(needs.missing_to_copy_bytes),
        ". Free that much or name further disks, or start with --minio-data consume, which deletes "
        "each of MinIO's objects once its copy is verified, and cannot be undone"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "MinIO's data does not fit, even in place of the original: ", needs.ExplainShortage(),
      ". This start has deleted nothing. Free that much or name further disks",
      needs.fits_with_a_copy_less
          ? absl::StrCat(", or start with --replicas ", needs.copies - 1,
                         ", with which the store survives one lost disk less")
          : "",
      ShortageAdvice(needs, flags.hosts.size() > 1),
      needs.counts_on_compression && flags.mode != "consume"
          ? ". Compressed sizes are estimated; --minio-data consume measures them first"
          : ""));
}

// Returns whether the protection has changed. Without `may_lower`, a store that survives as much stays.
absl::StatusOr<bool> AdoptParity(Store& store, ErasureProfile minio, bool may_lower,
                                 std::vector<std::string>& notes) {
  client::Client& client = store.client();
  ASSIGN_OR_RETURN(const auto known, client.controller().Watch(v1::WatchRequest()));
  const auto disks = absl::c_count_if(known.registry().servers(), [](const auto& server) {
    return server.state() == v1::SERVER_STATE_ACTIVE;
  });
  const ErasureProfile profile = ProfileLikeMinio(minio, static_cast<uint32_t>(disks));
  const v1::Settings& settings = known.registry().settings();
  if (!profile.coded() && minio.coded() && disks > 1 && settings.default_replicas() == 1) {
    v1::UpdateSettingsRequest mirrored;  // MinIO's 1+1
    mirrored.set_default_replicas(2);
    RETURN_IF_ERROR(client.controller().UpdateSettings(mirrored).status());
    return true;
  }
  if (!profile.coded() || profile == store.Profile()) return false;
  if (!may_lower &&
      !NeedsParityOfMinio(minio, static_cast<uint32_t>(disks), settings.default_replicas())) {
    return false;
  }
  ASSIGN_OR_RETURN(const v1::Protection protection, client::ParseErasure(profile.ToString()));
  ASSIGN_OR_RETURN(const auto request, client::PlanProtection(settings, protection, std::nullopt));
  RETURN_IF_ERROR(client.controller().UpdateSettings(request).status());
  RETURN_IF_ERROR(client::GetProtection(client, nullptr).status());  // waits for the masters
  store.set_replicas(profile.parity + 1);
  notes.push_back(absl::StrCat("erasure coding is set to ", profile.ToString(),
                               ", because MinIO had ", minio.ToString(),
                               "; 'ballast protection' changes it"));
  LogWarning("ballastd.conversion_note", {{"what", notes.back()}});
  return true;
}

}  // namespace

absl::Status ArrangeSpace(Store& store, const ConversionFlags& flags,
                          const s3::importer::DiskSurvey& survey, bool has_consumed,
                          absl::FunctionRef<absl::StatusOr<s3::importer::SpaceNeeds>()> forecast,
                          std::vector<std::string>& notes) {
  const bool consume = flags.mode == "consume";
  const bool may_adopt = !flags.protection_is_given && !has_consumed;
  if (may_adopt && survey.shards.parity > kParityFragmentsMax) {
    return absl::FailedPreconditionError(absl::StrCat(
        "MinIO's objects survive ", survey.shards.parity, " lost disks, and this store's at most ",
        kParityFragmentsMax, ". This start has deleted nothing; to accept that, add --erasure ",
        ProfileLikeMinio(survey.shards, kFragmentsMax).ToString()));
  }
  if (may_adopt) {
    const bool may_lower = consume || !flags.hosts.empty();
    RETURN_IF_ERROR(AdoptParity(store, survey.shards, may_lower, notes).status());
  }
  const uint64_t ample =
      GiB(1) +
      kReplicasMax * (survey.bytes + kAmpleOverheadBytes * (survey.versions + survey.markers));
  if (store.AwaitRedundancy().capacity.usable_bytes() > ample && !consume && !flags.prepares())
    return absl::OkStatus();
  ASSIGN_OR_RETURN(s3::importer::SpaceNeeds needs, forecast());
  if (may_adopt && !consume && needs.missing_to_copy_bytes != 0) {
    ASSIGN_OR_RETURN(const bool changed,
                     AdoptParity(store, survey.shards, /*may_lower=*/true, notes));
    if (changed) {
      ASSIGN_OR_RETURN(needs, forecast());
    }
  }
  const uint64_t missing = consume ? needs.missing_to_consume_bytes : needs.missing_to_copy_bytes;
  if (missing != 0 && flags.prepares()) {
    return absl::FailedPreconditionError(
        absl::StrCat("a copy does not fit beside the running MinIO: the disks lack ",
                     FormatBytes(missing), ". --minio-data check shows the alternatives"));
  }
  return missing == 0 ? absl::OkStatus() : RefuseForSpace(needs, flags);
}

absl::Status DiscardUploads(client::Client& client) {
  for (bool found = false;; found = true) {
    ASSIGN_OR_RETURN(const client::UploadPage page, client.uploads().List("", "", 0, kListPageMax));
    if (page.uploads.empty() && !found) return absl::OkStatus();
    if (page.uploads.empty()) break;
    for (const v1::UploadInfo& upload : page.uploads)
      RETURN_IF_ERROR(client.uploads().Abort(upload.upload_id()));
  }
  absl::Status freed = client.maintenance().FreeDoomed({}).status();
  if (absl::IsPermissionDenied(freed)) {  // a node of a secured cluster asks as a writer does
    freed = client.metadata()
                .AskGroups<v1::ReclaimSpaceResponse>(v1::ReclaimSpaceRequest(), {})
                .status();
  }
  RETURN_IF_ERROR(freed);
  client::RealPacer().Wait(kDeletionWait, nullptr);
  return absl::OkStatus();
}

ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks) {
  const uint32_t data = std::min<uint32_t>(minio.data, kDataFragmentsMax);
  if (disks <= data) return {};
  const uint32_t parity = std::min<uint32_t>({minio.parity, kParityFragmentsMax, disks / 2});
  const ErasureProfile profile{std::min(data, disks - parity), parity};
  return profile.valid() ? profile : ErasureProfile{};
}

bool NeedsParityOfMinio(ErasureProfile minio, uint32_t disks, uint32_t copies) {
  return ProfileLikeMinio(minio, disks).parity >= copies;
}

}  // namespace ballast::standalone
