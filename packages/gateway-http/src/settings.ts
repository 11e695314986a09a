// The JSON form of the settings of a topic or queue, and of changes to them.

import type { ConfigChanges } from "@varve/client";
import { array, boolean, object, type Schema, text } from "./schemas.ts";

type SettingValue = string | number | boolean;
/** Null resets a setting to its default. */
export type SettingChanges = Readonly<Record<string, SettingValue | null>>;

export const settingTypes: readonly string[] = ["string", "number", "boolean"];

export const settingList: Schema = object({
  settings: array(object({ key: text(), value: text(), isSet: boolean(), defaultValue: text(), about: text() })),
});

export function settingChanges(example: SettingChanges): Schema {
  return { type: "object", additionalProperties: { type: [...settingTypes, "null"] }, examples: [example] };
}

export function changesOf(body: SettingChanges): ConfigChanges {
  const set = Object.fromEntries(Object.entries(body).filter((entry): entry is [string, SettingValue] => entry[1] !== null));
  return { set, unset: Object.keys(body).filter((key) => body[key] === null) };
}
