// A node's tables of the cluster's subscription counts, one per protocol that asks for it.

import type { ProtocolName } from "@varve/model";
import { type InterestOptions, InterestTable, type ParseInterest } from "./interest-table.ts";

export class Interests {
  readonly #options: InterestOptions;
  readonly #tables: InterestTable[] = [];

  constructor(options: InterestOptions) {
    this.#options = options;
  }

  /**
   * Creates a protocol's table of the subscriptions on all nodes. Call it once per protocol. It closes with the
   * gateway.
   */
  table(protocol: ProtocolName, parse: ParseInterest): InterestTable {
    const table = new InterestTable(this.#options, protocol, parse);
    this.#tables.push(table);
    return table;
  }

  close(): void {
    for (const table of this.#tables) table.close();
  }
}
