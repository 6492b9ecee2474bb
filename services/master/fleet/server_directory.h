// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/metadata/requests.h"

namespace ballast::master {

// The shard controller's registry as this master last heard it: who the chunk servers are, and the
// cluster's settings. Outlives terms; says nothing of who lives.
//
// Concurrency: none. Pointers are valid until the next Set.
class ServerDirectory {
 public:
  // Takes a registry over if it is newer than the present one; false otherwise.
  bool Set(const v1::Registry& registry);
  // The same with one that this master kept on its disk: it holds until shardctl is heard, whose
  // registry then counts whatever its version. Requires: !known().
  void Recall(const v1::Registry& registry);

  // False until the first registry came: then nobody can be told apart from a stranger.
  bool known() const { return registry_.version() > 0; }
  const v1::Registry& registry() const { return registry_; }
  // True while the registry is the one from this master's disk, which may be outdated.
  bool recalled() const { return recalled_; }

  // Null if there is no such server. Removed ones are found, too.
  const v1::RegisteredServer* Find(ServerIndex index) const;
  const v1::RegisteredServer* FindById(absl::string_view server_id) const;

  // Settings in force: the registry's, and until it is known the documented defaults.
  const v1::Settings& settings() const { return settings_; }

 private:
  void Take(const v1::Registry& registry);

  bool recalled_ = false;
  v1::Registry registry_;
  v1::Settings settings_ = DefaultSettings();
  std::map<ServerIndex, int> by_index_;            // position in registry_.servers()
  std::map<std::string, int, std::less<>> by_id_;  // likewise
};

}  // namespace ballast::master
