// SPDX-License-Identifier: Apache-2.0
#include "gateway/gateway.h"

#include <string>
#include <utility>
#include <variant>

#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "gateway/protocol/message_reader.h"
#include "gateway/protocol/request.h"

namespace ballast::gateway {
namespace {

constexpr size_t kReadBytes = KiB(256);
constexpr size_t kOutputBytesMax = KiB(64);
// How often to check for a slow message while nothing is read.
constexpr absl::Duration kTick = absl::Milliseconds(100);

bool LogBadInput(uint64_t line, absl::string_view problem, uint64_t skipped) {
  if (!HasRoom(2)) {
    return false;  // nobody reads standard error, and messages must not wait for that
  }
  if (skipped > 0) {
    LogWarning("gateway.bad_input", {{"line", line}, {"problem", problem}, {"skipped", skipped}});
  } else {
    LogWarning("gateway.bad_input", {{"line", line}, {"problem", problem}});
  }
  return true;
}

// The thread that reads.
class InputThread : public ReaderSink {
 public:
  InputThread(const GatewayOptions& options, BackendStarter& backend, Clock& clock,
              const StopEvent& stop, MessageQueue& queue)
      : input_(options.input_fd, stop),
        stop_(stop),
        backend_(backend),
        clock_(clock),
        queue_(queue),
        bad_input_(LogBadInput) {}

  // Until the input ends or `stop` is set. Closes or stops the queue then.
  absl::Status Run() {
    const absl::Status status = ReadAll();
    if (status.ok() && !stop_.IsSet()) {
      reader_.Finish(*this);
      queue_.Close();
    } else {
      queue_.Stop();
    }
    bad_input_.End();
    return status;
  }

  void OnValue(std::string text, uint64_t line) override {
    const size_t bytes = text.size();
    // Before it is parsed, which takes more memory than the text.
    if (WaitForRoom(bytes)) {
      Take(ParseMessage(std::move(text)), bytes, line);
    }
  }

  void OnBadValue(absl::string_view problem, const EnvelopeFacts& facts, uint64_t line) override {
    const size_t bytes = facts.src.literal.size() + facts.dest.literal.size();
    if (WaitForRoom(bytes)) {
      Take(RefuseBadValue(problem, facts), bytes, line);
    }
  }

 private:
  absl::Status ReadAll() {
    const auto buffer = std::make_unique<char[]>(kReadBytes);
    for (;;) {
      switch (input_.Wait(queue_.IsIdle() ? absl::InfiniteDuration() : kTick)) {
        case InputStream::Ready::kStopped:
          return absl::OkStatus();
        case InputStream::Ready::kTimeout:
          TouchDelayedServers();
          continue;
        case InputStream::Ready::kInput:
          break;
      }
      const auto got = input_.Read(absl::MakeSpan(buffer.get(), kReadBytes));
      if (!got.ok()) {
        return absl::IsCancelled(got.status()) ? absl::OkStatus() : got.status();
      }
      if (*got == 0) {
        return absl::OkStatus();
      }
      read_at_ = clock_.SteadyNow();
      reader_.Feed(absl::string_view(buffer.get(), *got), *this);
      TouchDelayedServers();
    }
  }

  // False: stopped.
  bool WaitForRoom(size_t bytes) {
    while (!queue_.WaitForRoom(bytes, kTick)) {
      if (stop_.IsSet()) {
        return false;
      }
      TouchDelayedServers();
    }
    return true;
  }

  void Take(ParsedMessage parsed, size_t bytes, uint64_t line) {
    if (const auto* bad = std::get_if<Unanswerable>(&parsed)) {
      bad_input_.Note(line, bad->text, read_at_);
      return;
    }
    queue_.Put({std::get<Message>(std::move(parsed)), read_at_, bytes});
  }

  void TouchDelayedServers() {
    if (ClusterBackend* cluster = backend_.IfReady(); cluster != nullptr) {
      for (const std::string& server : queue_.TakeDelayedServers(clock_.SteadyNow())) {
        if (stop_.IsSet()) {
          return;  // each call may take long if the cluster does not answer
        }
        cluster->Touch(server);
      }
    }
  }

  InputStream input_;
  const StopEvent& stop_;
  BackendStarter& backend_;
  Clock& clock_;
  MessageQueue& queue_;
  MessageReader reader_;
  BadInputLog bad_input_;
  SteadyTime read_at_;
};

// The caller's thread: until no more messages come, `stop` is set, or the output breaks.
absl::Status HandleMessages(MessageQueue& queue, Dispatcher& dispatcher, Clock& clock,
                            OutputStream& output, const StopEvent& stop) {
  while (!stop.IsSet()) {
    const auto item = queue.Take();
    if (!item.has_value()) {
      break;
    }
    queue.Begin(clock.SteadyNow());
    absl::Status written;
    if (NeedsCluster(item->message.request)) {
      written = output.Flush();
    }
    if (written.ok()) {
      output.Append(dispatcher.Handle(item->message, item->read_at));
    }
    if (!queue.HasWaiting() || output.waiting() >= kOutputBytesMax) {
      written = output.Flush();
    }
    queue.Done();
    RETURN_IF_ERROR(written);
  }
  return output.Flush();
}

}  // namespace

int RunGateway(const GatewayOptions& options, BackendStarter& backend, Clock& clock,
               StopEvent& stop) {
  MessageQueue queue(options.queue);
  InputThread input_thread(options, backend, clock, stop, queue);
  absl::Status input;
  std::thread reader([&] { input = input_thread.Run(); });
  Dispatcher dispatcher([&backend] { return backend.Wait(); }, clock);
  OutputStream output(options.output_fd);
  const absl::Status written = HandleMessages(queue, dispatcher, clock, output, stop);
  if (!written.ok()) {
    stop.Set();
  }
  reader.join();
  int exit_code = 0;
  for (const absl::Status& status : {input, written}) {
    if (!status.ok()) {
      LogError("gateway.stream_broke", {{"error", std::string(status.message())}});
      exit_code = 1;
    }
  }
  return exit_code;
}

BackendStarter::BackendStarter(Factory factory)
    : backend_(nullptr), thread_([this, make = std::move(factory)] {
        auto backend = make();
        absl::MutexLock lock(&mutex_);
        backend_ = std::move(backend);
        ended_ = true;
      }) {}

BackendStarter::~BackendStarter() { thread_.join(); }

absl::StatusOr<ClusterBackend*> BackendStarter::Wait() {
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(&ended_));
  RETURN_IF_ERROR(backend_.status());
  return backend_->get();
}

ClusterBackend* BackendStarter::IfReady() {
  absl::MutexLock lock(&mutex_);
  return ended_ && backend_.ok() ? backend_->get() : nullptr;
}

}  // namespace ballast::gateway
