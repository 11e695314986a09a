// Continuously creates and deletes topics, then compares the final topic list with the responses.

import { ChangeError, connect, type Varve } from "@varve/client";

const pauseMs = 100;
/** The oldest topic is deleted when more than this many exist. */
const aliveMax = 5;
const prefix = "changing-";

export class TopicChanges {
  /** Changes with a known outcome, successful or not. */
  completed = 0;
  /** Topics that may or may not exist. */
  readonly #inDoubt = new Set<string>();
  readonly #alive: string[] = [];
  readonly #varve: Varve;
  readonly #loop: Promise<void>;
  #isOver = false;

  private constructor(varve: Varve) {
    this.#varve = varve;
    this.#loop = this.#change();
    // `end` rethrows the error.
    this.#loop.catch(() => undefined);
  }

  static async start(bootstrap: string): Promise<TopicChanges> {
    return new TopicChanges(await connect(bootstrap));
  }

  /**
   * Call once the cluster is healthy.
   * @returns the violations.
   */
  async end(): Promise<readonly string[]> {
    this.#isOver = true;
    await this.#loop;
    const listed = await this.#varve.admin.listTopics();
    await this.#varve.close();
    const names = new Set(listed.map(({ name }) => name).filter((name) => name.startsWith(prefix)));
    const missing = this.#alive
      .filter((name) => !names.has(name))
      .map((name) => `topic ${name} was created but is missing`);
    const known = new Set([...this.#alive, ...this.#inDoubt]);
    return [
      ...missing,
      ...[...names]
        .filter((name) => !known.has(name))
        .map((name) => `topic ${name} was deleted or rejected but exists`),
    ];
  }

  async #change(): Promise<void> {
    const { admin } = this.#varve;
    for (let number = 0; !this.#isOver; number += 1) {
      const name = `${prefix}${number}`;
      const isCreated = await this.#try(name, () => admin.createTopic({ name, partitions: 2 }));
      if (isCreated) this.#alive.push(name);
      if (this.#alive.length > aliveMax) {
        const oldest = this.#alive.shift()!;
        if ((await this.#try(oldest, () => admin.deleteTopic(oldest))) === false) this.#alive.push(oldest);
      }
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  /** @returns whether the change succeeded; undefined if the outcome is unknown. */
  async #try(name: string, change: () => Promise<unknown>): Promise<boolean | undefined> {
    try {
      await change();
      this.completed += 1;
      return true;
    } catch (error) {
      if (!(error instanceof ChangeError)) throw error;
      if (error.outcome === "unknown") this.#inDoubt.add(name);
      else this.completed += 1;
      return error.outcome === "unknown" ? undefined : false;
    }
  }
}
