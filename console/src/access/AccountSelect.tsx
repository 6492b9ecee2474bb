// SPDX-License-Identifier: Apache-2.0

import { NativeSelect, type NativeSelectProps } from "@mantine/core";
import { STORE_ACCOUNT, useUsers } from "./queries";

/** Selects a user or the store's own account. */
export function AccountSelect(props: NativeSelectProps) {
  const users = useUsers();
  const store = { value: STORE_ACCOUNT, label: `${STORE_ACCOUNT} (the store's own account)` };
  return (
    <NativeSelect
      data={[store, ...(users.data ?? []).map(({ name }) => name)]}
      error={users.error?.message}
      {...props}
    />
  );
}
