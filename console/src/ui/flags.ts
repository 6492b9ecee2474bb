// SPDX-License-Identifier: Apache-2.0

// The server words its messages for the command line.

const PLAIN_TEXT = "the destination's option “Allow plain text”";
const EQUIVALENTS: [RegExp, string][] = [
  [
    /'ballast destination set --allow-plaintext'|(?:run: ballast destination set \S+ |(?<!\S))--allow-plaintext/g,
    PLAIN_TEXT,
  ],
  [/'ballast destination set --ca-file'/g, "the destination's field “Certificate authorities”"],
  [/which only --all needs/g, "which only a rule for all buckets needs"],
  [/restored with --since/g, "restored with “Everything deleted”"],
];
// The user's input, and complete commands, which do what the console cannot.
const VERBATIM = /(?<![^\s(])(?:'[^']*'|"[^"]*")|(?<=: )ballastd? [^;]*/g;
const FLAG = /(?<![^\s(])--([a-z][a-z\d-]*)/g;
const CLAUSE_START = /([;.] |, (?:or|then|and) )/;

/** Names the console's equivalent of each flag, and drops the advice about a flag that has none. */
export function withoutFlags(message: string): string {
  if (!message.includes("--")) return message;
  const verbatim: string[] = [];
  const [problem = "", ...rest] = EQUIVALENTS.reduce((text, [flag, words]) => text.replace(flag, words), message)
    .replace(VERBATIM, (text) => `'${verbatim.push(text) - 1}'`)
    .split(CLAUSE_START);
  let result = problem.replace(FLAG, (_, name: string) => `“${name.replaceAll("-", " ")}”`);
  let separator = "";
  for (let index = 0; index < rest.length; index += 2) {
    const [start = "", clause = ""] = rest.slice(index);
    if (!separator || !start.startsWith(",")) separator = start;
    if (clause.match(FLAG)) continue;
    result += separator + clause;
    separator = "";
  }
  return result.replace(/(?<![^\s(])'(\d+)'/g, (text, index) => verbatim[Number(index)] ?? text);
}
