// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "programs/ballast/objects/trees.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

enum class Direction { kInside, kUpload, kDownload };

// One invocation of `ballast`, validated as far as that is possible without a cluster.
struct CliOptions {
  std::string verb;  // "put", "group join", ...

  std::vector<std::string> cluster = {"127.0.0.1:7400"};
  std::string credentials;  // a directory; empty: none given
  bool json = false;
  bool quiet = false;
  absl::Duration timeout = absl::Minutes(10);
  bool timeout_given = false;

  // put, get, stat, cp (from `key` to `target_key`), replicas
  std::string file;
  std::string key;
  std::string target_key;
  uint32_t replicas = 0;  // 0: the cluster's default
  std::optional<uint64_t> if_generation_match;
  std::vector<std::pair<std::string, std::string>> metadata;
  uint64_t chunk_bytes = 0;  // 0: the library's
  uint32_t parallel = 3;
  uint64_t offset_bytes = 0;
  std::optional<uint64_t> length_bytes;
  bool spread = false;
  bool recursive = false;      // put, get: `file` is a folder
  bool no_bucket = false;      // put, cp
  bool key_is_prefix = false;  // replicas

  // status
  bool check = false;

  // rm
  std::vector<std::string> keys;
  bool now = false;

  // ls
  std::string prefix;
  std::string start_after;
  std::string delimiter;
  uint64_t limit = 0;  // 0: all
  bool long_form = false;
  bool null = false;  // names with a NUL byte behind each

  // disk drain, undrain and remove; fsck --purge: one
  std::vector<std::string> servers;
  bool force = false;         // disk remove, group join
  bool with_removed = false;  // disk list
  std::string purge;
  bool deep = false;         // fsck
  uint32_t moves_shown = 0;  // rebalance plan
  uint32_t ended_shown = 0;  // copies
  bool no_wait = false;      // rebalance run, and all below that moves shards

  // group join, group leave, group weight, shard move, shard cancel
  uint32_t group = 0;
  uint32_t group_weight = 0;                // 0: not given
  std::vector<uint32_t> shards;             // shards; one: shard move, shard cancel, explain
  std::map<uint32_t, std::string> masters;  // by node id

  // pool: servers and keys as above
  std::string pool;
  std::optional<double> weight;
  uint32_t points_per_weight = 0;  // 0: the default
  uint32_t count = 1;              // of servers that pool route names

  // health
  std::string address;

  // settings: absent fields are not changed; none present: only show
  v1::UpdateSettingsRequest settings;
  bool changes_settings = false;

  // get, stat, rm; ls
  std::optional<uint64_t> version_id;
  bool bypass_governance = false;
  bool versions = false;

  bool offline = false;  // the subcommand does not connect to a cluster

  // Instead of `cluster`: an S3 endpoint with an access key. Empty: not given.
  std::string endpoint;
  std::string profile;
  std::string endpoint_ca;
  bool cluster_given = false;  // --cluster or --credentials, in any way

  std::string version_text = "";  // `version_id` as S3 names it; empty without one

  // cp, mv and sync, and put and get with -r: from `keys` to `target_key`
  Direction direction = Direction::kInside;
  bool keeps_names = false;  // the last part of each source is added to the target
  bool parallel_given = false;
  bool deletes = false;
  bool checksum = false;
  // These also for rm, find and du.
  Selection selection;
  bool dry_run = false;
  bool verbose = false;
};

struct Command;
// What a verb does, with its client.
using VerbCode = std::function<absl::Status(Command&)>;

struct CliParse {
  CliOptions options;
  VerbCode run;
  bool proceed = false;  // false: print `text` (to stderr if exit_code is not 0) and exit
  int exit_code = 0;
  std::string text;
};

class Verbs;
// `arguments` without the program's name. Misuse: exit code 2 and one line that says what is wrong.
// `add_verbs` adds the subcommands that a layer above the client implements.
CliParse ParseCli(const std::vector<std::string>& arguments, void (*add_verbs)(Verbs&) = nullptr);

}  // namespace ballast::client
