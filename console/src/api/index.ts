// SPDX-License-Identifier: Apache-2.0

export { callAdmin, collectAdmin, type PlainMethod, saveAdmin, streamAdmin } from "./admin";
export { ApiError, apiFetch, apiJson, csrfToken, isStale, NOTHING_EDITED, reportSessionEnd } from "./http";
export { type Session, sees, seesDeletedBuckets, useSees, useSession } from "./session";
