// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "programs/ballast/command.h"

namespace ballast::client {

// How the subcommands transfer the content of objects. This base uses only the direct protocol. Thread-safe.
class ObjectPath {
 public:
  explicit ObjectPath(Client& client) : client_(client) {}
  virtual ~ObjectPath() = default;

  virtual absl::StatusOr<PutResult> Put(const std::string& key, Source& source,
                                        const PutOptions& put) {
    return client_.Put(key, source, put);
  }
  virtual absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink, const GetOptions& get) {
    return client_.Get(key, sink, get);
  }
  virtual absl::StatusOr<CopyResult> Copy(const std::string& source, const std::string& target,
                                          const CopyOptions& copy) {
    return client_.Copy(source, target, copy);
  }
  // The attributes of what Get delivers.
  virtual v1::ObjectInfo Shown(const v1::ObjectInfo& stored) const { return stored; }

 protected:
  Client& client_;
};

}  // namespace ballast::client
