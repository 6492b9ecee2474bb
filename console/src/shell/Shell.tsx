// SPDX-License-Identifier: Apache-2.0

import "./shell.css";

import { Burger } from "@mantine/core";
import { useDisclosure, useDocumentTitle } from "@mantine/hooks";
import { useRef } from "react";
import { Navigate, Route, Routes } from "react-router";
import { useSession } from "../api";
import { HealthAlerts } from "../cluster/HealthAlerts";
import { PageBoundary } from "./PageBoundary";
import { pagesFor } from "./pages";
import { Sidebar } from "./Sidebar";
import { useShownLocation } from "./useShownLocation";

export function Shell({ onLogout }: { onLogout: () => void }) {
  const session = useSession();
  const pages = pagesFor(session);
  const [menuOpen, menu] = useDisclosure();
  const main = useRef<HTMLElement>(null);
  const { shown, question } = useShownLocation();
  const current = pages.find((page) => shown.pathname.startsWith(page.to));
  useDocumentTitle(current ? `${current.label} · Ballast` : "Ballast");
  return (
    <div className="shell">
      <button type="button" className="plain skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <header className="sidebar">
        <div className="brand">
          <img src="favicon.svg" alt="" width={32} height={32} /> Ballast
          <Burger
            opened={menuOpen}
            onClick={menu.toggle}
            aria-label="Menu"
            aria-expanded={menuOpen}
            hiddenFrom="sm"
            size="sm"
            color="white"
            ml="auto"
          />
        </div>
        <nav aria-label="Main" data-open={menuOpen || undefined}>
          <Sidebar onNavigate={menu.close} onLogout={onLogout} />
        </nav>
      </header>
      <main ref={main} tabIndex={-1}>
        {session.role !== "user" && <HealthAlerts />}
        <PageBoundary key={current?.to}>
          <Routes location={shown}>
            {pages.map(({ to, rest, Page }) => (
              <Route key={to} path={to + rest} element={<Page />} />
            ))}
            <Route path="*" element={<Navigate to={pages[0]?.to ?? "/"} replace />} />
          </Routes>
        </PageBoundary>
      </main>
      {question}
    </div>
  );
}
