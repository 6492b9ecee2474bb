// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admin/methods/call.h"
#include "replication/progress.h"
#include "replication/source_reports.h"

namespace ballast::admin {

// These two make one attempt, ahead of the regular reports.
void ReportToCopies(Call& call, const s3::TargetSelection& selection);
// `last` was measured before the rules were removed: those for all buckets, or else the others.
void ReportEnd(Call& call, s3::SourceReports last, bool of_all);

}  // namespace ballast::admin
