// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disk_import.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <future>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/keys/frames.h"
#include "client/object/transfer_memory.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/env/memory_budget.h"
#include "common/types/chunks/compressed_chunk.h"
#include "importer/minio/disk_store.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/key_walker.h"
#include "importer/s3/space_forecast.h"
#include "protos/admin_s3.pb.h"
#include "replication/transfer/etags.h"

namespace ballast::s3::importer {
namespace {

// The size that a version on MinIO's disks has in the store, before redundancy.

// How a version counts if it MayShrink.
enum class Sizing {
  kPlain,      // as if it did not
  kLikeMinio,  // an estimate from the metadata
  kMeasured,   // by reading it, and compressing it as a write does
};

struct StoredSize {
  std::vector<uint64_t> pieces;  // parts or chunks
  bool has_chunks = false;       // however small it is
  uint64_t attribute_bytes = 0;
  bool is_damaged = false;  // measuring has found that

  SpaceUse In(const BucketLayout& layout) const {
    return SpaceOfVersion(layout, pieces, has_chunks, attribute_bytes);
  }
};

std::vector<uint64_t> PlainChunkSizes(const minio::Content& content) {
  const uint64_t chunk_bytes = client::PlanTransferShape(ProcessMemoryBudget()).chunk_bytes;
  std::vector<uint64_t> chunks;
  for (const uint64_t part : content.parts) {
    for (uint64_t offset = 0; offset < part; offset += chunk_bytes)
      chunks.push_back(std::min(chunk_bytes, part - offset));
  }
  return chunks;
}

std::vector<uint64_t> EstimateChunkSizes(const StoredVersion& stored) {
  const double ratio = static_cast<double>(stored.version.record.coding.size_bytes) /
                       static_cast<double>(stored.content.size_bytes);
  std::vector<uint64_t> chunks = PlainChunkSizes(stored.content);
  for (uint64_t& bytes : chunks)
    bytes = std::min(bytes, 1 + static_cast<uint64_t>(ratio * static_cast<double>(bytes)));
  return chunks;
}

// Decides as DraftWriter::Compress does. Overwrites `chunk`.
uint64_t SizeAfterCompression(std::string& chunk) {
  const auto read = [&chunk](uint64_t offset, char* out, size_t bytes) {
    chunk.copy(out, bytes, offset);
    return absl::OkStatus();
  };
  if (!LooksCompressible(chunk.size(), read).value_or(false)) return chunk.size();
  const std::optional<CompressedChunk> compressed = CompressChunk(chunk);
  return compressed.has_value() ? compressed->stored_bytes : chunk.size();
}

absl::StatusOr<std::vector<uint64_t>> MeasureChunkSizes(const StoredVersion& stored,
                                                        const client::Cancellation& cancel) {
  const minio::ByteStream read =
      minio::ReadContent(stored.version, stored.content, 0, stored.content.size_bytes);
  std::vector<uint64_t> chunks = PlainChunkSizes(stored.content);
  std::string chunk;
  absl::string_view rest;
  for (uint64_t& bytes : chunks) {
    if (cancel.cancelled()) return absl::CancelledError("interrupted");
    chunk.clear();
    chunk.reserve(bytes);
    while (chunk.size() < bytes) {
      if (rest.empty()) {
        ASSIGN_OR_RETURN(rest, read());
        if (rest.empty()) return absl::DataLossError("it is shorter than its size");
      }
      const absl::string_view piece = rest.substr(0, bytes - chunk.size());
      chunk.append(piece.data(), piece.size());
      rest.remove_prefix(piece.size());
    }
    bytes = SizeAfterCompression(chunk);
  }
  return chunks;
}

// Whether MinIO compressed it, and a bucket that compresses would try that too.
bool MayShrink(const Entry& entry, const BucketLayout& layout) {
  const minio::Content& content = entry.stored->content;
  return content.is_compressed && content.key.empty() && content.size_bytes > layout.inline_bytes;
}

// Requires: `entry` has no obstacle. Only kMeasured fails: CANCELLED, and as VersionReader::Read.
absl::StatusOr<StoredSize> SizeInStore(const Entry& entry, const BucketLayout& layout,
                                       Sizing sizing, const client::Cancellation& cancel) {
  const StoredVersion& stored = *entry.stored;
  StoredSize size{stored.content.parts, ClassifyEtag(entry.etag, entry.size_bytes, "").parts != 0};
  size.attribute_bytes = 2 * stored.key->key.size();  // listings have their own index
  for (const auto& [name, value] : stored.version.record.user)
    size.attribute_bytes += name.size() + value.size();
  if (!stored.content.key.empty()) {
    for (uint64_t& bytes : size.pieces) bytes = crypto::SegmentStoredBytes(bytes);
  }
  if (sizing == Sizing::kPlain || !MayShrink(entry, layout)) return size;
  size.has_chunks = true;
  size.pieces = EstimateChunkSizes(stored);
  if (sizing == Sizing::kLikeMinio) return size;
  absl::StatusOr<std::vector<uint64_t>> measured = MeasureChunkSizes(stored, cancel);
  size.is_damaged = absl::IsDataLoss(measured.status());
  if (size.is_damaged) return size;
  ASSIGN_OR_RETURN(size.pieces, std::move(measured));
  return size;
}

constexpr absl::Duration kRoomPollInterval = absl::Milliseconds(500);
// Bundling frees space, and heartbeats report that late. So the import stops only when the disks
// have stayed full for this long without a chunk being converted.
constexpr absl::Duration kRoomWaitMin = absl::Seconds(20);
constexpr int kRoomWaitHeartbeats = 4;
constexpr size_t kKeysSizedAtOnceMax = 16;
constexpr uint64_t kSizingMemoryBytes = 2 * kEndpointChunkBytes;

// The indexes of the entries that have yet to be copied. Listings may have whole seconds.
std::vector<size_t> EntriesToCopy(const History& source, const History& destination) {
  const auto identity = [](const Entry& entry) {
    return std::tuple(entry.modified_unix_ms / 1000, entry.is_marker, entry.size_bytes);
  };
  std::multiset<std::tuple<int64_t, bool, uint64_t>> copies;
  for (const Entry& entry : destination) copies.insert(identity(entry));
  std::vector<size_t> missing;
  for (size_t i = 0; i < source.size(); ++i) {
    if (source[i].obstacle.ok() && copies.extract(identity(source[i])).empty())
      missing.push_back(i);
  }
  return missing;
}

// Whether the destination is known to compress the bucket's new objects. `admin` may be null.
absl::StatusOr<bool> CompressesBucket(const AdminCall& admin, const DestinationSpace& space,
                                      const std::string& bucket) {
  api::GetBucketRequest request;
  request.set_bucket(bucket);
  api::Bucket found;
  const absl::Status status =
      admin == nullptr ? absl::NotFoundError("no store") : admin(request, found);
  if (absl::IsNotFound(status)) return space.compresses && !space.may_encrypt_new_buckets;
  RETURN_IF_ERROR(status);
  return !found.default_encryption() &&
         (found.has_compression() ? found.compression() == "on" : space.compresses);
}

// Of the versions that the current pass copies, before any are bundled.
absl::StatusOr<SpaceUse> SpaceToAdmit(const BucketJob& job, BucketLayout layout,
                                      const History& source, const History& destination,
                                      Sizing sizing) {
  layout.bundles = false;
  SpaceUse use;
  for (const size_t index : EntriesToCopy(source, destination)) {
    if (job.versioning.now != Versioning::kEnabled && !source[index].is_null()) break;
    ASSIGN_OR_RETURN(const StoredSize size, SizeInStore(source[index], layout, sizing, job.cancel));
    use += size.In(layout);
  }
  return use;
}

// Before versioning is enabled, while it is, and after it is suspended.
size_t PassOfEntry(const History& history, size_t index) {
  if (!history[index].is_null()) return 1;
  if (index == 0) return 0;
  return index + 1 == history.size() ? 2 : 1;
}

// What RemoveKey deletes.
std::set<std::string> PathsOfKey(const minio::StoredKey& stored) {
  std::set<std::string> paths;
  for (const minio::StoredKey::MetaFile& file : stored.files) {
    paths.insert(file.copy.directory);
    paths.insert(JoinPath(file.copy.directory,
                          file.is_consumed ? minio::kConsumedMetaFile : minio::kMetaFile));
    if (!file.copy.records.ok()) continue;
    for (const minio::Record& record : *file.copy.records) {
      if (!record.has_bytes() || record.inline_shards.has_value()) continue;
      const std::string data = JoinPath(file.copy.directory, record.coding.data_directory);
      paths.insert(data);
      for (const minio::Part& part : record.coding.parts) {
        paths.insert(absl::StrCat(data, "/part.", part.number));
      }
    }
  }
  return paths;
}

// What converting one key writes, and then frees.
struct KeySpace {
  std::string key;
  std::array<std::vector<StoredSize>, SpaceForecast::kPasses> written = {};
  size_t last_pass = 0;
  std::vector<minio::FileResult> freed = {};
};

std::vector<minio::FileResult> MeasureFilesOfKey(const minio::StoredKey& stored) {
  const std::set<std::string> paths = PathsOfKey(stored);
  std::vector<minio::FileStep> steps;
  steps.reserve(paths.size());
  for (const std::string& path : paths) steps.push_back({minio::FileStep::kMeasure, path});
  return minio::RunSteps(stored.disks, steps);
}

absl::StatusOr<KeySpace> SpaceOfKey(const StoreJob& job, const BucketLayout& layout, Sizing sizing,
                                    const History& source, const History& destination) {
  const minio::StoredKey& stored = *source.front().stored->key;
  KeySpace space{.key = stored.key, .last_pass = PassOfEntry(source, source.size() - 1)};
  const std::vector<size_t> missing = EntriesToCopy(source, destination);
  bool is_damaged = false;
  for (const size_t index : missing) {
    ASSIGN_OR_RETURN(StoredSize size, SizeInStore(source[index], layout, sizing, job.cancel));
    is_damaged |= size.is_damaged;
    space.last_pass = PassOfEntry(source, index);
    space.written.at(space.last_pass).push_back(std::move(size));
  }
  const auto is_verifiable = [](const Entry& entry) {
    return entry.obstacle.ok() && (entry.is_marker || entry.is_authenticated ||
                                   ClassifyEtag(entry.etag, entry.size_bytes, "").is_digest);
  };
  const bool may_conflict = !missing.empty() && missing.size() + destination.size() > source.size();
  if (!stored.has_stale_versions && !may_conflict && !is_damaged && !job.options.ignore_etags &&
      absl::c_all_of(source, is_verifiable)) {
    space.freed = MeasureFilesOfKey(stored);
  }
  return space;
}

// Returns the bytes of its chunks before bundling, for which SpaceGate requires room.
double ForecastWrites(const KeySpace& key, const BucketLayout& layout, SpaceForecast& forecast) {
  BucketLayout as_written = layout;
  as_written.bundles = false;
  double bytes = 0;
  for (size_t pass = 0; pass < SpaceForecast::kPasses; ++pass) {
    if (key.written.at(pass).empty()) continue;
    SpaceUse at_first;
    SpaceUse use;
    for (const StoredSize& size : key.written.at(pass)) {
      at_first += size.In(as_written);
      use += size.In(layout);
    }
    if (use.bundling_saves_bytes > kEndpointChunkBytes) forecast.Borrow(pass, at_first);
    forecast.Write(pass, use);
    bytes += at_first.chunk_bytes;
  }
  return bytes;
}

class ForecastWalk {
 public:
  ForecastWalk(const StoreJob& job, const DestinationSpace& space, bool with_reserves,
               const std::string& master_key, Sizing sizing)
      : job_(job),
        master_key_(master_key),
        space_(space),
        sizing_(sizing),
        less_parity_(WithLessParity(space.LayoutOf(""), space.volumes)),
        copying_(space.volumes, with_reserves),
        consuming_(copying_),
        with_fewer_copies_(copying_),
        with_less_parity_(copying_) {}

  absl::StatusOr<SpaceNeeds> Run(const minio::Deployment& deployment, const Selection& selection) {
    job_.report.counts.versions = 0;
    for (const auto& [bucket, prefixes] : selection) {
      if (IsUnconvertible(ReadSourceSetting(bucket, "versioning").status())) continue;
      ASSIGN_OR_RETURN(const Sizing sizing, SizingOf(bucket));
      for (const std::string& prefix : prefixes)
        RETURN_IF_ERROR(AddPrefix(deployment, bucket, prefix, sizing));
      for (SpaceForecast* forecast :
           {&copying_, &consuming_, &with_fewer_copies_, &with_less_parity_})
        forecast->EndBucket();
    }
    needs_.written_bytes = copying_.written_bytes();
    needs_.missing_to_copy_bytes = copying_.missing_bytes();
    needs_.missing_to_consume_bytes = consuming_.missing_bytes();
    needs_.copies = space_.LayoutOf("").copies;
    needs_.fits_with_a_copy_less = needs_.copies > 2 && with_fewer_copies_.missing_bytes() == 0;
    if (with_less_parity_.missing_bytes() == 0) needs_.fitting_profile = less_parity_.profile;
    return needs_;
  }

  bool found_compressed() const { return found_compressed_; }

 private:
  absl::StatusOr<StoreReply> ReadSourceSetting(const std::string& bucket,
                                               const std::string& name) const {
    StoreRequest request;
    request.bucket = bucket;
    return job_.source.Call(request.With("GET", {{name, ""}}));
  }

  absl::StatusOr<Sizing> SizingOf(const std::string& bucket) const {
    if (sizing_ == Sizing::kPlain ||
        !absl::IsNotFound(ReadSourceSetting(bucket, "encryption").status()))
      return Sizing::kPlain;
    ASSIGN_OR_RETURN(const bool compresses, CompressesBucket(job_.admin, space_, bucket));
    return compresses ? sizing_ : Sizing::kPlain;
  }

  absl::Status AddPrefix(const minio::Deployment& deployment, const std::string& bucket,
                         const std::string& prefix, Sizing sizing) {
    minio::KeyWalker walker(deployment, bucket, prefix);
    const auto copies = job_.destination.ListKeys(bucket, prefix, /*versions=*/true);
    absl::StatusOr<std::optional<KeyHistory>> first = copies->Next();
    if (!absl::IsNotFound(first.status())) RETURN_IF_ERROR(first.status());
    std::optional<KeyHistory> copy = first.value_or(std::nullopt);
    while (!job_.cancel.cancelled()) {
      ASSIGN_OR_RETURN(const auto stored, walker.Next());
      if (stored == nullptr) return FinishKeys(bucket, 0);
      while (copy.has_value() && copy->key < stored->key) {
        ASSIGN_OR_RETURN(copy, copies->Next());
      }
      RETURN_IF_ERROR(FinishKeys(bucket, stored->is_consumed ? 0 : keys_at_once_ - 1));
      if (stored->is_consumed) Free(0, MeasureFilesOfKey(*stored));
      if (stored->versions.empty() || stored->key.empty()) continue;
      StartKey(space_.LayoutOf(bucket), sizing, HistoryOf(stored, master_key_),
               copy.has_value() && copy->key == stored->key ? copy->history : History());
    }
    return absl::CancelledError("interrupted");
  }

  void StartKey(const BucketLayout& layout, Sizing sizing, History source, History destination) {
    job_.report.counts.versions += source.size();
    const bool shrinks =
        absl::c_any_of(source, [&](const Entry& entry) { return MayShrink(entry, layout); });
    found_compressed_ |= shrinks;
    needs_.counts_on_compression |= shrinks && sizing != Sizing::kPlain;
    const bool is_slow =
        (shrinks && sizing == Sizing::kMeasured) || source.front().stored->key->disks != nullptr;
    started_.push_back(std::async(is_slow ? std::launch::async : std::launch::deferred, SpaceOfKey,
                                  std::cref(job_), layout, sizing, std::move(source),
                                  std::move(destination)));
  }

  absl::Status FinishKeys(const std::string& bucket, size_t left) {
    const BucketLayout& layout = space_.LayoutOf(bucket);
    BucketLayout fewer = layout;
    fewer.copies = std::max(layout.copies, 2u) - 1;
    fewer.bundles = false;  // --replicas may turn erasure coding off
    for (; started_.size() > left; started_.pop_front()) {
      ASSIGN_OR_RETURN(const KeySpace key, started_.front().get());
      ForecastWrites(key, layout, copying_);
      ForecastWrites(key, fewer, with_fewer_copies_);
      if (less_parity_.profile.coded()) {
        ForecastWrites(key, space_.layouts.contains(bucket) ? layout : less_parity_,
                       with_less_parity_);
      }
      const auto bytes = static_cast<uint64_t>(ForecastWrites(key, layout, consuming_));
      if (bytes > needs_.largest_key_bytes) {
        needs_.largest_key_bytes = bytes;
        needs_.largest_key = absl::StrCat(bucket, "/", key.key);
      }
      Free(key.last_pass, key.freed);
    }
    return absl::OkStatus();
  }

  void Free(size_t pass, const std::vector<minio::FileResult>& files) {
    const size_t run = space_.volumes.size() / space_.alike_machines;
    for (const minio::FileResult& file : files) {
      const auto local = space_.volume_of_device.find(file.device);
      const auto remote = space_.volume_of_server.find(file.server_id);
      const bool is_local = local != space_.volume_of_device.end();
      if (!is_local && remote == space_.volume_of_server.end()) continue;
      const size_t own = is_local ? local->second : remote->second;
      for (size_t volume = own % run; volume < space_.volumes.size(); volume += run) {
        needs_.freed_bytes += file.used_bytes;
        for (SpaceForecast* forecast : {&consuming_, &with_fewer_copies_, &with_less_parity_})
          forecast->Free(pass, volume, static_cast<double>(file.used_bytes));
      }
    }
  }

  const StoreJob& job_;
  const std::string& master_key_;
  const DestinationSpace& space_;
  const Sizing sizing_;
  const size_t keys_at_once_ = std::clamp<size_t>(
      ProcessMemoryBudget().transfer_bytes / kSizingMemoryBytes, 1, kKeysSizedAtOnceMax);
  const BucketLayout less_parity_;
  SpaceForecast copying_;
  SpaceForecast consuming_;
  SpaceForecast with_fewer_copies_;
  SpaceForecast with_less_parity_;
  SpaceNeeds needs_;
  bool found_compressed_ = false;
  std::deque<std::future<absl::StatusOr<KeySpace>>> started_;  // in the order of the keys
};

}  // namespace

absl::StatusOr<SpaceNeeds> ForecastSpace(const StoreJob& job, const minio::Deployment& deployment,
                                         const Selection& selection, const DestinationSpace& space,
                                         bool with_reserves, const std::string& master_key) {
  const auto walk = [&](Sizing sizing) {
    return ForecastWalk(job, space, with_reserves, master_key, sizing);
  };
  ForecastWalk plain = walk(Sizing::kPlain);
  ASSIGN_OR_RETURN(SpaceNeeds needs, plain.Run(deployment, selection));
  const uint64_t missing =
      job.options.consume ? needs.missing_to_consume_bytes : needs.missing_to_copy_bytes;
  if (missing == 0 || !plain.found_compressed()) return needs;
  if (!job.options.consume) {  // a refusal that names `consume` should not take hours
    ASSIGN_OR_RETURN(needs, walk(Sizing::kLikeMinio).Run(deployment, selection));
    if (job.options.source_is_live || needs.missing_to_copy_bytes != 0) return needs;
  }
  return walk(Sizing::kMeasured).Run(deployment, selection);
}

absl::Status SpaceGate::Admit(const BucketJob& job, const History& source,
                              const History& destination, absl::FunctionRef<void()> drain) {
  if (space_.layouts.empty()) {
    ASSIGN_OR_RETURN(space_, MeasureDestination(admin_, source_disks_, job.cancel));
  }
  const BucketLayout layout = space_.LayoutOf(job.bucket);
  ASSIGN_OR_RETURN(SpaceUse use, SpaceToAdmit(job, layout, source, destination, Sizing::kPlain));
  credit_bytes_ -= use.chunk_bytes + use.metadata_bytes * kReplicasMax;
  if (credit_bytes_ >= 0) return absl::OkStatus();
  drain();
  bool may_shrink =
      absl::c_any_of(source, [&](const Entry& entry) { return MayShrink(entry, layout); });
  const absl::Duration timeout =
      std::max(kRoomWaitMin, kRoomWaitHeartbeats * space_.heartbeat_interval);
  for (absl::Duration waited; waited < timeout; waited += kRoomPollInterval) {
    const uint64_t converted = space_.chunks_converted;
    ASSIGN_OR_RETURN(space_, MeasureDestination(admin_, source_disks_, job.cancel));
    if (space_.chunks_converted != converted) waited = absl::ZeroDuration();
    // The other half is for disks that fill unevenly.
    credit_bytes_ = SpaceLeft(space_.reported_volumes, use, /*with_reserves=*/false) / 2;
    if (credit_bytes_ >= 0) return absl::OkStatus();
    if (std::exchange(may_shrink, false)) {
      ASSIGN_OR_RETURN(const bool compresses, CompressesBucket(admin_, space_, job.bucket));
      ASSIGN_OR_RETURN(use, SpaceToAdmit(job, layout, source, destination,
                                         compresses ? Sizing::kMeasured : Sizing::kPlain));
      continue;
    }
    if (job.cancel.WaitFor(kRoomPollInterval)) return absl::CancelledError("interrupted");
  }
  return WithErrorCode(
      absl::ResourceExhaustedError(absl::StrCat(
          "the next key needs ", FormatBytes(static_cast<uint64_t>(-2 * credit_bytes_)), " more")),
      kStorageFullCode);
}

}  // namespace ballast::s3::importer
