// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/check.h"

#include <algorithm>
#include <ostream>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/maintenance_client.h"
#include "client/health/protection.h"
#include "client/object/uploads.h"
#include "common/base/byte_units.h"
#include "common/base/ip_network.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/chunks/profile_choice.h"
#include "common/types/cluster/nodes.h"
#include "importer/minio/live_check.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/minio/preparation.h"

namespace ballast::standalone {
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
