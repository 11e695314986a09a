// The settings of a topic or queue, and changes to them.

import { array, boolean, object, type Schema, type Static, text, unchecked } from "./schema.ts";

type SettingValue = string | number | boolean;
const valueTypes = ["string", "number", "boolean"];

export type Setting = Static<typeof setting>;
const setting = object(
  { key: text(), value: text(), isSet: boolean(), defaultValue: text(), about: text() },
  { defaultSource: text(), sdkOption: text("The SDK's option for this setting of a queue.") },
);
export const settingList = object({ settings: array(setting) });

export const settingValues = unchecked<Readonly<Record<string, SettingValue>>>({
  type: "object",
  additionalProperties: { type: valueTypes },
});

/** New values for settings, by key. Null resets a setting to its default. */
export type SettingChanges = Readonly<Record<string, SettingValue | null>>;
export function settingChanges(example: SettingChanges): Schema<SettingChanges> {
  return { type: "object", additionalProperties: { type: [...valueTypes, "null"] }, examples: [example] };
}
