// A clean restart of one server, as a step of an event.

import type { SupervisedServer } from "../../supervised-server.ts";
import type { Product } from "../product.ts";

/** Resolves a second after the shutdown began. Records may wait, since a partition or the quorum may need the server. */
export function restart(product: Product, server: SupervisedServer): Promise<void> {
  return product.delaying(() => {
    server.stop();
    return product.sleep(1_000);
  });
}
