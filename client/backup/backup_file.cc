// SPDX-License-Identifier: Apache-2.0
#include "client/backup/backup_file.h"

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/raft/storage/wire_bytes.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/feature_level.h"
#include "common/types/limits.h"

namespace ballast::backup {
namespace {

constexpr absl::string_view kMagic = "BLSTBKUP";
constexpr uint32_t kVersion = 1;
constexpr size_t kPieceBytesMax = MiB(1);
constexpr size_t kRecordBytesMax = kPieceBytesMax + KiB(1);
constexpr uint64_t kLogPositionMax = uint64_t{1} << 62;

std::string Preamble() {
  std::string bytes(kMagic);
  PutU32(&bytes, kVersion);
  return bytes;
}

absl::StatusOr<std::string> ReadUpTo(File& file, uint64_t offset, size_t bytes) {
  std::string data(bytes, '\0');
  ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, bytes, data.data()));
  data.resize(read);
  return data;
}

absl::Status CheckReplaceable(FileSystem& fs, const std::string& path) {
  const auto file = fs.Open(path, OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  RETURN_IF_ERROR(file.status());
  ASSIGN_OR_RETURN(const std::string magic, ReadUpTo(**file, 0, kMagic.size()));
  if (magic.empty() || magic == kMagic) return absl::OkStatus();
  return absl::AlreadyExistsError(
      absl::StrCat(path, " exists and is not a backup; choose another name"));
}

}  // namespace

absl::StatusOr<uint64_t> BackupWriter::Write(Output output, const format::Header& header,
                                             absl::FunctionRef<absl::Status(BackupWriter&)> fill) {
  BackupWriter writer(std::move(output));
  const std::string preamble = Preamble();
  RETURN_IF_ERROR(writer.output_(0, preamble));
  writer.offset_ = preamble.size();
  writer.crc_ = ComputeCrc32c(preamble);
  format::Record record;
  *record.mutable_header() = header;
  RETURN_IF_ERROR(writer.Append(record));
  RETURN_IF_ERROR(fill(writer));
  record.Clear();
  record.mutable_end();
  RETURN_IF_ERROR(writer.Append(record));
  return writer.offset_;
}

absl::Status BackupWriter::AddGroup(const format::Group& group) {
  format::Record record;
  *record.mutable_group() = group;
  return Append(record);
}

absl::Status BackupWriter::AddPiece(const std::string& image, absl::string_view data) {
  format::Record record;
  record.mutable_piece()->set_image(image);
  for (size_t at = 0; at < data.size(); at += kPieceBytesMax) {
    record.mutable_piece()->set_data(std::string(data.substr(at, kPieceBytesMax)));
    RETURN_IF_ERROR(Append(record));
  }
  return absl::OkStatus();
}

absl::Status BackupWriter::Append(const format::Record& record) {
  std::string frame;
  PutBytes(&frame, record.SerializeAsString());
  crc_ = ExtendCrc32c(crc_, frame);
  PutU32(&frame, crc_.value);
  RETURN_IF_ERROR(output_(offset_, frame));
  offset_ += frame.size();
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> WriteBackupFile(FileSystem& fs, const std::string& path,
                                         const format::Header& header,
                                         absl::FunctionRef<absl::Status(BackupWriter&)> fill) {
  uint64_t bytes = 0;
  RETURN_IF_ERROR(ReplaceBackupFile(fs, path, [&](File& file) -> absl::Status {
    const auto output = [&](uint64_t at, absl::string_view data) { return file.WriteAt(at, data); };
    ASSIGN_OR_RETURN(bytes, BackupWriter::Write(output, header, fill));
    return file.Sync();
  }));
  return bytes;
}

absl::Status ReplaceBackupFile(FileSystem& fs, const std::string& path,
                               absl::FunctionRef<absl::Status(File&)> write) {
  RETURN_IF_ERROR(CheckReplaceable(fs, path));
  const std::string temporary = absl::StrCat(path, ".", absl::Hex(MakeSeed()), ".tmp");
  auto created = fs.Open(temporary, OpenMode::kCreateExclusive);
  if (absl::IsNotFound(created.status())) {
    return absl::NotFoundError(absl::StrCat("the directory ", ParentPath(path), " does not exist"));
  }
  ASSIGN_OR_RETURN(const auto file, std::move(created));
  absl::Cleanup remove = [&] { fs.Remove(temporary).IgnoreError(); };
  RETURN_IF_ERROR(write(*file));
  if (IsCompleteBackup(fs, path) && !IsCompleteBackup(fs, temporary)) {
    RETURN_IF_ERROR(fs.Rename(path, path + ".complete"));
  }
  RETURN_IF_ERROR(fs.Rename(temporary, path));
  std::move(remove).Cancel();
  return fs.SyncDir(ParentPath(path));
}

absl::StatusOr<format::Header> ReadBackupHeader(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const BackupReader reader, BackupReader::Open(*file));
  return reader.header();
}

bool IsCompleteBackup(FileSystem& fs, const std::string& path) {
  const absl::StatusOr<format::Header> header = ReadBackupHeader(fs, path);
  return header.ok() && header->lost_object_count() == 0;
}

absl::StatusOr<BackupReader> BackupReader::Open(File& file) {
  ASSIGN_OR_RETURN(const std::string magic, ReadUpTo(file, 0, kMagic.size()));
  if (magic != kMagic) return absl::InvalidArgumentError("the file is not a Ballast backup");
  BackupReader reader(file);
  ASSIGN_OR_RETURN(const std::string preamble, reader.ReadBytes(Preamble().size()));
  if (preamble != Preamble()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the backup has format ", ByteReader(preamble.substr(kMagic.size())).U32(),
        " and this release reads format ", kVersion, "; restore it with a newer release"));
  }
  reader.crc_ = ComputeCrc32c(preamble);
  RETURN_IF_ERROR(reader.Advance());
  const format::Header& header = reader.header_ = reader.next_.header();
  if (!IsUuid(header.cluster_id()) || header.shard_count() == 0 ||
      header.shard_count() > kShardsMax) {
    return reader.Damaged("invalid header");
  }
  RETURN_IF_ERROR(reader.Advance());
  return reader;
}

absl::StatusOr<std::optional<format::Group>> BackupReader::NextGroup() {
  if (next_.has_end() && group_.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
    if (size != offset_) return Damaged("data after the end");
    return std::nullopt;
  }
  format::Group group = next_.group();
  const bool in_order = group_.has_value() ? group.group_id() > *group_ : group.group_id() == 0;
  if (!in_order || group.applied_index() == 0 || group.applied_index() > kLogPositionMax ||
      group.term() == 0 || group.term() > kLogPositionMax || group.node_id() == 0 ||
      !ValidateAddress(group.address()).ok()) {
    return Damaged("invalid group record");
  }
  if (group.feature_level() > kFeatureLevelSupported) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the backup has feature level ", group.feature_level(), " and this release supports ",
        kFeatureLevelSupported, "; restore it with a newer release"));
  }
  group_ = group.group_id();
  RETURN_IF_ERROR(Advance());
  return group;
}

absl::Status BackupReader::ReadImages(ImageVisitor visit) {
  std::string name;
  do {
    if (next_.piece().image() <= name) return Damaged("an image is missing or out of order");
    name = next_.piece().image();
    std::string image;
    while (next_.piece().image() == name) {
      image += next_.piece().data();
      RETURN_IF_ERROR(Advance());
    }
    RETURN_IF_ERROR(visit(name, image));
  } while (next_.has_piece());
  return absl::OkStatus();
}

absl::StatusOr<std::string> BackupReader::ReadBytes(size_t bytes) {
  ASSIGN_OR_RETURN(std::string data, ReadUpTo(*file_, offset_, bytes));
  offset_ += data.size();
  if (data.size() < bytes) return Damaged("truncated");
  return data;
}

absl::Status BackupReader::Advance() {
  ASSIGN_OR_RETURN(const std::string prefix, ReadBytes(sizeof(uint32_t)));
  const uint32_t length = ByteReader(prefix).U32();
  if (length > kRecordBytesMax) return Damaged("record too long");
  ASSIGN_OR_RETURN(const std::string body, ReadBytes(length));
  ASSIGN_OR_RETURN(const std::string crc, ReadBytes(sizeof(uint32_t)));
  crc_ = ExtendCrc32c(ExtendCrc32c(crc_, prefix), body);
  if (crc_.value != ByteReader(crc).U32()) return Damaged("checksum mismatch");
  return next_.ParseFromString(body) ? absl::OkStatus() : Damaged("unreadable record");
}

absl::Status BackupReader::Damaged(absl::string_view reason) const {
  return absl::DataLossError(
      absl::StrCat("the backup is damaged before byte ", offset_, ": ", reason));
}

}  // namespace ballast::backup
