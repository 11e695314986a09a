// Warns once by name about an option that a gateway accepts, as earlier releases did, but does not honour.

import { getOrInsert, type ProtocolName } from "@varve/model";
import type { Logger } from "@varve/runtime";

/** The most ignored option names that are logged per protocol. Clients choose the names, so there must be a limit. */
const namesMax = 256;
const nameLengthMax = 100;

export class IgnoredOptions {
  readonly #logger: Logger;
  readonly #warned = new Map<ProtocolName, Set<string>>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Logs once that a client's option has no effect.
   * @param kind what the protocol calls such an option, as in "queue argument".
   * @param next advice on how to get the effect.
   */
  warn(protocol: ProtocolName, kind: string, name: string, next?: string): void {
    const warned = getOrInsert(this.#warned, protocol, () => new Set());
    const option = name.slice(0, nameLengthMax);
    const key = JSON.stringify([kind, option]);
    if (warned.size >= namesMax || warned.has(key)) return;
    warned.add(key);
    this.#logger.warn("a client has set an option that has no effect", {
      protocol,
      kind,
      option,
      ...(next && { next }),
    });
  }
}
