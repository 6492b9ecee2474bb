// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/rate_limits.h"
#include "protos/admin_s3.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/output/text_output.h"
#include "tools/ballast/s3/verbs.h"
#include "tools/ballast/verbs.h"

// `bucket limit` and `user limit`.

namespace ballast::s3 {
namespace {

struct LimitFlags {
  std::string name;
  client::FlagText requests;
  client::FlagText bandwidth;
  api::RateLimits change;
};

absl::Status ParseLimitFlags(LimitFlags& flags) {
  if (flags.requests.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t requests, admin::ParseRequestLimit(*flags.requests));
    flags.change.set_requests_per_second(requests);
  }
  if (flags.bandwidth.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t bytes, admin::ParseBandwidthLimit(*flags.bandwidth));
    flags.change.set_bytes_per_second(bytes);
  }
  return absl::OkStatus();
}

template <typename Subject, typename Get, typename Set>
absl::Status ShowOrSetLimits(client::Command& command, const LimitFlags& flags, const Get& get,
                             Set& set) {
  *set.mutable_limits() = flags.change;
  const bool changes = flags.requests.has_value() || flags.bandwidth.has_value();
  ASSIGN_OR_RETURN(const Subject subject,
                   changes ? command.Call<Subject>(set) : command.Call<Subject>(get));
  return client::PrintEither(
      command, subject,
      absl::StrCat("limits of ", subject.name(), ": ", admin::LimitsText(subject.limits()), "\n"));
}

absl::Status RunBucketLimit(client::Command& command, const LimitFlags& flags) {
  api::GetBucketRequest get;
  get.set_bucket(flags.name);
  api::SetBucketLimitsRequest set;
  set.set_bucket(flags.name);
  return ShowOrSetLimits<api::Bucket>(command, flags, get, set);
}

absl::Status RunUserLimit(client::Command& command, const LimitFlags& flags) {
  api::GetUserRequest get;
  get.set_name(flags.name);
  api::SetUserLimitsRequest set;
  set.set_name(flags.name);
  return ShowOrSetLimits<api::User>(command, flags, get, set);
}

void AddLimitVerb(client::Verbs& verbs, const std::string& noun, const std::string& placeholder,
                  const std::string& example,
                  absl::Status (*run)(client::Command&, const LimitFlags&)) {
  const auto flags = std::make_shared<LimitFlags>();
  verbs
      .Add(
          noun + " limit", absl::StrCat("Show or set the request and bandwidth limits of a ", noun),
          [flags, run](client::Command& command) { return run(command, *flags); },
          [flags](const std::set<std::string>&) { return ParseLimitFlags(*flags); })
      .Positional(placeholder, &flags->name, "The " + noun)
      .String("--requests", &flags->requests, "Requests per second at each endpoint, or none")
      .Environment("")
      .String("--bandwidth", &flags->bandwidth,
              "Bytes per second at each endpoint, such as 50MiB, or none")
      .Environment("")
      .Footer(absl::StrCat("Requests over a limit are delayed. Example: ballast ", noun, " limit ",
                           example, " --requests 100 --bandwidth 50MiB"));
}

}  // namespace

void AddLimitVerbs(client::Verbs& verbs) {
  AddLimitVerb(verbs, "bucket", "BUCKET", "photos", RunBucketLimit);
  AddLimitVerb(verbs, "user", "NAME", "alice", RunUserLimit);
}

}  // namespace ballast::s3
