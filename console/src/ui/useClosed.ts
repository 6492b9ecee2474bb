// SPDX-License-Identifier: Apache-2.0

import { useEffect, useState } from "react";

/** Aborts when the component is removed, such as a dialog that is closed. */
export function useClosed(): AbortSignal {
  const [closed] = useState(() => new AbortController());
  useEffect(() => () => closed.abort(), [closed]);
  return closed.signal;
}
