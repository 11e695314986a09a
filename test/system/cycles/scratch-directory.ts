// A temporary directory that is deleted on disposal, or else when the process exits.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class ScratchDirectory implements Disposable {
  readonly path: string = mkdtempSync(join(tmpdir(), "varve-faults-"));
  readonly #delete = () => rmSync(this.path, { recursive: true, force: true, maxRetries: 3 });

  constructor() {
    process.once("exit", this.#delete);
  }

  [Symbol.dispose](): void {
    process.off("exit", this.#delete);
    this.#delete();
  }
}
