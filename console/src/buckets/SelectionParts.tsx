// SPDX-License-Identifier: Apache-2.0

// What the dialogs that act on a selection share.

import { Alert, List } from "@mantine/core";
import type { Refusal, Selection } from "../s3/deletion";
import { formatCount } from "../ui";
import { Name } from "./Name";

export const LISTED_MAX = 6;

export function Targets({ bucket, selection: { prefixes, keys } }: { bucket: string; selection: Selection }) {
  const names = [...prefixes, ...keys];
  return (
    <List size="sm">
      {names.slice(0, LISTED_MAX).map((name, index) => (
        <List.Item key={name}>
          {index < prefixes.length && "Everything in "}
          <b>
            <Name>{name || bucket}</Name>
          </b>
        </List.Item>
      ))}
      {names.length > LISTED_MAX && <List.Item>and {formatCount(names.length - LISTED_MAX)} more</List.Item>}
    </List>
  );
}

/** Renders nothing if there are none. */
export function Refusals({ title, refusals }: { title: string; refusals: Refusal[] }) {
  if (refusals.length === 0) return null;
  return (
    <Alert color="red" title={title}>
      {refusals.slice(0, LISTED_MAX).map(({ key, message }, index) => (
        <div key={index}>
          <Name>{key}</Name>: {message}
        </div>
      ))}
    </Alert>
  );
}
