// Parses the --enable flag.

import type { ProtocolChoice } from "@varve/local-cluster";
import { type ProtocolName, protocolNames, protocols } from "@varve/model";
import { UsageError } from "../../definition/command.ts";

/**
 * Parses the protocols and ports of --enable.
 * @param text such as `mqtt,nats=14222`, `all,redis=off` or `none`.
 * @throws {UsageError}
 */
export function parseProtocolChoice(text: string): ProtocolChoice {
  if (text === "none") return {};
  const items = text.split(",").map((item) => item.trim());
  const named = new Map<ProtocolName, number | "auto" | "off">();
  for (const item of items.filter((each) => each !== "all")) {
    const [word, ...rest] = item.split("=");
    const name = protocolNames.find((known) => known === word);
    if (name === undefined)
      throw usage(`takes ${protocolNames.join(", ")} or all, or none alone, not ${JSON.stringify(item)}`);
    if (named.has(name)) throw usage(`names ${name} twice`);
    named.set(name, rest.length === 0 ? "auto" : parsePort(name, rest.join("=")));
  }
  return Object.fromEntries(
    protocolNames.flatMap((name) => {
      const port = named.get(name) ?? (items.includes("all") && !protocols[name].isLeftOutOfAll ? "auto" : "off");
      return port === "off" ? [] : [[name, port]];
    }),
  );
}

function parsePort(name: ProtocolName, text: string): number | "off" {
  if (text === "off") return text;
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw usage(`needs a port from 0 to 65535 or off after ${name}=, not ${JSON.stringify(text)}`);
}

function usage(problem: string): UsageError {
  return new UsageError([`--enable ${problem}`]);
}
