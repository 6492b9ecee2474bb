// SPDX-License-Identifier: Apache-2.0
#include "client/object/forks.h"

#include <algorithm>
#include <deque>
#include <iterator>

#include "absl/algorithm/container.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/objects/encryption_names.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

// The parent's key that takes the same place in a listing.
std::string PlaceInParent(const std::string& after, const std::string& prefix,
                          const std::string& parent) {
  if (!after.starts_with(prefix)) return "";
  std::string key = KeyInBucket(after, parent).substr(0, kKeyBytesMax);
  while (!IsValidUtf8(key)) key.pop_back();
  return key;
}

v1::AsOf AsOfFork(const v1::ForkSource& source) {
  v1::AsOf as_of;
  as_of.set_snapshot_id(source.snapshot_id());
  return as_of;
}

class ForkCursor {
 public:
  ForkCursor(MetadataClient& metadata, const v1::ForkSource& source, const ListOptions& options,
             bool versions)
      : metadata_(metadata),
        source_(source),
        versions_(versions),
        own_list_(options),
        parent_(metadata, KeyInBucket(options.prefix, source.parent()),
                PlaceInParent(options.start_after, options.prefix, source.parent()),
                options.delimiter, {options.cancel, {}}, AsOfFork(source)),
        parent_limit_(options.limit) {
    const bool is_behind =
        options.start_after > options.prefix && !options.start_after.starts_with(options.prefix);
    parent_has_more_ =
        !is_behind && KeyInBucket(options.prefix, source.parent()).size() <= kKeyBytesMax;
  }

  // Also lists the versions of start_after that follow this one. The null version is the last.
  absl::Status ResumeAfter(uint64_t version_id) {
    const std::string& key = own_list_.start_after;
    if (version_id <= kInheritedGeneration || !key.starts_with(own_list_.prefix) ||
        (!own_list_.delimiter.empty() &&
         key.find(own_list_.delimiter, own_list_.prefix.size()) != key.npos)) {
      return absl::OkStatus();
    }
    own_after_id_ = version_id;
    auto oldest = metadata_.StatVersion(key, 0, {own_list_.cancel, {}});
    if (ReasonOf(oldest.status()) == v1::REASON_OBJECT_NOT_FOUND) return absl::OkStatus();
    RETURN_IF_ERROR(oldest.status());
    if (!oldest->object().parent_key().empty()) inherited_.push_back(oldest->object());
    return absl::OkStatus();
  }

  // Absent at the end.
  absl::StatusOr<std::optional<v1::ObjectInfo>> Next() {
    while (true) {
      RETURN_IF_ERROR(Fill());
      if (own_.empty() && inherited_.empty()) return std::nullopt;
      if (own_.empty() || (!inherited_.empty() && inherited_.front().key() < own_.front().key())) {
        v1::ObjectInfo object = TakeFront(inherited_);
        if (object.key() != last_own_.key()) return object;
        if (!versions_ || last_own_.version_id() == 0) continue;
        object.set_noncurrent_unix_ms(last_own_.modified_unix_ms());
        return object;
      }
      const std::string previous_key = last_own_.key();
      last_own_ = TakeFront(own_);
      bool is_listed = versions_
                           ? !IsWhiteout(last_own_.is_delete_marker(), last_own_.modified_unix_ms())
                           : last_own_.key() != previous_key && !last_own_.is_delete_marker();
      if (last_own_.is_folder()) {
        const ListOptions inside{last_own_.key(), "", "", 1, own_list_.cancel};
        ASSIGN_OR_RETURN(const auto any, ForkCursor(metadata_, source_, inside, versions_).Next());
        is_listed = any.has_value();
      }
      if (is_listed) return last_own_;
    }
  }

 private:
  static v1::ObjectInfo TakeFront(std::deque<v1::ObjectInfo>& entries) {
    v1::ObjectInfo first = std::move(entries.front());
    entries.pop_front();
    return first;
  }

  // Pages grow, because a listing that needs another one is passing hidden keys.
  static size_t Grown(size_t limit) { return std::min(4 * limit, kListPageMax); }

  absl::Status Fill() {
    if (own_.empty() && own_has_more_) {
      ASSIGN_OR_RETURN(ListResult page,
                       ListEntries(metadata_, own_list_, own_after_id_, /*own_entries=*/true));
      own_has_more_ = page.more && !page.objects.empty();
      if (own_has_more_) {
        own_list_.start_after = page.objects.back().key();
        own_list_.limit = Grown(own_list_.limit);
        own_after_id_.reset();
        if (versions_ && !page.objects.back().is_folder())
          own_after_id_ = page.objects.back().generation();
      }
      absl::c_move(page.objects, std::back_inserter(own_));
    }
    if (inherited_.empty() && parent_has_more_) {
      ASSIGN_OR_RETURN(std::vector<v1::ObjectInfo> page, parent_.NextPage(parent_limit_));
      parent_has_more_ = parent_.MayHaveMore();
      parent_limit_ = Grown(parent_limit_);
      for (v1::ObjectInfo& object : page) {
        Inherit(BucketOfKey(own_list_.prefix), source_, object);
        inherited_.push_back(std::move(object));
      }
    }
    return absl::OkStatus();
  }

  MetadataClient& metadata_;
  const v1::ForkSource& source_;
  const bool versions_;
  ListOptions own_list_;
  std::optional<uint64_t> own_after_id_;
  bool own_has_more_ = true;
  std::deque<v1::ObjectInfo> own_;
  v1::ObjectInfo last_own_;
  ObjectLister parent_;
  size_t parent_limit_;
  bool parent_has_more_ = true;
  std::deque<v1::ObjectInfo> inherited_;
};

}  // namespace

absl::StatusOr<ListResult> ListFork(MetadataClient& metadata, const v1::ForkSource& source,
                                    const ListOptions& options, bool versions,
                                    std::optional<uint64_t> after_version_id) {
  const size_t limit = std::clamp<size_t>(options.limit, 1, kListPageMax);
  ListOptions ahead = options;
  ahead.limit = std::min(limit + 1, kListPageMax);
  ForkCursor cursor(metadata, source, ahead, versions);
  RETURN_IF_ERROR(cursor.ResumeAfter(after_version_id.value_or(0)));
  ListResult page;
  while (true) {
    ASSIGN_OR_RETURN(std::optional<v1::ObjectInfo> entry, cursor.Next());
    page.more = entry.has_value();
    if (!page.more || page.objects.size() == limit) return page;
    page.objects.push_back(*std::move(entry));
  }
}

absl::StatusOr<uint64_t> CopyInherited(Client& client, const v1::ObjectInfo& object,
                                       Cancellation* cancel) {
  if (object.parent_key().empty()) return 0;
  PutOptions put;
  put.cancel = cancel;
  put.replicas = object.explicit_replicas() ? object.wanted_replicas() : 0;
  put.new_version.emplace().set_copies_inherited(true);
  put.new_version->set_modified_unix_ms(object.modified_unix_ms());
  for (const v1::UserMetadata& entry : object.metadata()) {
    put.metadata.emplace_back(entry.name(), entry.value());
    if (entry.name() == kEncryptionEntry) put.may_compress = false;
  }
  const auto source = client.OpenSource(object, {}, cancel);
  const absl::StatusOr<PutResult> copy =
      source.ok() ? client.Put(object.key(), **source, put) : source.status();
  if (copy.ok()) return copy->generation;
  const auto now = client.metadata().StatVersion(object.key(), 0, {cancel, {}});
  const bool is_replaced = now.ok() ? now->object().parent_key().empty()
                                    : ReasonOf(now.status()) == v1::REASON_OBJECT_NOT_FOUND;
  if (is_replaced) return 0;
  return copy.status();
}

}  // namespace ballast::client
