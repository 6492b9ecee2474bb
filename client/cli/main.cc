// SPDX-License-Identifier: Apache-2.0
#include <signal.h>
#include <unistd.h>

#include <string>
#include <thread>
#include <vector>

#include "client/admin/verbs.h"
#include "client/cancellation.h"
#include "client/cli/cli_options.h"
#include "client/cli/commands.h"
#include "common/cli/descriptors.h"
#include "common/cli/inherited_state.h"
#include "gateway/s3/admin/verbs.h"
#include "services/backup/verbs.h"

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
  ballast::s3::AddRewindVerb(verbs);
  ballast::s3::AddWebhookVerbs(verbs);
  ballast::s3::AddAccessVerbs(verbs);
  ballast::s3::AddEncryptionVerbs(verbs);
  ballast::s3::AddImportVerb(verbs);
  ballast::s3::AddTraceVerb(verbs);
  ballast::client::AddDiskVerbs(verbs);
  ballast::client::AddNodeVerbs(verbs);
  ballast::client::AddMemberVerbs(verbs);
  ballast::client::AddSecurityVerbs(verbs);
  ballast::backup::AddBackupVerbs(verbs);
}

}  // namespace

int main(int argc, char** argv) {
  ballast::HoldStandardDescriptors();
  ballast::ResetInheritedState();
  ::signal(SIGPIPE, SIG_IGN);  // a closed pipe is a failed write
  const ballast::client::CliParse parse =
      ballast::client::ParseCliWith(std::vector<std::string>(argv + 1, argv + argc), AddOuterVerbs);
  if (!parse.proceed) {
    ballast::WriteAll(parse.exit_code == 0 ? STDOUT_FILENO : STDERR_FILENO, parse.text);
    return parse.exit_code;
  }
  // Lives as long as the process: the signal thread is never joined.
  auto* const cancel = new ballast::client::Cancellation;
  CancelOnSignals(*cancel);
  return ballast::client::RunCommand(parse, *cancel);
}
