// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/envelope.h"

#include <zlib.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

constexpr absl::string_view kEnvelopeMagic = "ballast-record ";
constexpr absl::string_view kCompressedMagic = "ballast-record 12 zlib ";
constexpr char kNeededLevelField[] = "needs_level";

FeatureLevel OwnLevel(const nlohmann::json& value) {
  const auto level = value.find(kNeededLevelField);
  return level != value.end() && level->is_number_unsigned() ? level->get<FeatureLevel>() : 0;
}

// A record may hold others: within a wrapper, or in the entries of a list.
FeatureLevel NeededLevel(const nlohmann::json& record) {
  FeatureLevel level = std::max(kRecordLevelBase, OwnLevel(record));
  for (const nlohmann::json& member : record) {
    level = std::max(level, OwnLevel(member));
    for (const nlohmann::json& inner : member) level = std::max(level, OwnLevel(inner));
  }
  return level;
}

template <typename Record>
Record& InnerObject(Record& record) {
  for (const char* wrapper : {"extended", "scoped"}) {
    if (record.contains(wrapper)) return record[wrapper];
  }
  return record;
}

// Returns whether there were any.
bool AddUnknownFields(const RecordKind& kind, const nlohmann::json& previous,
                      nlohmann::json& fields) {
  if (!previous.is_object() || !fields.is_object()) return false;
  std::set<std::string> optional = absl::StrSplit(kind.optional_fields, ' ');
  optional.insert(kNeededLevelField);
  const size_t known = fields.size();
  for (const auto& field : previous.items()) {
    if (!optional.contains(field.key())) fields.emplace(field.key(), field.value());
  }
  return fields.size() > known;
}

// `rest` follows kCompressedMagic.
absl::StatusOr<std::string> DecompressRecord(absl::string_view rest) {
  const size_t end = rest.find('\n');
  uLongf size = 0;
  if (end == rest.npos || !absl::SimpleAtoi(rest.substr(0, end), &size) ||
      size > kStoredRecordBytesMax) {
    return absl::DataLossError("its envelope is damaged");
  }
  rest.remove_prefix(end + 1);
  std::string plain(size, '\0');
  const int result = uncompress(reinterpret_cast<Bytef*>(plain.data()), &size,
                                reinterpret_cast<const Bytef*>(rest.data()), rest.size());
  if (result != Z_OK || size != plain.size())
    return absl::DataLossError("it cannot be decompressed");
  return plain;
}

}  // namespace

void RequireLevel(nlohmann::json& record, FeatureLevel level) {
  record[kNeededLevelField] = std::max(level, OwnLevel(record));
}

std::string EncodeEnvelope(const Envelope& envelope) {
  if (envelope.level == 0) return envelope.body;
  return absl::StrCat(kEnvelopeMagic, envelope.level, "\n", envelope.body);
}

absl::StatusOr<std::string> CompressRecord(absl::string_view stored) {
  uLongf size = compressBound(stored.size());
  std::string packed(size, '\0');
  if (compress(reinterpret_cast<Bytef*>(packed.data()), &size,
               reinterpret_cast<const Bytef*>(stored.data()), stored.size()) != Z_OK) {
    return absl::ResourceExhaustedError("out of memory while compressing a record");
  }
  packed.resize(size);
  return absl::StrCat(kCompressedMagic, stored.size(), "\n", packed);
}

absl::StatusOr<Envelope> DecodeEnvelope(absl::string_view stored) {
  std::string plain;
  if (absl::ConsumePrefix(&stored, kCompressedMagic)) {
    ASSIGN_OR_RETURN(plain, DecompressRecord(stored));
    stored = plain;
  }
  Envelope envelope;
  if (absl::ConsumePrefix(&stored, kEnvelopeMagic)) {
    const size_t end = stored.find('\n');
    if (end == stored.npos || !absl::SimpleAtoi(stored.substr(0, end), &envelope.level)) {
      return absl::DataLossError("its envelope is damaged");
    }
    stored.remove_prefix(end + 1);
  }
  envelope.body = std::string(stored);
  return envelope;
}

Envelope PlanRecord(const RecordKind& kind, std::string body, const Envelope& previous) {
  nlohmann::json record = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!record.is_structured()) return {.body = std::move(body)};
  if (kind.body == RecordKind::Body::kFields) {
    const auto before = nlohmann::json::parse(previous.body, nullptr, /*allow_exceptions=*/false);
    if (AddUnknownFields(kind, FieldsOf(before), FieldsOf(record))) body = RecordText(record);
  }
  return {.level = NeededLevel(record), .body = std::move(body)};
}

const nlohmann::json& FieldsOf(const nlohmann::json& record) { return InnerObject(record); }
nlohmann::json& FieldsOf(nlohmann::json& record) { return InnerObject(record); }
bool IsWrapped(const nlohmann::json& record) { return &FieldsOf(record) != &record; }

std::string RecordText(const nlohmann::json& record) {
  return record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

namespace {

// The order of the rows with `standby` determines a digest that nodes of different versions compare.
constexpr RecordKind kRecordKinds[] = {
    {.path = "s3/policies/", .noun = "policy", .bytes_max = KiB(256), .standby = true},
    {.path = "s3/groups/", .noun = "group", .bytes_max = KiB(256), .standby = true},
    {.path = "s3/users/",
     .noun = "user",
     .bytes_max = KiB(256),
     .standby = true,
     .optional_fields = "manages_keys disabled minio_rules policies groups provider subject "
                        "login_unix_ms claims incarnation requests_per_second bytes_per_second"},
    {.path = "s3/removed_users/", .noun = "removed user", .bytes_max = KiB(256), .standby = true},
    {.path = "access_keys/",
     .noun = "access key",
     .bytes_max = KiB(256),
     .secrets = RecordKind::Secrets::kAccessKey,
     .standby = true,
     .optional_fields = "sealed_secret name description user expires_unix_ms limits"},
    {.path = "access_keys/.openid/",
     .noun = "OpenID provider",
     .bytes_max = KiB(256),
     .secrets = RecordKind::Secrets::kBase64,
     .optional_fields = "secrets sealed_secrets service_accounts pod_directory"},
    {.path = "access_keys/.config/",
     .noun = "configuration",
     .bytes_max = KiB(1000),
     .secrets = RecordKind::Secrets::kBase64,
     .optional_fields = "secrets sealed_secrets"},
    {.path = "s3/withdrawn_openid/", .noun = "withdrawn OpenID provider", .bytes_max = KiB(256)},
    {.path = "s3/ldap/", .noun = "LDAP table", .bytes_max = MiB(8), .standby = true},
    {.path = "s3/buckets/",
     .noun = "bucket",
     .bytes_max = KiB(1025),
     .standby = true,
     .optional_fields =
         "requests_per_second bytes_per_second compression fork former_parent storage_class "
         "from_minio"},
    {.path = "s3/deleted_buckets/",
     .noun = "deleted bucket",
     .bytes_max = MiB(9),
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "s3/webhooks/",
     .noun = "webhook",
     .bytes_max = MiB(2),
     .secrets = RecordKind::Secrets::kBase64,
     .optional_fields = "secrets sealed_secrets source state"},
    {.path = "s3/destinations/",
     .noun = "destination",
     .bytes_max = MiB(2),
     .secrets = RecordKind::Secrets::kBase64,
     .standby = true,
     .optional_fields = "secrets sealed_secrets proxy plaintext creator predecessors"},
    {.path = "s3/replicate_all",
     .noun = "the store's replication rules",
     .bytes_max = KiB(64),
     .restored = false},
    {.path = "s3/limitations/",
     .noun = "the limitations of",
     .bytes_max = KiB(64),
     .restored = false},
    {.path = "s3/checks/",
     .noun = "the check of a copy",
     .bytes_max = KiB(512),
     .body = RecordKind::Body::kMap,
     .restored = false},
    {.path = "s3/claims/", .noun = "remote bucket", .bytes_max = KiB(256)},
    {.path = "s3/bucket_deletions/",
     .noun = "unsent deletion of bucket",
     .bytes_max = KiB(64),
     .standby = true,
     .restored = false},
    {.path = "s3/copy_sources/",
     .noun = "report of source",
     .bytes_max = KiB(64),
     .restored = false},
    {.path = "s3/standby/state",
     .noun = "the standby's state",
     .bytes_max = KiB(256),
     .body = RecordKind::Body::kMap,
     .restored = false},
    {.path = "s3/standby/role",
     .noun = "the store's role in a switch",
     .bytes_max = KiB(1000),
     .body = RecordKind::Body::kMap,
     .restored = false},
    {.path = "s3/standby/sent/",
     .noun = "the transfer to",
     .bytes_max = KiB(256),
     .restored = false},
    {.path = "s3/standby/entries/",
     .noun = "standby entry",
     .bytes_max = KiB(1004),
     .optional_fields =
         "key bucket conflicts mapping enables_user offered other_denies other_policies follows",
     .restored = false},
    {.path = "s3/standby/pages/",
     .noun = "staged page",
     .bytes_max = MiB(2),
     .body = RecordKind::Body::kMap,
     .secrets = RecordKind::Secrets::kBase64,
     .restored = false},
    {.path = "s3/standby/own/",
     .noun = "promoted bucket",
     .bytes_max = KiB(1029),
     .body = RecordKind::Body::kMap,
     .restored = false},
    {.path = "s3/recovery/",
     .noun = "recovery state",
     .bytes_max = MiB(2),
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "s3/recovery/journal/",
     .noun = "recovery journal",
     .bytes_max = KiB(64),
     .body = RecordKind::Body::kMap,
     .secrets = RecordKind::Secrets::kBase64,
     .restored = false},
    {.path = "s3/origins/",
     .noun = "origin",
     .bytes_max = MiB(9),
     .body = RecordKind::Body::kMap,
     .secrets = RecordKind::Secrets::kBase64,
     .restored = false},
    {.path = "s3/key_ring",
     .noun = "the SSE-S3 key ring",
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "s3/kms_keys/", .noun = "KMS key", .bytes_max = KiB(64)},
    {.path = "s3/auto_encryption",
     .noun = "automatic encryption",
     .body = RecordKind::Body::kOther},
    {.path = "s3/lifecycle_clock",
     .noun = "the lifecycle clock",
     .bytes_max = KiB(64),
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "s3/plaintext_scan",
     .noun = "the scan for unencrypted objects",
     .bytes_max = KiB(128),
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "write_fence",
     .noun = "the write fence",
     .bytes_max = KiB(128),
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "job_reports/", .noun = "job report", .bytes_max = KiB(64), .restored = false},
    {.path = "usage_ledger/",
     .noun = "usage",
     .bytes_max = KiB(1008),
     .body = RecordKind::Body::kOther,
     .restored = false},
    {.path = "sealing_key_copies/",
     .noun = "exported sealing key",
     .bytes_max = KiB(64),
     .restored = false},
    {.path = "vault_logins/", .noun = "Vault login", .bytes_max = KiB(64), .restored = false},
    {.path = "start/",
     .noun = "startup step",
     .bytes_max = MiB(1),
     .body = RecordKind::Body::kMap,
     .restored = false},
};

static_assert(std::ranges::all_of(kRecordKinds, [](const RecordKind& kind) {
  return kind.bytes_max + KiB(2) <= kStoredRecordBytesMax;
}));

}  // namespace

std::string RecordKind::prefix() const { return absl::StrCat(kReservedPrefix, path); }

absl::Span<const RecordKind> RecordKinds() { return kRecordKinds; }

const RecordKind* KindOfRecord(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, kReservedPrefix)) return nullptr;
  const RecordKind* found = nullptr;
  for (const RecordKind& kind : kRecordKinds) {
    const bool matches =
        kind.path.back() == '/' ? absl::StartsWith(key, kind.path) : key == kind.path;
    if (matches && (found == nullptr || kind.path.size() > found->path.size())) found = &kind;
  }
  return found;
}

std::string RecordSubject(absl::string_view key) {
  const RecordKind* const kind = KindOfRecord(key);
  if (kind == nullptr) return absl::StrCat("'", key, "'");
  key.remove_prefix(kind->prefix().size());
  return key.empty() ? std::string(kind->noun) : absl::StrCat(kind->noun, " '", key, "'");
}

}  // namespace ballast::client
