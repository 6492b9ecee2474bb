// SPDX-License-Identifier: Apache-2.0
#include "node/minio/space.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/maintenance_client.h"
#include "client/admin/protection.h"
#include "client/object/uploads.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "node/minio/safety.h"
#include "node/minio/verdicts.h"

namespace ballast::standalone {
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

}  // namespace ballast::standalone
