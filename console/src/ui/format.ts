// SPDX-License-Identifier: Apache-2.0

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const counts = new Intl.NumberFormat("en");
const toMinutes = {
  year: "numeric",
  month: "short",
  day: "numeric",
  hour: "numeric",
  minute: "2-digit",
  timeZoneName: "short",
} as const;
const times = new Intl.DateTimeFormat(undefined, toMinutes);
const exactTimes = new Intl.DateTimeFormat(undefined, { ...toMinutes, second: "2-digit" });
const shortTimes = new Intl.DateTimeFormat(undefined, { ...toMinutes, year: undefined, hourCycle: "h23" });

/** "512 B", "1.5 GiB", "120 GiB". */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  for (; Math.round(value) >= 1024 && unit < byteUnits.length - 1; unit++) value /= 1024;
  return `${value.toFixed(unit === 0 || value >= 99.95 ? 0 : 1)} ${byteUnits[unit]}`;
}

/** Local date, time and zone, from Unix milliseconds, ISO 8601 text or a Date. */
export function formatTime(time: number | string | Date): string {
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? "" : times.format(date);
}

/** The same with seconds. */
export function formatExactTime(unixMs: number): string {
  return exactTimes.format(unixMs);
}

/** For a narrow row: the current year is left out. */
export function formatShortTime(unixMs: number): string {
  return (new Date(unixMs).getFullYear() === new Date().getFullYear() ? shortTimes : times).format(unixMs);
}

/** The browser's zone at that time, such as "GMT+2". */
export function zoneName(unixMs = Date.now()): string {
  return times.formatToParts(unixMs).find(({ type }) => type === "timeZoneName")?.value ?? "";
}

/** The value of a datetime-local input, with seconds. */
export function localTime(unixMs: number): string {
  return new Date(unixMs - new Date(unixMs).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

/** "45 s", "12 min", "3 h 5 min", "4 days". */
export function formatDuration(seconds: number): string {
  const minutes = Math.round(seconds / 60);
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (minutes < 60) return `${minutes} min`;
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `${Math.round(minutes / (24 * 60))} days`;
}

/** "1,000", or with a noun that has a regular plural "1 disk" and "2 disks". */
export function formatCount(count: number, noun?: string): string {
  return counts.format(count) + (noun ? ` ${noun}${count === 1 ? "" : "s"}` : "");
}
