// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/remote_bucket.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "client/object/uploads.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/limitations/probe.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

using importer::StoreRequest;

constexpr absl::Duration kPreparationSilenceMax = absl::Seconds(20);

StoreRequest WithDocument(StoreRequest request, const char* root, const char* element,
                          const std::string& text) {
  pugi::xml_document document;
  AddText(AddRoot(document, root), element, text);
  request.document = ToText(document);
  return request;
}

// Empty if the bucket or the store has no such setting.
absl::StatusOr<std::string> ReadRemoteSetting(importer::Store& remote, const StoreRequest& bucket,
                                              const char* subresource, const char* element) {
  const auto reply = remote.CallWithRetries(bucket.With("GET", {{subresource, ""}}));
  if (reply.ok()) return importer::RootText(reply->body, element);
  const absl::Status& status = reply.status();
  const bool has_no_versions =
      absl::IsPermissionDenied(status) &&
      absl::IsUnimplemented(replication::ReadVersioning(remote, bucket).status());
  if (absl::IsUnimplemented(status) || has_no_versions ||
      (absl::IsNotFound(status) && importer::ErrorCodeOf(status) != "NoSuchBucket")) {
    return "";
  }
  return status;
}

// At most providers, all accounts share the names of buckets.
absl::Status HintAtOtherName(const absl::Status& status, const std::string& name) {
  const std::string code = importer::ErrorCodeOf(status);
  if (code != "BucketAlreadyExists" && code != "AccessDenied") return status;
  const std::string text =
      absl::StrCat(status.message(), "; if another account owns '", name,
                   "', name another remote bucket, or use --remote-prefix with --all");
  return importer::WithErrorCode(absl::Status(status.code(), text), code);
}

absl::Status CreateRemoteBucket(importer::Store& remote, const StoreRequest& bucket,
                                const std::string& region, bool locks) {
  StoreRequest create = bucket.With("PUT");
  if (!region.empty() && region != "us-east-1") {
    create =
        WithDocument(std::move(create), "CreateBucketConfiguration", "LocationConstraint", region);
  }
  if (locks) create.headers["x-amz-bucket-object-lock-enabled"] = "true";
  absl::Status status = remote.CallWithRetries(create).status();
  if (locks && absl::IsUnimplemented(status))
    return CreateRemoteBucket(remote, bucket, region, false);
  return importer::ErrorCodeOf(status) == "BucketAlreadyOwnedByYou" ? absl::OkStatus() : status;
}

// An upload that is begun there and can be seen here shows that both are one bucket, also behind a proxy.
absl::Status CheckWritableAndForeign(client::Client& client, importer::Store& remote,
                                     StoreRequest probe, const Bucket& source,
                                     RemoteBucket& result) {
  probe.key = absl::StrCat(".ballast-probe-", absl::Hex(MakeSeed(), absl::kZeroPad16));
  ASSIGN_OR_RETURN(const importer::StoreReply begun,
                   remote.CallWithRetries(probe.With("POST", {{"uploads", ""}})));
  const std::string id = importer::RootText(begun.body, "UploadId");
  if (id.empty())
    return absl::FailedPreconditionError("the destination does not respond like an S3 store");
  const auto local = client.uploads().List(absl::StrCat(source.name, "/", probe.key), "", 0, 1);
  probe.is_cleanup = true;
  if (const absl::Status aborted =
          remote.CallWithRetries(probe.With("DELETE", {{"uploadId", id}})).status();
      !aborted.ok() && !absl::IsNotFound(aborted)) {
    result.warnings.push_back(
        absl::StrCat("cannot abort uploads in '", probe.bucket, "': ", aborted.message()));
  }
  RETURN_IF_ERROR(local.status());
  return local->uploads.empty()
             ? absl::OkStatus()
             : absl::FailedPreconditionError(absl::StrCat("the destination's '", probe.bucket,
                                                          "' is the source bucket itself"));
}

// False with a warning if the destination refuses.
absl::StatusOr<bool> TryToEnable(importer::Store& remote, const StoreRequest& request,
                                 const char* what, RemoteBucket& result) {
  const absl::Status status = remote.CallWithRetries(request).status();
  if (absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  if (!status.ok()) {
    result.warnings.push_back(absl::StrCat("the source has ", what, ", but '", request.bucket,
                                           "' cannot have it: ", status.message()));
  }
  return status.ok();
}

}  // namespace

importer::StoreOptions StoreOptionsOf(const Destination& destination) {
  importer::StoreOptions options;
  options.name = absl::StrCat("destination ", destination.name);
  options.url = destination.url;
  options.region = destination.region;
  options.key_id = destination.key_id;
  options.secret = destination.secret;
  options.certificates = destination.certificates;
  options.replicates = true;
  options.proxy = destination.proxy;
  if (const size_t scheme = options.proxy.find("://");
      scheme != std::string::npos && !destination.proxy_credentials.empty()) {
    options.proxy.insert(scheme + 3,
                         absl::StrReplaceAll(destination.proxy_credentials, {{"%", "%25"}}) + "@");
  }
  return options;
}

absl::StatusOr<RemoteBucket> PrepareRemoteBucket(client::Client& client, importer::Store& remote,
                                                 const Bucket& source, const std::string& name,
                                                 const std::string& region) {
  if (name == kUnbucketed) return RemoteBucket();  // RemoteLink finds its place
  StoreRequest bucket;
  bucket.bucket = name;
  bucket.silence_max = kPreparationSilenceMax;
  bucket.headers[kReplicationHeader] = BucketIdOf(client.cluster().cluster_id(), source.name);
  const bool source_locks = !source.object_lock.empty();
  RemoteBucket result;
  // Unlike that of HEAD, the response says why a key is refused.
  const absl::Status listed =
      remote.CallWithRetries(bucket.With("GET", {{"list-type", "2"}, {"max-keys", "1"}})).status();
  result.created = absl::IsNotFound(listed);
  RETURN_IF_ERROR(HintAtOtherName(
      result.created ? CreateRemoteBucket(remote, bucket, region, source_locks) : listed, name));
  RETURN_IF_ERROR(CheckWritableAndForeign(client, remote, bucket, source, result));

  for (const setting::Row& row : setting::Rows()) {
    if (!row.replication.how.has_value()) continue;
    const auto [root, element] = *row.replication.how;
    const std::string& own = source.*row.text();
    const bool wanted = (row.root == nullptr ? own : importer::RootText(own, element)) == "Enabled";
    const bool is_versioning = row.text() == &Bucket::versioning;
    const auto found = ReadRemoteSetting(remote, bucket, row.subresource, element);
    if (wanted || is_versioning) RETURN_IF_ERROR(found.status());
    bool enabled = found.value_or("") == "Enabled";
    if (wanted && !enabled) {
      const StoreRequest enable =
          WithDocument(bucket.With("PUT", {{row.subresource, ""}}), root, element, "Enabled");
      ASSIGN_OR_RETURN(enabled, TryToEnable(remote, enable, row.name, result));
    }
    if (is_versioning) result.versioned = enabled;
    if (row.text() == &Bucket::object_lock) result.locks = enabled;
  }
  return result;
}

}  // namespace ballast::s3
