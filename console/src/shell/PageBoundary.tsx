// SPDX-License-Identifier: Apache-2.0

import { Component, type ReactNode } from "react";
import { ErrorAlert } from "../ui";

/** Keeps the navigation usable if a page fails to render. */
export class PageBoundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  componentDidCatch(error: unknown) {
    reportError(error);
  }

  render() {
    if (!this.state.error) return this.props.children;
    return <ErrorAlert error={this.state.error} title="This page failed. Reload it to try again." />;
  }
}
