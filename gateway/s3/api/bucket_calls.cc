// SPDX-License-Identifier: Apache-2.0
// Buckets: make, remove, list, and what they are told of themselves.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/body/payload.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/lifecycle_rules.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr char kOwner[] = "ballast";
constexpr uint64_t kListedMax = 1000;
constexpr char kEverybody[] = "http://acs.amazonaws.com/groups/global/AllUsers";

absl::Status OnlyWholeBuckets() {
  return MakeError(kNotImplemented, "only whole buckets can be public: give the bucket that ACL");
}

void AddOwner(pugi::xml_node node) {
  pugi::xml_node owner = node.append_child("Owner");
  AddText(owner, "ID", kOwner);
  AddText(owner, "DisplayName", kOwner);
}

// A page of a bucket's objects, and how the client wants names to be written.
struct Listing {
  size_t bucket_bytes;  // of each key, before the name that S3 knows
  bool encode;
  uint64_t limit;
  client::ListResult page;

  std::string TextOf(absl::string_view name) const {
    return encode ? UriEncode(name, Slash::kKept) : std::string(name);
  }
  absl::string_view NameOf(const v1::ObjectInfo& object) const {
    return absl::string_view(object.key()).substr(bucket_bytes);
  }
  absl::string_view last() const { return NameOf(page.objects.back()); }
};

absl::StatusOr<Listing> ReadListing(Call& call, absl::string_view after) {
  const std::string bucket = call.name.bucket + "/";
  Listing list{.bucket_bytes = bucket.size(),
               .encode = call.query.Get("encoding-type") == "url",
               .limit = kListedMax,
               .page = {}};
  if (const absl::string_view max = call.query.Get("max-keys");
      !max.empty() && !absl::SimpleAtoi(max, &list.limit)) {
    return MakeError(kInvalidArgument, "max-keys is no number");
  }
  list.limit = std::min(list.limit, kListedMax);
  if (list.limit > 0) {
    client::ListOptions options;
    options.prefix = absl::StrCat(bucket, call.query.Get("prefix"));
    options.start_after = after.empty() ? "" : absl::StrCat(bucket, after);
    options.delimiter = std::string(call.query.Get("delimiter"));
    options.limit = list.limit;
    ASSIGN_OR_RETURN(list.page, call.client.List(options));
  }
  return list;
}

// The root with what all lists of objects say of themselves.
pugi::xml_node AddListing(pugi::xml_document& document, const char* root_name, const Call& call,
                          const Listing& list) {
  pugi::xml_node root = AddRoot(document, root_name);
  AddText(root, "Name", call.name.bucket);
  AddText(root, "Prefix", list.TextOf(call.query.Get("prefix")));
  AddText(root, "Delimiter", list.TextOf(call.query.Get("delimiter")));
  AddNumber(root, "MaxKeys", list.limit);
  if (list.encode) AddText(root, "EncodingType", "url");
  AddText(root, "IsTruncated", list.page.more ? "true" : "false");
  return root;
}

void AddObjects(pugi::xml_node root, const Listing& list, const char* element, bool owners) {
  for (const v1::ObjectInfo& object : list.page.objects) {
    const std::string name = list.TextOf(list.NameOf(object));
    if (object.is_folder()) {
      AddText(root.append_child("CommonPrefixes"), "Prefix", name);
      continue;
    }
    pugi::xml_node one = root.append_child(element);
    AddText(one, "Key", name);
    AddText(one, "LastModified", XmlDate(object.modified_unix_ms()));
    AddText(one, "ETag", Quoted(EtagOf(object)));
    AddNumber(one, "Size", object.size_bytes());
    if (owners) AddOwner(one);
    AddText(one, "StorageClass", "STANDARD");
  }
}

// One of the texts that a bucket keeps: GET, PUT or DELETE.
absl::Status KeptText(Call& call, std::string Bucket::*text, const char* root,
                      const ErrorCode& missing) {
  if (call.request.method == "GET") {
    return (call.bucket.*text).empty() ? MakeError(missing, "the bucket has none")
                                       : SendXml(call, call.bucket.*text);
  }
  std::string fresh;
  if (call.request.method == "PUT") {
    pugi::xml_document document;
    ASSIGN_OR_RETURN(fresh, ReadXml(call, document, root));
    if (text == &Bucket::lifecycle) {
      RETURN_IF_ERROR(CheckLifecycle(document.document_element()));
    }
  }
  RETURN_IF_ERROR(
      call.buckets.Change(call.name.bucket, [&](Bucket& bucket) { bucket.*text = fresh; }));
  return call.response.Send(call.request.method == "PUT" ? 200 : 204);
}

// Whether this lets everybody read, which is all that they can be allowed. Who has a key has his rights by that.
absl::StatusOr<bool> ForEverybody(absl::string_view grantee, absl::string_view permission) {
  if (!absl::StrContains(grantee, kEverybody)) return false;
  return permission == "READ" ? absl::StatusOr<bool>(true)
                              : MakeError(kNotImplemented, "everybody can only be allowed to READ");
}

// Whether everybody may read, as the headers have it; none: they say nothing of it.
absl::StatusOr<std::optional<bool>> PublicByHeaders(const Request& request) {
  static constexpr std::pair<const char*, const char*> kGrants[] = {
      {"x-amz-grant-read", "READ"},
      {"x-amz-grant-write", "WRITE"},
      {"x-amz-grant-read-acp", "READ_ACP"},
      {"x-amz-grant-write-acp", "WRITE_ACP"},
      {"x-amz-grant-full-control", "FULL_CONTROL"},
  };
  std::optional<bool> is_public;
  if (const absl::string_view canned = request.Get("x-amz-acl"); !canned.empty()) {
    if (canned == "public-read-write") return ForEverybody(kEverybody, "WRITE").status();
    is_public = canned == "public-read";
  }
  for (const auto& [header, permission] : kGrants) {
    if (const auto grantees = request.Find(header); grantees.has_value()) {
      ASSIGN_OR_RETURN(const bool everybody, ForEverybody(*grantees, permission));
      is_public = is_public.value_or(false) || everybody;
    }
  }
  return is_public;
}

// Everybody may read, or those with a key.
absl::Status AccessList(Call& call) {
  if (!call.name.key.empty()) {
    RETURN_IF_ERROR(call.client.Stat(call.key()).status());
  }
  if (call.request.method == "GET") {
    pugi::xml_document document;
    pugi::xml_node root = AddRoot(document, "AccessControlPolicy");
    AddOwner(root);
    pugi::xml_node list = root.append_child("AccessControlList");
    const auto grant = [&list](const char* type, const char* name, const char* value,
                               const char* permission) {
      pugi::xml_node one = list.append_child("Grant");
      pugi::xml_node grantee = one.append_child("Grantee");
      grantee.append_attribute("xmlns:xsi") = "http://www.w3.org/2001/XMLSchema-instance";
      grantee.append_attribute("xsi:type") = type;
      AddText(grantee, name, value);
      AddText(one, "Permission", permission);
    };
    grant("CanonicalUser", "ID", kOwner, "FULL_CONTROL");
    if (call.bucket.public_read) {
      grant("Group", "URI", kEverybody, "READ");
    }
    return SendXml(call, ToText(document));
  }
  ASSIGN_OR_RETURN(std::optional<bool> is_public, PublicByHeaders(call.request));
  if (!is_public.has_value()) {
    pugi::xml_document document;
    RETURN_IF_ERROR(ReadXml(call, document, "AccessControlPolicy").status());
    is_public = false;
    for (const pugi::xml_node one :
         document.document_element().child("AccessControlList").children("Grant")) {
      ASSIGN_OR_RETURN(const bool everybody, ForEverybody(TextOf(one.child("Grantee"), "URI"),
                                                          TextOf(one, "Permission")));
      is_public = *is_public || everybody;
    }
  }
  if (!call.name.key.empty()) {
    return *is_public && !call.bucket.public_read ? OnlyWholeBuckets() : call.response.Send(200);
  }
  RETURN_IF_ERROR(call.buckets.Change(
      call.name.bucket, [&is_public](Bucket& bucket) { bucket.public_read = *is_public; }));
  return call.response.Send(200);
}

}  // namespace

absl::Status CheckObjectAcl(const Request& request, const Bucket& bucket) {
  ASSIGN_OR_RETURN(const std::optional<bool> is_public, PublicByHeaders(request));
  return is_public.value_or(false) && !bucket.public_read ? OnlyWholeBuckets() : absl::OkStatus();
}

absl::Status ListBuckets(Call& call, Rights& rights) {
  ASSIGN_OR_RETURN(const auto buckets, call.buckets.List());
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ListAllMyBucketsResult");
  AddOwner(root);
  pugi::xml_node list = root.append_child("Buckets");
  for (const Bucket& bucket : buckets) {
    if (!rights.Check(call.caller, /*writes=*/false, bucket.name).ok()) continue;
    pugi::xml_node one = list.append_child("Bucket");
    AddText(one, "Name", bucket.name);
    AddText(one, "CreationDate", XmlDate(bucket.created_unix_ms));
  }
  return SendXml(call, ToText(document));
}

absl::Status CreateBucket(Call& call) {
  Bucket fresh;
  fresh.name = call.name.bucket;
  fresh.created_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  ASSIGN_OR_RETURN(const std::optional<bool> is_public, PublicByHeaders(call.request));
  fresh.public_read = is_public.value_or(false);
  RETURN_IF_ERROR(call.buckets.Create(fresh));
  call.response.AddHeader("Location", absl::StrCat("/", fresh.name));
  return call.response.Send(200);
}

absl::Status DeleteBucket(Call& call) {
  RETURN_IF_ERROR(call.buckets.Delete(call.name.bucket));
  return call.response.Send(204);
}

absl::Status HeadBucket(Call& call) {
  call.response.AddHeader("x-amz-bucket-region", call.options.region);
  return call.response.Send(200);
}

absl::Status ListObjects(Call& call) {
  const bool v2 = call.query.Get("list-type") == "2";
  std::string after(call.query.Get(v2 ? "start-after" : "marker"));
  const absl::string_view token = call.query.Get("continuation-token");
  if (v2 && !token.empty() && !absl::WebSafeBase64Unescape(token, &after)) {
    return MakeError(kInvalidArgument, "continuation-token is none of ours");
  }
  ASSIGN_OR_RETURN(const Listing list, ReadListing(call, after));
  pugi::xml_document document;
  pugi::xml_node root = AddListing(document, "ListBucketResult", call, list);
  if (v2) {
    AddNumber(root, "KeyCount", list.page.objects.size());
    if (!token.empty()) AddText(root, "ContinuationToken", token);
    if (!call.query.Get("start-after").empty()) {
      AddText(root, "StartAfter", list.TextOf(call.query.Get("start-after")));
    }
    if (list.page.more) {
      AddText(root, "NextContinuationToken", absl::WebSafeBase64Escape(list.last()));
    }
  } else {
    AddText(root, "Marker", list.TextOf(call.query.Get("marker")));
    if (list.page.more) AddText(root, "NextMarker", list.TextOf(list.last()));
  }
  AddObjects(root, list, "Contents", /*owners=*/!v2 || call.query.Get("fetch-owner") == "true");
  return SendXml(call, ToText(document));
}

absl::Status ListVersions(Call& call) {
  const absl::string_view marker = call.query.Get("key-marker");
  ASSIGN_OR_RETURN(const Listing list, ReadListing(call, marker));
  pugi::xml_document document;
  pugi::xml_node root = AddListing(document, "ListVersionsResult", call, list);
  AddText(root, "KeyMarker", list.TextOf(marker));
  AddText(root, "VersionIdMarker", "");
  if (list.page.more) {
    AddText(root, "NextKeyMarker", list.TextOf(list.last()));
    AddText(root, "NextVersionIdMarker", "null");
  }
  AddObjects(root, list, "Version", /*owners=*/true);
  for (pugi::xml_node one : root.children("Version")) {
    AddText(one, "VersionId", "null");
    AddText(one, "IsLatest", "true");
  }
  return SendXml(call, ToText(document));
}

absl::StatusOr<bool> TryProperties(Call& call) {
  const Query& query = call.query;
  const bool get = call.request.method == "GET";
  const auto answered = [](const absl::Status& status) -> absl::StatusOr<bool> {
    RETURN_IF_ERROR(status);
    return true;
  };
  if (query.Has("acl")) return answered(AccessList(call));
  if (!call.name.key.empty()) return false;
  if (query.Has("cors"))
    return answered(KeptText(call, &Bucket::cors, "CORSConfiguration", kNoSuchCors));
  if (query.Has("lifecycle")) {
    return answered(KeptText(call, &Bucket::lifecycle, "LifecycleConfiguration", kNoSuchLifecycle));
  }
  if (query.Has("tagging")) {
    return answered(KeptText(call, &Bucket::tagging, "Tagging", kNoSuchTags));
  }
  if (!get) return false;
  // What tools ask before they go on.
  if (query.Has("location")) {
    pugi::xml_document document;
    AddRoot(document, "LocationConstraint")
        .text()
        .set(call.options.region == "us-east-1" ? "" : call.options.region.c_str());
    return answered(SendXml(call, ToText(document)));
  }
  static constexpr std::pair<const char*, const char*> kEmpty[] = {
      {"versioning", "VersioningConfiguration"},
      {"logging", "BucketLoggingStatus"},
      {"notification", "NotificationConfiguration"},
      {"accelerate", "AccelerateConfiguration"},
  };
  for (const auto& [name, root] : kEmpty) {
    if (query.Has(name)) {
      pugi::xml_document document;
      AddRoot(document, root);
      return answered(SendXml(call, ToText(document)));
    }
  }
  if (query.Has("requestPayment")) {
    pugi::xml_document document;
    AddText(AddRoot(document, "RequestPaymentConfiguration"), "Payer", "BucketOwner");
    return answered(SendXml(call, ToText(document)));
  }
  static constexpr std::pair<const char*, ErrorCode> kMissing[] = {
      {"policy", kNoSuchPolicy},
      {"policyStatus", kNoSuchPolicy},
      {"encryption", {"ServerSideEncryptionConfigurationNotFoundError", 404}},
      {"object-lock", {"ObjectLockConfigurationNotFoundError", 404}},
      {"website", {"NoSuchWebsiteConfiguration", 404}},
      {"replication", {"ReplicationConfigurationNotFoundError", 404}},
      {"ownershipControls", {"OwnershipControlsNotFoundError", 404}},
      {"publicAccessBlock", {"NoSuchPublicAccessBlockConfiguration", 404}},
  };
  for (const auto& [name, error] : kMissing) {
    if (query.Has(name)) return MakeError(error, "the bucket has none");
  }
  return false;
}

}  // namespace ballast::s3
