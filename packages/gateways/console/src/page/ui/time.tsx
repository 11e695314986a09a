// Shows times in the browser's zone or in UTC. The browser remembers the choice.

import { Store, useStore } from "../store.ts";
import { relative, time, zoneName, zoneSuffix } from "../text/format.ts";

const storageKey = "varve.utc";

export const isUtc = new Store(storage()?.getItem(storageKey) === "true");

/** Minutes east of UTC at the given time, in the chosen zone. */
export function zoneOffsetAt(ms: number): number {
  return isUtc.value ? 0 : -new Date(ms).getTimezoneOffset();
}

/**
 * Prepares a typed position for the parser that the API shares with the command line. A date or time gets the
 * chosen zone, since the parser would take it as UTC. So does `3:30`, which it then rejects for its missing date
 * instead of reading partition 3. An offset loses the commas that the console prints in it.
 */
export function withZone(typed: string): string {
  const position = typed.trim();
  if (/^@?\d{1,3}(,\d{3})+$/.test(position)) return `@${position.replace(/\D/g, "")}`;
  if (/^([01]?\d|2[0-3]):[0-5]\d$/.test(position)) return `${position} ${zoneName(zoneOffsetAt(Date.now()))}`;
  const [, date, clock = "00:00:00"] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d[:\d.]*))?$/i.exec(position) ?? [];
  const offset = zoneOffsetAt(Date.parse(`${date}T${clock}`));
  return date === undefined || Number.isNaN(offset) ? position : `${date}T${clock}${zoneSuffix(offset)}`;
}

/** Returns a function that formats a time in the chosen zone, and renders the component again when that changes. */
export function useTimeFormat(): (ms: number) => string {
  useStore(isUtc);
  return formatInZone;
}

const formatInZone = (ms: number) => time(ms, zoneOffsetAt(ms));

/** A date and time, to the second unless `isExact`. `hasZone` appends the zone. */
export function Time({ ms, isExact, hasZone }: { ms: number; isExact?: boolean; hasZone?: boolean }) {
  const text = useTimeFormat()(ms);
  const zone = zoneName(zoneOffsetAt(ms));
  return (
    <time class="nowrap" title={`${text} ${zone}`}>
      {isExact ? text : text.replace(/\.\d+$/, "")}
      {hasZone && ` ${zone}`}
    </time>
  );
}

/** Shows a time relative to now, as in "in 2 h" or "5 min ago", with the date as a tooltip. */
export function RelativeTime({ ms }: { ms: number }) {
  const text = useTimeFormat()(ms);
  return (
    <time class="nowrap" title={`${text} ${zoneName(zoneOffsetAt(ms))}`}>
      {relative(ms - Date.now())}
    </time>
  );
}

/** A control that shows the chosen time zone, and switches between local time and UTC. */
export function ZoneSwitch() {
  const wasUtc = useStore(isUtc);
  const toggle = () => {
    storage()?.setItem(storageKey, String(!wasUtc));
    isUtc.set(!wasUtc);
  };
  return (
    <button type="button" class="link" title={wasUtc ? "Switch to local time" : "Switch to UTC"} onClick={toggle}>
      {wasUtc ? "UTC" : "Local time"}
    </button>
  );
}

/** Returns the browser's local storage, or undefined if the browser blocks site data. */
function storage(): Storage | undefined {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}
