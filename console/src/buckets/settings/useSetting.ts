// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import type { ChangeEvent } from "react";
import { editSetting, getSetting, type Setting, type StoredSetting } from "../../s3/settings";
import { setText, text } from "../../s3/xml";
import { useEdit } from "../../ui";
import { BUCKETS, useChange } from "../queries";

type Texts = Record<string, string>;

export function useSetting(bucket: string, setting: Setting) {
  return useQuery({ queryKey: [BUCKETS, bucket, setting], queryFn: () => getSetting(bucket, setting) });
}

/** A change whose input edits the document that was read. */
export function useSettingChange(edited: StoredSetting | undefined) {
  return useChange(async (edit: (root: Element) => void) => edited && editSetting(edited, edit));
}

function textFields(stored: Element | undefined, edits: Texts, setEdits: (edits: Texts) => void) {
  const get = (path: string) => edits[path] ?? text(stored, ...path.split("/"));
  const set = (path: string, value: string) => setEdits({ ...edits, [path]: value });
  return {
    get,
    set,
    changed: Object.keys(edits).length > 0,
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

/** The edited texts of an element, by paths such as "Rule/Name". Only these are written. */
export function useDraft(stored: Element | undefined) {
  const { base, draft = {}, setDraft } = useEdit<Element | undefined, Texts>(stored);
  return textFields(base, draft, setDraft);
}

/** The same for a whole setting. `restart` drops the texts, but stays with the state that is being edited. */
export function useSettingDraft(stored: StoredSetting | undefined) {
  const { base, draft = {}, setDraft, discard } = useEdit<StoredSetting | undefined, Texts>(stored);
  return { ...textFields(base?.root, draft, setDraft), base, discard, restart: () => setDraft({}) };
}
