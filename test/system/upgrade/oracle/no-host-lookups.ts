// Preloaded into the oracle's programs. Fails and records each DNS lookup of a name other than localhost, so that no
// release reaches another host.

import dns from "node:dns";
import { syncBuiltinESMExports } from "node:module";
import { isIP } from "node:net";

const names = new Set<string>();
Object.assign(globalThis, { lookedUpHosts: names });

const { lookup } = dns;
dns.lookup = ((host: string, ...rest: unknown[]) => {
  if (host === "localhost" || isIP(host) !== 0) return Reflect.apply(lookup, dns, [host, ...rest]);
  names.add(host);
  const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: "ENOTFOUND" });
  process.nextTick(rest.at(-1) as (error: Error) => void, error);
}) as typeof lookup;
syncBuiltinESMExports();
