// SPDX-License-Identifier: Apache-2.0

import { AppShell, Button, NavLink } from "@mantine/core";
import { Link, Navigate, Route, Routes } from "react-router-dom";
import { AccessRoutes } from "../access/routes";
import { BucketRoutes } from "../buckets/routes";

export function Shell({ onLogout }: { onLogout: () => void }) {
  return (
    <AppShell navbar={{ width: 216, breakpoint: "sm", collapsed: { mobile: true } }} padding="lg">
      <AppShell.Navbar p="sm">
        <NavLink component={Link} to="/buckets" label="Buckets" />
        <NavLink component={Link} to="/access" label="Access" />
        <Button onClick={onLogout}>Log out</Button>
      </AppShell.Navbar>
      <AppShell.Main>
        <Routes>
          <Route path="/buckets/*" element={<BucketRoutes />} />
          <Route path="/access/*" element={<AccessRoutes />} />
          <Route path="*" element={<Navigate to="/buckets" replace />} />
        </Routes>
      </AppShell.Main>
    </AppShell>
  );
}
