// SPDX-License-Identifier: Apache-2.0

export { AreaChart as default } from "@mantine/charts";
