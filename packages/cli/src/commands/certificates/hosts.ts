// Validates the host names and IP addresses of a node's certificate.

import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { UsageError } from "../../definition/command.ts";

/** Matches one label of a host name. It allows underscores, which are not valid in DNS but occur in container names. */
const label = /^(?!-)[a-z0-9_-]{1,63}(?<!-)$/;

/**
 * Parses `--host a,b --host c` into distinct IP addresses and lower-case ASCII names.
 * @throws {UsageError}
 */
export function parseHosts(lists: readonly string[]): readonly string[] {
  const hosts = lists.flatMap((list) => list.split(",")).map((text) => [text, normalize(text.trim())] as const);
  const problems = hosts.flatMap(([text, host]) => {
    const problem = problemOf(host);
    return problem === undefined ? [] : [`--host ${JSON.stringify(text)} ${problem}`];
  });
  if (problems.length > 0) throw new UsageError(problems);
  return [...new Set(hosts.map(([, host]) => host))];
}

function normalize(text: string): string {
  const bare = text.replace(/^\[(.*)\]$/, "$1");
  // The URL parser rewrites an embedded IPv4 address in hexadecimal, which the X.509 library needs.
  if (isIP(bare) === 6 && !bare.includes("%")) return new URL(`http://[${bare}]`).hostname.slice(1, -1);
  const name = text.replace(/\.$/, "").toLowerCase();
  return /^[\p{L}\p{M}\d.*_-]+$/u.test(name) && /\P{ASCII}/u.test(name) ? domainToASCII(name) : name;
}

function problemOf(host: string): string | undefined {
  if (host === "0.0.0.0" || host === "::") return "is a listening address; give the address that clients connect to";
  if (isIP(host) !== 0 && !host.includes("%")) return undefined;
  if (/:\/\/|:\d+$/.test(host)) return "must have no scheme or port";
  const labels = host.replace(/^\*\.(?=.+\.)/, "").split(".");
  const isName = host.length <= 253 && labels.every((part) => label.test(part)) && !/^\d+$/.test(labels.at(-1)!);
  return isName ? undefined : "is not a host name or an IP address";
}
