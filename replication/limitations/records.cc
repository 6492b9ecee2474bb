// SPDX-License-Identifier: Apache-2.0
#include "replication/limitations/records.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/objects/replicas.h"
#include "catalog/records/records.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/kms_probe.h"
#include "replication/transfer/remote_store.h"

namespace ballast::replication {
namespace {

constexpr LimitationRow kLimitationRows[] = {
    {Limitation::kVersions, "versions", "older versions", "only the newest is kept"},
    {Limitation::kLocks, "locks", "object lock", "locked versions fail"},
    {Limitation::kTags, "tags", "tags", "objects arrive without them"},
    {Limitation::kAcls, "acls", "object ACLs",
     "the remote bucket's settings decide who reads private objects"},
    {Limitation::kEncryption, "encryption", "SSE-S3",
     "encrypted objects are sent only with --allow-plaintext"},
    {Limitation::kNamedKeys, "named_keys", "KMS key names",
     "objects get the remote bucket's default KMS key, and fail if it has none"},
    {Limitation::kLargeMetadata, "large_metadata", "large metadata",
     "the largest entries are left out until the rest fits, although applications may need them"},
    {Limitation::kRedirects, "redirects", "website redirects", "objects arrive without them"},
    {Limitation::kChecksums, "checksums", "checksums", "MD5 still protects each transfer"},
    {Limitation::kUnequalParts, "unequal_parts", "unequal parts",
     "such objects get equal parts and another ETag"},
    {Limitation::kConditions, "conditions", "conditional writes",
     "a simultaneous write by another client may be overwritten"},
};

constexpr absl::string_view kUnsupportedCodes[] = {"AccessControlListNotSupported",
                                                   "InvalidArgument",
                                                   "InvalidEncryptionAlgorithmError",
                                                   "InvalidRequest",
                                                   "MetadataTooLarge",
                                                   "NotImplemented",
                                                   "NotSupported",
                                                   "UnsupportedArgument",
                                                   "XNotImplemented"};

using s3::importer::RefusalTopic;
using s3::importer::Upload;

// How a refusal names its cause. The first that applies counts.
constexpr std::pair<RefusalTopic, Limitation> kNamedCauses[] = {
    {RefusalTopic::kTags, Limitation::kTags},
    {RefusalTopic::kAcls, Limitation::kAcls},
    {RefusalTopic::kRedirects, Limitation::kRedirects},
    {RefusalTopic::kChecksums, Limitation::kChecksums},
    {RefusalTopic::kLargeMetadata, Limitation::kLargeMetadata},
    {RefusalTopic::kParts, Limitation::kUnequalParts},
};

bool EqualizeParts(Upload& upload) {
  const std::vector<uint64_t>& parts = upload.parts;
  if (parts.size() < 2 ||
      (parts.back() <= parts[0] && std::equal(parts.begin() + 1, parts.end() - 1, parts.begin()))) {
    return false;
  }
  upload.parts = s3::importer::EvenParts(upload.size_bytes);
  upload.etag.clear();
  if (absl::StrContains(upload.checksum, '-')) upload.checksum_kind.reset();
  return true;
}

// To R2's limit if it is above that, and otherwise to Amazon's; by at least one entry.
bool ShrinkMetadata(s3::importer::Headers& headers) {
  std::vector<std::pair<size_t, std::string>> removable;
  size_t total = 0;
  for (const auto& [header, value] : headers) {
    absl::string_view name = header;
    if (!absl::ConsumePrefix(&name, "x-amz-meta-")) continue;
    total += name.size() + value.size();
    // Amazon's encryption clients cannot decrypt an object without their entries.
    if (!absl::StartsWith(name, "ballast-") && !absl::StartsWith(name, "x-amz-"))
      removable.emplace_back(name.size() + value.size(), header);
  }
  const size_t limit = total > KiB(8) ? KiB(8) : KiB(2);
  absl::c_sort(removable, std::greater<>());
  for (const auto& [size, header] : removable) {
    headers.erase(header);
    total -= size;
    if (total <= limit) break;
  }
  return !removable.empty();
}

bool RemoveFromUpload(Limitation what, Upload& upload) {
  switch (what) {
    case Limitation::kTags:
      return upload.attributes.erase("x-amz-tagging") != 0;
    case Limitation::kAcls:
      return upload.attributes.erase("x-amz-acl") != 0;
    case Limitation::kRedirects:
      return upload.attributes.erase("x-amz-website-redirect-location") != 0;
    case Limitation::kChecksums:
      return std::exchange(upload.checksum_kind, std::nullopt).has_value();
    case Limitation::kConditions:
      return !std::exchange(upload.condition, s3::importer::Headers()).empty();
    case Limitation::kLargeMetadata:
      return ShrinkMetadata(upload.attributes);
    case Limitation::kUnequalParts:
      return EqualizeParts(upload);
    default:
      return false;
  }
}

bool IsGeneralRefusal(Limitation cause, const absl::Status& refusal) {
  if (cause == Limitation::kUnequalParts) return Mentions(refusal, RefusalTopic::kEqualParts);
  // A store may lack only one algorithm.
  return cause != Limitation::kChecksums && IsUnsupported(refusal) &&
         (absl::IsUnimplemented(refusal) || Mentions(refusal, RefusalTopic::kUnsupportedHeader));
}

nlohmann::json LimitationFields(const LimitationRecord& record) {
  nlohmann::json fields = {{"url", record.url}, {"probed", record.probed}};
  for (const LimitationRow& row : LimitationRows())
    fields[row.name] = record.limitations.contains(row.limitation);
  return fields;
}

absl::Status ChangeLimitations(client::Client& client, const std::string& name,
                               const std::string& url,
                               absl::FunctionRef<void(LimitationRecord&)> change) {
  const client::Records records(client, kLimitationsDirectory);
  return client::RepeatOnConflict([&]() -> absl::Status {
    const absl::StatusOr<client::Records::Record> stored = records.Read(name);
    if (absl::IsDataLoss(stored.status())) {
      RETURN_IF_ERROR(records.Remove(name));
    } else if (!absl::IsNotFound(stored.status())) {
      RETURN_IF_ERROR(stored.status());
    }
    const LimitationRecord before = LimitationRecord::Parse(stored.ok() ? stored->text : "");
    LimitationRecord after = before.url == url ? before : LimitationRecord{.url = url};
    change(after);
    if (after == before) return absl::OkStatus();
    return records.Write(name, LimitationFields(after), stored.ok() ? stored->generation : 0);
  });
}

}  // namespace

absl::Span<const LimitationRow> LimitationRows() { return kLimitationRows; }

const LimitationRow& RowOf(Limitation limitation) {
  return *absl::c_find_if(kLimitationRows,
                          [&](const LimitationRow& row) { return row.limitation == limitation; });
}

bool IsUnsupported(const absl::Status& refusal) {
  return (absl::IsUnimplemented(refusal) || absl::IsInvalidArgument(refusal)) &&
         absl::c_linear_search(kUnsupportedCodes, s3::importer::ErrorCodeOf(refusal));
}

Limitations DocumentedLimitations(absl::string_view url) {
  return absl::EndsWithIgnoreCase(absl::StripSuffix(url, ":443"), ".r2.cloudflarestorage.com")
             ? Limitations{Limitation::kUnequalParts}
             : Limitations();
}

Limitations ReduceInAdvance(const Limitations& lacks, Upload& upload) {
  Limitations removed;
  for (const Limitation one : lacks) {
    if (one != Limitation::kAcls && one != Limitation::kLargeMetadata &&
        RemoveFromUpload(one, upload)) {
      removed.insert(one);
    }
  }
  return removed;
}

std::optional<Reduction> ReduceAfter(const absl::Status& refusal, Upload& upload) {
  std::vector<Limitation> suspects;
  if (absl::IsUnimplemented(refusal) || absl::IsInvalidArgument(refusal)) {
    for (const auto& [topic, cause] : kNamedCauses) {
      if (Mentions(refusal, topic) && RemoveFromUpload(cause, upload))
        return Reduction{cause, /*is_named=*/true, IsGeneralRefusal(cause, refusal)};
    }
    if (absl::IsUnimplemented(refusal)) suspects.push_back(Limitation::kConditions);
    suspects.push_back(Limitation::kChecksums);
    suspects.push_back(Limitation::kAcls);
    if (absl::IsUnimplemented(refusal) && IsUnsupported(refusal)) {
      suspects.push_back(Limitation::kRedirects);
      suspects.push_back(Limitation::kTags);
    }
  }
  if (absl::IsPermissionDenied(refusal)) suspects.push_back(Limitation::kAcls);
  for (const Limitation suspect : suspects) {
    if (RemoveFromUpload(suspect, upload)) return Reduction{suspect};
  }
  return std::nullopt;
}

LimitationRecord LimitationRecord::Parse(const std::string& text) {
  nlohmann::json fields = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object() || !fields["url"].is_string()) return {};
  const auto is_set = [&](const char* name) {
    return fields[name].is_boolean() && fields[name].get<bool>();
  };
  LimitationRecord record{.url = fields["url"].get<std::string>(), .probed = is_set("probed")};
  for (const LimitationRow& row : LimitationRows()) {
    if (is_set(row.name)) record.limitations.insert(row.limitation);
  }
  return record;
}

absl::StatusOr<LimitationRecord> ReadLacks(client::Client& client,
                                           const s3::Destination& destination) {
  const auto stored = client::Records(client, kLimitationsDirectory).Read(destination.name);
  if (absl::IsNotFound(stored.status()) || absl::IsDataLoss(stored.status()))
    return LimitationRecord();
  RETURN_IF_ERROR(stored.status());
  const LimitationRecord record = LimitationRecord::Parse(stored->text);
  return record.url == destination.url ? record : LimitationRecord();
}

absl::Status StoreProbe(client::Client& client, const s3::Destination& destination,
                        const ProbedFeatures& found) {
  return ChangeLimitations(client, destination.name, destination.url,
                           [&](LimitationRecord& record) {
                             record.probed = true;
                             for (const Limitation one : found.has) record.limitations.erase(one);
                             record.limitations.insert(found.lacks.begin(), found.lacks.end());
                             record.limitations.merge(DocumentedLimitations(destination.url));
                           });
}

absl::Status ForgetLimitations(client::Client& client, const std::string& destination) {
  const client::Records records(client, kLimitationsDirectory);
  ASSIGN_OR_RETURN(const auto objects, records.List());
  for (const auto& [name, object] : objects) {
    if (name.substr(0, name.find('/')) != destination) continue;
    const absl::Status removed = records.Remove(name);
    if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  }
  return absl::OkStatus();
}

absl::Status ForgetOmissions(client::Client& client, const std::string& destination,
                             const std::string& bucket) {
  const absl::Status removed =
      client::Records(client, kLimitationsDirectory).Remove(absl::StrCat(destination, "/", bucket));
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

void KnownLimitations::Refresh(client::Client& client, s3::importer::Store& store,
                               const std::string& bucket) {
  const absl::StatusOr<LimitationRecord> record = ReadLacks(client, destination_);
  if (!record.ok()) return;
  {
    const absl::MutexLock lock(&mu_);
    lacks_ = record->limitations;
  }
  if (record->probed || bucket.empty()) return;
  const absl::StatusOr<ProbedFeatures> found = ProbeFeatures(store, bucket);
  if (found.ok() && StoreProbe(client, destination_, *found).ok()) Refresh(client, store, "");
}

Limitations KnownLimitations::lacks() {
  const absl::MutexLock lock(&mu_);
  return lacks_;
}

void KnownLimitations::Learn(client::Client& client, Limitation lack) {
  {
    const absl::MutexLock lock(&mu_);
    if (!lacks_.insert(lack).second) return;
  }
  ChangeLimitations(client, destination_.name, destination_.url, [&](LimitationRecord& record) {
    record.limitations.insert(lack);
  }).IgnoreError();
}

absl::Status KnownLimitations::NoteOmitted(client::Client& client, const Limitations& omitted) {
  {
    const absl::MutexLock lock(&mu_);
    if (absl::c_includes(omitted_, omitted)) return absl::OkStatus();
  }
  RETURN_IF_ERROR(ChangeLimitations(client, absl::StrCat(destination_.name, "/", bucket_),
                                    /*url=*/"", [&](LimitationRecord& record) {
                                      record.limitations.insert(omitted.begin(), omitted.end());
                                    }));
  const absl::MutexLock lock(&mu_);
  omitted_.insert(omitted.begin(), omitted.end());
  return absl::OkStatus();
}

namespace {

using s3::importer::StoreReply;
using s3::importer::StoreRequest;

constexpr absl::Duration kFeatureProbeSilenceMax = absl::Seconds(10);
constexpr char kProbedSseHeader[] = "x-amz-server-side-encryption";
constexpr size_t kProbedMetadataBytes = 2100;  // above Amazon's limit

class FeatureProbe {
 public:
  FeatureProbe(s3::importer::Store& store, const std::string& bucket) : store_(store) {
    bucket_.bucket = bucket;
    bucket_.silence_max = kFeatureProbeSilenceMax;
    object_ = bucket_;
    object_.key = absl::StrCat(".ballast-probe-", absl::Hex(MakeSeed(), absl::kZeroPad16));
  }

  absl::StatusOr<ProbedFeatures> Run() {
    const absl::StatusOr<StoreReply> versioning = ReadVersioning(store_, bucket_);
    if (versioning.ok() && versioning->headers.contains(s3::kBucketIdHeader)) {
      for (const LimitationRow& row : LimitationRows()) found_.has.insert(row.limitation);
      return found_;
    }
    RETURN_IF_ERROR(Judge(Limitation::kVersions, versioning.status()));
    // A key that may not abort would leave uploads behind.
    const absl::Status may_abort = Send(object_.With("DELETE", {{"uploadId", "none"}}));
    if (absl::IsPermissionDenied(may_abort)) return may_abort;
    // Unless this works, a refusal below need not be that of the header.
    ASSIGN_OR_RETURN(const std::string aborted_id, BeginAndAbort({}));

    if (versioning.ok() && s3::importer::RootText(versioning->body, "Status").empty()) {
      RETURN_IF_ERROR(TestOperation(Limitation::kVersions,
                                    bucket_.With("GET", {{"versions", ""}, {"max-keys", "1"}})));
    }
    RETURN_IF_ERROR(TestOperation(Limitation::kLocks, bucket_.With("GET", {{"object-lock", ""}})));
    RETURN_IF_ERROR(TestHeader(Limitation::kTags, "x-amz-tagging", "a=b"));
    if (found_.has.contains(Limitation::kTags)) {  // some stores ignore the header
      RETURN_IF_ERROR(TestOperation(Limitation::kTags, object_.With("GET", {{"tagging", ""}})));
    }
    RETURN_IF_ERROR(TestHeader(Limitation::kAcls, "x-amz-acl", "private"));
    RETURN_IF_ERROR(TestHeader(Limitation::kChecksums, "x-amz-checksum-algorithm", "CRC32"));
    RETURN_IF_ERROR(TestHeader(Limitation::kRedirects, "x-amz-website-redirect-location", "/"));
    RETURN_IF_ERROR(TestHeader(Limitation::kLargeMetadata, "x-amz-meta-a",
                               std::string(kProbedMetadataBytes, 'a')));
    RETURN_IF_ERROR(TestEncryption());
    RETURN_IF_ERROR(TestConditions(aborted_id));
    return found_;
  }

 private:
  absl::Status Send(const StoreRequest& request) {
    return store_.CallWithRetries(request).status();
  }

  absl::StatusOr<std::string> BeginAndAbort(s3::importer::Headers headers) {
    StoreRequest create = object_.With("POST", {{"uploads", ""}});
    create.headers = std::move(headers);
    ASSIGN_OR_RETURN(const StoreReply begun, store_.CallWithRetries(create));
    std::string id = s3::importer::RootText(begun.body, "UploadId");
    if (id.empty()) return absl::UnavailableError("destination: it began no upload");
    StoreRequest abort = object_.With("DELETE", {{"uploadId", id}});
    abort.is_cleanup = true;
    const absl::Status aborted = Send(abort);
    if (aborted.ok() || absl::IsNotFound(aborted)) return id;
    return absl::UnavailableError(absl::StrCat("cannot abort an upload: ", aborted.message()));
  }

  void Set(Limitation feature, bool has) {
    (has ? found_.has : found_.lacks).insert(feature);
    (has ? found_.lacks : found_.has).erase(feature);
  }

  absl::Status Judge(Limitation feature, const absl::Status& status) {
    if (absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
    if (status.ok() || IsUnsupported(status)) {
      Set(feature, status.ok());
    } else {
      found_.warnings.push_back(
          absl::StrCat("cannot test ", RowOf(feature).noun, ": ", status.message()));
    }
    return absl::OkStatus();
  }

  absl::Status TestHeader(Limitation feature, const std::string& name, const std::string& value) {
    return Judge(feature, BeginAndAbort({{name, value}}).status());
  }

  // The request's subject need not exist, so only 501 counts against the store.
  absl::Status TestOperation(Limitation feature, const StoreRequest& request) {
    const absl::Status status = Send(request);
    if (absl::IsInvalidArgument(status)) return absl::OkStatus();
    return Judge(feature, absl::IsNotFound(status) ? absl::OkStatus() : status);
  }

  absl::Status TestEncryption() {
    const auto confirmed =
        s3::importer::TryEncryptedUpload(store_, object_, {{kProbedSseHeader, "AES256"}});
    if (!confirmed.ok()) return Judge(Limitation::kEncryption, confirmed.status());
    Set(Limitation::kEncryption, confirmed->contains(kProbedSseHeader));
    return absl::OkStatus();
  }

  // A store may look for the upload first, so this cannot show that it has conditions.
  absl::Status TestConditions(const std::string& aborted_id) {
    StoreRequest complete = object_.With("POST", {{"uploadId", aborted_id}});
    complete.headers["if-none-match"] = "*";
    complete.document =
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>0</ETag></Part>"
        "</CompleteMultipartUpload>";
    const absl::Status status = store_.Call(complete).status();
    return absl::IsUnimplemented(status) ? Judge(Limitation::kConditions, status)
                                         : absl::OkStatus();
  }

  s3::importer::Store& store_;
  StoreRequest bucket_;
  StoreRequest object_;
  ProbedFeatures found_;
};

}  // namespace

absl::StatusOr<ProbedFeatures> ProbeFeatures(s3::importer::Store& store,
                                             const std::string& bucket) {
  return FeatureProbe(store, bucket).Run();
}

std::vector<std::string> BucketNamesIn(const std::string& listing) {
  pugi::xml_document document;
  document.load_buffer(listing.data(), listing.size());
  std::vector<std::string> names;
  for (const pugi::xml_node one : document.document_element().child("Buckets").children("Bucket"))
    names.emplace_back(one.child_value("Name"));
  return names;
}

absl::StatusOr<StoreReply> ReadVersioning(s3::importer::Store& store, const StoreRequest& bucket) {
  absl::StatusOr<StoreReply> reply = store.Call(bucket.With("GET", {{"versioning", ""}}));
  if (s3::importer::ErrorCodeOf(reply.status()) != "AccessDenied") return reply;
  const absl::Status listed =
      store.Call(bucket.With("GET", {{"versions", ""}, {"max-keys", "1"}})).status();
  return absl::IsUnimplemented(listed) && IsUnsupported(listed) ? listed : reply.status();
}

}  // namespace ballast::replication
