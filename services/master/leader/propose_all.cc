// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/propose_all.h"

#include <memory>
#include <utility>

namespace ballast::master {
namespace {

struct Gathering {
  ProposedResults results;
  size_t missing = 0;
  absl::AnyInvocable<void(ProposedResults)> done;
};

}  // namespace

void ProposeAll(Proposer& proposer, std::vector<mlog::Command> commands,
                absl::AnyInvocable<void(ProposedResults)> done) {
  if (commands.empty()) {
    done({});
    return;
  }
  auto gathering = std::make_shared<Gathering>();
  gathering->results.resize(commands.size(), absl::UnknownError("no response yet"));
  gathering->missing = commands.size();
  gathering->done = std::move(done);
  for (size_t i = 0; i < commands.size(); ++i) {
    proposer.Propose(std::move(commands[i]), [gathering, i](absl::StatusOr<mlog::Result> result) {
      gathering->results[i] = std::move(result);
      if (--gathering->missing == 0) gathering->done(std::move(gathering->results));
    });
  }
}

}  // namespace ballast::master
