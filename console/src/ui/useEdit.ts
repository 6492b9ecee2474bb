// SPDX-License-Identifier: Apache-2.0

import { useState } from "react";
import { useUnsaved } from "./unsaved";

/**
 * The unsaved input of a form on a page. `base` follows `stored` until the first input, and then stays, although
 * the page is read again. The form shows `base`, and its save names it as the edited state.
 */
export function useEdit<Stored, Draft>(stored: Stored) {
  const [edit, setEdit] = useState<{ base: Stored; draft: Draft }>();
  useUnsaved(edit !== undefined && "Your changes have not been saved.");
  const base = edit ? edit.base : stored;
  return {
    base,
    draft: edit?.draft,
    setDraft: (draft: Draft) => setEdit({ base, draft }),
    discard: () => setEdit(undefined),
  };
}
