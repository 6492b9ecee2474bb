// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/feature_level.h"

namespace ballast::client {

// Its records can be many and large, and nothing depends on them. A scan of all directories sees only a folder.
inline constexpr absl::string_view kUsageDirectory = "usage_ledger/";

// A row of the table of system records.
struct RecordKind {
  enum class Body {
    kFields,  // a JSON object; a write keeps the fields that it does not know
    kMap,     // a JSON object whose writer passes on all members itself
    kOther,
  };
  enum class Secrets {
    kNone,
    kAccessKey,  // in "secret" or "sealed_secret"
    kBase64,     // in "secrets" or "sealed_secrets"
  };

  // Below kReservedPrefix: a directory with its slash, or the name of a single record.
  absl::string_view path;
  absl::string_view noun;
  uint64_t bytes_max = 0;
  Body body = Body::kFields;
  Secrets secrets = Secrets::kNone;
  bool standby = false;  // a change starts a transfer of settings
  // The fields that the encoder sometimes omits, separated by spaces.
  absl::string_view optional_fields = "";
  // `ballast replicate restore` gives it to a new store. False for the state of this one.
  bool restored = true;

  std::string prefix() const;  // of its keys
};

absl::Span<const RecordKind> RecordKinds();

// The row with the longest path that matches an object's key. Null if there is none.
const RecordKind* KindOfRecord(absl::string_view key);

// Such as "bucket 'photos'".
std::string RecordSubject(absl::string_view key);

// The stored form of all system records (catalog/FORMATS.md). Pure.
//
// Records applies it, so an encoder only has two duties. It calls RequireLevel if a reader that ignores one of its
// fields would do harm. And it writes each of its fields every time, or lists it in RecordKind::optional_fields,
// because a write keeps the stored fields that it does not mention.

// The level of every JSON record that requires no higher one. Programs older than 1.1 send the same requests
// as 1.1, so no server can refuse them. They find such a record damaged, and so grant nothing by it.
inline constexpr FeatureLevel kRecordLevelBase = 13;

// Makes releases below `level` refuse the record, which is a JSON object. Writing it fails with
// NOT_SUPPORTED_YET until the cluster has that level.
void RequireLevel(nlohmann::json& record, FeatureLevel level);

struct Envelope {
  FeatureLevel level = 0;  // that a reader needs; 0: the body is stored alone
  std::string body = "";
};

std::string EncodeEnvelope(const Envelope& envelope);
// Also takes the result of CompressRecord. DATA_LOSS.
absl::StatusOr<Envelope> DecodeEnvelope(absl::string_view stored);

inline constexpr size_t kStoredRecordBytesMax = size_t{10} << 20;  // version 1.0 wrote up to 9 MiB

// Another form of an encoded record, for one that would not fit into the metadata.
absl::StatusOr<std::string> CompressRecord(absl::string_view stored);

// What replaces `previous`: `body`, with the level that it requires and the fields that its encoder does not know.
Envelope PlanRecord(const RecordKind& kind, std::string body, const Envelope& previous);

// The object that has a record's fields: the record itself, or its member `extended` (a user with access
// fields) or `scoped` (a key with a user, an expiry or limits). Release 1.1 reads those fields only there.
// The wrapper makes a program that does not know them refuse the record instead of misreading it.
const nlohmann::json& FieldsOf(const nlohmann::json& record);
nlohmann::json& FieldsOf(nlohmann::json& record);
bool IsWrapped(const nlohmann::json& record);

// Replaces what is not UTF-8.
std::string RecordText(const nlohmann::json& record);

}  // namespace ballast::client
