// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::bench {

// A store of whole objects as objects_bench puts load on it. Thread-safe. Keys hold no '/'.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;
  // Returns when every copy is with its server.
  virtual absl::Status Put(const std::string& key, absl::string_view value) = 0;
  // How many bytes came; they are not kept.
  virtual absl::StatusOr<uint64_t> Get(const std::string& key) = 0;
};

// `replicas` of what is put; 0: the cluster's default.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenBallastObjects(
    const std::vector<std::string>& shardctl, uint32_t replicas);

// A MooseFS master's top folder, through `library`, a path of libmfsio 3. The master decides how many
// copies there are: two, as it comes. One at a time in a process.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenMooseFs(const std::string& library,
                                                         const std::string& master);

}  // namespace ballast::bench
