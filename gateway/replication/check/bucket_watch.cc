// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/check/bucket_watch.h"

#include <map>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/replica_origin.h"
#include "gateway/replication/check/check_records.h"
#include "gateway/replication/lost_copy.h"
#include "gateway/replication/remote_bucket.h"
#include "gateway/replication/remote_link.h"
#include "gateway/s3/model/xml.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kWatchSilenceMax = absl::Seconds(5);

using CreationDates = std::map<std::string, std::string>;  // by bucket

// A key need not be allowed to list buckets, so only an outage is an error.
absl::StatusOr<CreationDates> ListCreationDates(const s3::Destination& destination,
                                                client::Cancellation& cancel) {
  s3::importer::StoreRequest list;
  list.silence_max = kWatchSilenceMax;
  const auto reply =
      s3::importer::RemoteStore(s3::StoreOptionsOf(destination), 0, cancel).Call(list);
  if (absl::IsUnavailable(reply.status())) return reply.status();
  CreationDates dates;
  if (!reply.ok()) return dates;
  pugi::xml_document document;
  const pugi::xml_node root =
      s3::ParseRoot(document, reply->body, "ListAllMyBucketsResult").value_or(pugi::xml_node());
  for (const pugi::xml_node bucket : root.child("Buckets").children("Bucket"))
    dates[bucket.child_value("Name")] = bucket.child_value("CreationDate");
  return dates;
}

// `created` is empty for a bucket that the listing lacks. Failure: the bucket cannot be asked.
absl::Status WatchRemoteBucket(client::Client& client, const s3::Destination& destination,
                               const s3::BoundTarget& bound, const std::string& created,
                               CheckState& state, client::Cancellation& cancel) {
  RemoteLink link(destination, bound.target.remote_bucket,
                  BucketIdOf(client.cluster().cluster_id(), bound.bucket.name), cancel);
  bool is_replaced = !state.bucket_created.empty() && created != state.bucket_created;
  if (created.empty()) {
    const absl::Status status = link.ReadTraits().status();
    const std::string code = s3::importer::ErrorCodeOf(status);
    if (code == "InvalidAccessKeyId") state.Suspect();  // an emptied store has lost the key too
    is_replaced = code == "NoSuchBucket";
    if (!is_replaced) return status;
  }
  if (is_replaced && !state.suspected) {
    ASSIGN_OR_RETURN(const bool lacks,
                     LacksSampledVersion(client, bound.bucket.name, bound.target, link, cancel));
    if (lacks) state.Suspect();
  }
  if (!created.empty()) state.bucket_created = created;
  return absl::OkStatus();
}

}  // namespace

absl::Status WatchRemoteBuckets(client::Client& client, const s3::Destination& destination,
                                const std::vector<const s3::BoundTarget*>& targets,
                                client::Cancellation& cancel) {
  if (targets.empty()) return absl::OkStatus();
  const CheckRecords records(client, &cancel);
  const absl::StatusOr<CreationDates> dates = ListCreationDates(destination, cancel);
  absl::Status outage = dates.status();
  for (const s3::BoundTarget* bound : targets) {
    ASSIGN_OR_RETURN(StoredCheck check, records.Read(bound->target.uuid));
    CheckState& state = check.state;
    state.Bind(bound->target.id);
    const std::string before = EncodeCheckState(state);
    absl::Status status = outage;
    if (status.ok()) {
      const auto date = dates->find(bound->target.remote_bucket);
      status = WatchRemoteBucket(client, destination, *bound,
                                 date == dates->end() ? "" : date->second, state, cancel);
    }
    if (cancel.cancelled()) return absl::CancelledError("interrupted");
    // The text may differ each time, and is not worth a write.
    if (status.ok() || state.unreachable.empty())
      state.unreachable = PrintableText(status.message().substr(0, CheckState::kErrorBytesMax));
    if (EncodeCheckState(state) != before) {
      const absl::Status written = records.Write(bound->target.uuid, check);
      if (ReasonOf(written) != v1::REASON_GENERATION_MISMATCH) RETURN_IF_ERROR(written);
    }
    if (absl::IsUnavailable(status)) outage = std::move(status);
  }
  return absl::OkStatus();
}

}  // namespace ballast::replication
