// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/auto_encryption.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "catalog/records/storage.h"
#include "client/master/cache_age.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/encryption_names.h"

namespace ballast::s3 {
namespace {

constexpr char kAutoEncryptionKey[] = ".ballast/s3/auto_encryption";

constexpr char kAutoAlgorithmEntry[] = "x-ballast-algorithm";

enum class AutoMode { kOff, kS3, kKms };

absl::StatusOr<AutoMode> ReadAutoMode(client::Client& client) {
  const auto found = client.Stat(kAutoEncryptionKey);
  if (ReasonOf(found.status()) == v1::REASON_OBJECT_NOT_FOUND) return AutoMode::kOff;
  RETURN_IF_ERROR(found.status());
  return MetadataOf(*found, kAutoAlgorithmEntry) == kSseKmsAlgorithm ? AutoMode::kKms
                                                                     : AutoMode::kS3;
}

absl::Status WriteAutoMode(client::Client& client, bool kms) {
  const client::MetadataPairs mode = {
      {kAutoAlgorithmEntry, kms ? kSseKmsAlgorithm : kSseS3Algorithm}};
  return client::Records(client).Store(kAutoEncryptionKey, "", std::nullopt, mode).status();
}

// A rule that is already on stays as it is if the keys cannot be used.
absl::Status StoreAutoMode(client::Client& client, const KeyFiles& files, bool was_on) {
  KeyRingStore ring(client, files);
  // A start does not wait for Vault: writes fail until it responds.
  if (const auto names = ring.vault_keys()->Names(); names.ok() && !names->empty())
    return WriteAutoMode(client, /*kms=*/true);
  if (was_on) {  // until the ring needs a key off the disks, other nodes may have none
    ASSIGN_OR_RETURN(const auto stored, ring.Describe());
    if (!stored.has_value() || stored->master_source != crypto::MasterKey::Source::kKeyFile) {
      return absl::OkStatus();
    }
  }
  const absl::Status kms = ring.named_keys().CurrentKey("").status();
  if (!kms.ok()) {
    if (was_on) return absl::OkStatus();
    if (!absl::IsUnimplemented(kms)) return kms;
    RETURN_IF_ERROR(ring.CurrentKey().status());
  }
  return WriteAutoMode(client, kms.ok());
}

// Returns whether any bucket lacked the default.
absl::StatusOr<bool> AddMissingDefaults(Buckets& buckets) {
  ASSIGN_OR_RETURN(const auto lacking,
                   buckets.Select([](const Bucket& one) { return one.encryption.empty(); }));
  bool changed = false;
  for (const Bucket& bucket : lacking) {
    const absl::Status stored = buckets.Change(bucket.name, [](Bucket& /*gets_the_default*/) {});
    // Neither of these buckets accepts writes.
    if (client::IsUnreadableRecord(stored) ||
        (!stored.ok() && ErrorOf(stored).name == kNoSuchBucket.name)) {
      continue;
    }
    RETURN_IF_ERROR(stored);
    changed = true;
  }
  return changed;
}

}  // namespace

absl::Status ApplyAutoEncryption(client::Client& client, Bucket& bucket) {
  if (!bucket.encryption.empty() || !bucket.view.empty() || bucket.name == kUnbucketed) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const AutoMode mode, ReadAutoMode(client));
  if (mode == AutoMode::kS3) bucket.encryption = kAutoEncryptionDefault;
  if (mode == AutoMode::kKms) bucket.encryption = EncryptionSetting{.uses_kms = true}.Document();
  return absl::OkStatus();
}

absl::Status EnableAutoEncryption(client::Client& client, const KeyFiles& files) {
  ASSIGN_OR_RETURN(const AutoMode mode, ReadAutoMode(client));
  if (mode != AutoMode::kKms) RETURN_IF_ERROR(StoreAutoMode(client, files, mode == AutoMode::kS3));
  Buckets buckets(client);
  ASSIGN_OR_RETURN(const bool changed, AddMissingDefaults(buckets));
  if (!changed) return absl::OkStatus();
  RETURN_IF_ERROR(buckets.InvalidateReads());
  client::CacheAge::AwaitExpiry();
  return AddMissingDefaults(buckets).status();  // those that other nodes were creating
}

absl::Status DisableAutoEncryption(client::Client& client) {
  ASSIGN_OR_RETURN(const AutoMode mode, ReadAutoMode(client));
  if (mode == AutoMode::kOff) return absl::OkStatus();
  const absl::Status removed = client::Records(client).Remove(kAutoEncryptionKey);
  return ReasonOf(removed) == v1::REASON_OBJECT_NOT_FOUND ? absl::OkStatus() : removed;
}

namespace {

constexpr char kScanDirectory[] = "s3";
constexpr char kScanName[] = "plaintext_scan";
constexpr absl::Duration kPauseBetweenScans = absl::Hours(1);
constexpr int64_t kKeysPerScannedBucket = 50;  // what reading its record counts as
constexpr size_t kCountedBucketsMax = 8;
constexpr size_t kSampledBucketsMax = 20;
constexpr size_t kSampledKeysMax = 200;

struct PlaintextCount {
  uint64_t objects = 0;
  std::string last_key;  // of those; the count is out of date once it is encrypted or gone
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PlaintextCount, objects, last_key)

struct PlaintextScan {
  int64_t due_unix_ms = 0;
  // Where it continues, and what that bucket has up to there.
  std::string bucket;
  std::string after;
  PlaintextCount partial;
  std::map<std::string, PlaintextCount> counts;  // by bucket; none is 0
  bool rules_sent = false;  // the masters have got every bucket's default at kEncryptedRuleLevel
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(PlaintextScan, due_unix_ms, bucket, after, partial, counts,
                                   rules_sent)

// A damaged record restarts the scan.
PlaintextScan DecodePlaintextScan(const absl::StatusOr<client::Records::Record>& record) {
  try {
    return record.ok() ? nlohmann::json::parse(record->text).get<PlaintextScan>() : PlaintextScan();
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

absl::StatusOr<bool> HasDefaultEncryption(Buckets& buckets, const std::string& name) {
  const absl::StatusOr<Bucket> bucket = buckets.FindRecord(name, Freshness::kCurrent);
  if (bucket.ok()) return bucket->view.empty() && !bucket->encryption.empty();
  if (ErrorOf(bucket.status()).name == kNoSuchBucket.name ||
      client::IsUnreadableRecord(bucket.status()))
    return false;
  return bucket.status();
}

absl::Status ResendEncryptedRule(Buckets& buckets, const std::string& name) {
  absl::Status status = buckets.ResendRules(name);
  return ErrorOf(status).name == kNoSuchBucket.name ? absl::OkStatus() : status;
}

// For defaults that were set before the masters could store them. False if they cannot yet.
absl::StatusOr<bool> SendEncryptedRules(client::Client& client, Buckets& buckets,
                                        client::Cancellation* cancel) {
  const absl::Status level = client::CheckRecordLevel(client, kEncryptedRuleLevel, cancel);
  if (ReasonOf(level) == v1::REASON_NOT_SUPPORTED_YET) return false;
  RETURN_IF_ERROR(level);
  std::vector<std::string> names;
  RETURN_IF_ERROR(buckets
                      .Select([&names](const Bucket& one) {
                        if (!one.encryption.empty()) names.push_back(one.name);
                        return false;
                      })
                      .status());
  for (const std::string& name : names) RETURN_IF_ERROR(ResendEncryptedRule(buckets, name));
  return true;
}

// Adds one page to `scan.partial`, and returns its size. `scan.after` is empty at the bucket's end.
absl::StatusOr<int64_t> CountPlaintextPage(client::Client& client, PlaintextScan& scan,
                                           size_t limit, client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const client::ListResult page,
                   client.List({scan.bucket + "/", scan.after, "", limit, cancel}));
  for (const v1::ObjectInfo& object : page.objects) {
    if (!IsEncrypted(object)) scan.partial = {scan.partial.objects + 1, object.key()};
  }
  scan.after = page.more && !page.objects.empty() ? page.objects.back().key() : "";
  return static_cast<int64_t>(page.objects.size());
}

void KeepPlaintextCount(PlaintextScan& scan) {
  PlaintextCount& kept = scan.counts[scan.bucket];
  if (scan.after.empty() || scan.partial.objects > kept.objects) kept = scan.partial;
  if (kept.objects == 0 || scan.counts.size() > kCountedBucketsMax) scan.counts.erase(scan.bucket);
}

}  // namespace

absl::StatusOr<absl::Duration> AdvancePlaintextScan(client::Client& client, absl::Time now,
                                                    int64_t keys_max,
                                                    client::Cancellation* cancel) {
  const client::Records records(client, kScanDirectory);
  const auto record = records.Read(kScanName, cancel);
  if (absl::IsDataLoss(record.status())) {
    RETURN_IF_ERROR(records.Remove(kScanName));
  } else if (!absl::IsNotFound(record.status())) {
    RETURN_IF_ERROR(record.status());
  }
  PlaintextScan scan = DecodePlaintextScan(record);
  const absl::Duration wait = absl::FromUnixMillis(scan.due_unix_ms) - now;
  if (wait > absl::ZeroDuration() && wait <= 2 * kPauseBetweenScans) return wait;
  Buckets buckets(client, cancel);
  bool rules_sent = scan.rules_sent;
  if (!rules_sent) {
    ASSIGN_OR_RETURN(rules_sent, SendEncryptedRules(client, buckets, cancel));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, buckets.ListNames());
  std::erase_if(scan.counts, [&](const auto& entry) {
    return !std::binary_search(names.begin(), names.end(), entry.first);
  });
  bool any_encrypted = false;
  auto name = std::lower_bound(names.begin(), names.end(), scan.bucket);
  for (int64_t left = keys_max; name != names.end();) {
    if (scan.bucket != *name) scan = {0, *name, "", {}, scan.counts};
    if (left <= 0) break;
    ASSIGN_OR_RETURN(const bool encrypted, HasDefaultEncryption(buckets, *name));
    if (encrypted) {
      ASSIGN_OR_RETURN(
          const int64_t keys,
          CountPlaintextPage(client, scan, std::min<size_t>(left, kListPageMax), cancel));
      left -= keys;
      // An endpoint of an earlier release may have set the default.
      if (rules_sent && scan.partial.objects > 0)
        RETURN_IF_ERROR(ResendEncryptedRule(buckets, *name));
      any_encrypted = true;
      KeepPlaintextCount(scan);
    } else {
      scan.counts.erase(*name);
    }
    left -= kKeysPerScannedBucket;
    if (!encrypted || scan.after.empty()) ++name;
  }
  const bool finished = name == names.end();
  const absl::Duration pause = finished && rules_sent ? kPauseBetweenScans : kPlaintextScanInterval;
  if (finished && !any_encrypted && !record.ok()) return pause;
  if (finished) scan = {0, "", "", {}, scan.counts};
  scan.due_unix_ms = absl::ToUnixMillis(now + pause);
  scan.rules_sent = rules_sent;
  const absl::Status stored = records
                                  .Store(kScanName, nlohmann::json(scan).dump(),
                                         record.ok() ? record->generation : 0, {}, cancel)
                                  .status();
  if (ReasonOf(stored) != v1::REASON_GENERATION_MISMATCH) RETURN_IF_ERROR(stored);
  return pause;
}

client::Findings FindPlaintextInEncryptedBuckets(client::Client& client,
                                                 client::Cancellation* cancel) {
  PlaintextScan scan =
      DecodePlaintextScan(client::Records(client, kScanDirectory).Read(kScanName, cancel));
  Buckets buckets(client, cancel);
  const auto first =
      buckets.ListFirstNames(kSampledBucketsMax).value_or(std::vector<std::string>());
  std::set<std::string> names(first.begin(), first.end());
  for (const auto& [name, count] : scan.counts) names.insert(name);
  client::Findings findings;
  for (const std::string& name : names) {
    PlaintextScan sample;
    sample.bucket = name;
    if (!HasDefaultEncryption(buckets, name).value_or(false) ||
        !CountPlaintextPage(client, sample, kSampledKeysMax, cancel).ok()) {
      continue;
    }
    PlaintextCount count = sample.partial;
    const bool is_exact = sample.after.empty();
    if (const PlaintextCount& scanned = scan.counts[name];
        !is_exact && scanned.objects > count.objects) {
      const auto last = client.Stat(scanned.last_key, cancel);
      if (last.ok() && !IsEncrypted(*last)) count = scanned;
    }
    if (count.objects == 0) continue;
    findings.push_back(client::MakeFinding(
        v1::Finding::CODE_PLAINTEXT_IN_ENCRYPTED_BUCKET, v1::Finding::SEVERITY_WARNING, {},
        absl::StrCat("the encrypted bucket '", name, "' has ", is_exact ? "" : "at least ",
                     client::Quantity(count.objects, "unencrypted object", "unencrypted objects"),
                     ", such as ", PrintableKey(count.last_key),
                     ", written before encryption was turned on"),
        {"encrypt the bucket's objects with", "ballast encryption apply " + name}));
  }
  return findings;
}

}  // namespace ballast::s3
