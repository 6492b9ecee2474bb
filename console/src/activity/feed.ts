// SPDX-License-Identifier: Apache-2.0

export const LINES_KEPT = 1000;
const HIDDEN_OPERATIONS = ["Health", "ballast trace"];

export interface FeedLine {
  time: string;
  node: string;
  node_error: string;
  /** Only in a trace. */
  event?: string;
  count?: number;
  operation?: string;
}

export interface FeedState<Line> {
  /** Newest first. */
  lines: { id: string; line: Line }[];
  /** The problem of each node; empty if it has none. */
  nodes: Record<string, string>;
  /** How many lines the servers have dropped. */
  lost: number;
}

/** The newest lines of a trace or a log, in bounded memory. A stream repeats earlier lines when it reconnects. */
export class Feed<Line extends FeedLine> {
  private readonly lines = new Map<string, Line>();
  private readonly nodes = new Map<string, string>();
  private lost = 0;
  /** The lines that the state has. Others are kept apart, so that a filter neither erases nor is crowded out by them. */
  matches: (line: Line) => boolean = () => true;

  add(line: Line) {
    if (line.node) this.nodes.set(line.node, line.node_error);
    if (line.event === "lines_lost") this.lost += line.count ?? 0;
    else if (Date.parse(line.time) && !HIDDEN_OPERATIONS.includes(line.operation ?? ""))
      this.lines.set(JSON.stringify(line), line);
    // The timers of a hidden page can rest for minutes.
    if (this.lines.size >= 3 * LINES_KEPT) this.trim();
  }

  state(): FeedState<Line> {
    return { lines: this.trim(), nodes: Object.fromEntries(this.nodes), lost: this.lost };
  }

  private trim() {
    const all = [...this.lines].map(([id, line]) => ({ id, line })).reverse();
    all.sort((a, b) => Date.parse(b.line.time) - Date.parse(a.line.time));
    const lines = all.filter(({ line }) => this.matches(line));
    const others = all.filter(({ line }) => !this.matches(line));
    for (const { id } of [...lines.splice(LINES_KEPT), ...others.slice(LINES_KEPT)]) this.lines.delete(id);
    return lines;
  }
}
