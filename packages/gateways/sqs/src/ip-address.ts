// Matches IP addresses against ranges, without Node's modules, which only the ports may use.

interface IpAddress {
  readonly value: bigint;
  readonly bits: 32 | 128;
}

const lengthMax = 39;

/** Builds a test for the IP addresses in a CIDR range, or for a single address. Undefined if `range` is neither. */
export function compileRange(range: string): ((text: string) => boolean) | undefined {
  const [, address = "", length] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(range) ?? [];
  const network = parseAddress(address);
  if (network === undefined || Number(length) > network.bits) return undefined;
  const shift = BigInt(network.bits - Number(length ?? network.bits));
  return (text) => {
    const host = parseAddress(text);
    return host?.bits === network.bits && host.value >> shift === network.value >> shift;
  };
}

/**
 * Parses an IP address.
 * @returns undefined unless the text is IPv4 in decimal, or IPv6 in hexadecimal.
 */
function parseAddress(text: string): IpAddress | undefined {
  if (text.length > lengthMax) return undefined;
  if (!text.includes(":")) {
    const parts = text.split(".");
    if (parts.length !== 4 || !parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256)) return undefined;
    return { value: parts.reduce((value, part) => (value << 8n) | BigInt(part), 0n), bits: 32 };
  }
  const [head = [], tail, ...more] = text.split("::").map((half) => (half === "" ? [] : half.split(":")));
  const zeros = tail === undefined ? [] : Array<string>(Math.max(1, 8 - head.length - tail.length)).fill("0");
  const parts = [...head, ...zeros, ...(tail ?? [])];
  if (more.length > 0 || parts.length !== 8 || !parts.every((part) => /^[\da-f]{1,4}$/i.test(part))) return undefined;
  return { value: BigInt(`0x${parts.map((part) => part.padStart(4, "0")).join("")}`), bits: 128 };
}
