// SPDX-License-Identifier: Apache-2.0
#include "client/object/object_copier.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr int kTriesMax = 3;

}  // namespace

absl::StatusOr<CopyResult> ObjectCopier::Copy(const std::string& source, const std::string& target,
                                              const CopyOptions& copy, uint64_t inline_bytes) {
  if (source == target) {
    return InvalidArgument(absl::StrCat("'", source, "' cannot be copied onto itself"));
  }
  for (int tries = 1;; ++tries) {
    ASSIGN_OR_RETURN(const auto stat, metadata_.Stat(source, CallControl{copy.cancel, {}}));
    auto result = TryCopy(stat.object(), target, copy, inline_bytes);
    if (ReasonOf(result.status()) != v1::REASON_GENERATION_GONE || tries == kTriesMax) {
      return result;
    }
    if (copy.progress != nullptr) {
      copy.progress->bytes_done = 0;
    }
  }
}

absl::StatusOr<CopyResult> ObjectCopier::TryCopy(const v1::ObjectInfo& object,
                                                 const std::string& target, const CopyOptions& copy,
                                                 uint64_t inline_bytes) {
  PutOptions put;
  put.replicas = copy.replicas;
  put.if_generation_match = copy.if_generation_match;
  for (const v1::UserMetadata& entry : object.metadata()) {
    put.metadata.emplace_back(entry.name(), entry.value());
  }
  put.cancel = copy.cancel;
  put.progress = copy.progress;
  CopyResult result;
  result.source_generation = object.generation();
  ASSIGN_OR_RETURN(const auto reading, reader_.OpenSource(object, {}, copy.cancel));
  ASSIGN_OR_RETURN(result.put, writer_.Put(target, *reading, put, inline_bytes));
  return result;
}

}  // namespace ballast::client
