// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/entry_records.h"

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/admin/records.h"
#include "common/base/status_macros.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/model/unreadable_records.h"

namespace ballast::admin::standby {
namespace {

constexpr char kEntryDirectory[] = "s3/standby/entries";

// A bucket is closed by a promotion, unless a transfer replaces its entry first. An identity counts as the store's own.
Entry InPlaceOfUnreadable(const EntryName& name, const std::string& source) {
  if (name.kind == Kind::kMapping) return {.source = source, .conflicts = true};  // it may deny
  if (name.kind != Kind::kBucket) return {.state = Entry::State::kPromoted};
  api::BucketSettings closed;
  closed.set_name(name.name);
  closed.set_policy(s3::DenyAllBucketPolicy(name.name));
  return {.source = source, .bucket = closed};
}

}  // namespace

absl::StatusOr<Entries> ReadEntries(client::Client& client) {
  ASSIGN_OR_RETURN(const auto records, client::Records(client, kEntryDirectory).ReadAll());
  Entries entries;
  std::map<EntryName, uint64_t> unreadable;
  std::string source;
  for (const auto& [path, record] : records) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(path, absl::MaxSplits('/', 1));
    const absl::StatusOr<EntryName> name = ParseEntryName(parts.first, parts.second);
    if (!name.ok()) continue;
    std::optional<Entry> entry = DecodeEntry(record.text);
    if (!entry.has_value()) {
      unreadable[*name] = record.generation;
      continue;
    }
    if (entry->state == Entry::State::kReceived) source = entry->source;
    entry->generation = record.generation;
    entries[*name] = *std::move(entry);
  }
  for (const auto& [name, generation] : unreadable) {
    entries[name] = InPlaceOfUnreadable(name, source);
    entries[name].generation = generation;
  }
  return entries;
}

absl::StatusOr<bool> HasEntries(client::Client& client, client::Cancellation* cancel) {
  client::ListOptions list;
  list.prefix = absl::StrCat(kReservedPrefix, kEntryDirectory, "/");
  list.limit = 1;
  list.cancel = cancel;
  ASSIGN_OR_RETURN(const client::ListResult page, client.List(list));
  return !page.objects.empty();
}

absl::Status WriteEntry(client::Client& client, const EntryName& name, const Entry& entry) {
  return client::Records(client, kEntryDirectory)
      .Write(absl::StrCat(KindText(name.kind), "/", name.name), EncodeEntry(entry),
             entry.generation);
}

}  // namespace ballast::admin::standby
