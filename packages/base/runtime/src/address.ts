// Network addresses as `host:port`, with an IPv6 host in brackets.

/** Splits `host:port`, and removes an IPv6 host's brackets. It validates nothing. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) };
}

export function formatAddress(host = "", port = 0): string {
  // A dual-stack listener reports IPv4 addresses as ::ffff:a.b.c.d.
  const unmapped = host.replace(/^::ffff:(?=\d+\.)/, "");
  return unmapped.includes(":") ? `[${unmapped}]:${port}` : `${unmapped}:${port}`;
}
