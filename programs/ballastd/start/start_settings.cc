// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/start_settings.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/config/origins.h"
#include "catalog/keys/missing_keys.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "client/health/protection.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/private_files.h"
#include "common/raft/storage/member_folder.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "programs/ballastd/minio/root_key.h"
#include "programs/ballastd/start/start_wait.h"

namespace ballast::standalone {
namespace {

absl::Status ApplyErasure(client::Client& client, const std::string& erasure) {
  ASSIGN_OR_RETURN(const v1::Protection protection, client::ParseErasure(erasure));
  ASSIGN_OR_RETURN(const auto known, client.controller().Watch(v1::WatchRequest()));
  ASSIGN_OR_RETURN(const v1::UpdateSettingsRequest request,
                   client::PlanProtection(known.registry().settings(), protection, std::nullopt));
  return client.controller().UpdateSettings(request).status();
}

std::string StartRecordKey(const std::string& name) {
  return absl::StrCat(kReservedPrefix, "start/", name);
}

}  // namespace

absl::StatusOr<uint32_t> ApplySettings(client::Client& client, const StoreOptions& flags,
                                       uint32_t replicas_at_first,
                                       std::vector<std::string>& notes) {
  ShardctlClient& controller = client.controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller.Query(v1::QueryRequest()));
  const bool adapts = flags.replicas == 0 && cluster.configuration().version() == 0;
  if (const uint32_t replicas = adapts ? replicas_at_first : flags.replicas; replicas != 0) {
    ASSIGN_OR_RETURN(const v1::WatchResponse before, controller.Watch(v1::WatchRequest()));
    const uint32_t stored = before.registry().settings().default_replicas();
    if (cluster.configuration().version() != 0 && stored != replicas) {
      const std::string note =
          absl::StrCat("--replicas ", replicas, " replaces the stored setting of ", stored,
                       "; without the flag, 'ballast protection' decides");
      if (!absl::c_linear_search(notes, note)) notes.push_back(note);  // the call may be repeated
    }
    v1::UpdateSettingsRequest request;
    request.set_default_replicas(replicas);
    request.set_min_replicas(std::max(replicas, 2u) - 1);  // one disk may fail, and writing goes on
    RETURN_IF_ERROR(controller.UpdateSettings(request).status());
  }
  if (adapts || !flags.erasure.empty()) {
    RETURN_IF_ERROR(ApplyErasure(client, flags.erasure.empty() ? "compact" : flags.erasure));
  }
  RETURN_IF_ERROR(flags.compression.empty()
                      ? client::CompressIfNew(client)
                      : client::SetCompression(client, flags.compression == "on"));
  ASSIGN_OR_RETURN(const v1::WatchResponse known, controller.Watch(v1::WatchRequest()));
  return known.registry().settings().default_replicas();
}

absl::Status AdoptNamedSealingKey(security::SecurityStore& store) {
  const security::StoredSecurity stored = store.Get();
  if (!stored.sealing_key.empty() || stored.named_sealing_keys.empty()) return absl::OkStatus();
  if (stored.named_sealing_keys.size() > 1) {
    return absl::FailedPreconditionError(
        "the disks have several files security/sealing-ID.key and no security/sealing.key; copy "
        "the present key to that name. After a restore, it is the last one that 'ballast restore "
        "--dry-run' names");
  }
  return store.Update([&stored](security::StoredSecurity& next) {
    next.sealing_key = *stored.named_sealing_keys.begin();
  });
}

absl::StatusOr<bool> WasLeftOpen(FileSystem& fs, const std::string& controller_folder,
                                 const security::StoredSecurity& stored,
                                 const StoreOptions& options) {
  if (stored.mode >= v1::SECURITY_MODE_ENFORCED || IsMarkedClosed(fs, controller_folder)) {
    return false;
  }
  const auto identity = ReadMemberIdentity(fs, controller_folder);
  if (!identity.ok()) return false;  // the controller reports that
  if (!IsLoopbackAddress(identity->address())) return options.standing_secret.empty();
  if (!options.address.empty() && !IsLoopbackAddress(options.address)) {
    RETURN_IF_ERROR(MarkClosed(fs, controller_folder));
  }
  return false;
}

namespace {

// The names of the options in the records of the starts.
constexpr char kKeyOption[] = "option key";
constexpr char kBucketOption[] = "option bucket ";
constexpr char kOptionValue[] = "value";
constexpr char kOptionId[] = "id";

std::string DigestOfKey(const client::AccessKey& key) {
  return s3::DigestOfValue(absl::StrCat(key.id, "\n", key.secret));
}

// A start without the options forgets nothing.
void RecordKey(const s3::StartOrigin& origin, const client::AccessKey& wanted) {
  if (wanted.secret.empty() && origin.Knows(kKeyOption)) return;
  origin.Record(kKeyOption,
                {{kKeyOption, {{kOptionValue, DigestOfKey(wanted)}, {kOptionId, wanted.id}}}});
}

// The stored key that the options refer to, or null.
const client::AccessKey* SelectKey(const std::vector<client::AccessKey>& stored,
                                   const client::AccessKey& wanted, bool first) {
  for (const client::AccessKey& key : stored) {
    if (wanted.id.empty() ? !key.secret.empty() && key.secret == wanted.secret
                          : key.id == wanted.id) {
      return &key;
    }
  }
  const bool only_key = !first && wanted.id.empty() && wanted.secret.empty() &&
                        stored.size() == 1 && !stored[0].read_only && stored[0].buckets.empty();
  return only_key ? stored.data() : nullptr;
}

std::string UndecryptableNote(client::Client& client, const std::string& id) {
  const std::optional<v1::Finding> finding = s3::FindMissingSealingKeys(client, nullptr);
  return absl::StrCat("the secret of the key '", id, "' cannot be decrypted; ",
                      finding.has_value() ? finding->remedy().text() + ". " : "",
                      "--access-key and --secret-key set a new secret");
}

// A write that timed out may have happened, and no later start could show its secret.
absl::StatusOr<client::AccessKey> CreateFirstKey(client::AccessKeys& keys,
                                                 const client::AccessKey& wanted) {
  const client::AccessKey key = client::AccessKeys::GenerateMissing(wanted);
  RETURN_IF_ERROR(RetryTimeouts(nullptr, [&]() -> absl::Status {
    absl::Status status = keys.Adopt(key).status();
    if (!absl::IsAlreadyExists(status)) return status;
    ASSIGN_OR_RETURN(const client::AccessKey stored, keys.Get(key.id));
    return stored.secret == key.secret ? absl::OkStatus() : status;
  }));
  return key;
}

// The options named `previous` before, which may have leaked. Returns a note.
absl::StatusOr<std::string> ReplaceSuppliedKey(client::AccessKeys& keys,
                                               const std::string& previous,
                                               const client::AccessKey& wanted) {
  const auto disable = [](client::AccessKey& key) {
    key.disabled = true;
    return absl::OkStatus();
  };
  const absl::Status disabled =
      previous.empty() ? absl::NotFoundError("") : keys.Change(previous, disable).status();
  if (!absl::IsNotFound(disabled)) RETURN_IF_ERROR(disabled);
  RETURN_IF_ERROR(CreateFirstKey(keys, wanted).status());
  return disabled.ok() ? absl::StrCat("this key replaces '", previous, "', which is now disabled")
                       : "";
}

struct BucketEntry {
  std::string name;
  bool downloads = false;  // anonymous callers may list and read
  bool uploads = false;    // they may write and delete
};

absl::StatusOr<BucketEntry> ParseBucketEntry(const std::string& entry) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(entry, absl::MaxSplits(':', 1));
  const auto& [name, access] = parts;
  const BucketEntry parsed = {.name = name,
                              .downloads = access == "download" || access == "public",
                              .uploads = access == "upload" || access == "public"};
  if (parsed.downloads || parsed.uploads || access.empty() || access == "none" ||
      access == "private") {
    return parsed;
  }
  return InvalidArgument(absl::StrCat("--buckets: '", entry,
                                      "': the access must be none, download, upload or public"));
}

// What `mc anonymous set` stores, so that `mc anonymous get` recognizes it. The name is valid.
std::string AnonymousPolicy(const BucketEntry& entry) {
  const auto statement = [&entry](absl::string_view actions, absl::string_view objects) {
    return absl::StrCat(R"({"Effect":"Allow","Principal":{"AWS":["*"]},"Action":[)", actions,
                        R"(],"Resource":["arn:aws:s3:::)", entry.name, objects, "\"]}");
  };
  std::string of_bucket = R"("s3:GetBucketLocation")";
  std::vector<std::string> of_objects;
  if (entry.downloads) {
    of_bucket += R"(,"s3:ListBucket")";
    of_objects.emplace_back(R"("s3:GetObject")");
  }
  if (entry.uploads) {
    of_bucket += R"(,"s3:ListBucketMultipartUploads")";
    of_objects.emplace_back(
        R"("s3:AbortMultipartUpload","s3:DeleteObject","s3:ListMultipartUploadParts","s3:PutObject")");
  }
  return absl::StrCat(R"({"Version":"2012-10-17","Statement":[)", statement(of_bucket, ""), ",",
                      statement(absl::StrJoin(of_objects, ","), "/*"), "]}");
}

}  // namespace

absl::StatusOr<ProvisionedKey> ProvisionKey(client::Client& client, const client::AccessKey& wanted,
                                            bool first, const std::string& node) {
  client::AccessKeys keys(client);
  ASSIGN_OR_RETURN(const s3::StartOrigin origin, s3::StartOrigin::Read(client, node));
  const bool is_repeated = wanted.secret.empty()
                               ? origin.Knows(kKeyOption)
                               : origin.Repeats(kKeyOption, kOptionValue, DigestOfKey(wanted));
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> stored, keys.List());
  ProvisionedKey result;
  if (const client::AccessKey* const key = SelectKey(stored, wanted, first)) {
    result.id = key->id;
    const bool differs = !wanted.secret.empty() && wanted.secret != key->secret;
    if (differs && is_repeated && !key->secret.empty()) {
      result.note =
          "the key has got another secret since this one was supplied, and keeps that one";
    } else if (differs) {
      const auto set_secret = [&wanted](client::AccessKey& changed) {
        changed.secret = wanted.secret;
        return absl::OkStatus();
      };
      RETURN_IF_ERROR(keys.Change(key->id, set_secret).status());
      result.note = "the secret was changed; the previous one no longer works";
    } else if (key->secret.empty()) {
      result.note = UndecryptableNote(client, key->id);
    }
  } else if (const absl::Status found = keys.Get(wanted.id).status();
             client::IsUnreadableRecord(found)) {
    result.note = absl::StrCat(found.message(), "; see 'ballast status'");
    return result;
  } else if (stored.empty() && is_repeated && !first) {
    result.note = "all access keys were removed; to add one, run 'ballast key create'";
  } else if (stored.empty() || first) {
    RETURN_IF_ERROR(BeginRootKeyRecord(client));
    ASSIGN_OR_RETURN(const client::AccessKey created, CreateFirstKey(keys, wanted));
    result.id = created.id;
    result.generated_secret = wanted.secret.empty() ? created.secret : "";
  } else if (!wanted.id.empty() && !wanted.secret.empty() && !is_repeated &&
             origin.Knows(kKeyOption)) {
    ASSIGN_OR_RETURN(result.note,
                     ReplaceSuppliedKey(keys, origin.Latest(kKeyOption, kOptionId), wanted));
    result.id = wanted.id;
  } else if (!wanted.id.empty()) {
    result.note =
        absl::StrCat("--access-key was NOT applied: the store has other keys, and '", wanted.id,
                     "' was removed or never created; to add it, run 'ballast key create --id ",
                     wanted.id, " --secret SECRET'");
  } else if (!wanted.secret.empty()) {
    result.note = "--secret-key was NOT applied: add --access-key to say which key it is for";
  } else {
    const auto lost = absl::c_find_if(
        stored, [](const client::AccessKey& other) { return other.secret.empty(); });
    if (lost != stored.end()) result.note = UndecryptableNote(client, lost->id);
  }
  RecordKey(origin, wanted);
  return result;
}

absl::Status RecordSuppliedKey(client::Client& client, const client::AccessKey& key,
                               const std::string& node) {
  ASSIGN_OR_RETURN(const s3::StartOrigin origin, s3::StartOrigin::Read(client, node));
  RecordKey(origin, key);
  return absl::OkStatus();
}

absl::Status ValidateBucketAccess(const std::vector<std::string>& entries) {
  for (const std::string& entry : entries) RETURN_IF_ERROR(ParseBucketEntry(entry).status());
  return absl::OkStatus();
}

absl::Status ProvisionBuckets(client::Client& client, const std::vector<std::string>& entries,
                              const std::string& node) {
  ASSIGN_OR_RETURN(const s3::StartOrigin origin, s3::StartOrigin::Read(client, node));
  s3::Supplied supplied;
  s3::Buckets buckets(client);
  std::vector<BucketEntry> missing;
  for (const std::string& text : entries) {
    ASSIGN_OR_RETURN(BucketEntry entry, ParseBucketEntry(text));
    const std::string& name = entry.name;
    if (entry.downloads || entry.uploads) supplied[kBucketOption + name] = {{kOptionValue, text}};
    if (origin.Repeats(kBucketOption + name, kOptionValue, text))
      entry.downloads = entry.uploads = false;
    const absl::Status found = buckets.Find(name).status();
    if (found.ok() || client::IsUnreadableRecord(found)) {
      continue;
    }
    if (s3::ErrorOf(found).name == s3::kInvalidBucketName.name) {
      return InvalidArgument(absl::StrCat("--buckets: '", name, "': ", found.message()));
    }
    missing.push_back(entry);  // Create leaves an existing bucket as it is
  }
  for (const BucketEntry& entry : missing) {
    s3::Bucket bucket;
    bucket.name = entry.name;
    if (entry.downloads || entry.uploads)
      RETURN_IF_ERROR(s3::SetPolicy(bucket, AnonymousPolicy(entry)));
    bucket.created_unix_ms = absl::ToUnixMillis(RealClock().WallNow());
    // The record of a deleted predecessor may be unreadable, which status reports.
    const absl::Status created = buckets.Create(bucket);
    if (!client::IsUnreadableRecord(created)) RETURN_IF_ERROR(created);
  }
  origin.Record(kBucketOption, std::move(supplied));
  return absl::OkStatus();
}

std::string StartRecord::Field(const std::string& field) const {
  const auto found = fields.find(field);
  return found == fields.end() ? "" : found->second;
}

absl::StatusOr<StartRecord> ReadStartRecord(client::Client& client, const std::string& name,
                                            client::Cancellation* cancel) {
  StartRecord record = {.name = name, .fields = {}};
  const auto read = client::Records(client).Read(StartRecordKey(name), cancel);
  if (absl::IsNotFound(read.status())) return record;
  RETURN_IF_ERROR(read.status());
  const nlohmann::json json =
      nlohmann::json::parse(read->text, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() ||
      !absl::c_all_of(json, [](const nlohmann::json& value) { return value.is_string(); })) {
    return absl::DataLossError(StartRecordKey(name) + " is stored in an unrecognized format");
  }
  json.get_to(record.fields);
  record.generation = read->generation;
  return record;
}

absl::StatusOr<StartRecord> ReadStartRecordOrBlank(client::Client& client,
                                                   const std::string& name) {
  absl::StatusOr<StartRecord> record = ReadStartRecord(client, name);
  if (!client::IsUnreadableRecord(record.status())) return record;
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, client.Stat(StartRecordKey(name)));
  return StartRecord{.name = name, .fields = {}, .generation = object.generation()};
}

absl::Status WriteStartRecord(client::Client& client, StartRecord& record) {
  ASSIGN_OR_RETURN(record.generation, client::Records(client).Replace(StartRecordKey(record.name),
                                                                      nlohmann::json(record.fields),
                                                                      record.generation));
  return absl::OkStatus();
}

absl::Status ReplaceStartRecord(client::Client& client, StartRecord& record) {
  const auto stored = client.Stat(StartRecordKey(record.name));
  if (!absl::IsNotFound(stored.status())) RETURN_IF_ERROR(stored.status());
  record.generation = stored.ok() ? stored->generation() : 0;
  return WriteStartRecord(client, record);
}

}  // namespace ballast::standalone
