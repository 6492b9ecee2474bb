// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Makes a new shard of an image that comes in pieces, of bytes that nobody vouches for. Objects and chunks, of
// which there may be millions, are read as they come, so that the last piece costs no more than any other but
// for a look at whether all fits together.
class Shard::Reading {
 public:
  // See Shard::Import for the last two.
  Reading(ShardId id, uint32_t shard_count, std::shared_ptr<ObjectDatabase> database = nullptr,
          bool of_checkpoint = false);
  ~Reading();
  Reading(const Reading&) = delete;
  Reading& operator=(const Reading&) = delete;

  // Before the first piece: what an image with shares_rules starts from.
  void OfferRules(RuleTable rules) { imported_.shard.rules_ = std::move(rules); }
  void Add(absl::string_view piece);
  // Of all pieces so far.
  Crc32c crc() const { return crc_; }
  // The pieces were the whole image. See Shard::Import; `now_ms`: the image is another group's, to whose time
  // all times are shifted.
  absl::StatusOr<Imported> Finish(std::optional<uint64_t> now_ms = std::nullopt) &&;

 private:
  // The next record.
  absl::Status Take();

  Imported imported_;
  std::unique_ptr<Importer> importer_;
  absl::Status status_;
  Crc32c crc_;
  ImageReader reader_;
  std::string rest_;  // not read yet
  v1::master_log::ImageRecord record_;
  bool has_header_ = false;
  // All objects and chunks are read: what stands behind them has times, and waits for Finish. `record_` is the
  // first of it, unless that was the footer.
  bool has_times_ = false;
  bool ended_ = false;
};

}  // namespace ballast::master
