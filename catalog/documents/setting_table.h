// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <pugixml.hpp>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/buckets/bucket.h"
#include "catalog/protocol/s3_error.h"
#include "protos/common.pb.h"

namespace ballast::s3::setting {

// The table of bucket settings: how each is stored and checked, and what every path that copies or
// restores a bucket does with it (s3/README.md). Pure.

// A member of Bucket, and its name in the record.
struct Field {
  const char* name;
  std::variant<std::string Bucket::*, bool Bucket::*, uint64_t Bucket::*,
               std::vector<uint64_t> Bucket::*>
      member;

  nlohmann::json Read(const Bucket& bucket) const;
  // False, without a change, if the value has another type.
  bool Write(const nlohmann::json& value, Bucket& bucket) const;
};

struct Excluded {
  const char* reason;
};

// How a path carries a setting, or why it does not. A test refuses a row with neither.
template <typename How>
struct Path {
  Path() = default;
  Path(How carried) : how(std::move(carried)) {}
  Path(Excluded excluded) : reason(excluded.reason) {}

  std::optional<How> how;
  absl::string_view reason;
};

enum class Undo { kRestored };

enum class Standby {
  kAtOnce,           // it can neither delete nor publish objects, nor make a write fail
  kAtPromotion,      // a demotion withdraws it
  kProtection,       // at the promotion; a demotion does not remove it
  kShardRule,        // at the promotion, by Buckets::ChangeRules; never removed
  kShardRuleAtOnce,  // the same, and at once if possible: it says how the copies are stored
};

enum class Import {
  kWithBucket,  // only to a bucket that the import creates
  kBeforeObjects,
  kWithObjects,  // the passes over the keys switch it
  kAfterObjects,
  kRestriction,  // as early as the objects' ACLs allow; a public policy waits for it
  kIfComplete,   // it can delete or publish objects, so both buckets must have the same ones
  kByAdminApi,   // S3 has no request for it
};

using FileFields = std::vector<absl::string_view>;

struct Row {
  const char* name;  // in messages
  std::vector<Field> fields;
  const char* subresource = "";  // of S3; empty: none
  const char* root = nullptr;    // if the first field is an XML document
  ErrorCode missing = {"NoSuchConfiguration", 404};
  // Runs unless all fields have their defaults, with the parsed document if there is one.
  absl::Status (*check)(const Bucket&, pugi::xml_node) = nullptr;
  bool needs_versioning = false;

  Path<Undo> undo = {};  // the restoration of a deleted bucket
  Path<Standby> standby = {};
  // To any S3 store: the root and the element of the document that says "Enabled".
  Path<std::pair<const char*, const char*>> replication = {};
  Path<Import> import = {};
  const char* import_name = name;  // in the import's report
  Path<const char*> minio = {};    // the entry of .metadata.bin
  Path<FileFields> apply = {};     // the fields of a provisioning file

  // Requires: the first field is text.
  std::string Bucket::*text() const {
    return std::get<std::string Bucket::*>(fields.front().member);
  }
  bool IsDefault(const Bucket& bucket) const;
  // Returns whether it has changed `to`.
  bool Copy(const Bucket& from, Bucket& to) const;
  // An error unless the bucket's value is valid.
  absl::Status Check(const Bucket& bucket) const;
};

// In the order in which to write them one by one: what protects objects precedes what opens them.
absl::Span<const Row> Rows();
// Requires: there is one.
const Row& RowOf(absl::string_view subresource);

}  // namespace ballast::s3::setting

namespace ballast::s3 {

// The value of Bucket::compression after a return to the store's setting.
inline constexpr char kDefaultCompression[] = "default";

// INVALID_ARGUMENT unless it is "on", "off" or "default".
inline absl::StatusOr<v1::Compression> ParseCompression(absl::string_view text) {
  if (text == "on") return v1::COMPRESSION_ON;
  if (text == "off") return v1::COMPRESSION_OFF;
  if (text == kDefaultCompression) return v1::COMPRESSION_UNSPECIFIED;
  return absl::InvalidArgumentError("compression must be on, off or default");
}

}  // namespace ballast::s3
