// Formats a size that the brokers may not have reported.

import { sized } from "../../terminal/table.ts";

export function sizedOrUnknown(bytes: number | null): string {
  return bytes === null ? "?" : sized(bytes);
}
