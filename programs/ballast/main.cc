// SPDX-License-Identifier: Apache-2.0
#include <signal.h>
#include <unistd.h>

#include <string>
#include <thread>
#include <vector>

#include "client/public/cancellation.h"
#include "common/cli/descriptors.h"
#include "programs/ballast/cli_options.h"
#include "programs/ballast/command.h"
#include "programs/ballast/machines/verbs.h"
#include "programs/ballast/s3/verbs.h"

namespace {

// The first Ctrl-C asks the command to stop and clean up; the second one ends the process.
void CancelOnSignals(ballast::client::Cancellation& cancel) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);  // inherited by every thread from here on
  std::thread([&cancel, signals] {
    int signal = 0;
    sigwait(&signals, &signal);
    cancel.Cancel();
    sigwait(&signals, &signal);
    ::_exit(128 + signal);
  }).detach();
}

void AddOuterVerbs(ballast::client::Verbs& verbs) {
  ballast::s3::AddBucketVerbs(verbs);
  ballast::bucket_cli::AddSettingVerbs(verbs);
  ballast::s3::AddUndoVerbs(verbs);
  ballast::s3::AddIntegrationVerbs(verbs);
  ballast::s3::AddDestinationVerbs(verbs);
  ballast::s3::AddReplicateVerbs(verbs);
  ballast::s3::AddAccessVerbs(verbs);
  ballast::s3::AddLimitVerbs(verbs);
  ballast::s3::AddEncryptionVerbs(verbs);
  ballast::s3::AddImportVerb(verbs);
  ballast::s3::AddLinkVerbs(verbs);
  ballast::s3::AddTraceVerb(verbs);
  ballast::s3::AddUsageVerb(verbs);
  ballast::client::AddHoldVerb(verbs);
  ballast::client::AddNodeVerbs(verbs);
  ballast::client::AddSecurityVerbs(verbs);
  ballast::backup::AddBackupVerbs(verbs);
  ballast::apply::AddApplyVerb(verbs);
  ballast::s3::AddLdapVerbs(verbs);

  verbs.Section("everyday use",
                {"status", "space", "disk", "machine", "key", "bucket", "protection"});
  verbs.Section("files and objects",
                {"ls", "cp", "mv", "sync", "rm", "cat", "find", "du", "presign", "stat"});
  verbs.Section("ranges, conditions and copies of single objects", {"put", "get", "replicas"});
  verbs.Section("access", {"user", "policy", "openid", "ldap"});
  verbs.Section("keys and certificates",
                {"certificate", "encryption", "credentials", "secure", "sealing-key"});
  verbs.Section("configuration", {"apply", "export", "integration", "webhook"});
  verbs.Section("moving and recovering data",
                {"import", "rewind", "backup", "restore", "confirm-copy", "record", "hold"});
  verbs.Section("earlier states of a bucket", {"deleted", "undelete", "snapshot", "view"});
  verbs.Section("replication to another store", {"destination", "replicate"});
  verbs.Section("diagnosis", {"explain", "trace", "usage", "fsck", "copies", "health"});
  verbs.Section("tuning", {"settings", "class", "rebalance", "repair", "free", "clock"});
  verbs.Section("groups of masters, shards and routing",
                {"group", "shards", "shard", "migrations", "member", "pool"});
}

}  // namespace

int main(int argc, char** argv) {
  ballast::ResetInheritedState();
  ::signal(SIGPIPE, SIG_IGN);  // a closed pipe is a failed write
  const ballast::client::CliParse parse =
      ballast::client::ParseCli(std::vector<std::string>(argv + 1, argv + argc), AddOuterVerbs);
  if (!parse.proceed) {
    ballast::WriteAll(parse.exit_code == 0 ? STDOUT_FILENO : STDERR_FILENO, parse.text);
    return parse.exit_code;
  }
  // Lives as long as the process: the signal thread is never joined.
  auto* const cancel = new ballast::client::Cancellation;
  CancelOnSignals(*cancel);
  return ballast::client::RunCommand(parse, *cancel);
}
