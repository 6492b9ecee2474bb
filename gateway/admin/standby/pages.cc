// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/pages.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "common/base/byte_units.h"
#include "common/types/key.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/standby/entries.h"
#include "protos/admin_identities.pb.h"

namespace ballast::admin::standby {
namespace {

constexpr size_t kPageBytesMax =
    KiB(512);  // as JSON; the other half of a request is for `left_out`
constexpr size_t kPageEntriesMax = 1000;

}  // namespace

std::vector<api::ReceiveSettingsRequest> PlanPages(const std::string& source,
                                                   const StoredIdentities& stored,
                                                   const std::vector<api::BucketSettings>& buckets,
                                                   std::set<EntryName> skipped) {
  std::vector<api::ReceiveSettingsRequest> pages(1);
  size_t bytes = 0;
  size_t entries = 0;
  EntryName last;
  const auto skip_next = [&] {
    EntryName before = *skipped.begin();
    while (!before.name.empty()) {
      before.name.pop_back();
      if (IsValidUtf8(before.name)) break;
    }
    *pages.back().mutable_through() = EntryMessage(std::max(last, before));
    last = skipped.extract(skipped.begin()).value();
    *pages.emplace_back().mutable_after() = EntryMessage(last);
    bytes = entries = 0;
  };
  const auto page_for = [&](const EntryName& name,
                            const Message& item) -> api::ReceiveSettingsRequest& {
    while (!skipped.empty() && *skipped.begin() < name) skip_next();
    const size_t size = JsonText(ToJson(item)).size();
    if (entries == kPageEntriesMax || (entries > 0 && bytes + size > kPageBytesMax)) {
      *pages.back().mutable_through() = EntryMessage(last);
      *pages.emplace_back().mutable_after() = EntryMessage(last);
      bytes = entries = 0;
    }
    bytes += size;
    ++entries;
    last = name;
    return pages.back();
  };
  api::Identities all = DescribeIdentities(stored, Reach::kStore);
  for (const api::Identities::Policy& policy : all.policies()) {
    *page_for({Kind::kPolicy, policy.name()}, policy).mutable_identities()->add_policies() = policy;
  }
  for (api::Identities::Group& group : *all.mutable_groups()) {
    group.clear_members();
    *page_for({Kind::kGroup, group.name()}, group).mutable_identities()->add_groups() = group;
  }
  for (const auto& [name, mapping] : stored.mappings) {
    api::Identities& page = *page_for({Kind::kMapping, name}, mapping).mutable_identities();
    *page.mutable_ldap()->add_mappings() = mapping;
  }
  for (api::Identities::User& user : *all.mutable_users()) {
    user.clear_secret();
    *page_for({Kind::kUser, user.name()}, user).mutable_identities()->add_users() = user;
  }
  for (const auto& [id, stored_key] : stored.keys) {
    if (!IsTransferred(stored_key, stored)) continue;
    api::Identities::Key key;
    DescribeKey(stored_key, key);
    *page_for({Kind::kKey, id}, key).mutable_identities()->add_keys() = key;
  }
  for (const api::BucketSettings& bucket : buckets) {
    *page_for({Kind::kBucket, bucket.name()}, bucket).add_buckets() = bucket;
  }
  while (!skipped.empty()) skip_next();
  // These are not entries, so they come last, in pages whose range is empty.
  size_t removed = 0;
  for (const std::string& id : all.removed_users().names()) {
    if (removed++ % kPageEntriesMax == 0) {
      api::ReceiveSettingsRequest& page = pages.emplace_back();
      *page.mutable_after() = *page.mutable_through() = EntryMessage({Kind::kUser, id});
    }
    pages.back().mutable_identities()->mutable_removed_users()->add_names(id);
  }
  for (api::ReceiveSettingsRequest& page : pages) page.set_source(source);
  return pages;
}

void AddRemovedKeys(const std::vector<std::string>& ids,
                    std::vector<api::ReceiveSettingsRequest>& pages) {
  for (size_t i = 0; i < ids.size(); ++i) {
    const api::StandbyEntry key = EntryMessage({Kind::kKey, ids[i]});
    if (i != 0 && i % kPageEntriesMax == 0) {
      api::ReceiveSettingsRequest& page = pages.emplace_back();
      page.set_source(pages.front().source());
      *page.mutable_after() = *page.mutable_through() = key;
    }
    *(i < kPageEntriesMax ? pages.front() : pages.back()).add_left_out() = key;
  }
}

}  // namespace ballast::admin::standby
