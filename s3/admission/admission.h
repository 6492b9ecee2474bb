// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "catalog/protocol/response.h"
#include "common/base/byte_units.h"

namespace ballast::metrics {
class Samples;
}  // namespace ballast::metrics

namespace ballast::s3 {

struct AdmissionOptions {
  // How long a request may wait. Most SDKs give up after 60 s of silence.
  absl::Duration deadline = absl::Seconds(50);
  uint32_t requests_max = 0;  // in flight in each lane; 0: only the adaptive limit
  uint32_t queued_max = 0;    // waiting and paused requests; 0: from the memory budget
};

// The content that a request moves.
struct Work {
  // A listener never ends, so it takes no slot; only their number is limited.
  // The last two are made by the functions at the end of this file.
  enum class Kind {
    kMetadata,
    kUpload,
    kUploadPart,
    kDownload,
    kCopy,
    kListener,
    kParsing,
    kListing
  };
  Kind kind = Kind::kMetadata;
  std::optional<uint64_t> bytes = 0;  // absent: not known before its end
  uint64_t document_memory_bytes = 0;
};

// Decides when the requests of an endpoint run (docs/operations/load.md). Thread-safe; outlives its
// tickets.
class Admission {
 public:
  // Every request that waits or runs takes one of `threads_max` threads.
  Admission(const AdmissionOptions& options, size_t threads_max);
  ~Admission();

  // Refuses the requests that wait, now and later. Admitted ones continue.
  void Stop();
  bool stopped() const;
  void AwaitStop(absl::Duration timeout) const;

  struct Counts {
    uint64_t in_flight = 0;
    uint64_t paused = 0;
    uint64_t queued = 0;
    uint64_t memory_bytes = 0;  // that admitted requests are charged with
  };
  Counts counts() const;
  void Collect(metrics::Samples& samples) const;

 private:
  friend class AdmissionTicket;
  struct State;
  const std::unique_ptr<State> state_;
};

// One request's place, from its arrival to its end. Every read and write of its body passes
// through the ClientObserver methods. Used by one thread at a time, and created and destroyed by
// the one that runs the handler.
class AdmissionTicket final : public ClientObserver {
 public:
  // `client_gone` is polled during a wait, and may be empty.
  AdmissionTicket(Admission& admission, std::function<bool()> client_gone);
  ~AdmissionTicket() override;

  // The client's socket. It is shut down if the client holds up a document whose memory others need.
  void SetSocket(int socket);
  // Names the fair share that the request counts against. Once, and not while it is admitted.
  void Open(std::string share);
  bool is_open() const;
  bool IsClientGone() const;

  // Waits for the request's turn. Call it again when a lookup has shown the real work, before
  // anything is changed or sent. SlowDown if the request is refused, and also if it was admitted
  // after a wait that has outdated its checks, which Repeat takes as a restart.
  absl::Status Enter(const Work& work);
  // Runs `attempt` until it ends without a restart. There is at most one for each Enter that
  // asks for more than those before.
  absl::Status Repeat(absl::FunctionRef<absl::Status()> attempt);
  // A document is charged with at most this much from now on. No Enter may follow.
  void Shrink(uint64_t memory_bytes);
  // Ends the request, as the destructor does. Only the latency of a success moves the limit.
  void Finish(bool succeeded);

  // `pace` is called with the size of each piece of a body after it was read or written, and may
  // block. That time counts as waiting for the client, so the request holds no slot meanwhile.
  void SetPacer(std::function<void(uint64_t bytes)> pace,
                std::function<size_t()> piece_bytes_max = nullptr);
  // Waits so long without a slot, as part of the deadline. A document keeps its memory; another
  // admitted request then waits for its turn again; any other is restarted by its next Enter. SlowDown if it is refused.
  absl::Status Delay(absl::Duration delay);

  void OnClientWait() override;
  // May wait for the request's next turn.
  void OnClientDone(uint64_t bytes) override;
  size_t PieceBytesMax() const override;

 private:
  friend class Admission;
  struct State;
  const std::unique_ptr<State> state_;
};

// The memory that documents are charged with: whatever is parsed or built whole. The figures are
// upper bounds for the worst shapes, and request_memory_test compares them with what is allocated.

// A body up to this size needs no more memory than any small request may take.
inline constexpr uint64_t kSmallBodyBytesMax = KiB(4);

// Reading and parsing a body, acting on it, and responding. Absent: of unknown length.
Work XmlWork(std::optional<uint64_t> body_bytes);
Work JsonWork(std::optional<uint64_t> body_bytes);

// What nearly all listings stay below.
inline constexpr uint64_t kListingBytesUsual = MiB(1);

// Reading pages from the masters, and making a response of up to `text_bytes` of them.
Work ListingWork(uint64_t text_bytes = kListingBytesUsual);

}  // namespace ballast::s3
