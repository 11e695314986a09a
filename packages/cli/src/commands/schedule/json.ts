// A schedule for `--format json`.

import type { Schedule } from "@varve/client";
import { jsonField } from "../../parsing/line-formats.ts";

/** Converts a schedule for JSON output. Its record's key, value and headers become text if their bytes are UTF-8. */
export function scheduleJson(schedule: Schedule): object {
  const { key, value, headers } = schedule.record;
  const pairs = headers.map(([name, bytes]) => [name, jsonField(bytes)]);
  return { ...schedule, record: { key: jsonField(key), value: jsonField(value), headers: pairs } };
}
