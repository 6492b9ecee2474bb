// SPDX-License-Identifier: Apache-2.0

import { ApiError, apiJson } from "./http";

export interface CommandOptions {
  arguments?: string[];
  flags?: Record<string, string | number | boolean | string[] | undefined>;
  /** The content of the command's file argument. */
  input?: string;
  /** What the form calls each flag or argument, such as `{ "--expires": "Expires" }`, for errors. */
  labels?: Record<string, string>;
}

export interface CommandResult<T> {
  /** One value for each line that the command printed. */
  output: T[];
  notes: string;
  failed: boolean;
}

/** Replaces the names of flags and arguments in an error with the labels of their fields. */
function withLabels(message: string, labels: Record<string, string>): string {
  // Quoted text is the user's input.
  return message.replace(/(?<!\S)(?:'[^']*'|"[^"]*"|--[a-z-]+|[A-Z]+\b)/g, (word) => labels[word] ?? word);
}

/** Runs `ballast --json COMMAND` in the server. Throws an ApiError if it fails without printing a result. */
export async function runCommand<T>(
  command: string,
  { labels = {}, ...options }: CommandOptions = {},
): Promise<CommandResult<T>> {
  try {
    return await apiJson("api/command", { command, ...options });
  } catch (error) {
    if (error instanceof ApiError) error.message = withLabels(error.message, labels);
    throw error;
  }
}
