// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/object_attributes.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace ballast::s3 {
namespace attribute_table {
namespace {

using How = AttributeRule::How;
using Rules = ObjectAttribute::Rules;
using enum ObjectAttribute::Kind;

constexpr AttributeRule By(absl::string_view handler) { return {How::kByHandler, handler}; }
constexpr AttributeRule No(absl::string_view reason) { return {How::kExcluded, reason}; }

constexpr AttributeRule kAsIs{How::kAsIs};
constexpr AttributeRule kInEntries{How::kInEntries};
constexpr AttributeRule kComputed = By("the new object computes it from its bytes and parts");
constexpr AttributeRule kUnlisted = No("it would take a request for each version");
constexpr AttributeRule kFromRequest = No("as on Amazon, a copy has what its request gives it");
constexpr AttributeRule kLocal = No("it has a meaning only for this object in this store");
constexpr AttributeRule kNewTime = No("a new version has the time of its write");

// The columns: write, read, copy, undo;
//              replication to a Ballast and to another store, verify, import.
// clang-format off
constexpr Rules kHeader = {kAsIs, kAsIs, kAsIs, kAsIs,
                           kAsIs, kAsIs, kUnlisted, kAsIs};
constexpr Rules kOfAccounts = {By("AddObjectAccess"), By("GetObjectAcl"), kFromRequest, kAsIs,
                               kInEntries, No("it has other accounts"), kInEntries, By("AddObjectAcl")};
constexpr Rules kOfContent = {kComputed, By("GetObject"), kComputed, kAsIs,
                              kComputed, kComputed, kUnlisted, kComputed};
constexpr Rules kBookkeeping = {By("the handler that needs it"), kLocal, kLocal, kAsIs,
                                kLocal, kLocal, kLocal, kLocal};

constexpr ObjectAttribute kRows[] = {
    {.name = "cache-control", .kind = kDescription, .rules = kHeader, .is_list = true},
    {.name = "content-disposition", .kind = kDescription, .rules = kHeader},
    {.name = "content-encoding", .kind = kDescription, .rules = kHeader, .is_list = true},
    {.name = "content-language", .kind = kDescription, .rules = kHeader, .is_list = true},
    {.name = "content-type", .kind = kDescription, .rules = kHeader},
    {.name = "expires", .kind = kDescription, .rules = kHeader},
    {.name = "x-amz-website-redirect-location", .kind = kDescription, .rules = kHeader},
    {.name = "x-amz-meta-", .kind = kDescription, .rules = kHeader, .is_prefix = true, .is_list = true},
    {.name = "x-amz-tagging",
     .rules = {kAsIs, By("GetObjectTagging"), kAsIs, kAsIs,
               By("PlanUpload"), By("PlanUpload"), kUnlisted, By("ReadAttributes")}},
    {.name = "x-ballast-storage-class",
     .rules = {By("NewObjectMetadata"), kAsIs, kFromRequest, kAsIs,
               kAsIs, No("a class could archive the copy"), No("each store has its own transitions"),
               No("the source's classes need not exist here")},
     .header = "x-amz-storage-class"},

    {.name = "x-amz-acl-owner", .kind = kAccess, .rules = kOfAccounts, .sent_name = "x-amz-acl-owner-sent"},
    {.name = "x-amz-acl-grants", .kind = kAccess, .rules = kOfAccounts, .sent_name = "x-amz-acl-grants-sent"},
    // Private or public. A copy inherits it, so that renaming an object does not publish it.
    {.name = "x-amz-acl", .kind = kAccess,
     .rules = {By("AddObjectAccess"), By("GetObjectAcl"), kAsIs, kAsIs,
               kInEntries, By("PlanUpload, if it is private"), kInEntries, By("AddObjectAcl")}},

    {.name = "etag",
     .rules = {kComputed, By("EtagOf"), kComputed, kAsIs,
               kComputed, kComputed, By("CompareKey"), kComputed}},
    {.name = "parts", .rules = kOfContent},
    {.name = "part-sizes", .rules = kOfContent},
    {.name = "part-checksums", .rules = kOfContent},
    {.name = "x-amz-checksum-", .rules = kOfContent, .is_prefix = true},
    {.name = "x-ballast-plain-size", .rules = kOfContent},
    {.name = "x-ballast-part-groups", .rules = kOfContent},
    {.name = "x-ballast-sealed-checksums", .rules = kOfContent},
    {.name = "x-ballast-encryption",
     .rules = {By("NewDataKey"), By("DescribeEncryption"), By("NewDataKey"), kAsIs,
               By("PrepareUpload"), By("PrepareUpload"), kUnlisted, By("ReadAttributes")}},

    {.name = "x-amz-ballast-origin",
     .rules = {kAsIs, kAsIs, kAsIs, kAsIs,
               kAsIs, No("it does not know the header"), kUnlisted, By("OriginOf")}},
    {.name = "x-ballast-replica",
     .rules = {By("AddReplicaOrigin"), By("DescribeOrigin"), No("a copy is no replica"), kAsIs,
               By("PrepareUpload"), By("OriginMetadata"), By("CompareKey"), No("an import is no replica")}},
    {.name = "x-ballast-version-id",
     .rules = {By("RequestedKeptId"), By("DescribeVersion"), No("a copy is another version"), By("RestoreDeleted"),
               By("PrepareUpload"), No("it assigns its own"), No("other stores do not keep it"), By("CopyEntry")}},
    {.name = "upload",
     .rules = {By("CompleteUpload"), kLocal, kComputed, kAsIs,
               kLocal, kLocal, kLocal, kLocal}},

    {.name = "lock", .kind = kField,
     .rules = {By("NewVersionOf"), By("DescribeVersion"), kFromRequest, No("the earlier version keeps it"),
               By("LockOf"), By("LockOf"), kUnlisted, By("ReadAttributes")}},
    {.name = "modified_unix_ms", .kind = kField,
     .rules = {By("NewVersionOf"), By("DescribeObject"), kNewTime, kNewTime,
               By("PrepareUpload"), kNewTime, No("other stores do not keep it"), By("ReadAttributes")}},

    // Reserved for the endpoint, also for later releases.
    {.name = "x-ballast-", .rules = kBookkeeping, .is_prefix = true},
    {.name = "x-amz-acl", .rules = kBookkeeping, .is_prefix = true},
    // What other clients store. S3 shows it as x-amz-meta-NAME.
    {.name = "",
     .rules = {No("S3 has x-amz-meta- for it"), kAsIs, kAsIs, kAsIs,
               kInEntries, kAsIs, kUnlisted, By("the row of x-amz-meta-")},
     .is_prefix = true},
};
// clang-format on

}  // namespace
}  // namespace attribute_table

absl::Span<const ObjectAttribute> ObjectAttributes() { return attribute_table::kRows; }

const ObjectAttribute& AttributeOf(absl::string_view entry) {
  return *absl::c_find_if(attribute_table::kRows, [entry](const ObjectAttribute& row) {
    if (row.is_prefix) return absl::StartsWith(entry, row.name);
    return row.kind != ObjectAttribute::Kind::kField &&
           (entry == row.name || (!entry.empty() && entry == row.sent_name));
  });
}

std::string HeaderOfEntry(absl::string_view entry) {
  const ObjectAttribute& row = AttributeOf(entry);
  if (!row.header.empty()) return std::string(row.header);
  std::string name = absl::AsciiStrToLower(entry);
  const bool is_header = !row.is_foreign() || AttributeOf(name).PassesAsIs(ObjectPath::kWrite);
  return is_header ? name : "x-amz-meta-" + name;
}

}  // namespace ballast::s3
