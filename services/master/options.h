// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/raft/replicated_log.h"
#include "common/store/table_directory.h"
#include "common/types/cluster/nodes.h"
#include "common/types/limits.h"

namespace ballast::master {

// Memory for the cache and the write buffers of the database.
inline constexpr uint64_t kCacheBytesMin = MiB(8);
inline constexpr char kCacheBytesHelp[] =
    "Memory for cached metadata and small objects, and for their write buffers, at least 8MiB; "
    "0: an eighth of --memory-bytes, at most 192MiB";
absl::Status ValidateCacheBytes(uint64_t bytes);

// What the master program was told. Values are validated where they are used: by
// FormatMemberFolder and Server::Start.
struct Options {
  enum class Verb { kFormat, kGrow, kRun, kRecover };
  Verb verb = Verb::kRun;
  std::string folder;

  // format; of these grow has the voters, and recover the cluster id
  std::string cluster_id;
  uint32_t shards = kShardsDefault;
  uint32_t group = 1;
  uint32_t node_id = 1;
  std::vector<std::string> voters = {"1=127.0.0.1:7500"};
  // Format a spare, which is no member until a leader adds it. `voters` has only this node.
  bool join = false;

  // run
  // The address that this process gives to others. Empty: its address in the membership.
  std::string advertise;
  std::string listen;       // empty: this node's address
  std::string credentials;  // a directory; empty: the default
  absl::Duration election_timeout = kElectionTimeoutDefault;
  std::vector<std::string> shardctl = {"127.0.0.1:7400"};
  NodeStorageSource node_storage;     // set by ballastd only; valid until the server is destroyed
  uint64_t cache_bytes = 0;           // 0: from the memory budget
  store::TableRepairer repair_table;  // set by ballastd only, likewise
  // Likewise: whether a scrub has found damage in every copy, and that the database is intact again.
  std::function<bool()> scrub_failed;
  std::function<void()> on_salvaged;
  std::string metrics_address;  // for the program's exporter; empty: none
  bool exports_metrics = true;  // false for all but one of the masters of a process
  uint64_t memory_bytes = 0;    // for AdoptMemoryBudget
  bool ignore_clock_sync = false;
};

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv);

}  // namespace ballast::master
