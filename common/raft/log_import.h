// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"
#include "common/raft/member_folder.h"
#include "common/raft/snapshot_store.h"

namespace ballast {

using ImageSink = absl::FunctionRef<absl::Status(const std::string& name, absl::string_view image)>;

// Formats the directory of a single voter whose state is the snapshot `id`. `write_images` passes
// each image to the sink. Durability and errors: as FormatMemberFolder.
absl::Status FormatMemberFromImages(FileSystem& fs, const std::string& directory,
                                    const MemberIdentity& identity, SnapshotId id,
                                    absl::FunctionRef<absl::Status(ImageSink)> write_images);

}  // namespace ballast
