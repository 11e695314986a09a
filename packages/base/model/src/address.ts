// Parses and classifies `host:port` and `[v6]:port` addresses.

/** Returns the host of a `host:port` or `[v6]:port` address, or undefined if the text is neither. */
export function hostOf(address: string): string | undefined {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:\s@/]+)):([0-9]{1,5})$/.exec(address);
  if (match === null || Number(match[3]) > 65_535) return undefined;
  return match[1] ?? match[2];
}

/** True for bind-only hosts that mean all interfaces: `0.0.0.0` or `::`, in any spelling. */
export function isWildcard(host: string): boolean {
  return /^[0:.]+$/.test(host);
}

/**
 * The host names of the local machine. `varve up` and test clusters allow them as push endpoints and mirror
 * sources.
 */
export const loopbackHosts: readonly string[] = ["localhost", "127.0.0.1", "[::1]"];

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127\.[0-9]{1,3}\.[0-9]{1,3}\.[0-9]{1,3}$/.test(host);
}

/** Replaces a wildcard host in `address`, such as `0.0.0.0`, by the host of `reachable`. The port stays. */
export function replaceWildcard(address: string, reachable: string): string {
  if (!isWildcard(hostOf(address) ?? "")) return address;
  return reachable.slice(0, reachable.lastIndexOf(":")) + address.slice(address.lastIndexOf(":"));
}

/**
 * Whether an allowlist has this host and port.
 * @param entries each HOST, HOST:PORT or *.DOMAIN.
 * @param host an IPv6 address is in brackets.
 */
export function isListedHost(entries: readonly string[], host: string, port: number): boolean {
  const texts = [host.toLowerCase(), `${host.toLowerCase()}:${port}`];
  return entries
    .map((entry) => entry.toLowerCase())
    .some((entry) => texts.some((text) => (entry.startsWith("*.") ? text.endsWith(entry.slice(1)) : text === entry)));
}

/** An IP address, a name without dots such as a container's, or one under a private top-level name. */
const privateHost = /^(?:\[.*\]|[\d.]+|[^.]*|.*\.(?:localhost|local|internal|svc))$/;

/**
 * Returns an error message if an HTTP `Host` header has a name that a public DNS server can answer for. With DNS
 * rebinding, such a name lets another site's page read this node's responses.
 * @param allowedHosts the exceptions, in lower case.
 */
export function foreignHostProblem(header: string | undefined, allowedHosts: ReadonlySet<string>): string | undefined {
  const name = (header ?? "").toLowerCase().replace(/:\d*$/, "");
  if (privateHost.test(name) || allowedHosts.has(name)) return undefined;
  return `${name.slice(0, 200)} is no known name of this node; use an IP address, or add it to gateway.allowed.hosts`;
}
