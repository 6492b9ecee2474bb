// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/transfer/remote_store.h"
#include "tools/import/store_import.h"

namespace ballast::s3::importer {

// Notes in the report the integrations of a MinIO or Ballast that the destination lacks. They are not
// copied: both stores would then send events. A source that does not show its configuration gets no note.
void NoteSourceIntegrations(const StoreJob& job, const StoreOptions& source);

}  // namespace ballast::s3::importer
