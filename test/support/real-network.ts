// Detects a simulated run that reaches for the real network.

import dgram from "node:dgram";
import dns from "node:dns";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";

export interface NetworkBan extends Disposable {
  /** The distinct calls that were stopped, such as `connect node-2:7070`. */
  readonly attempts: ReadonlySet<string>;
}

/** TLS, HTTP, HTTP/2 and `fetch` all connect through `net.Socket`. */
const entryPoints: readonly object[] = [
  dns,
  dns.promises,
  dns.Resolver.prototype,
  dns.promises.Resolver.prototype,
  net.Socket.prototype,
  net.Server.prototype,
  dgram.Socket.prototype,
];
const bannedName = /^(lookup|resolve|reverse|(connect|listen|bind|send)$)/;

/** Makes every DNS look-up and every new socket of this process throw, until the result is disposed. */
export function banRealNetwork(): NetworkBan {
  const attempts = new Set<string>();
  const restores = entryPoints.flatMap((owner) =>
    Object.getOwnPropertyNames(owner)
      .filter((name) => bannedName.test(name))
      .map((name) => {
        const original: unknown = Reflect.get(owner, name);
        Reflect.set(owner, name, (target: unknown) => {
          const attempt = `${name} ${describeTarget(target)}`;
          attempts.add(attempt);
          throw new Error(`the real network is banned: ${attempt}`);
        });
        return () => Reflect.set(owner, name, original);
      }),
  );
  syncBuiltinESMExports();
  return {
    attempts,
    [Symbol.dispose]() {
      for (const restore of restores) restore();
      syncBuiltinESMExports();
    },
  };
}

/** `net.connect` passes its arguments on as one array. */
function describeTarget(target: unknown): string {
  const [first] = [target].flat();
  if (typeof first !== "object" || first === null) return String(first);
  const { host, port, path } = first as { readonly host?: string; readonly port?: number; readonly path?: string };
  return path ?? `${host}:${port}`;
}
