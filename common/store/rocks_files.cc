// SPDX-License-Identifier: Apache-2.0
#include "common/store/rocks_files.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/base/varint_codec.h"

namespace ballast::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr uint64_t kCatalogFormat = 1;

thread_local bool is_flush_thread = false;

bool IsSortedTable(absl::string_view path) { return absl::EndsWith(path, ".sst"); }

std::string BaseName(absl::string_view path) {
  return std::string(path.substr(path.rfind('/') + 1));
}

IOStatus ToRocks(const absl::Status& status) {
  if (status.ok()) return IOStatus::OK();
  const std::string text(status.message());
  if (absl::IsUnavailable(status)) return IOStatus::Busy(text);  // out of descriptors
  return absl::IsResourceExhausted(status) ? IOStatus::NoSpace(text) : IOStatus::IOError(text);
}

class TableReader final : public rocksdb::FSRandomAccessFile {
 public:
  TableReader(std::shared_ptr<Table> table, std::unique_ptr<File> file)
      : table_(std::move(table)), file_(std::move(file)) {}

  IOStatus Read(uint64_t offset, size_t bytes, const IOOptions&, rocksdb::Slice* result,
                char* buffer, IODebugContext*) const override {
    const absl::StatusOr<size_t> read = file_->ReadAt(offset, bytes, buffer);
    *result = rocksdb::Slice(buffer, read.value_or(0));
    return ToRocks(read.status());
  }

 private:
  const std::shared_ptr<Table> table_;
  const std::unique_ptr<File> file_;
};

}  // namespace

class RocksFiles::Writer final : public rocksdb::FSWritableFile {
 public:
  Writer(RocksFiles& files, std::string path)
      : files_(files), path_(std::move(path)), table_(files.directory_->Create()) {}

  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions&, IODebugContext*) override {
    if (finished_) return IOStatus::IOError("a table was written after its sync");
    if (status_.ok()) status_ = table_->Append({data.data(), data.size()});
    return ToRocks(status_);
  }
  IOStatus Flush(const IOOptions&, IODebugContext*) override { return ToRocks(status_); }
  // RocksDB syncs a table once, after its last write. One that it abandons is only closed.
  IOStatus Sync(const IOOptions&, IODebugContext*) override {
    if (finished_ || !status_.ok()) return ToRocks(status_);
    status_ = table_->Finish();
    if (!status_.ok()) return ToRocks(status_);
    files_.Add(path_, table_);
    finished_ = true;
    return IOStatus::OK();
  }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return table_->file().bytes; }

 private:
  RocksFiles& files_;
  const std::string path_;
  const std::shared_ptr<Table> table_;
  absl::Status status_;
  bool finished_ = false;
};

absl::Status FromRocks(const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat("the metadata database: ", status.ToString());
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(text);
  return status.IsIncomplete() || status.IsBusy() ? absl::UnavailableError(text)
                                                  : absl::DataLossError(text);
}

absl::Status RocksFiles::Restore(absl::string_view catalog) {
  VarintReader in(catalog);
  if (in.Number() != kCatalogFormat) {
    return absl::DataLossError("the database's catalog has an unknown format");
  }
  const std::string manifest_name = BaseName(in.Bytes());
  const std::string manifest(in.Bytes());
  for (uint64_t count = in.Number(); count > 0 && in.ok(); --count) {
    const absl::string_view path = in.Bytes();
    TableFile file;
    file.name = std::string(in.Bytes());
    file.bytes = in.Number();
    file.crc.value = static_cast<uint32_t>(in.Number());
    ASSIGN_OR_RETURN(std::shared_ptr<Table> table, directory_->Adopt(std::move(file)));
    Add(path, std::move(table));
  }
  if (!in.AtEnd()) return absl::DataLossError("the database's catalog is malformed");
  RETURN_IF_ERROR(FromRocks(
      rocksdb::WriteStringToFile(&memory_, manifest, JoinPath(kRocksDirectory, manifest_name))));
  return FromRocks(rocksdb::WriteStringToFile(&memory_, manifest_name + "\n",
                                              JoinPath(kRocksDirectory, "CURRENT")));
}

absl::StatusOr<Checkpoint> RocksFiles::Capture(const std::vector<std::string>& files,
                                               uint64_t manifest_bytes) {
  Checkpoint checkpoint;
  std::vector<std::shared_ptr<Table>> tables;
  std::string manifest_name;
  VarintWriter entries;
  for (const std::string& path : files) {
    if (absl::StartsWith(BaseName(path), "MANIFEST-")) manifest_name = BaseName(path);
    if (!IsSortedTable(path)) continue;
    const std::shared_ptr<Table> table = Find(path);
    if (table == nullptr) return absl::InternalError(absl::StrCat("unknown table ", path));
    table->Publish();
    tables.push_back(table);
    const TableFile& file = checkpoint.tables.emplace_back(table->file());
    entries.Bytes(BaseName(path)).Bytes(file.name).Number(file.bytes).Number(file.crc.value);
  }
  std::string manifest;
  RETURN_IF_ERROR(FromRocks(
      rocksdb::ReadFileToString(&memory_, JoinPath(kRocksDirectory, manifest_name), &manifest)));
  if (manifest.size() < manifest_bytes) return absl::InternalError("the manifest is incomplete");
  manifest.resize(manifest_bytes);
  VarintWriter head;
  head.Number(kCatalogFormat).Bytes(manifest_name).Bytes(manifest).Number(tables.size());
  checkpoint.catalog = head.Take() + entries.Take();
  checkpoint.pin = std::make_shared<decltype(tables)>(std::move(tables));
  obsolete_bytes_ = 0;
  return checkpoint;
}

absl::Status RocksFiles::Repair(const rocksdb::Status& error) {
  const std::string text = error.ToString();
  std::vector<std::shared_ptr<Table>> named;
  std::vector<std::shared_ptr<Table>> all;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [name, table] : tables_) {
      all.push_back(table);
      if (absl::StrContains(text, "/" + name) || absl::StrContains(text, table->file().name)) {
        named.push_back(table);
      }
    }
  }
  for (const std::shared_ptr<Table>& table : named.empty() ? all : named) {
    if (const absl::Status status = table->Repair(); !status.ok()) {
      damaged_ = true;
      return absl::DataLossError(absl::StrCat("the metadata database is damaged",
                                              named.empty() ? "" : " in " + table->file().name,
                                              " (", text, "; ", status.message(), ")"));
    }
  }
  return absl::OkStatus();
}

void RocksFiles::PauseCompactions(SteadyTime time) {
  absl::MutexLock lock(&mu_);
  paused_until_ = time;
}

void RocksFiles::MarkFlushThread() { is_flush_thread = true; }

std::shared_ptr<Table> RocksFiles::Find(absl::string_view path) const {
  absl::MutexLock lock(&mu_);
  const auto found = tables_.find(BaseName(path));
  return found == tables_.end() ? nullptr : found->second;
}

void RocksFiles::Add(absl::string_view path, std::shared_ptr<Table> table) {
  live_bytes_ += table->file().bytes;
  absl::MutexLock lock(&mu_);
  tables_.emplace(BaseName(path), std::move(table));
}

IOStatus RocksFiles::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                     std::unique_ptr<rocksdb::FSWritableFile>* file,
                                     IODebugContext* debug) {
  if (!IsSortedTable(path)) return target()->NewWritableFile(path, options, file, debug);
  if (!is_flush_thread) {
    absl::MutexLock lock(&mu_);
    if (RealClock().SteadyNow() < paused_until_) return IOStatus::Busy("compactions are paused");
  }
  *file = std::make_unique<Writer>(*this, path);
  return IOStatus::OK();
}

IOStatus RocksFiles::NewRandomAccessFile(const std::string& path,
                                         const rocksdb::FileOptions& options,
                                         std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                         IODebugContext* debug) {
  std::shared_ptr<Table> table = Find(path);
  if (table == nullptr) return target()->NewRandomAccessFile(path, options, file, debug);
  absl::StatusOr<std::unique_ptr<File>> opened = table->OpenForReading();
  if (!opened.ok()) return ToRocks(opened.status());
  *file = std::make_unique<TableReader>(std::move(table), *std::move(opened));
  return IOStatus::OK();
}

IOStatus RocksFiles::FileExists(const std::string& path, const IOOptions& options,
                                IODebugContext* debug) {
  return Find(path) != nullptr ? IOStatus::OK() : target()->FileExists(path, options, debug);
}

IOStatus RocksFiles::GetFileSize(const std::string& path, const IOOptions& options, uint64_t* bytes,
                                 IODebugContext* debug) {
  const std::shared_ptr<Table> table = Find(path);
  if (table == nullptr) return target()->GetFileSize(path, options, bytes, debug);
  *bytes = table->file().bytes;
  return IOStatus::OK();
}

IOStatus RocksFiles::GetChildren(const std::string& path, const IOOptions& options,
                                 std::vector<std::string>* names, IODebugContext* debug) {
  IOStatus status = target()->GetChildren(path, options, names, debug);
  if (path != kRocksDirectory) return status;
  absl::MutexLock lock(&mu_);
  for (const auto& [name, table] : tables_) names->push_back(name);
  return status;
}

IOStatus RocksFiles::DeleteFile(const std::string& path, const IOOptions& options,
                                IODebugContext* debug) {
  if (!IsSortedTable(path)) return target()->DeleteFile(path, options, debug);
  const std::shared_ptr<Table> table = Find(path);  // removes the file after the lock is released
  absl::MutexLock lock(&mu_);
  if (table != nullptr && tables_.erase(BaseName(path)) > 0) {
    live_bytes_ -= table->file().bytes;
    if (table->published()) obsolete_bytes_ += table->file().bytes;
  }
  return IOStatus::OK();
}

}  // namespace ballast::store
