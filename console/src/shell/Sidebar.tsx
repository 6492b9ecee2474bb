// SPDX-License-Identifier: Apache-2.0

import { useComputedColorScheme, useMantineColorScheme } from "@mantine/core";
import { IconLogout, IconMoon, IconSun } from "@tabler/icons-react";
import { NavLink } from "react-router";
import { STORE_ACCOUNT } from "../access/queries";
import { useSession } from "../api";
import { pagesFor } from "./pages";

const roles = { admin: "Administrator", viewer: "Read-only administrator", user: "User" };

export function Sidebar({ onNavigate, onLogout }: { onNavigate: () => void; onLogout: () => void }) {
  const session = useSession();
  const { role, account, access_key, openid_name, directory_name, version } = session;
  const name = openid_name || directory_name || (account === STORE_ACCOUNT ? access_key : account);
  const { setColorScheme } = useMantineColorScheme({ keepTransitions: true });
  const dark = useComputedColorScheme() === "dark";
  return (
    <>
      {pagesFor(session).map(({ label, to, Icon }) => (
        <NavLink key={to} to={to} className="plain sidebar-item" onClick={onNavigate}>
          <Icon size={18} /> {label}
        </NavLink>
      ))}
      <div className="sidebar-session wrap">
        <b title={`${name}, with the access key ${access_key}`}>{name}</b>
        {roles[role]}
      </div>
      <button type="button" className="plain sidebar-item" onClick={() => setColorScheme(dark ? "light" : "dark")}>
        {dark ? <IconSun size={18} /> : <IconMoon size={18} />} {dark ? "Light mode" : "Dark mode"}
      </button>
      <button type="button" className="plain sidebar-item" onClick={onLogout}>
        <IconLogout size={18} /> Log out
      </button>
      <div className="sidebar-version wrap">{version}</div>
    </>
  );
}
