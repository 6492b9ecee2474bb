// SPDX-License-Identifier: Apache-2.0

import type { Page } from "@playwright/test";
import type { AdminResponse, UnaryMethod } from "../../src/api/admin_types";

/** Lets `change` edit or delay each real response of a method before the page gets it. */
export function editResponses<M extends UnaryMethod>(
  page: Page,
  method: M,
  change: (response: AdminResponse<M>) => unknown,
) {
  return page.route(`**/api/admin/${method}`, async (route) => {
    const json = await (await route.fetch()).json();
    await change(json);
    await route.fulfill({ json });
  });
}
