// Parses the --kafka-port and --gateway-port flags.

import type { OptionalListener, PortChoice } from "@varve/local-cluster";
import { UsageError } from "../../definition/command.ts";

/**
 * Parses the value of --kafka-port or --gateway-port: a port, `auto` or `off`.
 * @throws {UsageError}
 */
export function parsePortChoice(listener: OptionalListener, text: string): PortChoice {
  if (text === "auto" || text === "off") return text;
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new UsageError([`--${listener}-port must be a port from 0 to 65535, auto or off, not ${JSON.stringify(text)}`]);
}
