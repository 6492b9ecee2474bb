// SPDX-License-Identifier: Apache-2.0
#include "admin/zip_writer.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"

namespace ballast::admin {
namespace {

constexpr uint64_t kZip32Max = 0xffffffff;  // in a field, it refers to the ZIP64 record
constexpr uint64_t kZipVersion = 45;
constexpr uint64_t kMadeOnUnix = 0x300 | kZipVersion;
constexpr uint64_t kZipFlags = 0x808;  // names are UTF-8, and the sizes follow the data

// Little-endian numbers, each given as its width in bytes and its value.
std::string Pack(std::initializer_list<std::pair<int, uint64_t>> fields) {
  std::string bytes;
  for (const auto& [width, value] : fields) {
    for (int i = 0; i < width; ++i) bytes += static_cast<char>(value >> (8 * i));
  }
  return bytes;
}

// The fields that an entry's header and its record in the index both begin with.
std::string EntryFields(absl::Time modified) {
  const absl::CivilSecond t = std::clamp(absl::ToCivilSecond(modified, absl::UTCTimeZone()),
                                         absl::CivilSecond(1980), absl::CivilSecond(2107));
  const auto day = ((t.year() - 1980) << 9) | (t.month() << 5) | t.day();
  const int time = (t.hour() << 11) | (t.minute() << 5) | (t.second() / 2);
  return Pack({{2, kZipVersion}, {2, kZipFlags}, {2, /*stored*/ 0}, {2, time}, {2, day}});
}

std::string SafeEntryName(absl::string_view name) {
  std::string safe;
  for (size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    const absl::string_view rest = name.substr(i, name.find('/', i) - i);
    // Windows ignores the spaces in ".. ".
    const bool leaves =
        (i == 0 || name[i - 1] == '/') && c != ' ' && rest.find_first_not_of(". ") == rest.npos;
    const bool looks_escaped =
        absl::StartsWith(rest, "%0") || absl::StartsWith(rest, "%1") ||
        (c == '%' && rest.size() > 2 && absl::StrContains("%25%2E%2F%3A%5C%7F", rest.substr(0, 3)));
    const bool unsafe =
        leaves || looks_escaped || c == '\\' || absl::ascii_iscntrl(c) || (c == ':' && i == 1);
    safe += unsafe ? absl::StrFormat("%%%02X", static_cast<int>(c)) : std::string(1, c);
  }
  return safe;
}

}  // namespace

absl::Status ZipWriter::Begin(absl::string_view name, absl::Time modified) {
  if (!pending_.empty() && entry_.size == 0) RETURN_IF_ERROR(Send(""));
  entry_ = {SafeEntryName(name), modified, sent_bytes_ + pending_.size()};
  absl::StrAppend(&pending_, "PK\3\4", EntryFields(modified),
                  Pack({{4, 0}, {4, 0}, {4, 0}, {2, entry_.name.size()}, {2, 0}}), entry_.name);
  return absl::OkStatus();
}

absl::Status ZipWriter::Write(absl::string_view data) {
  entry_.crc = ExtendCrc32(entry_.crc, data);
  entry_.size += data.size();
  return Send(data);
}

void ZipWriter::End() {
  const auto& [name, modified, offset, size, crc] = entry_;
  const int width = size < kZip32Max ? 4 : 8;
  absl::StrAppend(&pending_, "PK\7\10", Pack({{4, crc}, {width, size}, {width, size}}));
  // The time in the other fields has no zone.
  std::string extra = "UT" + Pack({{2, 5}, {1, 1}, {4, absl::ToUnixSeconds(modified)}});
  const bool large = std::max(size, offset) >= kZip32Max;
  if (large) extra += Pack({{2, 1}, {2, 24}, {8, size}, {8, size}, {8, offset}});
  const uint64_t size32 = large ? kZip32Max : size;
  const uint64_t mode = absl::EndsWith(name, "/") ? 040755 : 0100000 | file_mode_;
  index_.push_back(
      absl::StrCat("PK\1\2", Pack({{2, kMadeOnUnix}}), EntryFields(modified),
                   Pack({{4, crc}, {4, size32}, {4, size32}, {2, name.size()}, {2, extra.size()}}),
                   Pack({{6, 0}, {4, mode << 16}, {4, large ? kZip32Max : offset}}), name, extra));
  index_bytes_ += index_.back().size();
}

absl::Status ZipWriter::Finish() {
  constexpr size_t kPieceBytes = 64 << 10;
  const uint64_t offset = sent_bytes_ + pending_.size();
  const uint64_t count = index_.size();
  for (const std::string& record : index_) {
    pending_ += record;
    if (pending_.size() >= kPieceBytes) RETURN_IF_ERROR(Send(""));
  }
  if (count >= 0xffff || offset + index_bytes_ >= kZip32Max) {
    absl::StrAppend(&pending_, "PK\6\6",
                    Pack({{8, 44}, {2, kMadeOnUnix}, {2, kZipVersion}, {8, 0}}),
                    Pack({{8, count}, {8, count}, {8, index_bytes_}, {8, offset}}), "PK\6\7",
                    Pack({{4, 0}, {8, offset + index_bytes_}, {4, 1}}));
  }
  const uint64_t count16 = std::min<uint64_t>(count, 0xffff);
  return Send("PK\5\6" + Pack({{4, 0}, {2, count16}, {2, count16}, {4, index_bytes_}}) +
              Pack({{4, std::min(offset, kZip32Max)}, {2, 0}}));
}

absl::Status ZipWriter::Send(absl::string_view data) {
  sent_bytes_ += pending_.size() + data.size();
  return output_(std::exchange(pending_, {}), data);
}

}  // namespace ballast::admin
