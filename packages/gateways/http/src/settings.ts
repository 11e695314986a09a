// Turns a request's changes to the settings of a topic or queue into the SDK's form.

import type { ConfigChanges } from "@varve/client";
import type { SettingChanges } from "@varve/rest-api";

export function changesOf(body: SettingChanges): ConfigChanges {
  const set = Object.fromEntries(
    Object.entries(body).flatMap(([key, value]) => (value === null ? [] : [[key, value] as const])),
  );
  return { set, unset: Object.keys(body).filter((key) => body[key] === null) };
}
