// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/s3/copies/temporary_key.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "s3/auth/signature_v4.h"

namespace ballast::s3::importer {
namespace {

// The same for all processes that see the same process ids.
std::string TemporaryKeyPrefix() {
  char host[256] = {};
  ::gethostname(host, sizeof(host) - 1);
  struct stat pids = {};
  ::stat("/proc/self/ns/pid", &pids);
  const std::string machine = cli::ReadTextFile("/etc/machine-id").value_or("");
  const std::string hash = Sha256(absl::StrCat(host, " ", machine, " ", pids.st_ino));
  return absl::StrCat("import-", absl::BytesToHexString(hash.substr(0, 6)), "-");
}

// Removes the keys that killed imports left behind, and returns the id for this process.
absl::StatusOr<std::string> ClaimKeyId(client::Command& command) {
  const std::string prefix = TemporaryKeyPrefix();
  ASSIGN_OR_RETURN(const std::vector<client::AccessKey> existing,
                   client::AccessKeys(*command.client).List());
  for (const client::AccessKey& key : existing) {
    absl::string_view rest = key.id;
    pid_t pid = 0;
    if (absl::ConsumePrefix(&rest, prefix) && absl::SimpleAtoi(rest, &pid) && pid > 0 &&
        (pid == ::getpid() || (::kill(pid, 0) != 0 && errno == ESRCH))) {
      RemoveTemporaryKey(command, key.id).IgnoreError();  // another import may have been faster
    }
  }
  return absl::StrCat(prefix, ::getpid());
}

}  // namespace

absl::Status RemoveTemporaryKey(client::Command& command, const std::string& id) {
  // No server can be called for a command that is cancelled.
  if (command.cancel.cancelled()) return client::AccessKeys(*command.client).Remove(id);
  api::RemoveKeyRequest request;
  request.set_id(id);
  request.set_disable_created(false);
  return command.Call<api::RemoveKeyResponse>(request).status();
}

absl::StatusOr<api::AccessKey> CreateTemporaryKey(client::Command& command) {
  api::CreateKeyRequest request;
  ASSIGN_OR_RETURN(*request.mutable_id(), ClaimKeyId(command));
  return command.Call<api::AccessKey>(request);
}

}  // namespace ballast::s3::importer
