// SPDX-License-Identifier: Apache-2.0
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <memory>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/credentials.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/env/clock.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/unary_call.h"
#include "programs/ballast/machines/verbs.h"
#include "protos/cluster_service.pb.h"
#include "protos/hold_service.pb.h"

namespace ballast::client {
namespace {

// As timeout(1) and env(1).
constexpr int kHoldFailed = 125;
constexpr int kCannotExecute = 126;
constexpr int kProgramNotFound = 127;
constexpr int kSignalBase = 128;

constexpr absl::Duration kHoldPollInterval = absl::Milliseconds(50);
constexpr absl::Duration kHoldRenewInterval = absl::Milliseconds(250);
constexpr absl::Duration kHoldCallTimeout = absl::Seconds(15);

struct HoldOptions {
  std::vector<std::string> program;
  absl::Duration lease = absl::Seconds(15);
  uint32_t accepted_status = 0;
  bool this_machine = false;
};

// Talks to the ballastd on this machine.
class HoldClient {
 public:
  HoldClient(const std::string& address, Cancellation& cancel)
      : address_(address), channel_(MakeLocalChannel(address)), cancel_(cancel) {}

  absl::Status Begin(const HoldOptions& options) {
    ASSIGN_OR_RETURN(const auto cluster, Call<v1::GetClusterResponse>(v1::GetClusterRequest()));
    cluster_id_ = cluster.cluster_id();
    if (!options.this_machine) RETURN_IF_ERROR(CheckIsAlone());
    v1::BeginHoldRequest request;
    request.set_lease_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(options.lease)));
    request.set_holder(absl::StrCat(PrintableText(options.program[0]), " (pid ", getpid(), ")"));
    ASSIGN_OR_RETURN(const auto begun, Call<v1::BeginHoldResponse>(request));
    id_ = begun.hold_id();
    timeout_ = std::max(timeout_, options.lease);
    return absl::OkStatus();
  }

  absl::StatusOr<v1::RenewHoldResponse> Renew(bool end) {
    v1::RenewHoldRequest request;
    request.set_hold_id(id_);
    request.set_end(end);
    auto state = Call<v1::RenewHoldResponse>(request);
    if (state.ok()) directories_.assign(state->directories().begin(), state->directories().end());
    return state;
  }

  // For a ballastd that has crashed: its files are not rolled back to this hold, wherever they are
  // moved (programs/ballastd/FORMATS.md).
  void Invalidate() const {
    for (const std::string& directory : directories_) {
      unlink(absl::StrCat(directory, "/file-holds/", absl::Hex(id_, absl::kZeroPad16), "/origin")
                 .c_str());
    }
  }

 private:
  absl::Status CheckIsAlone() {
    v1::ListNodesRequest request;
    request.set_stale_ok(true);
    ASSIGN_OR_RETURN(const auto cluster, Call<v1::ListNodesResponse>(request));
    const auto machines = absl::c_count_if(cluster.nodes(), [](const v1::Node& node) {
      return node.state() != v1::NODE_STATE_REMOVED;
    });
    if (machines <= 1) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "this store has ", machines,
        " machines and a hold covers one, so a copy may lack objects; back up a cluster with "
        "'ballast replicate', or add --this-machine to copy only this machine's part"));
  }

  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(const Request& request) {
    const SteadyTime deadline = RealClock().SteadyNow() + absl::Seconds(5);
    absl::StatusOr<Response> response;
    do {
      response = CallServer<Response>(*channel_, cluster_id_, request, timeout_);
    } while (absl::IsUnavailable(response.status()) && RealClock().SteadyNow() < deadline &&
             !cancel_.WaitFor(kHoldPollInterval));
    switch (response.status().code()) {
      case absl::StatusCode::kUnimplemented:
        return absl::FailedPreconditionError(address_ + " is not a ballastd");
      case absl::StatusCode::kUnauthenticated:
        return absl::PermissionDeniedError("only root and the user of ballastd can hold its files");
      case absl::StatusCode::kUnavailable:
      case absl::StatusCode::kDeadlineExceeded:
        return absl::UnavailableError(absl::StrCat("ballastd does not respond at ", address_, " (",
                                                   response.status().message(), ")"));
      default:
        return response;
    }
  }

  const std::string address_;
  const std::shared_ptr<grpc::Channel> channel_;
  Cancellation& cancel_;
  absl::Duration timeout_ = kHoldCallTimeout;
  std::string cluster_id_;
  uint64_t id_ = 0;
  std::vector<std::string> directories_;
};

// The program gets SIGTERM if this process dies, because nobody could vouch for its copy.
absl::StatusOr<pid_t> StartProgram(std::vector<std::string> words) {
  std::vector<char*> arguments(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  std::vector<char*> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    // Set by packaging/launcher.c, for the bundled libraries only.
    const absl::string_view text = *entry;
    if (text == "OPENSSL_CONF=/dev/null" || text == "SASL_PATH=/dev/null") continue;
    environment.push_back(*entry);
  }
  environment.push_back(nullptr);
  const std::string failure = absl::StrCat("ballast: hold: cannot run ", PrintableText(words[0]));
  const pid_t child = fork();
  if (child < 0) return absl::ErrnoToStatus(errno, "fork");
  if (child > 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  for (const int ignored : {SIGPIPE, SIGXFSZ}) (void)std::signal(ignored, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  execvpe(arguments[0], arguments.data(), environment.data());
  const bool missing = errno == ENOENT;
  WriteAll(STDERR_FILENO, failure);
  WriteAll(STDERR_FILENO, missing ? ": not found\n" : ": not executable\n");
  _exit(missing ? kProgramNotFound : kCannotExecute);
}

absl::Status AwaitHold(Command& command, HoldClient& hold) {
  while (!command.cancel.WaitFor(kHoldPollInterval)) {
    ASSIGN_OR_RETURN(const v1::RenewHoldResponse state, hold.Renew(/*end=*/false));
    if (!state.ready()) continue;
    for (const std::string& disk : state.skipped()) Note("a failed disk is not held: " + disk);
    if (!command.options.quiet) Note("holding " + absl::StrJoin(state.directories(), ", "));
    return absl::OkStatus();
  }
  hold.Renew(/*end=*/true).IgnoreError();
  return absl::CancelledError("interrupted");
}

// Ends the hold, and returns the program's exit status as a shell gives it.
absl::StatusOr<int> AwaitProgram(Command& command, HoldClient& hold, pid_t child) {
  absl::Status held;
  bool stopped = false;
  int status = 0;
  for (SteadyTime renewed = RealClock().SteadyNow(); waitpid(child, &status, WNOHANG) == 0;) {
    RealPacer().Wait(kHoldPollInterval, nullptr);
    if (held.ok() && RealClock().SteadyNow() - renewed >= kHoldRenewInterval) {
      held = hold.Renew(/*end=*/false).status();
      renewed = RealClock().SteadyNow();
    }
    if (!stopped && (!held.ok() || command.cancel.cancelled())) stopped = kill(child, SIGTERM) == 0;
  }
  if (held.ok()) held = hold.Renew(/*end=*/true).status();
  if (absl::IsUnavailable(held)) hold.Invalidate();
  if (!held.ok()) {
    return absl::AbortedError(
        absl::StrCat("the hold was broken, so DO NOT USE this copy: ", held.message()));
  }
  return WIFSIGNALED(status) ? kSignalBase + WTERMSIG(status) : WEXITSTATUS(status);
}

absl::Status RunHold(Command& command, const HoldOptions& options) {
  command.exit_code = kHoldFailed;  // not 1, which tar uses for a usable archive
  const std::vector<std::string>& cluster = command.options.cluster;
  const auto local = absl::c_find_if(cluster, [](const auto& one) { return IsOwnHost(one); });
  if (local == cluster.end() || !command.options.endpoint.empty() ||
      !command.options.profile.empty()) {
    return absl::FailedPreconditionError(
        "run this on the machine that has the disks, as root or the user of ballastd, with that "
        "machine's address in --cluster");
  }
  HoldClient hold(*local, command.cancel);
  RETURN_IF_ERROR(hold.Begin(options));
  RETURN_IF_ERROR(AwaitHold(command, hold));
  ASSIGN_OR_RETURN(const pid_t child, StartProgram(options.program));
  ASSIGN_OR_RETURN(const int status, AwaitProgram(command, hold, child));
  command.exit_code = static_cast<uint32_t>(status) == options.accepted_status ? 0 : status;
  const std::string name = options.program[0].substr(options.program[0].rfind('/') + 1);
  if ((name == "tar" && command.exit_code == 1) || (name == "rsync" && command.exit_code == 24)) {
    Note(
        absl::StrCat("the hold was intact, so files of the store that changed or vanished do not "
                     "harm the copy; to exit with 0 in this case, add --accept-status ",
                     status));
  }
  return absl::OkStatus();
}

}  // namespace

void AddHoldVerb(Verbs& verbs) {
  const auto hold = std::make_shared<HoldOptions>();
  const auto check = [hold, &options = verbs.options](const Given&) {
    options.offline = true;  // it needs only the local node, and no leader
    if (hold->accepted_status >= kHoldFailed) return Misuse("--accept-status must be below 125");
    const bool valid = hold->lease >= absl::Seconds(1) && hold->lease <= absl::Hours(1);
    return valid ? absl::OkStatus() : Misuse("--lease must be between 1s and 1h");
  };
  verbs
      .Add("hold", "Run a program such as rsync while the store's files are safe to copy", hold,
           RunHold, check)
      .Positionals("PROGRAM", &hold->program, "The program and its arguments, after --")
      .NoEnvironment()
      .Uint("--accept-status", &hold->accepted_status,
            "Exit with 0 if the program exits with this status: 1 for GNU tar, 24 for rsync")
      .Duration("--lease", &hold->lease, "How long the hold lasts if this command dies or hangs")
      .Bool("--this-machine", &hold->this_machine,
            "In a cluster, hold this machine's files, which may be only a part of the store")
      .Footer(
          "Run it on the machine that has the disks, as root or as the user of ballastd, and copy "
          "all disks and metadata directories. It exits with the program's status, or with 125 if "
          "the hold failed.\nExample: ballast hold -- rsync -aSH --delete /srv/disk1 /srv/disk2 "
          "/mnt/backup/");
}

}  // namespace ballast::client
