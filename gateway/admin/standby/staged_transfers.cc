// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/staged_transfers.h"

#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::admin::standby {
namespace {

constexpr char kStagedField[] = "staged";
constexpr char kCommittedField[] = "committed";
constexpr size_t kStagedPagesMax = 10'000;

struct TransferMark {
  std::string id;
  uint64_t pages = 0;
  std::string next;
  std::string caller;

  std::string PageName(uint64_t index) const { return absl::StrCat(id, "-", index); }
};
// The names of the members are the stored format.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(TransferMark, id, pages, next, caller)

// Without pages if it is absent or damaged.
TransferMark MarkOfSource(const nlohmann::json& marks, const std::string& source) {
  try {
    return marks.at(source).get<TransferMark>();
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

// A page continues the one whose end is its beginning. The ends of a transfer are empty.
std::pair<std::string, std::string> EndsOfPage(const api::ReceiveSettingsRequest& page) {
  if (page.has_position()) {
    const auto& position = page.position();
    const auto end = [&position](uint32_t index) {
      return index == 0 || index == position.count()
                 ? ""
                 : absl::StrCat(position.transfer(), " ", index);
    };
    return {end(position.index()), end(position.index() + 1)};
  }
  const auto end = [](const api::StandbyEntry& entry) {
    return entry.kind().empty() ? "" : absl::StrCat(entry.kind(), "/", entry.name());
  };
  return {end(page.after()), end(page.through())};
}

}  // namespace

StagedTransfers::StagedTransfers(client::Client& client, Lease& state)
    : state_(state),
      pages_(client, {.prefix = ".ballast/s3/standby/pages/",
                      .noun = "staged page",
                      .count_max = kStagedPagesMax,
                      .replace_hint = "try again",
                      .repair_hint = "the next transfer replaces it"}) {}

nlohmann::json& StagedTransfers::BySource(const char* field) {
  nlohmann::json& marks = state_.content()[field];
  if (!marks.is_object()) marks = nlohmann::json::object();
  return marks;
}

absl::StatusOr<bool> StagedTransfers::Stage(const api::ReceiveSettingsRequest& page) {
  const auto [begin, end] = EndsOfPage(page);
  TransferMark mark = MarkOfSource(BySource(kStagedField), page.source());
  if (begin.empty()) {
    if (BySource(kStagedField).erase(page.source()) > 0) RETURN_IF_ERROR(Save());
    mark = {absl::BytesToHexString(security::RandomBytes(8)), 0, "", ""};
  } else if (begin != mark.next) {
    return absl::AbortedError(
        "this page does not continue the previous one; send the settings from the first page");
  }
  RETURN_IF_ERROR(pages_.Store(mark.PageName(mark.pages),
                               {.fields = {}, .secrets = page.SerializeAsString()}, std::nullopt));
  ++mark.pages;
  mark.next = end;
  nlohmann::json& marks = BySource(kStagedField);
  marks[page.source()] = mark;
  if (end.empty()) return true;
  const absl::Status stored = state_.Store();
  if (stored.ok()) return false;
  marks.erase(page.source());  // if it is too large, the lease could not be released
  return stored;
}

absl::Status StagedTransfers::Commit(const std::string& source, const std::string& caller_key) {
  TransferMark mark = MarkOfSource(BySource(kStagedField), source);
  mark.caller = caller_key;
  BySource(kStagedField).erase(source);
  BySource(kCommittedField)[source] = mark;
  return Save();
}

absl::Status StagedTransfers::DiscardStaged() {
  BySource(kStagedField).clear();
  return Save();
}

std::vector<std::string> StagedTransfers::CommittedSources() {
  std::vector<std::string> sources;
  for (const auto& mark : BySource(kCommittedField).items()) sources.push_back(mark.key());
  return sources;
}

absl::StatusOr<WholeTransfer> StagedTransfers::ReadCommitted(const std::string& source) {
  const TransferMark mark = MarkOfSource(BySource(kCommittedField), source);
  WholeTransfer transfer{.pages = {}, .caller_key = mark.caller};
  do {
    RETURN_IF_ERROR(state_.Renew());
    const auto record = pages_.Read(mark.PageName(transfer.pages.size()), /*with_secrets=*/true);
    if (absl::IsNotFound(record.status()) || absl::IsDataLoss(record.status())) {
      return absl::InvalidArgumentError(record.status().message());
    }
    RETURN_IF_ERROR(record.status());
    if (!transfer.pages.emplace_back().ParseFromString(record->secrets)) {
      return absl::InvalidArgumentError("a staged page is damaged");
    }
  } while (transfer.pages.size() < mark.pages);
  return transfer;
}

absl::Status StagedTransfers::RemoveCommitted(const std::string& source) {
  BySource(kCommittedField).erase(source);
  return Save();
}

absl::Status StagedTransfers::Save() {
  // In this order, a holder that has lost the lease removes no page of its successor.
  ASSIGN_OR_RETURN(const std::vector<std::string> names, pages_.Names());
  RETURN_IF_ERROR(state_.Store());
  std::set<std::string> used;
  for (const char* const field : {kStagedField, kCommittedField}) {
    const nlohmann::json& marks = BySource(field);
    for (const auto& mark : marks.items()) used.insert(MarkOfSource(marks, mark.key()).id);
  }
  for (const std::string& name : names) {
    if (used.contains(name.substr(0, name.find('-')))) continue;
    RETURN_IF_ERROR(state_.Renew());
    const absl::Status removed = pages_.Remove(name);
    if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  }
  return absl::OkStatus();
}

}  // namespace ballast::admin::standby
