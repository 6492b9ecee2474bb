// SPDX-License-Identifier: Apache-2.0

export { type CommandOptions, type CommandResult, runCommand } from "./command";
export { ApiError, apiFetch, apiJson, csrfToken, reportSessionEnd } from "./http";
export { type Session, useSession } from "./session";
