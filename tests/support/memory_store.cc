// SPDX-License-Identifier: Apache-2.0
#include "tests/support/memory_store.h"

#include <array>
#include <map>
#include <utility>

#include "common/base/status_macros.h"
#include "common/base/varint_codec.h"
#include "common/store/table_directory.h"

namespace ballast::testing {
namespace {

using Entries = std::map<std::string, std::string, std::less<>>;
constexpr size_t kParts = 5;

class MemoryCursor final : public store::Cursor {
 public:
  MemoryCursor(std::shared_ptr<const Entries> entries, std::string end, bool damaged)
      : entries_(std::move(entries)),
        end_(std::move(end)),
        damaged_(damaged),
        at_(entries_->end()) {}

  void Seek(absl::string_view key) override { at_ = entries_->lower_bound(key); }
  void Next() override { ++at_; }
  absl::string_view key() const override { return at_->first; }
  absl::string_view value() const override { return at_->second; }
  bool valid() const override { return !damaged_ && at_ != entries_->end() && at_->first < end_; }
  absl::Status status() const override {
    return damaged_ ? absl::DataLossError("damaged") : absl::OkStatus();
  }
  std::unique_ptr<store::Cursor> Fork() const override {
    return std::make_unique<MemoryCursor>(entries_, end_, damaged_);
  }

 private:
  const std::shared_ptr<const Entries> entries_;
  const std::string end_;
  const bool damaged_;
  Entries::const_iterator at_;
};

class MemoryStore final : public store::OrderedStore,
                          public std::enable_shared_from_this<MemoryStore> {
 public:
  MemoryStore(std::shared_ptr<store::TableDirectory> directory, const bool* damaged, int* gets)
      : directory_(std::move(directory)), damaged_(damaged), gets_(gets) {}

  absl::Status Restore(absl::string_view catalog) {
    VarintReader in(catalog);
    for (Part& part : parts_) {
      store::TableFile file;
      file.name = std::string(in.Bytes());
      file.bytes = in.Number();
      file.crc.value = static_cast<uint32_t>(in.Number());
      ASSIGN_OR_RETURN(part.table, directory_->Adopt(file));
      ASSIGN_OR_RETURN(const auto opened, part.table->OpenForReading());
      part.content.resize(file.bytes);
      RETURN_IF_ERROR(opened->ReadAt(0, file.bytes, part.content.data()).status());
      if (ComputeCrc32c(part.content) != file.crc) return absl::DataLossError("damaged table");
      for (VarintReader entries(part.content); !entries.AtEnd();) {
        const absl::string_view key = entries.Bytes();
        Put(key, entries.Bytes());
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::optional<std::string>> Get(absl::string_view key, Access) override {
    if (gets_ != nullptr) ++*gets_;
    const auto found = entries_->find(key);
    return found == entries_->end() ? std::nullopt : std::optional(found->second);
  }
  std::unique_ptr<store::Cursor> NewCursor(std::string end, Access) override {
    return std::make_unique<MemoryCursor>(entries_, std::move(end),
                                          damaged_ != nullptr && *damaged_);
  }
  void Put(absl::string_view key, absl::string_view value) override {
    Mutable()[std::string(key)] = std::string(value);
  }
  void Erase(absl::string_view key) override { Mutable().erase(std::string(key)); }

  store::CheckpointWriter BeginCheckpoint() override {
    return [self = shared_from_this(), entries = entries_](bool) { return self->Write(*entries); };
  }
  bool WantsCheckpoint() const override { return false; }

 private:
  struct Part {
    std::string content;
    std::shared_ptr<store::Table> table;
  };

  // Cursors and checkpoints keep the map that they were given.
  Entries& Mutable() {
    if (entries_.use_count() > 1) entries_ = std::make_shared<Entries>(*entries_);
    return *entries_;
  }

  absl::StatusOr<store::Checkpoint> Write(const Entries& entries) {
    std::array<VarintWriter, kParts> contents;
    for (const auto& [key, value] : entries) {
      contents[ComputeCrc32c(key).value % kParts].Bytes(key).Bytes(value);
    }
    store::Checkpoint checkpoint;
    VarintWriter catalog;
    for (size_t i = 0; i < kParts; ++i) {
      Part part{.content = contents[i].Take(), .table = nullptr};
      if (parts_[i].table == nullptr || part.content != parts_[i].content) {
        part.table = directory_->Create();
        part.table->Publish();  // a killed process removes nothing
        RETURN_IF_ERROR(part.table->Append(part.content));
        RETURN_IF_ERROR(part.table->Finish());
        parts_[i] = std::move(part);
      }
      const store::TableFile& file = checkpoint.tables.emplace_back(parts_[i].table->file());
      catalog.Bytes(file.name).Number(file.bytes).Number(file.crc.value);
    }
    checkpoint.catalog = catalog.Take();
    checkpoint.pin = std::make_shared<decltype(parts_)>(parts_);
    return checkpoint;
  }

  const std::shared_ptr<store::TableDirectory> directory_;
  const bool* const damaged_;
  int* const gets_;
  std::shared_ptr<Entries> entries_ = std::make_shared<Entries>();
  std::array<Part, kParts> parts_;
};

}  // namespace

store::StoreOpener MemoryOpener(const bool* damaged, int* gets) {
  return [damaged, gets](
             const std::shared_ptr<store::TableDirectory>& directory,
             absl::string_view catalog) -> absl::StatusOr<std::shared_ptr<store::OrderedStore>> {
    auto store = std::make_shared<MemoryStore>(directory, damaged, gets);
    if (!catalog.empty()) RETURN_IF_ERROR(store->Restore(catalog));
    return store;
  };
}

}  // namespace ballast::testing
