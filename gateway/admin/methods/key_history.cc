// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/key_history.h"

#include <cstddef>
#include <optional>
#include <vector>

#include "client/object/history.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/undo_window.h"

namespace ballast::admin {
namespace {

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

}  // namespace ballast::admin
