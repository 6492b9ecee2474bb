// SPDX-License-Identifier: Apache-2.0
#include "gateway/protocol/dispatcher.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::gateway {
namespace {

constexpr size_t kErrorTextBytes = 1000;

template <typename... Types>
bool IsOneOf(const Request& request) {
  return (std::holds_alternative<Types>(request) || ...);
}

bool Changes(const Request& request) {
  return IsOneOf<RebalanceExecuteRequest, SetConfigRequest, ConfigUpdateRequest, AddServerRequest,
                 RemoveServerRequest, WriteRequest, CasRequest>(request);
}

// Asks the cluster what a request says.
struct ClusterCall {
  using Answer = absl::StatusOr<ReplyFields>;

  ClusterBackend& cluster;
  absl::Duration age;       // since the message was read
  bool sender_is_a_peer;    // one of init's node_ids
  const std::string& node;  // that is asked

  Answer operator()(const HeartbeatRequest& request) const {
    ASSIGN_OR_RETURN(const HeartbeatCommands commands, cluster.Heartbeat(request.heartbeat, age));
    return HeartbeatFields(commands, /*compact=*/sender_is_a_peer);
  }
  Answer operator()(const ServerStatusRequest& /*request*/) const {
    ASSIGN_OR_RETURN(const auto servers, cluster.Servers());
    return ServerStatusFields(servers);
  }
  Answer operator()(const RebalanceCheckRequest& /*request*/) const {
    ASSIGN_OR_RETURN(const BalanceReport report, cluster.CheckBalance());
    return RebalanceCheckFields(report);
  }
  Answer operator()(const RebalanceExecuteRequest& request) const {
    ASSIGN_OR_RETURN(const auto outcomes, cluster.Move(request.moves));
    return RebalanceExecuteFields(request.moves, outcomes);
  }
  Answer operator()(const SetConfigRequest& request) const {
    return NoFields(cluster.SetConfig(node, request.config));
  }
  Answer operator()(const ConfigUpdateRequest& request) const {
    ASSIGN_OR_RETURN(const UpdateOutcome outcome, cluster.UpdateConfig(node, request.config));
    return ConfigUpdateFields(outcome);
  }
  Answer operator()(const AddServerRequest& request) const {
    ASSIGN_OR_RETURN(const auto servers, cluster.AddServer(request.server, request.weight));
    return ReplyFields{{"servers", servers}};
  }
  Answer operator()(const RemoveServerRequest& request) const {
    ASSIGN_OR_RETURN(const auto servers, cluster.RemoveServer(request.server));
    return ReplyFields{{"servers", servers}};
  }
  Answer operator()(const GetServerRequest& request) const {
    ASSIGN_OR_RETURN(const auto servers, cluster.Route(request.key));
    if (servers.empty()) {
      return absl::UnavailableError("there is no server: add_server adds one");
    }
    return ReplyFields{{"server", servers.front()}, {"servers", servers}};
  }
  Answer operator()(const ReadRequest& request) const {
    ASSIGN_OR_RETURN(const std::string value, cluster.Read(request.key));
    return ReadFields(value);
  }
  Answer operator()(const WriteRequest& request) const {
    return NoFields(cluster.Write(request.key, request.value));
  }
  Answer operator()(const CasRequest& request) const {
    return NoFields(cluster.CompareAndSet(request.key, request.from, request.to));
  }
  // Refusals and `init` are answered without the cluster.
  template <typename Other>
  Answer operator()(const Other& /*request*/) const {
    return absl::InternalError("this request is not for the cluster");
  }

  static Answer NoFields(const absl::Status& status) {
    RETURN_IF_ERROR(status);
    return ReplyFields();
  }
};

}  // namespace

Dispatcher::Dispatcher(BackendSource backend, Clock& clock)
    : backend_(std::move(backend)), clock_(clock) {}

std::string Dispatcher::Handle(const Message& message, SteadyTime read_at) {
  const Request& request = message.request;
  if (const auto* refusal = std::get_if<Refusal>(&request)) {
    return ErrorReply(message, refusal->code, refusal->text);
  }
  if (const auto* init = std::get_if<InitRequest>(&request)) {
    node_id_ = init->node_id;
    peers_ = {init->node_ids.begin(), init->node_ids.end()};
    return Reply(message, "init_ok", {});
  }
  const absl::StatusOr<ClusterBackend*> cluster = backend_();
  if (!cluster.ok()) {
    return ErrorReply(message, ErrorCode::kTemporarilyUnavailable,
                      absl::StrCat("there is no cluster: ", cluster.status().message()));
  }
  const absl::Duration age = std::max(absl::ZeroDuration(), clock_.SteadyNow() - read_at);
  const std::string& node = message.dest.has_value() ? *message.dest : node_id_;
  auto fields =
      std::visit(ClusterCall{**cluster, age, peers_.contains(message.src), node}, request);
  if (!fields.ok()) {
    return ErrorReply(message, ErrorCodeOf(fields.status(), request), fields.status().message());
  }
  return Reply(message, absl::StrCat(message.type, "_ok"), *std::move(fields));
}

std::string Dispatcher::Reply(const Message& message, absl::string_view type, ReplyFields fields) {
  return ReplyLine(message.dest.value_or(node_id_), message.src, type, message.msg_id,
                   next_reply_++, std::move(fields));
}

std::string Dispatcher::ErrorReply(const Message& message, ErrorCode code, absl::string_view text) {
  return Reply(message, "error",
               {{"code", static_cast<int>(code)}, {"text", Excerpt(text, kErrorTextBytes)}});
}

bool NeedsCluster(const Request& request) { return !IsOneOf<Refusal, InitRequest>(request); }

ErrorCode ErrorCodeOf(const absl::Status& status, const Request& request) {
  const bool may_have_happened = Changes(request) && !IsDefinite(status);
  switch (status.code()) {
    case absl::StatusCode::kUnimplemented:
      return ErrorCode::kNotSupported;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return ErrorCode::kMalformedRequest;
    case absl::StatusCode::kNotFound:
      return ErrorCode::kKeyDoesNotExist;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kFailedPrecondition:
      return ErrorCode::kPreconditionFailed;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kResourceExhausted:
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kCancelled:
      return may_have_happened ? ErrorCode::kTimeout : ErrorCode::kTemporarilyUnavailable;
    case absl::StatusCode::kDeadlineExceeded:
      return ErrorCode::kTimeout;
    default:
      return ErrorCode::kCrash;
  }
}

bool MessageQueue::Fits(size_t bytes) const {
  return (bytes_ == 0 || bytes_ + bytes <= limits_.bytes_max) &&
         waiting_.size() < limits_.count_max;
}

bool MessageQueue::WaitForRoom(size_t bytes, absl::Duration timeout) const {
  const auto ready = [this, bytes]()
                         ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return stopped_ || Fits(bytes); };
  absl::MutexLock lock(&mutex_);
  return room_.WaitFor(mutex_, timeout, ready);
}

void MessageQueue::Put(QueuedMessage message) {
  absl::MutexLock lock(&mutex_);
  CHECK(!closed_);
  if (!stopped_) {
    bytes_ += message.bytes;
    waiting_.push_back(std::move(message));
  }
}

void MessageQueue::Close() {
  absl::MutexLock lock(&mutex_);
  closed_ = true;
}

std::vector<std::string> MessageQueue::TakeDelayedServers(SteadyTime now) {
  std::vector<std::string> servers;
  absl::MutexLock lock(&mutex_);
  if (!begun_at_.has_value() || now - *begun_at_ < limits_.slow_after) {
    return servers;
  }
  for (; checked_ < waiting_.size(); ++checked_) {
    const auto* request = std::get_if<HeartbeatRequest>(&waiting_[checked_].message.request);
    if (request != nullptr) {
      servers.push_back(request->heartbeat.server);
    }
  }
  return servers;
}

bool MessageQueue::IsIdle() const {
  absl::MutexLock lock(&mutex_);
  return waiting_.empty() && !has_current_;
}

std::optional<QueuedMessage> MessageQueue::Take() {
  const auto ready = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return stopped_ || closed_ || !waiting_.empty();
  };
  absl::MutexLock lock(&mutex_);
  CHECK(!has_current_);
  mutex_.Await(absl::Condition(&ready));
  if (stopped_ || waiting_.empty()) {
    return std::nullopt;
  }
  QueuedMessage next = std::move(waiting_.front());
  waiting_.pop_front();
  checked_ -= checked_ > 0 ? 1 : 0;
  has_current_ = true;
  current_bytes_ = next.bytes;
  room_.NotifyAll();
  return next;
}

void MessageQueue::Begin(SteadyTime now) {
  absl::MutexLock lock(&mutex_);
  CHECK(has_current_);
  begun_at_ = now;
}

void MessageQueue::Done() {
  absl::MutexLock lock(&mutex_);
  CHECK(has_current_);
  has_current_ = false;
  begun_at_.reset();
  bytes_ -= current_bytes_;
  room_.NotifyAll();
}

bool MessageQueue::HasWaiting() const {
  absl::MutexLock lock(&mutex_);
  return !waiting_.empty();
}

void MessageQueue::Stop() {
  absl::MutexLock lock(&mutex_);
  stopped_ = true;
  for (const QueuedMessage& message : waiting_) {
    bytes_ -= message.bytes;
  }
  waiting_.clear();
  checked_ = 0;
  room_.NotifyAll();
}

}  // namespace ballast::gateway
