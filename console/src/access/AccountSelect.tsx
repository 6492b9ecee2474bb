// SPDX-License-Identifier: Apache-2.0

import { Choice, type ChoiceProps } from "./forms/Choice";
import { labelOf, STORE_ACCOUNT, useUsers } from "./queries";

/** Selects a user or, unless `usersOnly`, the store's own account. */
export function AccountSelect({ usersOnly, ...props }: ChoiceProps & { usersOnly?: boolean }) {
  const users = useUsers();
  const store = usersOnly ? [] : [{ value: STORE_ACCOUNT, label: `${STORE_ACCOUNT} (the store's own account)` }];
  const others = users.data?.map((user) => ({ value: user.name, label: labelOf(user) })) ?? [];
  return <Choice data={[...store, ...others]} error={users.error?.message} {...props} />;
}
