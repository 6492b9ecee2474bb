// SPDX-License-Identifier: Apache-2.0

import { useEffect, useEffectEvent, useState } from "react";
import { ApiError, streamAdmin } from "../api";
import type { AdminRequest, AdminResponse } from "../api/admin_types";
import { Feed, type FeedState } from "./feed";

const RENDER_INTERVAL_MS = 300;
const RECONNECT_MS = 2000;
const REFUSALS = [400, 401, 403, 501];

export interface LiveFeed<Line> extends FeedState<Line> {
  connection: "Connecting" | "Live" | "Reconnecting" | "Stopped";
  error?: unknown;
}

/** Follows all nodes, and reconnects unless it is refused. `matches` is the filter that `request` sets at the server. */
export function useFeed<M extends "Trace" | "FollowLog">(
  method: M,
  request: AdminRequest<M>,
  matches: (line: AdminResponse<M>) => boolean = () => true,
) {
  type State = LiveFeed<AdminResponse<M>>;
  const [state, setState] = useState<State>({ lines: [], nodes: {}, lost: 0, connection: "Connecting" });
  const json = JSON.stringify({ ...request, all_nodes: true });
  const [feed] = useState(() => new Feed<AdminResponse<M>>());
  const applyFilter = useEffectEvent(() => {
    feed.matches = matches;
  });
  useEffect(() => {
    const closed = new AbortController();
    applyFilter();
    let unrendered: Pick<State, "connection" | "error"> | undefined = { connection: "Connecting" };
    const render = () => {
      if (unrendered) setState({ ...feed.state(), ...unrendered });
      unrendered = undefined;
    };
    const follow = async () => {
      while (!closed.signal.aborted) {
        try {
          for await (const line of streamAdmin(method, JSON.parse(json), closed.signal)) {
            feed.add(line);
            unrendered = { connection: "Live" };
          }
        } catch (error) {
          const status = error instanceof ApiError ? error.status : 0;
          const refused = REFUSALS.includes(status);
          unrendered = {
            connection: refused ? "Stopped" : "Reconnecting",
            error: status ? error : "The connection to the server was lost.",
          };
          if (refused) return;
        }
        await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
      }
    };
    const timer = setInterval(render, RENDER_INTERVAL_MS);
    render();
    void follow();
    return () => {
      closed.abort();
      clearInterval(timer);
    };
  }, [method, json, feed]);
  return state;
}
