// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "programs/ballast/command.h"

namespace ballast::client {

// How the subcommands transfer the content of objects. Thread-safe.
class ObjectPath {
 public:
  virtual ~ObjectPath() = default;

  virtual absl::StatusOr<PutResult> Put(const std::string& key, Source& source,
                                        const PutOptions& put) = 0;
  virtual absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink,
                                        const GetOptions& get) = 0;
  virtual absl::StatusOr<CopyResult> Copy(const std::string& source, const std::string& target,
                                          const CopyOptions& copy) = 0;
  // The attributes of what Get delivers.
  virtual v1::ObjectInfo Shown(const v1::ObjectInfo& stored) const = 0;
};

}  // namespace ballast::client
