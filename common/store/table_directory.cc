// SPDX-License-Identifier: Apache-2.0
#include "common/store/table_directory.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::store {
namespace {

// One large sync would delay those of the log.
constexpr uint64_t kTableSyncBytes = MiB(4);
constexpr uint64_t kTableOverheadBytes = KiB(16);

}  // namespace

std::shared_ptr<Table> TableDirectory::Create() {
  TableFile file;
  {
    absl::MutexLock lock(&mu_);
    file.name = absl::StrFormat("table-%016x-%08x", options_.seed, ++created_);
  }
  return std::make_shared<Table>(shared_from_this(), std::move(file), /*published=*/false);
}

absl::StatusOr<std::shared_ptr<Table>> TableDirectory::Adopt(TableFile file) {
  if (!IsTableName(file.name) ||
      !absl::c_all_of(file.name, [](char c) { return absl::ascii_isalnum(c) || c == '-'; })) {
    return absl::DataLossError("the database's catalog has an invalid table name");
  }
  return std::make_shared<Table>(shared_from_this(), std::move(file), /*published=*/true);
}

bool TableDirectory::IsInUse(const std::string& name) const {
  absl::MutexLock lock(&mu_);
  return in_use_.contains(name);
}

Table::Table(std::shared_ptr<TableDirectory> directory, TableFile file, bool published)
    : directory_(std::move(directory)), file_(std::move(file)), published_(published) {
  absl::MutexLock lock(&directory_->mu_);
  directory_->in_use_.insert(file_.name);
}

Table::~Table() {
  writer_.reset();
  // If this fails, the log removes the file after its next snapshot.
  if (!published_) RemoveInSteps(directory_->fs_, path()).IgnoreError();
  absl::MutexLock lock(&directory_->mu_);
  directory_->in_use_.erase(directory_->in_use_.find(file_.name));
}

absl::Status Table::Write(absl::string_view data) {
  if (writer_ == nullptr) {
    ASSIGN_OR_RETURN(writer_, directory_->fs_.Open(path(), OpenMode::kCreate));
  }
  return writer_->WriteAt(file_.bytes, data);
}

absl::Status Table::Append(absl::string_view data) {
  const TableDirectory::Options& options = directory_->options_;
  absl::Status status = Write(data);
  if (absl::IsResourceExhausted(status) && options.reserve != nullptr) {
    const uint64_t reserved = options.reserve->bytes();
    const uint64_t spare = reserved - std::min(reserved, options.reserve_kept_bytes);
    if (spare > 0 &&
        options.reserve->GiveBack(std::min(spare, data.size() + kTableOverheadBytes))) {
      status = Write(data);
    }
  }
  RETURN_IF_ERROR(status);
  file_.bytes += data.size();
  file_.crc = ExtendCrc32c(file_.crc, data);
  if (file_.bytes - synced_bytes_ < kTableSyncBytes) return absl::OkStatus();
  synced_bytes_ = file_.bytes;
  return writer_->Sync();
}

absl::Status Table::Finish() {
  if (writer_ == nullptr) RETURN_IF_ERROR(Write(""));
  return std::exchange(writer_, nullptr)->Sync();
}

absl::StatusOr<std::unique_ptr<File>> Table::OpenForReading() const {
  return directory_->fs_.Open(path(), OpenMode::kRead);
}

absl::Status Table::Repair() const {
  return directory_->options_.repair ? directory_->options_.repair(path(), file_)
                                     : absl::DataLossError("there is no other copy");
}

}  // namespace ballast::store
