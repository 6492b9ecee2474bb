// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::standalone {

using Variables = std::map<std::string, std::string>;

// The variables of this process whose names begin with MINIO_.
Variables ProcessMinioVariables();

// MinIO's variables, and which of them have had an effect, so that all others can be named as ignored.
// An empty variable counts as none. No error quotes a value.
class MinioVariables {
 public:
  explicit MinioVariables(Variables values);

  // Adds the file that MINIO_CONFIG_ENV_FILE names, whose values take precedence. As in MinIO, a
  // file that does not exist is no error. INVALID_ARGUMENT.
  absl::Status ReadConfigFile();

  // Empty if it is not set.
  std::string Peek(const std::string& name) const;
  // The same, and the variable is not ignored.
  std::string Take(const std::string& name);
  // Take, or else the content of the file that NAME_FILE names. INVALID_ARGUMENT.
  absl::StatusOr<std::string> TakeSecret(const std::string& name);
  // Undoes TakeSecret.
  void Ignore(const std::string& name);

  const Variables& values() const { return values_; }
  // In order.
  std::vector<std::string> IgnoredNames() const;

 private:
  Variables values_;
  std::set<std::string> taken_;
};

// The content of the file that the variable `name` names, without surrounding white space.
// INVALID_ARGUMENT, also if that is empty.
absl::StatusOr<std::string> ReadSecretFile(const std::string& name, const std::string& path);

}  // namespace ballast::standalone
