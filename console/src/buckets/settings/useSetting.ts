// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { type ChangeEvent, useState } from "react";
import { editSetting, getSetting, type Setting } from "../../s3/settings";
import { setText, text } from "../../s3/xml";
import { BUCKETS, useChange } from "../queries";

export function useSetting(bucket: string, setting: Setting) {
  return useQuery({ queryKey: [BUCKETS, bucket, setting], queryFn: () => getSetting(bucket, setting) });
}

/** A change whose input edits the stored document. */
export function useSettingChange(bucket: string, setting: Setting) {
  return useChange((edit: (root: Element) => void) => editSetting(bucket, setting, edit));
}

/** The edited texts of an element, by paths such as "Rule/Name". Only these are written. */
export function useDraft(stored: Element | undefined) {
  const [edits, setEdits] = useState<Record<string, string>>({});
  const get = (path: string) => edits[path] ?? text(stored, ...path.split("/"));
  const set = (path: string, value: string) => setEdits({ ...edits, [path]: value });
  return {
    get,
    set,
    changed: Object.keys(edits).length > 0,
    reset: () => setEdits({}),
    /** The properties of an input. */
    field: (path: string) => ({
      value: get(path),
      autoCapitalize: "none",
      onChange: (event: ChangeEvent<HTMLInputElement | HTMLSelectElement>) => set(path, event.target.value),
    }),
    applyTo: (target: Element) => {
      for (const [path, value] of Object.entries(edits)) setText(target, path, value);
    },
  };
}
