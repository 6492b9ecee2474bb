// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/host_options.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/cli/disk_arguments.h"
#include "common/env/files/file_system.h"
#include "common/rpc/server/own_address.h"
#include "common/types/error.h"
#include "importer/backup/install.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/minio/hosts.h"
#include "programs/ballastd/minio/variables.h"

namespace ballast::standalone {

bool HasDiskUrls(const Options& options) {
  return absl::c_any_of(options.store.disks, [](const std::string& disk) {
    return IsDiskUrl(disk) && !IsExistingDisk(disk);
  });
}

absl::Status ResolveMinioHosts(Options& options) {
  StoreOptions& store = options.store;
  JoinOptions& join = options.join;
  auto hosts = PlanMinioHosts(store.disks, options.s3.listen, store.address,
                              [](const std::string& host) { return IsOwnHost(host + ":0"); });
  if (!hosts.ok()) {
    // The name of a new pod is published only after its start.
    const auto has_own_name = [name = NodeNameOf({})](const std::string& host) {
      return host.substr(0, host.find('.')) == name;
    };
    const auto named = PlanMinioHosts(store.disks, options.s3.listen, store.address, has_own_name);
    if (!named.ok()) return hosts.status();
    hosts = named;
  }
  if (absl::StartsWith(store.disks.front(), "https") && options.s3.scheme() != "https://") {
    return InvalidArgument(
        "the disks' URLs use https, but there is no certificate; name its directory in "
        "--certs-dir");
  }
  store.disks = hosts->disks;
  if (hosts->peers.size() == 1) return absl::OkStatus();
  if (!join.peers.empty() || !join.token.empty() || join.bootstrap_alone) {
    return InvalidArgument(
        "the disks' URLs name the machines, so --peers, --join and --bootstrap-alone do not apply");
  }
  options.conversion.hosts = join.peers = hosts->peers;
  options.conversion.is_first_host = hosts->own == 0;
  store.address = hosts->peers[hosts->own];
  join.advice = "stop MinIO there, and start ballastd with the same URLs";
  if (!join.cluster_secret.empty()) return absl::OkStatus();
  if (!options.minio_root) {
    return InvalidArgument(
        "several machines need a shared secret: set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or "
        "--cluster-secret");
  }
  join.cluster_secret =
      absl::StrCat("root key of MinIO\n", options.first_key.id, "\n", options.first_key.secret);
  options.conversion.has_weak_secret = options.first_key.secret.size() < kClusterSecretBytesMin;
  options.notes.emplace_back(options.conversion.has_weak_secret
                                 ? "the root password is too short to admit further machines; to "
                                   "add or replace one, give all a --cluster-secret"
                                 : "as in MinIO, the root user and password admit machines to the "
                                   "cluster; --cluster-secret "
                                   "replaces them for that");
  return absl::OkStatus();
}

namespace {

std::vector<std::string> ReadProcessList(const std::string& path) {
  std::ifstream file(path);
  std::vector<std::string> entries;
  for (std::string entry; std::getline(file, entry, '\0');) entries.push_back(entry);
  return entries;
}

// A path of another process, as this one reaches it.
std::string ThroughProcess(const std::string& process, const std::string& path) {
  return absl::StrCat(process, absl::StartsWith(path, "/") ? "/root" : "/cwd/", path);
}

// Empty unless the process is a MinIO server. Otherwise all words that may name its disks.
std::vector<std::string> MinioArguments(const std::string& process) {
  std::vector<std::string> words = ReadProcessList(process + "/cmdline");
  if (words.empty() || !absl::c_linear_search(words, "server") ||
      !absl::StartsWith(std::filesystem::path(words.front()).filename().string(), "minio")) {
    return {};
  }
  // Ballast may be installed under MinIO's name.
  std::error_code error;
  if (std::filesystem::equivalent(process + "/exe", "/proc/self/exe", error)) return {};
  std::string volumes;
  std::string config_file;
  for (const std::string& entry : ReadProcessList(process + "/environ")) {
    absl::string_view value = entry;
    if (absl::ConsumePrefix(&value, "MINIO_VOLUMES=")) volumes = std::string(value);
    if (absl::ConsumePrefix(&value, "MINIO_CONFIG_ENV_FILE=")) config_file = std::string(value);
  }
  const std::string path = ThroughProcess(process, config_file);
  MinioVariables variables(
      {{"MINIO_VOLUMES", volumes},
       {"MINIO_CONFIG_ENV_FILE", std::filesystem::is_regular_file(path, error) ? path : ""}});
  variables.ReadConfigFile().IgnoreError();
  volumes = variables.Peek("MINIO_VOLUMES");
  if (!volumes.empty()) words = absl::StrSplit(volumes, ' ', absl::SkipEmpty());
  for (std::string& word : words) {
    if (const size_t scheme = word.find("://"); scheme != std::string::npos) {
      word.erase(0, word.find('/', scheme + 3));
    }
  }
  return words;
}

bool NamesDisk(const std::string& process, const std::string& word, const std::string& disk) {
  const auto paths = ExpandDisks({word}, [](const std::string&) { return false; });
  return !word.empty() && paths.ok() && absl::c_any_of(*paths, [&](const std::string& path) {
    std::error_code error;
    // The root of another user's process cannot be followed.
    return std::filesystem::equivalent(ThroughProcess(process, path), disk, error) ||
           (access((process + "/root").c_str(), F_OK) != 0 && absl::StartsWith(path, "/") &&
            std::filesystem::equivalent(path, disk, error));
  });
}

// 0 for a missing file.
int64_t ModifiedUnixNs(const std::string& path) {
  struct stat info = {};
  return stat(path.c_str(), &info) == 0 ? absl::ToUnixNanos(absl::TimeFromTimespec(info.st_mtim))
                                        : 0;
}

}  // namespace

absl::Status CheckNoMinioRuns(const std::vector<std::string>& disks) {
  for (const std::string& id : ListOrNone(PosixFileSystem(), "/proc")) {
    if (id.find_first_not_of("0123456789") != std::string::npos) continue;
    const std::string process = "/proc/" + id;
    for (const std::string& word : MinioArguments(process)) {
      for (const std::string& disk : disks) {
        if (!NamesDisk(process, word, disk)) continue;
        return absl::FailedPreconditionError(absl::StrCat("MinIO (process ", id,
                                                          ") is still running on ", disk,
                                                          "; stop it before the conversion"));
      }
    }
  }
  return absl::OkStatus();
}

// MinIO writes every file in this directory first, and then renames it.
int64_t LastMinioWrite(const std::vector<std::string>& disks) {
  int64_t last = 0;
  for (const std::string& disk : disks) {
    const std::string system = JoinPath(disk, backup::kMinioSystemName);
    last = std::max(last, ModifiedUnixNs(JoinPath(system, "tmp")));
  }
  return last;
}

int64_t LastChangeOfMinioRights(const std::vector<std::string>& disks) {
  int64_t last = 0;
  for (const std::string& disk : disks) {
    const std::filesystem::path system = JoinPath(disk, backup::kMinioSystemName);
    std::error_code error;
    for (const char* kind : {"users", "groups", "policies", "policydb", "service-accounts"}) {
      const std::filesystem::path directory = system / "config/iam" / kind;
      last = std::max(last, ModifiedUnixNs(directory));
      for (std::filesystem::recursive_directory_iterator it(directory, error), end; it != end;
           it.increment(error))
        last = std::max(last, ModifiedUnixNs(it->path()));
    }
    for (std::filesystem::directory_iterator it(system / "buckets", error), end; it != end;
         it.increment(error))
      last = std::max(last, ModifiedUnixNs(it->path() / ".metadata.bin"));
  }
  return last;
}

}  // namespace ballast::standalone
