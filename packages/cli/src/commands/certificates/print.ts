// Prints the result of a `varve cert` command that wrote a certificate.

import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { dateOf, type WrittenPair } from "./directory.ts";

/**
 * Prints the paths and expiry of a newly written certificate.
 * @param details further fields of the JSON result.
 * @param next the lines of text that say how to use the files.
 */
export function printWritten(
  { flags, output, say }: Invocation<typeof formatFlags>,
  { certFile, keyFile, expires, isCapped }: WrittenPair,
  details: object,
  next: readonly string[],
): void {
  if (isCapped) say(`varve: warning: the certificate expires with its CA on ${dateOf(expires)}, sooner than --days`);
  if (flags.format === "json") output.json({ certFile, keyFile, expires, ...details });
  else output.print([`wrote ${certFile} and ${keyFile}, valid until ${dateOf(expires)}`, "", ...next].join("\n"));
}
