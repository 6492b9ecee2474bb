// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/entry_records.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/admin/records.h"
#include "common/base/status_macros.h"

namespace ballast::admin::standby {
namespace {

constexpr char kEntryDirectory[] = "s3/standby/entries";

}  // namespace

absl::StatusOr<Entries> ReadEntries(client::Client& client) {
  ASSIGN_OR_RETURN(const auto records, client::Records(client, kEntryDirectory).ReadAll());
  Entries entries;
  for (const auto& [path, record] : records) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(path, absl::MaxSplits('/', 1));
    const absl::StatusOr<EntryName> name = ParseEntryName(parts.first, parts.second);
    if (!name.ok()) continue;
    // What a damaged record stands for counts as the store's own.
    Entry& entry = entries[*name] =
        DecodeEntry(record.text).value_or(Entry{.state = Entry::State::kPromoted});
    entry.generation = record.generation;
  }
  return entries;
}

absl::Status WriteEntry(client::Client& client, const EntryName& name, const Entry& entry) {
  return client::Records(client, kEntryDirectory)
      .Write(absl::StrCat(KindText(name.kind), "/", name.name), EncodeEntry(entry),
             entry.generation);
}

}  // namespace ballast::admin::standby
