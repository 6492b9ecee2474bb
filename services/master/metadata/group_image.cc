// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/group_image.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "common/base/status_macros.h"
#include "services/master/metadata/shard/image_records.h"

namespace ballast::master {
namespace {

class GroupPieces final : public ImagePieces {
 public:
  explicit GroupPieces(const GroupImage& image) {
    if (image.rules != nullptr) rules_ = image.rules->entries();
    *record_.mutable_group_header() = image.header;
    record_.mutable_group_header()->set_holds_rules(image.rules != nullptr);
    writer_.Append(record_);
  }

  std::string Next(size_t bytes) override {
    for (; next_ < rules_.size(); ++next_) {
      if (writer_.size() >= bytes) return writer_.Take();
      *record_.mutable_bucket_rules() = *rules_[next_];
      writer_.Append(record_);
    }
    return std::exchange(ended_, true) ? std::string() : writer_.Finish();
  }

  uint64_t BytesLeft() const override {
    constexpr uint64_t kTypicalRecordBytes = 40;
    return 1 + writer_.size() + (rules_.size() - next_) * kTypicalRecordBytes;
  }

 private:
  RuleTable::Entries rules_;
  size_t next_ = 0;
  bool ended_ = false;
  v1::master_log::ImageRecord record_;
  ImageWriter writer_;
};

}  // namespace

absl::StatusOr<GroupImage> ReadGroupImage(absl::string_view image) {
  ImageReader reader(image);
  v1::master_log::ImageRecord record;
  ASSIGN_OR_RETURN(bool more, reader.Next(record));
  if (!more || !record.has_group_header()) return absl::DataLossError("not a group image");
  GroupImage read{record.group_header(), nullptr};
  if (read.header.holds_rules()) read.rules = std::make_shared<SharedRules>();
  while (true) {
    ASSIGN_OR_RETURN(more, reader.Next(record));
    if (!more) return read;
    if (read.rules == nullptr) return absl::DataLossError("group image: more than its header");
    if (!read.rules->Import(record.bucket_rules())) {
      return absl::DataLossError("group image: invalid bucket rules");
    }
  }
}

std::unique_ptr<ImagePieces> WriteGroupImage(const GroupImage& image) {
  return std::make_unique<GroupPieces>(image);
}

}  // namespace ballast::master
