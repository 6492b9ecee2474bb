// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "services/chunkserver/control/chunk_source.h"
#include "services/chunkserver/control/post_blocking.h"

namespace ballast::chunkserver {

// Reads a short range of a chunk from one server into memory, and verifies every block.
//
// `out` belongs to it until `done` runs, which happens once, on the blocking pool, and only after the
// stream has ended: also after a timeout or Cancel. Thread-safe. It keeps itself alive until then.
class RangeFetch final : public std::enable_shared_from_this<RangeFetch> {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  // Memory to fill, or a pointer to set. The latter saves a copy if the range arrives in one piece.
  using Output = std::variant<char*, std::shared_ptr<const char>*>;

  // `request` has a length. `sources` and `post_blocking` outlive the fetch.
  RangeFetch(ChunkSources& sources, const PostBlocking& post_blocking, SourceRequest request,
             Output out, Done done);

  void Start() ABSL_LOCKS_EXCLUDED(mu_);
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void OnMessage(SourceMessage message) ABSL_LOCKS_EXCLUDED(mu_);
  void OnEnd(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mu_);
  void Finish(const absl::Status& end) ABSL_LOCKS_EXCLUDED(mu_);
  absl::Status Check(const std::vector<SourceMessage>& messages, const absl::Status& end) const;
  // These two require that Check has passed.
  std::shared_ptr<const char> Share(const std::vector<SourceMessage>& messages) const;
  void CopyOut(const std::vector<SourceMessage>& messages, char* out) const;

  ChunkSources& sources_;
  const PostBlocking& post_blocking_;
  SourceRequest request_;
  const Output out_;
  Done done_;

  absl::Mutex mu_;
  std::shared_ptr<SourceStream> stream_ ABSL_GUARDED_BY(mu_);  // null once it has ended
  bool on_idle_connection_ ABSL_GUARDED_BY(mu_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<SourceMessage> messages_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::chunkserver
