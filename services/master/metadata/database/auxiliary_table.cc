// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/database/auxiliary_table.h"

#include <utility>
#include <vector>

namespace ballast::master {

std::string OrderedBytes(uint64_t number) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(number >> shift));
  return bytes;
}

uint64_t ReadOrdered(absl::string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes.substr(0, 8)) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

void AuxiliaryTable::Put(absl::string_view position, absl::string_view value) {
  records_.Put(InlineRecord(position, value));
}

void AuxiliaryTable::Insert(absl::string_view position, absl::string_view value) {
  records_.Append(InlineRecord(position, value));
}

void AuxiliaryTable::Scan(absl::string_view prefix, absl::string_view after, Visitor visit) const {
  records_.Scan(prefix, after, [visit](const ObjectRecord& record) {
    return visit(record.position(), record.inline_data());
  });
}

bool AuxiliaryTable::HoldsAll(absl::string_view prefix, uint64_t count) const {
  return records_.database() != nullptr &&
         records_.database()->CountHeld(records_.id(), prefix) == count;
}

void AuxiliaryTable::ScanCounted(absl::string_view prefix, uint64_t count, absl::string_view after,
                                 Visitor visit) const {
  if (!HoldsAll(prefix, count)) return Scan(prefix, after, visit);
  records_.database()->ScanHeld(records_.id(), prefix, after, [visit](const ObjectRecord& record) {
    return visit(record.position(), record.inline_data());
  });
}

void AuxiliaryTable::Rewrite(
    absl::string_view prefix,
    absl::FunctionRef<void(absl::string_view position, absl::string_view value)> visit) {
  constexpr size_t kPageRecords = 256;
  for (std::string after;;) {
    std::vector<std::pair<std::string, std::string>> page;
    Scan(prefix, after, [&page](absl::string_view position, absl::string_view value) {
      page.emplace_back(position, value);
      return page.size() < kPageRecords;
    });
    if (page.empty()) return;
    for (const auto& [position, value] : page) visit(position, value);
    after = page.back().first;
  }
}

void AuxiliaryTable::EraseAll(absl::string_view prefix) {
  Rewrite(prefix, [this](absl::string_view position, absl::string_view) { Erase(position); });
}

AuxiliaryTable::Reader::Reader(const AuxiliaryTable& table, std::string prefix)
    : table_(table), id_(table.records_.id()), prefix_(std::move(prefix)) {
  if (table.records_.database() == nullptr) return;
  store_ = table.records_.database()->store();
  cursor_ =
      store_->NewCursor(EndOfPrefix(RecordKey(id_, prefix_)), store::OrderedStore::Access::kNormal);
}

absl::Status AuxiliaryTable::Reader::Scan(absl::string_view after, Visitor visit) {
  if (cursor_ == nullptr) {
    table_.Scan(prefix_, after, visit);
    return absl::OkStatus();
  }
  v1::master_log::Object stored;
  cursor_->Seek(after < prefix_ ? RecordKey(id_, prefix_) : RecordKey(id_, after) + '\0');
  for (; cursor_->valid(); cursor_->Next()) {
    const absl::string_view value = cursor_->value();
    if (!stored.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
      return absl::DataLossError("the metadata database holds a malformed record");
    }
    if (!visit(PositionOfRecordKey(cursor_->key()), stored.inline_data())) break;
  }
  return cursor_->status();
}

}  // namespace ballast::master
