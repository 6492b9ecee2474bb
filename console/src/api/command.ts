// SPDX-License-Identifier: Apache-2.0

import { apiJson } from "./http";

export interface CommandOptions {
  arguments?: string[];
  flags?: Record<string, string | number | boolean | string[] | undefined>;
  /** The content of the command's file argument. */
  input?: string;
}

export interface CommandResult<T> {
  /** One value for each line that the command printed. */
  output: T[];
  notes: string;
  failed: boolean;
}

/** Runs `ballast --json COMMAND` in the server. Throws an ApiError if it fails without printing a result. */
export function runCommand<T>(command: string, options: CommandOptions = {}): Promise<CommandResult<T>> {
  return apiJson("/api/command", { command, ...options });
}
