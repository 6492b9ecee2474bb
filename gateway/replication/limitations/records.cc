// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/limitations/records.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "client/admin/records.h"
#include "common/base/status_macros.h"

namespace ballast::replication {
namespace {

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

}  // namespace ballast::replication
