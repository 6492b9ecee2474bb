// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "replication/core/key_stores.h"

namespace ballast::replication {

// One key of a destination in memory, with the conditions of a Ballast or of another store.
class FakeRemote final : public KeyStores {
 public:
  enum class Fault { kNone, kRequestLost, kResponseLost };

  // Returns the source's entries of the key, oldest first.
  std::function<std::vector<v1::ObjectInfo>()> source;
  // Runs before each request to the destination, and may change both stores.
  std::function<Fault()> fault = [] { return Fault::kNone; };
  bool is_ballast = true;
  bool versioned = true;

  std::vector<RemoteEntry> entries;   // oldest first
  std::vector<std::string> updated;   // version ids
  std::vector<std::string> retained;  // ETags
  int requests = 0;

  void AddForeign(std::string etag = "foreign") { Append({.etag = std::move(etag)}); }

  absl::StatusOr<std::vector<v1::ObjectInfo>> ListSource() override { return source(); }

  absl::Status AbortUpload() override { return absl::OkStatus(); }

  absl::StatusOr<std::vector<RemoteEntry>> ListRemote() override {
    std::vector<RemoteEntry> listed;
    RETURN_IF_ERROR(Request([&] {
      for (const RemoteEntry& one : entries) {
        listed.push_back(
            {one.version_id, one.is_marker, one.modified_unix_ms, one.size_bytes, one.etag});
      }
      return absl::OkStatus();
    }));
    return listed;
  }

  absl::StatusOr<std::optional<RemoteEntry>> Head(const std::string& version_id) override {
    std::optional<RemoteEntry> found;
    RETURN_IF_ERROR(Request([&] {
      for (const RemoteEntry& one : entries) {
        if (version_id.empty() || one.version_id == version_id) found = one;
      }
      return absl::OkStatus();
    }));
    return found;
  }

  // The ETag is the version's CRC in decimal.
  absl::StatusOr<RemoteEntry> Put(const v1::ObjectInfo& version, const ReplicaOrigin& origin,
                                  const RemoteEntry* newest) override {
    RETURN_IF_ERROR(CheckInSource(version));
    return Write({.modified_unix_ms = origin.unix_ms,
                  .size_bytes = version.size_bytes(),
                  .etag = absl::StrCat(version.crc32c()),
                  .origin = origin,
                  .is_foreign = false},
                 newest);
  }

  absl::StatusOr<RemoteEntry> AddMarker(const v1::ObjectInfo& marker,
                                        const RemoteEntry* newest) override {
    RETURN_IF_ERROR(CheckInSource(marker));
    return Write({.is_marker = true, .modified_unix_ms = marker.modified_unix_ms()}, newest);
  }

  absl::Status Delete(uint64_t unix_ms, const RemoteEntry& newest) override {
    return Write({.is_marker = true, .modified_unix_ms = unix_ms}, &newest).status();
  }

  absl::Status Remove(const std::string& version_id) override {
    return Request([&] {
      std::erase_if(entries, [&](const RemoteEntry& one) { return one.version_id == version_id; });
      return absl::OkStatus();
    });
  }

  absl::Status Retain(const RemoteEntry& entry) override {
    return Request([&] {
      const auto found = absl::c_find_if(
          entries, [&](const RemoteEntry& one) { return one.version_id == entry.version_id; });
      if (found == entries.end()) return absl::OkStatus();
      retained.push_back(found->etag);
      entries.erase(found);
      return absl::OkStatus();
    });
  }

  absl::Status Update(const v1::ObjectInfo& /*version*/, const std::string& version_id) override {
    return Request([&] {
      updated.push_back(version_id);
      return absl::OkStatus();
    });
  }

 private:
  absl::Status CheckInSource(const v1::ObjectInfo& entry) const {
    const auto is_it = [&](const auto& one) { return one.generation() == entry.generation(); };
    return absl::c_any_of(source(), is_it) ? absl::OkStatus() : absl::NotFoundError("it is gone");
  }

  absl::Status Request(const std::function<absl::Status()>& effect) {
    ++requests;
    const Fault now = fault();
    if (now == Fault::kRequestLost) return absl::UnavailableError("the request was lost");
    absl::Status status = effect();
    return now == Fault::kResponseLost ? absl::UnavailableError("the response was lost") : status;
  }

  bool Holds(const RemoteEntry* expected, bool deletes) const {
    const auto etag = [](const RemoteEntry* one) {
      return one == nullptr || one->is_marker ? "none" : one->etag;
    };
    const auto id = [](const RemoteEntry* one) { return one == nullptr ? "" : one->version_id; };
    const RemoteEntry* const newest = entries.empty() ? nullptr : &entries.back();
    if (is_ballast) return id(newest) == id(expected) && etag(newest) == etag(expected);
    return deletes || etag(newest) == etag(expected);
  }

  absl::StatusOr<RemoteEntry> Write(RemoteEntry entry, const RemoteEntry* expected) {
    RETURN_IF_ERROR(Request([&] {
      if (!Holds(expected, entry.is_marker)) return absl::AbortedError("precondition failed");
      entry = Append(entry);
      return absl::OkStatus();
    }));
    return entry;
  }

  RemoteEntry Append(RemoteEntry entry) {
    entry.is_described = true;
    if (!is_ballast) entry.modified_unix_ms = 1;  // its own clock
    if (versioned) {
      entry.version_id = absl::StrCat("r", ++last_id_);
    } else {
      entries.clear();
    }
    if (versioned || !entry.is_marker) entries.push_back(entry);
    return entry;
  }

  uint64_t last_id_ = 0;
};

}  // namespace ballast::replication
