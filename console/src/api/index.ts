// SPDX-License-Identifier: Apache-2.0

export { callAdmin, collectAdmin, streamAdmin } from "./admin";
export { ApiError, apiFetch, apiJson, csrfToken, reportSessionEnd } from "./http";
export { type Session, useSession } from "./session";
