// SPDX-License-Identifier: Apache-2.0

export { confirm } from "./confirm";
export { ErrorAlert, notifyError, notifyWarnings, WarningAlerts } from "./errors";
export { withoutFlags } from "./flags";
export {
  formatBytes,
  formatCount,
  formatDuration,
  formatExactTime,
  formatShortTime,
  formatTime,
  localTime,
  zoneName,
} from "./format";
export { PageHeader } from "./PageHeader";
export { Panel } from "./Panel";
export { useUnsaved } from "./unsaved";
export { useClosed } from "./useClosed";
export { useDialogOpen } from "./useDialogOpen";
export { useEdit } from "./useEdit";
