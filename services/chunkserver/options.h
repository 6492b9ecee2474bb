// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace ballast::chunkserver {

class Neighbors;

// What the chunkserver program was told. Values are validated where they are used: by Format and
// Server::Start.
struct Options {
  enum class Verb { kFormat, kRun };
  Verb verb = Verb::kRun;
  std::string folder;
  std::vector<std::string> shardctl = {"127.0.0.1:7400"};

  std::string credentials;  // a directory; empty: the default

  // format
  std::string cluster_id;  // empty: asked from shardctl

  // run
  std::string listen = "127.0.0.1:7600";
  std::string advertise;  // empty: the address listened on
  std::string name;       // for people; empty: the address
  std::string zone;
  std::string address_remedy = "use --advertise HOST:PORT";  // if others cannot reach it
  uint64_t capacity_bytes = 0;                               // 0: the whole file system
  uint32_t disk_threads = 8;
  uint64_t pack_bytes = 0;  // chunks up to this length go into containers; the programs set 1 MiB
  std::shared_ptr<Neighbors> neighbors =
      nullptr;                  // shared by the servers of one process; may be null
  std::string metrics_address;  // for the program's exporter; empty: none
  // Whether another user of the disk has found that it hangs now; may be null. Must not block.
  std::function<bool()> disk_hangs = nullptr;
  uint64_t memory_bytes = 0;  // for AdoptMemoryBudget
};

// INVALID_ARGUMENT if an option is wrong.
absl::Status ValidateOptions(const Options& options);

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv);

}  // namespace ballast::chunkserver
