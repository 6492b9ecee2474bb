// SPDX-License-Identifier: Apache-2.0

import { Checkbox } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import type { FollowLogResponse } from "../api/admin_types";
import { localTime, zoneName } from "../ui";
import { FeedView } from "./FeedView";
import { useFeed } from "./useFeed";

function row({ time, level, node, text }: FollowLogResponse) {
  const unixMs = Date.parse(time);
  return (
    <div className="log-line">
      <time>
        {localTime(unixMs).replace("T", " ")} {zoneName(unixMs)}
      </time>
      <span className="log-level" data-level={level}>
        {level.toLowerCase()}
      </span>
      {node && <span>{node}</span>}
      <samp>{text}</samp>
    </div>
  );
}

export function Log() {
  const [problems, setProblems] = useInputState(false);
  return (
    <>
      <Checkbox mb="md" label="Only warnings and errors" checked={problems} onChange={setProblems} />
      <FeedView
        feed={useFeed("FollowLog", {})}
        noun="line"
        hint="By default, servers log only warnings and errors. Each keeps its latest lines until it restarts."
        matches={({ level }) => !problems || level !== "INFO"}
        textOf={({ text }) => text}
        row={row}
      />
    </>
  );
}
