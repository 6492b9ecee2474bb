// SPDX-License-Identifier: Apache-2.0

export { confirm } from "./confirm";
export { ErrorAlert, notifyError, notifyWarnings, WarningAlerts } from "./errors";
export { formatBytes, formatCount, formatDuration, formatExactTime, formatTime, localTime } from "./format";
export { PageHeader } from "./PageHeader";
export { Panel } from "./Panel";
