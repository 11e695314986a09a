// The provider that docs/recipes/nestjs.md leaves to its reader. A send lasts until after SIGTERM.

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

export class Mailer {
  async send(to: string): Promise<void> {
    const stopping = once(process, "SIGTERM");
    console.log(`mailer: sending to ${to}`);
    await stopping;
    await sleep(200);
    console.log(`mailer: sent to ${to}`);
  }
}
