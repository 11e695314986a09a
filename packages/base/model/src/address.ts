// Parses and classifies `host:port` and `[v6]:port` addresses.

/** The host; undefined when the text is neither form. */
export function hostOf(address: string): string | undefined {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:\s@/]+)):([0-9]{1,5})$/.exec(address);
  if (match === null || Number(match[3]) > 65_535) return undefined;
  return match[1] ?? match[2];
}

/** True for bind-only hosts that mean all interfaces: `0.0.0.0` or `::`, in any spelling. */
export function isWildcard(host: string): boolean {
  return /^[0:.]+$/.test(host);
}

/** What `varve up` and test clusters allow as push endpoints, and as the sources of mirrors. */
export const loopbackHosts: readonly string[] = ["localhost", "127.0.0.1", "[::1]"];

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127\.[0-9]{1,3}\.[0-9]{1,3}\.[0-9]{1,3}$/.test(host);
}

/** `address`, with the host of `reachable` if its own is a wildcard. The port stays. */
export function replaceWildcard(address: string, reachable: string): string {
  if (!isWildcard(hostOf(address) ?? "")) return address;
  return reachable.slice(0, reachable.lastIndexOf(":")) + address.slice(address.lastIndexOf(":"));
}

/** @param entries each HOST, HOST:PORT or *.DOMAIN. @param host an IPv6 address is in brackets. */
export function isListedHost(entries: readonly string[], host: string, port: number): boolean {
  const texts = [host.toLowerCase(), `${host.toLowerCase()}:${port}`];
  return entries
    .map((entry) => entry.toLowerCase())
    .some((entry) => texts.some((text) => (entry.startsWith("*.") ? text.endsWith(entry.slice(1)) : text === entry)));
}
