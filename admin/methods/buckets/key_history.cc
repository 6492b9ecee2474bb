// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/buckets/key_history.h"

#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/version_ids.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/put.h"

namespace ballast::admin {
namespace {

constexpr size_t kRestoreThreads = 8;
constexpr int kChunksAtOnce = 256;
constexpr absl::Duration kRestoreProgressInterval = absl::Seconds(2);

class KeyHistoryScan {
 public:
  KeyHistoryScan(Call& call, const KeySelection& keys, const s3::EntryOwner& owner,
                 const KeyVisitor& visitor)
      : call_(call), keys_(keys), owner_(owner), visitor_(visitor) {
    position_.set_prefix(keys.prefix);
  }

  absl::Status Run() {
    bool passed = false;
    const absl::Status listed =
        client::Versions(call_.client, &call_.cancel)
            .ForEachPage(keys_.prefix,
                         [&](const std::vector<v1::ObjectInfo>& page) -> absl::Status {
                           page_.reset();
                           for (const v1::ObjectInfo& entry : page) {
                             passed = IsBeyond(entry.key());
                             if (passed) return absl::OutOfRangeError("past the selected key");
                             if (entry.key() != key_) RETURN_IF_ERROR(AdvanceTo(&entry.key()));
                             visitor_.entry(entry);
                           }
                           return absl::OkStatus();
                         });
    if (!passed) RETURN_IF_ERROR(listed);
    page_.reset();
    return AdvanceTo(nullptr);
  }

 private:
  bool IsBeyond(const std::string& key) const { return keys_.exact && key != keys_.prefix; }

  // Finishes the current key, and those before `next` that have only deleted entries. Null: the end.
  absl::Status AdvanceTo(const std::string* next) {
    if (!key_.empty()) RETURN_IF_ERROR(FinishKey());
    while (true) {
      ASSIGN_OR_RETURN(const v1::DeletedEntry* const deleted, PeekDeleted());
      if (deleted == nullptr || (next != nullptr && deleted->object().key() >= *next)) break;
      key_ = deleted->object().key();
      RETURN_IF_ERROR(FinishKey());
    }
    if (next != nullptr) key_ = *next;
    return absl::OkStatus();
  }

  absl::Status FinishKey() {
    while (true) {
      ASSIGN_OR_RETURN(const v1::DeletedEntry* const deleted, PeekDeleted());
      if (deleted == nullptr || deleted->object().key() > key_) break;
      if (deleted->object().key() == key_ && owner_.Owns(*deleted)) {
        visitor_.deleted(*deleted);
      }
      position_.set_start_after(deleted->object().key());
      position_.set_after_generation(deleted->object().generation());
      ++next_;
    }
    position_.set_start_after(key_);
    position_.set_after_generation(0);
    return visitor_.finish(key_);
  }

  // Null at the end.
  absl::StatusOr<const v1::DeletedEntry*> PeekDeleted() {
    if (!page_.has_value() || (next_ == page_->entries_size() && page_->more())) {
      ASSIGN_OR_RETURN(page_, client::History(call_.client, &call_.cancel).ListDeleted(position_));
      next_ = 0;
    }
    if (next_ == page_->entries_size() || IsBeyond(page_->entries(next_).object().key()))
      return nullptr;
    return &page_->entries(next_);
  }

  Call& call_;
  const KeySelection& keys_;
  const s3::EntryOwner& owner_;
  const KeyVisitor& visitor_;
  std::string key_;
  v1::ListDeletedRequest position_;
  std::optional<v1::ListDeletedResponse> page_;  // read after the latest page of entries
  int next_ = 0;
};

}  // namespace

absl::StatusOr<KeySelection> SelectKeys(const std::string& target, bool exact) {
  const size_t slash = target.find('/');
  KeySelection keys{.bucket = target.substr(0, slash),
                    .prefix = slash == std::string::npos ? target + "/" : target,
                    .exact = exact};
  RETURN_IF_ERROR(s3::CheckBucketName(keys.bucket));
  if (keys.prefix.size() > kKeyBytesMax) return absl::InvalidArgumentError("the key is too long");
  if (exact && keys.prefix.size() == keys.bucket.size() + 1) {
    return absl::InvalidArgumentError("the target must be BUCKET/KEY");
  }
  return keys;
}

absl::Status ScanKeyHistory(Call& call, const KeySelection& keys, const s3::EntryOwner& owner,
                            const KeyVisitor& visitor) {
  return KeyHistoryScan(call, keys, owner, visitor).Run();
}

KeyRestorer::KeyRestorer(Call& call, s3::Bucket bucket)
    : call_(call),
      bucket_(std::move(bucket)),
      blocks_public_acls_(s3::ParseAccess(bucket_).block.block_acls),
      buckets_(call.client),
      next_progress_(RealClock().SteadyNow() + kRestoreProgressInterval) {}

client::WriteGuard KeyRestorer::Guard() {
  return [this](uint64_t epoch_min) {
    return buckets_.Admit(bucket_, /*begun_unix_ms=*/0, epoch_min);
  };
}

absl::Status KeyRestorer::Check(const v1::ObjectInfo& entry) const {
  RETURN_IF_ERROR(CheckAcl(entry));
  if (entry.is_inline() || entry.size_bytes() == 0) return absl::OkStatus();
  if (!entry.parent_key().empty())
    return CheckChunks(entry.parent_key(), entry.parent_generation());
  // An entry that was restored has passed its chunks on.
  for (uint64_t generation = entry.generation(); generation != 0;) {
    absl::Status status = CheckChunks(entry.key(), generation);
    if (ReasonOf(status) != v1::REASON_GENERATION_GONE) return status;
    v1::ListDeletedRequest list;
    list.set_prefix(entry.key());
    list.set_start_after(entry.key());
    list.set_after_generation(generation + 1);
    list.set_limit(1);
    ASSIGN_OR_RETURN(const auto page,
                     client::History(call_.client, &call_.cancel).ListDeleted(list));
    const bool found = !page.entries().empty() && page.entries(0).object().key() == entry.key() &&
                       page.entries(0).object().generation() == generation;
    generation = found ? page.entries(0).restored_generation() : 0;
  }
  return absl::NotFoundError("it is no longer kept; left unchanged");
}

absl::Status KeyRestorer::CheckChunks(const std::string& key, uint64_t generation) const {
  v1::GetChunksRequest request;
  request.set_key(key);
  request.set_generation(generation);
  request.set_count(kChunksAtOnce);
  request.set_with_content(true);
  // Without with_stripes, a stripe that can be decoded has replicas.
  const auto is_lost = [](const v1::ChunkInfo& chunk) {
    return chunk.replicas().empty() && chunk.assemblers().empty();
  };
  while (true) {
    ASSIGN_OR_RETURN(const auto page,
                     call_.client.metadata().Ask<v1::GetChunksResponse>(request, call_.control()));
    if (absl::c_any_of(page.chunks(), is_lost)) {
      return MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                       "its data is on disks that are lost or missing; left unchanged");
    }
    if (page.chunks_size() < kChunksAtOnce) return absl::OkStatus();
    request.set_first_position(request.first_position() + kChunksAtOnce);
  }
}

absl::StatusOr<std::optional<s3::DataKey>> KeyRestorer::KeyForCopy(
    const v1::ObjectInfo& entry) const {
  if (bucket_.encryption.empty() || s3::IsEncrypted(entry)) return std::nullopt;
  if (call_.key_ring != nullptr) return s3::NewDataKeyOfBucket(*call_.key_ring, bucket_);
  s3::KeyRingStore keyless(call_.client, "");
  return s3::NewDataKeyOfBucket(keyless, bucket_);
}

absl::Status KeyRestorer::CheckAcl(const v1::ObjectInfo& entry) const {
  if (!blocks_public_acls_) return absl::OkStatus();
  const auto grants = s3::iam::DecodeGrants(
      s3::AccessEntry(bucket_.promoted, entry, s3::kObjectGrantsName, s3::kSentGrantsName));
  if (!grants.has_value() || !s3::iam::HasPublicGrant(*grants)) return absl::OkStatus();
  return absl::PermissionDeniedError(
      bucket_.versioning.empty()
          ? "it had a public ACL and the bucket has BlockPublicAcls; use IgnorePublicAcls instead "
            "to restore it"
          : absl::StrCat("version ", s3::VersionIdOf(entry),
                         " has a public ACL and the bucket has BlockPublicAcls; make that version "
                         "private first"));
}

absl::Status KeyRestorer::Copy(const v1::ObjectInfo& version, uint64_t current) {
  client::PutOptions put;
  put.if_generation_match = current;
  put.replicas = version.explicit_replicas() ? version.wanted_replicas() : 0;
  put.cancel = &call_.cancel;
  put.guard = Guard();
  ASSIGN_OR_RETURN(const std::optional<s3::DataKey> key, KeyForCopy(version));
  put.may_compress = !s3::IsEncrypted(version) && !key.has_value();
  for (const v1::UserMetadata& entry : version.metadata()) {
    if (s3::AttributeOf(entry.name()).PassesAsIs(s3::ObjectPath::kUndo))
      put.metadata.emplace_back(entry.name(), entry.value());
  }
  ASSIGN_OR_RETURN(auto source, call_.client.OpenSource(version, {}, &call_.cancel));
  if (key.has_value()) {
    s3::SetEntry(put.metadata, s3::kEtagName, s3::EtagOf(version));
    s3::SetEntry(put.metadata, s3::kEncryptionName, key->envelope);
    source = s3::MakeEncryptingSource(std::move(source), *key, /*part_number=*/0);
  }
  return call_.client.Put(version.key(), *source, put).status();
}

absl::StatusOr<uint64_t> KeyRestorer::Restore(const v1::ObjectInfo& deleted, uint64_t current) {
  v1::RestoreDeletedRequest request;
  request.set_key(deleted.key());
  request.set_generation(deleted.generation());
  request.mutable_precondition()->set_if_generation_match(current);
  const auto response = client::History(call_.client, &call_.cancel).Restore(request, Guard());
  if (ReasonOf(response.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    return absl::NotFoundError(absl::StrCat(response.status().message(), "; left unchanged"));
  }
  RETURN_IF_ERROR(response.status());
  return deleted.is_delete_marker() ? 0 : response->generation();
}

// A deleted entry cannot be read, so it is restored first, and removed again.
absl::Status KeyRestorer::RestoreEncrypted(const v1::ObjectInfo& deleted, uint64_t current) {
  ASSIGN_OR_RETURN(const std::optional<s3::DataKey> key, KeyForCopy(deleted));
  ASSIGN_OR_RETURN(current, Restore(deleted, current));
  if (!key.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::ObjectInfo plain, call_.client.Stat(deleted.key(), &call_.cancel));
  if (plain.generation() != current) return absl::OkStatus();  // a later write has replaced it
  RETURN_IF_ERROR(Copy(plain, current));
  return plain.version_id() == 0 ? absl::OkStatus() : RemoveEntry(plain);
}

absl::Status KeyRestorer::Delete(const std::string& key, uint64_t current) {
  return client::Versions(call_.client, &call_.cancel)
      .Delete({.key = key, .if_generation_match = current}, Guard())
      .status();
}

absl::Status KeyRestorer::RemoveEntry(const v1::ObjectInfo& entry) {
  return client::Versions(call_.client, &call_.cancel)
      .Delete({.key = entry.key(),
               .version_id = entry.version_id(),
               .if_generation_match = entry.generation()},
              Guard())
      .status();
}

absl::StatusOr<std::vector<absl::Status>> KeyRestorer::PerformAll(
    size_t count, absl::FunctionRef<absl::Status(size_t)> perform,
    absl::FunctionRef<absl::Status()> progress) {
  std::vector<absl::Status> results(count);
  absl::Status reported;
  const std::thread::id reporter = std::this_thread::get_id();
  const auto work = [&](size_t i) {
    if (call_.cancel.cancelled()) return;
    results[i] = perform(i);
    if (std::this_thread::get_id() != reporter || RealClock().SteadyNow() < next_progress_) return;
    next_progress_ = RealClock().SteadyNow() + kRestoreProgressInterval;
    reported.Update(progress());
  };
  RunInParallel(count, work, kRestoreThreads);
  if (call_.cancel.cancelled())
    return absl::CancelledError("interrupted; run it again with the same time to continue");
  RETURN_IF_ERROR(reported);
  return results;
}

}  // namespace ballast::admin
