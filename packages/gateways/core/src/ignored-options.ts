// Warns once by name about an option that a gateway accepts, as earlier releases did, but does not honour.

import type { ProtocolName } from "@varve/model";
import type { Logger } from "@varve/runtime";

/** Of each protocol. Clients choose the names, so later ones are not logged. */
const namesMax = 256;
const nameLengthMax = 100;

export class IgnoredOptions {
  readonly #logger: Logger;
  readonly #warned = new Map<ProtocolName, Set<string>>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * @param kind what the protocol calls it, as in "queue argument".
   * @param next how to get the effect.
   */
  warn(protocol: ProtocolName, kind: string, name: string, next?: string): void {
    const warned = this.#warned.get(protocol) ?? new Set();
    this.#warned.set(protocol, warned);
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
