// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Drawer, NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import { useDebouncedState, useInputState } from "@mantine/hooks";
import { useState } from "react";
import type { TraceResponse } from "../api/admin_types";
import { visibleName } from "../buckets/Name";
import { formatBytes, formatExactTime, localTime, zoneName } from "../ui";
import { Facts } from "../ui/Facts";
import { FeedView } from "./FeedView";
import { useFeed } from "./useFeed";

const TYPING_MS = 500;
const DURATIONS = [
  { value: "0", label: "Any duration" },
  { value: "10", label: "10 ms or more" },
  { value: "100", label: "100 ms or more" },
  { value: "1000", label: "1 s or more" },
  { value: "10000", label: "10 s or more" },
];

function durationText(microseconds: number): string {
  const ms = microseconds / 1000;
  return ms < 1000 ? `${ms.toFixed(ms < 10 ? 1 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

function pathOf({ bucket, key }: TraceResponse): string {
  return key ? `${bucket}/${key}` : bucket;
}

/** The account is known only once the key has been accepted. */
function callerOf({ account, access_key, error }: TraceResponse): string {
  if (error === "SignatureDoesNotMatch") return "wrong signature";
  return account || access_key || (error ? "not authenticated" : "anonymous");
}

function factsOf(request: TraceResponse): Record<string, string> {
  const facts = {
    Operation: request.operation,
    Status: `${request.status} ${request.error}`.trim(),
    Reason: request.reason,
    Path: pathOf(request),
    Version: request.version_id,
    Detail: request.detail,
    Duration: durationText(request.duration_us),
    Received: formatBytes(request.received_bytes),
    Sent: formatBytes(request.sent_bytes),
    Account: request.account,
    "Access key": request.access_key,
    Client: request.peer,
    "User agent": request.user_agent,
    Interface: request.origin,
    Node: request.node,
    "Request id": request.id,
  };
  return Object.fromEntries(Object.entries(facts).map(([label, value]) => [label, visibleName(value)]));
}

function Row({ request, onOpen }: { request: TraceResponse; onOpen: () => void }) {
  const { status, error, received_bytes, sent_bytes } = request;
  const unixMs = Date.parse(request.time);
  const [day, time] = localTime(unixMs).split("T");
  return (
    <button type="button" className="plain request" onClick={onOpen}>
      <time>
        {day !== localTime(Date.now()).slice(0, 10) && day} {time} {zoneName(unixMs)}
      </time>
      <span className="request-status" data-level={status >= 400 && status < 500 ? "WARNING" : error && "ERROR"}>
        {status}
      </span>
      <span className="request-operation">{request.operation}</span>
      <span className="request-path">
        {visibleName(pathOf(request))} <span className="row-dimmed">{error}</span>
      </span>
      <span className="request-account">
        {visibleName(callerOf(request))}
        {request.node && ` on ${request.node}`}
      </span>
      <span className="request-size">{formatBytes(received_bytes + sent_bytes)}</span>
      <span className="request-duration">{durationText(request.duration_us)}</span>
      {request.reason && status !== 404 && <span className="request-reason">{visibleName(request.reason)}</span>}
    </button>
  );
}

export function Requests() {
  const [bucket, setBucket] = useDebouncedState("", TYPING_MS);
  const [prefix, setPrefix] = useDebouncedState("", TYPING_MS);
  const [slowerMs, setSlowerMs] = useInputState("0");
  const [errors, setErrors] = useInputState(false);
  const [opened, setOpened] = useState<TraceResponse>();
  const feed = useFeed(
    "Trace",
    { bucket, prefix, errors, slower_than_ms: Number(slowerMs), recent: true },
    (line) =>
      (!bucket || line.bucket === bucket) &&
      line.key.startsWith(prefix) &&
      (!errors || line.status >= 400 || line.error !== "") &&
      line.duration_us >= 1000 * Number(slowerMs),
  );
  return (
    <>
      <SimpleGrid cols={{ base: 2, sm: 4 }} spacing="xs" mb="sm" maw={860} style={{ alignItems: "center" }}>
        <TextInput
          aria-label="Bucket"
          placeholder="Any bucket"
          autoCapitalize="none"
          onChange={(event) => setBucket(event.target.value.trim())}
        />
        <TextInput
          aria-label="Prefix"
          placeholder="Any prefix"
          autoCapitalize="none"
          onChange={(event) => setPrefix(event.target.value)}
        />
        <NativeSelect aria-label="Duration" data={DURATIONS} value={slowerMs} onChange={setSlowerMs} />
        <Checkbox label="Only errors" checked={errors} onChange={setErrors} />
      </SimpleGrid>
      <FeedView
        feed={feed}
        noun="request"
        hint="Requests appear here as they finish. Each server also keeps its last refused requests until it restarts."
        textOf={(request) => Object.values(factsOf(request)).join(" ")}
        row={(request) => <Row request={request} onOpen={() => setOpened(request)} />}
      />
      <Drawer opened={opened !== undefined} onClose={() => setOpened(undefined)} title="Request">
        {opened && <Facts facts={{ Started: formatExactTime(Date.parse(opened.time)), ...factsOf(opened) }} />}
      </Drawer>
    </>
  );
}
