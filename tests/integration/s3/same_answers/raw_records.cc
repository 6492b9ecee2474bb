// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/same_answers/raw_records.h"

#include <algorithm>
#include <stdexcept>

#include "absl/time/clock.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/origins.h"
#include "catalog/config/standby_role.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "catalog/records/storage.h"
#include "catalog/usage/ledger.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "programs/ballastd/start/start_settings.h"
#include "replication/limitations/records.h"
#include "s3/integrations/ldap/accounts.h"
#include "s3/integrations/oidc/provider_store.h"
#include "tests/integration/s3/same_answers/random_documents.h"

namespace ballast::harness {
namespace {

constexpr char kUnknownField[] = "of_a_later_release";

void RequireOk(const absl::Status& status) {
  if (!status.ok()) throw std::runtime_error(status.ToString());
}

// Every object below the reserved prefix must be of a known kind.
std::vector<v1::ObjectInfo> ListRecords(TestStore& store) {
  client::ListOptions options;
  options.prefix = std::string(kReservedPrefix);
  const auto page = store.client().List(options);
  RequireOk(page.status());
  std::vector<v1::ObjectInfo> records(page->objects.begin(), page->objects.end());
  std::erase_if(records,
                [](const auto& one) { return one.key().starts_with(s3::kRecoveryFilesPrefix); });
  for (const v1::ObjectInfo& record : records) {
    if (client::KindOfRecord(record.key()) == nullptr) {
      throw std::runtime_error(record.key() + " is not in the table of kinds");
    }
  }
  return records;
}

void ChangeRecord(TestStore& store, const v1::ObjectInfo& object,
                  const std::function<void(std::string&)>& change) {
  const client::Records records(store.client());
  client::MetadataPairs metadata;
  for (const auto& entry : object.metadata()) {
    if (entry.name() != client::kRecordLevelEntry)
      metadata.emplace_back(entry.name(), entry.value());
  }
  RequireOk(client::RepeatOnConflict([&]() -> absl::Status {
    absl::StatusOr<client::Records::Record> record = records.Read(object.key());
    // A background job may have removed it since the listing.
    if (absl::IsNotFound(record.status())) return absl::OkStatus();
    RETURN_IF_ERROR(record.status());
    change(record->text);
    return records.Store(object.key(), record->text, record->generation, metadata).status();
  }));
}

}  // namespace

// Larger records are compressed, which system_records_test.cc covers.
size_t FullSize(const client::RecordKind& kind) {
  return std::min<size_t>(kind.bytes_max, KiB(1000)) - KiB(2);
}

void AddRecordsOfPrograms(TestStore& store, Rng& rng, bool at_limits) {
  RequireOk(client::RecordSealingKeyCopy(store.client(), "0123456789abcdef"));

  const size_t bytes = at_limits ? FullSize(*client::KindOfRecord(".ballast/start/step")) : 5000;
  standalone::StartRecord step{.name = "step", .fields = {{kUnknownField, RandomText(rng, bytes)}}};
  RequireOk(standalone::WriteStartRecord(store.client(), step));

  RequireOk(s3::ChangeOrigin(store.client(), "import", {{"user alice", {{"disabled", ""}}}}));

  RequireOk(client::Records(store.client(), "s3/standby").Write("role", {{"revision", 1}}, 0));

  RequireOk(s3::ldap::ChangeMappings(store.client(), [](s3::ldap::Mappings& mappings) {
    mappings.groups["cn=é,dc=org"] = {"cn=É,dc=org", {"readonly"}};
    return absl::OkStatus();
  }));

  s3::oidc::Provider provider;
  provider.name = provider.client_id = provider.policy_claim = "withdrawn";
  provider.config_url = store.url() + "/discovery";
  s3::oidc::ProviderStore providers(store.client());
  RequireOk(providers.Declare(provider, "node"));
  RequireOk(providers.Withdraw(provider.name, "node").status());
  RequireOk(providers.Declare({.name = "kubernetes",
                               .config_url = provider.config_url,
                               .client_id = "ballast",
                               .service_accounts = {{"shop/*", {"readonly"}}},
                               .pod_directory = "/pod"},
                              "node"));

  const s3::KeyFiles masters = s3::KeyFiles::Given("keys", {{"main", s3::crypto::Key::Random()}});
  const s3::vault::Keys no_vault([] { return std::vector<s3::vault::Settings>(); });
  s3::NamedKeys named(store.client(), masters, no_vault, [] { return absl::OkStatus(); });
  if (at_limits || rng.OneIn(4)) {
    RequireOk(
        s3::EnableAutoEncryption(store.client(), s3::KeyFiles(store.TempPath("master.key"), "")));
  }
  RequireOk(named.CurrentKey("").status());
  RequireOk(s3::AdvancePlaintextScan(store.client(), absl::Now(), s3::kPlaintextScanKeys, nullptr)
                .status());
  RequireOk(replication::StoreProbe(store.client(), {.name = "cloud", .url = "https://s3.test"},
                                    {.lacks = {replication::Limitation::kTags}}));
  RequireOk(client::Records(store.client(), "s3/checks/destinations")
                .Write("unused", {{"requests", 7}}, 0));
  RequireOk(s3::StoreSourceReport(store.client(), {"id", "node", "photos", "unused"}));
  s3::Bucket deleted;
  deleted.name = "unused";
  RequireOk(s3::RecordBucketDeletion(store.client(), "unused", deleted));
  RequireOk(client::Records(store.client(), "job_reports")
                .Write("a gateway", {{"problems", Json::array()}}, 0));
  RequireOk(client::Records(store.client(), "vault_logins").Write("a", {{"until_unix_ms", 1}}, 0));
  RequireOk(usage::Ledger(store.client(), nullptr).BeginHour(absl::Now()));
}

void AddUnknownFields(TestStore& store, Rng& rng, bool at_limits) {
  std::map<absl::string_view, v1::ObjectInfo> largest;
  for (const v1::ObjectInfo& record : ListRecords(store)) {
    const client::RecordKind& kind = *client::KindOfRecord(record.key());
    if (kind.body != client::RecordKind::Body::kFields) continue;
    if (record.size_bytes() >= largest[kind.path].size_bytes()) largest[kind.path] = record;
  }
  for (const auto& [path, record] : largest) {
    const size_t full = FullSize(*client::KindOfRecord(record.key()));
    Rng own(rng.Next());  // the sizes of some records depend on times and ports
    ChangeRecord(store, record, [&](std::string& text) {
      Json fields = Json::parse(text);
      client::FieldsOf(fields)[kUnknownField] =
          RandomText(own, at_limits ? full - std::min(full, text.size()) : own.Below(KiB(8)));
      text = fields.dump();
    });
  }
}

std::map<std::string, std::string> UnknownFieldsOf(TestStore& store) {
  const std::string marker = Json(kUnknownField).dump() + ":\"";
  std::map<std::string, std::string> digests;
  for (const v1::ObjectInfo& object : ListRecords(store)) {
    const auto record = client::Records(store.client()).Read(object.key());
    if (absl::IsNotFound(record.status())) continue;
    RequireOk(record.status());
    const std::string& text = record->text;
    if (const size_t at = text.find(marker); at != std::string::npos) {
      digests[object.key()] = ContentMd5(text.substr(at, text.find('"', at + marker.size()) - at));
    }
  }
  return digests;
}

void NoteRecordSizes(TestStore& store, std::map<std::string, size_t>& largest) {
  for (const v1::ObjectInfo& record : ListRecords(store)) {
    size_t& bytes = largest[std::string(client::KindOfRecord(record.key())->path)];
    bytes = std::max<size_t>(bytes, record.size_bytes());
  }
}

void RewriteRecords(TestStore& store) {
  for (const v1::ObjectInfo& record : ListRecords(store)) {
    if (record.chunk_count() != 0)
      throw std::runtime_error(record.key() + " is not in the metadata");
    ChangeRecord(store, record, [](std::string& /*unchanged*/) {});
  }
}

}  // namespace ballast::harness
