// Compares IP addresses regardless of spelling: Java writes `0:0:0:0:0:0:0:1` where Node writes `::1`.

const ipv4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;

/**
 * Normalizes an IP address to dotted IPv4, also for an IPv4-mapped address, or to eight hexadecimal groups.
 * Undefined if the text is no IP address.
 */
export function canonicalIp(text: string): string | undefined {
  if (text.length > 45) return undefined;
  const unmapped = text.replace(/^::ffff:(?=\d+\.)/i, "");
  if (ipv4.test(unmapped)) return unmapped;
  const halves = text.split("::").map((half) => (half === "" ? [] : half.split(":")));
  const [head = [], tail = []] = halves;
  const missing = 8 - head.length - tail.length;
  if (halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return undefined;
  const groups = [...head, ...new Array<string>(missing).fill("0"), ...tail];
  if (!groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group))) return undefined;
  return groups.map((group) => Number.parseInt(group, 16).toString(16)).join(":");
}
