// SPDX-License-Identifier: Apache-2.0
#include "s3/admission/admission.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cmath>
#include <list>
#include <mutex>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "catalog/config/overload.h"
#include "catalog/protocol/errors.h"
#include "client/object/transfer_memory.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/env/steady_condition.h"
#include "common/metrics/samples.h"
#include "s3/admission/core/lane.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kSmallRequestBytesMax = KiB(256);
// A thread's stack and the smallest socket buffer.
constexpr uint64_t kPlaceBytes = KiB(160);
constexpr absl::Duration kDocumentClientWaitMax = absl::Seconds(5);
constexpr absl::Duration kClientPoll = absl::Seconds(1);
// Far less than the time for which keys and buckets are cached.
constexpr absl::Duration kChecksValidFor = absl::Milliseconds(100);

struct AdmissionRefusal {
  size_t index;
  const char* label;
  const char* message;
  bool is_overload;
};
constexpr AdmissionRefusal kQueueFull{0, "queue_full", "too many requests are waiting; retry later",
                                      true};
constexpr AdmissionRefusal kPastDeadline{1, "deadline",
                                         "the request has waited too long; retry later", true};
constexpr AdmissionRefusal kClientGone{2, "client_gone", "the client has closed the connection",
                                       false};
constexpr AdmissionRefusal kStopping{3, "stopping", "the server is stopping; retry later", false};
constexpr std::array kAdmissionRefusals = {kQueueFull, kPastDeadline, kClientGone, kStopping};

// The queue and the lanes together leave threads for refusals and health checks.
size_t PlacesMax(const AdmissionOptions& options, size_t threads_max, const MemoryBudget& budget) {
  if (options.queued_max != 0) return options.queued_max;
  return std::min<size_t>(threads_max / 2 + 1, budget.waiting_connection_bytes / kPlaceBytes);
}

size_t LaneRunningMax(const AdmissionOptions& options, size_t threads_max) {
  const size_t threads = threads_max / 8 + 1;
  return options.requests_max == 0 ? threads : std::min<size_t>(threads, options.requests_max);
}

LaneOptions PlanLane(const AdmissionOptions& options, size_t threads_max,
                     const MemoryBudget& budget, bool bulk) {
  const double scale = std::max(1, ProcessCpuCount() / 4);
  LaneOptions lane;
  lane.running_max = LaneRunningMax(options, threads_max);
  if (bulk) {
    lane.limit = {.min = 4, .initial = 8 * scale, .latency_accepted = absl::Milliseconds(150)};
    lane.memory_bytes = budget.transfer_bytes - budget.transfer_bytes / 8;
    lane.released_extra_places = client::PlanTransferShape(budget).step_bytes *
                                 PlacesMax(options, threads_max, budget) /
                                 budget.waiting_connection_bytes;
  } else {
    // Small writes need company to share a log write.
    lane.limit = {.min = 32, .initial = 64 * scale, .latency_accepted = absl::Milliseconds(100)};
    lane.memory_bytes = budget.transfer_bytes / 8;
  }
  return lane;
}

LaneOptions PlanDocumentLane(const AdmissionOptions& options, size_t threads_max,
                             const MemoryBudget& budget) {
  LaneOptions lane = PlanLane(options, threads_max / 2, budget, /*bulk=*/false);
  lane.memory_bytes = budget.document_bytes;
  lane.client_wait_max = kDocumentClientWaitMax;
  return lane;
}

client::TransferKind TransferKindOf(Work::Kind kind) {
  switch (kind) {
    case Work::Kind::kUpload:
      return client::TransferKind::kUpload;
    case Work::Kind::kUploadPart:
      return client::TransferKind::kUploadPart;
    case Work::Kind::kCopy:
      return client::TransferKind::kCopy;
    default:
      return client::TransferKind::kDownload;
  }
}

double BulkWeightOf(uint64_t bytes) {
  return std::ceil(8 * static_cast<double>(std::min(bytes, kWorkUnitBytes)) / kWorkUnitBytes) / 8;
}

constexpr uint64_t kRequestStateBytes = KiB(64);
// A node of a tree takes 64 bytes for as few as two of the text.
constexpr uint64_t kXmlBytesPerByte = 64;
// The three bytes "{}," become a node and a message.
constexpr uint64_t kJsonBytesPerByte = 128;
// Longer bodies reach their limits on nodes first. It leaves listings a quarter of the least share.
constexpr uint64_t kParsedBytesMax = MiB(24);
// A page at the master, in transit, and here.
constexpr uint64_t kListedPageBytes = MiB(3);

Work ParsingWork(std::optional<uint64_t> body_bytes, uint64_t bytes_per_byte) {
  const uint64_t bytes = std::min(body_bytes.value_or(UINT64_MAX), kParsedBytesMax);
  return {Work::Kind::kParsing, body_bytes,
          std::min(kRequestStateBytes + bytes_per_byte * bytes, kParsedBytesMax)};
}

}  // namespace

struct MeteredLane : Lane {
  MeteredLane(const char* name_in, const LaneOptions& options) : Lane(options), name(name_in) {}

  const char* const name;
  uint64_t waits = 0;
  absl::Duration waited;
  std::array<uint64_t, kAdmissionRefusals.size()> refusals = {};
};

struct AdmissionTicket::State : LaneEntry {
  State(Admission::State& admission_in, std::function<bool()> client_gone_in)
      : admission(admission_in), client_gone(std::move(client_gone_in)) {}

  Admission::State& admission;
  const std::function<bool()> client_gone;
  std::function<void(uint64_t)> pace;
  std::function<size_t()> piece_bytes_max;
  Work work;
  int socket = -1;
  client::TransferMemory buffers;
  SteadyCondition woken;
  MeteredLane* lane = nullptr;  // from admission to departure
  absl::Duration waited;
  bool is_open = false;
  bool restarts = false;
  bool outdated = false;  // its checks, by Delay
  bool listens = false;
};

// There is no thread of its own: the waiter that is `timekeeper` ticks the lanes.
struct Admission::State {
  using Ticket = AdmissionTicket::State;
  using Lock = std::unique_lock<std::mutex>;

  State(const AdmissionOptions& options_in, size_t threads_max_in)
      : options(options_in), threads_max(threads_max_in) {}

  // It has the wall clock's origin, so that endpoints probe at the same time.
  SteadyTime Now() const { return RealClock().SteadyNow() + origin; }
  static void Wake(Lane& lane);
  MeteredLane& LaneOf(const Work& work);
  // Whether it has freed the ticket's memory.
  bool Release(Ticket& ticket) const;
  void Tick(Lock& lock);
  bool AwaitStop(absl::Duration timeout) {
    Lock lock(mu);
    return stopping.WaitFor(lock, timeout, [this] { return stopped.load(); });
  }
  const AdmissionRefusal* Await(Ticket& ticket, Lock& lock);

  const AdmissionOptions options;
  const size_t threads_max;
  const MemoryBudget budget = ProcessMemoryBudget();
  const size_t places_max = PlacesMax(options, threads_max, budget);
  const absl::Duration origin =
      RealClock().WallNow() - absl::UnixEpoch() - RealClock().SteadyNow().SinceOrigin();
  std::atomic<bool> stopped = false;
  SteadyCondition stopping;
  std::atomic<size_t> listeners = 0;

  std::mutex mu;  // guards the rest, and the LaneEntry of every ticket that is in a lane
  MeteredLane small{"small", PlanLane(options, threads_max, budget, /*bulk=*/false)};
  MeteredLane bulk{"bulk", PlanLane(options, threads_max, budget, /*bulk=*/true)};
  MeteredLane documents{"documents", PlanDocumentLane(options, threads_max, budget)};
  const std::array<MeteredLane*, 3> lanes = {&small, &bulk, &documents};
  std::list<Ticket*> waiters;
  Ticket* timekeeper = nullptr;
  SteadyTime next_tick;
};

void Admission::State::Wake(Lane& lane) {
  for (LaneEntry* const entry : lane.TakeWoken()) static_cast<Ticket*>(entry)->woken.NotifyAll();
}

MeteredLane& Admission::State::LaneOf(const Work& work) {
  const uint64_t bytes = work.bytes.value_or(UINT64_MAX);
  if (work.document_memory_bytes > 0) return bytes > kSmallBodyBytesMax ? documents : small;
  return bytes > kSmallRequestBytesMax ? bulk : small;
}

bool Admission::State::Release(Ticket& ticket) const {
  if (ticket.lane != &documents) return ticket.buffers.Release();
  if (ticket.socket >= 0) shutdown(ticket.socket, SHUT_RDWR);
  return false;  // until its handler has ended
}

void Admission::State::Tick(Lock& lock) {
  const SteadyTime end = next_tick = Now() + kLaneTick;
  for (Lane* const lane : lanes) {
    lane->OnTick(Now());
    Wake(*lane);
    while (LaneEntry* const entry = lane->BeginRelease(Now())) {
      lock.unlock();
      const bool freed = Release(*static_cast<Ticket*>(entry));
      lock.lock();
      lane->OnReleased(*entry, freed, Now());
      Wake(*lane);
      if (Now() >= end) break;  // this thread has a request of its own
    }
  }
}

// Returns why a queued ticket gives up, or null.
const AdmissionRefusal* Admission::State::Await(Ticket& ticket, Lock& lock) {
  if (!Lane::MustWait(ticket)) return nullptr;
  const auto place = waiters.insert(waiters.end(), &ticket);
  const SteadyTime begun = Now();
  const SteadyTime deadline = begun + (options.deadline - ticket.waited);
  SteadyTime next_poll = begun + kClientPoll;
  bool gone = false;
  bool first = true;
  const AdmissionRefusal* refusal = nullptr;
  while (Lane::MustWait(ticket)) {
    const SteadyTime now = Now();
    const bool queued = ticket.phase == LaneEntry::Phase::kQueued;
    // Even the shortest deadline must find the slots of paused clients.
    if (std::exchange(first, false) && now >= next_tick) {
      Tick(lock);
      continue;
    }
    if (queued && (stopped || gone || now >= deadline)) {
      refusal = stopped ? &kStopping : gone ? &kClientGone : &kPastDeadline;
      break;
    }
    if (timekeeper == nullptr) timekeeper = &ticket;
    if (now >= next_poll) {
      next_poll = now + kClientPoll;
      lock.unlock();
      gone = ticket.client_gone && ticket.client_gone();
      lock.lock();
    } else if (now >= next_tick) {
      Tick(lock);
    } else {
      const SteadyTime until = timekeeper == &ticket ? next_tick : next_poll;
      ticket.woken.WaitOnce(lock, (queued ? std::min(until, deadline) : until) - now);
    }
  }
  waiters.erase(place);
  if (timekeeper == &ticket) {
    timekeeper = waiters.empty() ? nullptr : waiters.back();
    if (timekeeper != nullptr) timekeeper->woken.NotifyAll();
  }
  const absl::Duration waited = Now() - begun;
  NoteQueueDelay(waited);
  ticket.waited += waited;
  ticket.lane->waited += waited;
  ++ticket.lane->waits;
  return refusal;
}

Admission::Admission(const AdmissionOptions& options, size_t threads_max)
    : state_(std::make_unique<State>(options, threads_max)) {}
Admission::~Admission() = default;

void Admission::Stop() {
  const State::Lock lock(state_->mu);
  state_->stopped = true;
  state_->stopping.NotifyAll();
  for (State::Ticket* const ticket : state_->waiters) ticket->woken.NotifyAll();
}

bool Admission::stopped() const { return state_->stopped; }
void Admission::AwaitStop(absl::Duration timeout) const { state_->AwaitStop(timeout); }

Admission::Counts Admission::counts() const {
  const State::Lock lock(state_->mu);
  Counts counts;
  for (const Lane* const lane : state_->lanes) {
    counts.in_flight += lane->running();
    counts.paused += lane->paused();
    counts.queued += lane->waiting();
    counts.memory_bytes += lane->memory_bytes();
  }
  return counts;
}

void Admission::Collect(metrics::Samples& samples) const {
  const State::Lock lock(state_->mu);
  for (MeteredLane* const lane : state_->lanes) {
    const auto running_max = static_cast<double>(lane->options().running_max);
    // Without a waiter, nothing else notices that a client has paused.
    lane->OnTick(state_->Now());
    State::Wake(*lane);
    const metrics::Labels labels = {{"lane", lane->name}};
    samples.Gauge("ballast_s3_admission_limit", "The adaptive concurrency limit.",
                  std::min(lane->limit(), running_max), labels);
    samples.Gauge("ballast_s3_admission_in_flight", "Requests that hold a slot.", lane->running(),
                  labels);
    samples.Gauge("ballast_s3_admission_queued", "Requests that wait for a slot.", lane->waiting(),
                  labels);
    samples.Gauge("ballast_s3_admission_paused", "Requests that wait for a slow client.",
                  lane->paused(), labels);
    samples.Counter("ballast_s3_admission_waits_total", "Finished waits for a slot.", lane->waits,
                    labels);
    samples.Counter("ballast_s3_admission_wait_seconds_total", "Time spent waiting for a slot.",
                    absl::ToDoubleSeconds(lane->waited), labels);
    for (const AdmissionRefusal& refusal : kAdmissionRefusals) {
      samples.Counter("ballast_s3_admission_refused_total", "Requests that were not admitted.",
                      lane->refusals[refusal.index], {labels.front(), {"reason", refusal.label}});
    }
  }
}

AdmissionTicket::AdmissionTicket(Admission& admission, std::function<bool()> client_gone)
    : state_(std::make_unique<State>(*admission.state_, std::move(client_gone))) {}

AdmissionTicket::~AdmissionTicket() { Finish(/*succeeded=*/false); }

void AdmissionTicket::SetSocket(int socket) { state_->socket = socket; }

void AdmissionTicket::Open(std::string share) {
  state_->share = std::move(share);
  state_->is_open = true;
}

bool AdmissionTicket::is_open() const { return state_->is_open; }
bool AdmissionTicket::IsClientGone() const { return state_->client_gone && state_->client_gone(); }
void AdmissionTicket::SetPacer(std::function<void(uint64_t)> pace,
                               std::function<size_t()> piece_bytes_max) {
  state_->pace = std::move(pace);
  state_->piece_bytes_max = std::move(piece_bytes_max);
}

size_t AdmissionTicket::PieceBytesMax() const {
  return state_->piece_bytes_max ? state_->piece_bytes_max() : SIZE_MAX;
}

absl::Status AdmissionTicket::Delay(absl::Duration delay) {
  const bool keeps_memory = state_->lane == &state_->admission.documents;
  const bool admitted = state_->lane != nullptr && !keeps_memory;
  if (admitted) Finish(/*succeeded=*/false);
  OnClientWait();
  const absl::Cleanup resume = [&] {
    if (keeps_memory) OnClientDone(0);
  };
  for (absl::Duration left = delay; left > absl::ZeroDuration(); left -= kClientPoll) {
    if (state_->admission.AwaitStop(std::min(left, kClientPoll)))
      return MakeError(kSlowDown, kStopping.message);
    if (IsClientGone()) return MakeError(kSlowDown, kClientGone.message);
  }
  state_->waited += delay;
  if (admitted) return Repeat([this] { return Enter(state_->work); });
  state_->outdated |= !keeps_memory && delay > kChecksValidFor;
  return absl::OkStatus();
}

absl::Status AdmissionTicket::Enter(const Work& work) {
  State& ticket = *state_;
  Admission::State& admission = ticket.admission;
  MeteredLane& lane = admission.LaneOf(work);
  const bool bulk = &lane == &admission.bulk;
  const bool is_document = work.document_memory_bytes > 0;
  if (ticket.lane == &admission.bulk || (ticket.lane != nullptr && &lane == &admission.small) ||
      (ticket.lane == &lane && ticket.memory_bytes >= work.document_memory_bytes)) {
    return absl::OkStatus();
  }
  // A document takes no turns, as if it had no content.
  const uint64_t bytes = is_document ? 0 : work.bytes.value_or(UINT64_MAX);
  Finish(/*succeeded=*/false);
  if (work.kind == Work::Kind::kListener) {
    ticket.listens = true;
    return admission.listeners++ <= admission.places_max / 4
               ? absl::OkStatus()
               : MakeError(kSlowDown, "too many clients are listening for events");
  }
  LaneEntry fresh;
  fresh.share.swap(ticket.share);
  static_cast<LaneEntry&>(ticket) = std::move(fresh);
  ticket.work = work;
  ticket.bytes = bytes;
  ticket.is_upload = work.kind == Work::Kind::kUpload || work.kind == Work::Kind::kUploadPart;
  ticket.pins_memory = (work.kind == Work::Kind::kCopy && bytes > kTurnBytes) ||
                       (work.kind == Work::Kind::kParsing && &lane == &admission.documents);
  ticket.weight = bulk ? BulkWeightOf(bytes) : 1;
  ticket.memory_bytes = is_document ? work.document_memory_bytes
                                    : client::TransferCostBytes(
                                          admission.budget, TransferKindOf(work.kind), work.bytes);
  ticket.lane = &lane;
  const absl::Duration waited_before = ticket.waited;

  Admission::State::Lock lock(admission.mu);
  // The other lanes cannot take the last eighth.
  const size_t all = admission.places_max;
  size_t taken = 0;
  for (const Lane* const other : admission.lanes) taken += other == &lane ? 0 : other->places();
  lane.OnArrival(ticket, all - std::min(taken, all * 7 / 8), admission.Now());
  Admission::State::Wake(lane);
  const AdmissionRefusal* refusal = admission.Await(ticket, lock);
  if (ticket.phase == LaneEntry::Phase::kOutside) refusal = &kQueueFull;
  if (refusal != nullptr) {
    ++lane.refusals[refusal->index];
    lane.OnDeparture(ticket, /*succeeded=*/false, admission.Now());
    Admission::State::Wake(lane);
  }
  lock.unlock();

  if (refusal != nullptr) {
    ticket.lane = nullptr;
    if (refusal->is_overload) NoteOverload(RealClock().SteadyNow());
    return MakeError(kSlowDown, refusal->message);
  }
  // Repeating the checks would be much of a small request's cost.
  ticket.restarts = ticket.waited - waited_before > (bulk ? absl::ZeroDuration() : kChecksValidFor);
  ticket.restarts |= std::exchange(ticket.outdated, false);
  return ticket.restarts ? MakeError(kSlowDown, "the request must be repeated") : absl::OkStatus();
}

absl::Status AdmissionTicket::Repeat(absl::FunctionRef<absl::Status()> attempt) {
  while (true) {
    absl::Status status = attempt();
    if (!std::exchange(state_->restarts, false)) return status;
  }
}

void AdmissionTicket::Shrink(uint64_t memory_bytes) {
  Admission::State& admission = state_->admission;
  if (state_->lane != &admission.documents) return;
  const Admission::State::Lock lock(admission.mu);
  admission.documents.OnShrunk(*state_, memory_bytes, admission.Now());
  Admission::State::Wake(admission.documents);
}

void AdmissionTicket::Finish(bool succeeded) {
  if (std::exchange(state_->listens, false)) --state_->admission.listeners;
  Lane* const lane = std::exchange(state_->lane, nullptr);
  if (lane == nullptr) return;
  Admission::State& admission = state_->admission;
  const Admission::State::Lock lock(admission.mu);
  lane->OnDeparture(*state_, succeeded, admission.Now());
  Admission::State::Wake(*lane);
}

void AdmissionTicket::OnClientWait() {
  if (state_->lane == nullptr) return;
  Admission::State& admission = state_->admission;
  const Admission::State::Lock lock(admission.mu);
  state_->release_spools = state_->buffers.release_spools();
  state_->lane->OnClientWait(*state_, admission.Now());
  Admission::State::Wake(*state_->lane);
}

void AdmissionTicket::OnClientDone(uint64_t bytes) {
  if (state_->lane == nullptr) return;
  if (state_->pace && bytes > 0) state_->pace(bytes);
  Admission::State& admission = state_->admission;
  Admission::State::Lock lock(admission.mu);
  state_->release_spools = state_->buffers.release_spools();
  state_->lane->OnClientDone(*state_, bytes, admission.Now());
  Admission::State::Wake(*state_->lane);
  admission.Await(*state_, lock);
}

Work XmlWork(std::optional<uint64_t> body_bytes) {
  return ParsingWork(body_bytes, kXmlBytesPerByte);
}

Work JsonWork(std::optional<uint64_t> body_bytes) {
  return ParsingWork(body_bytes, kJsonBytesPerByte);
}

Work ListingWork(uint64_t text_bytes) {
  return {Work::Kind::kListing, text_bytes, kListedPageBytes + text_bytes};
}

}  // namespace ballast::s3
