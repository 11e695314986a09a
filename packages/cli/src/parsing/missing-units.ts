// Warns about durations and sizes that probably lack their unit.

import { parseValue, type Table } from "@varve/model";

/** A setting with fewer milliseconds or bytes than this probably lacks its unit. */
const plausibleMin = 1_000;
/** Matches the settings for which small values are common, and so get no warning about a missing unit. */
const smallKeys = /(^|\.)(flush|jitter|index\.interval)\./;
const dayMs = 86_400_000;

/**
 * Returns a warning for each duration or size that is so small that it probably lacks its unit. Unknown keys and
 * invalid values are left to the broker.
 */
export function missingUnitWarnings(table: Table, set: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(set).flatMap(([key, text]) => {
    const property = Object.hasOwn(table, key) ? table[key] : undefined;
    if (property?.type !== "ms" && property?.type !== "bytes") return [];
    if (!/^[1-9]\d*$/.test(text) || Number(text) >= plausibleMin || smallKeys.test(key)) return [];
    const units = property.type === "bytes" ? ["MB", "KB"] : property.default >= dayMs ? ["d"] : ["s"];
    const meant = units.map((unit) => text + unit).find((value) => "value" in parseValue(key, property, value));
    const unit = property.type === "ms" ? "milliseconds" : "bytes";
    return meant === undefined ? [] : [`varve: warning: ${key} is ${text} ${unit}; did you mean ${meant}?`];
  });
}
