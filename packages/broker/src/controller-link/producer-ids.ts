// Issues producer ids from blocks allocated by the controller. A restart discards the rest of a
// block.

import type { ControllerApi, ProducerIdBlock } from "@varve/api";
import { producerIdMargin } from "@varve/model";

export class ProducerIds {
  readonly #controller: Pick<ControllerApi, "allocateProducerIds">;
  readonly #closeSignal: AbortSignal;
  readonly #unallocated: () => number;
  #block: ProducerIdBlock = { first: 0, count: 0 };
  #used = 0;
  #refilling: Promise<void> | undefined;

  /**
   * Creates the source of this broker's producer ids, which it gets from the controller in blocks.
   * @param closeSignal the broker's signal, so that one caller cannot abort a refill that others share.
   * @param unallocated returns the cluster's next producer id.
   */
  constructor(
    controller: Pick<ControllerApi, "allocateProducerIds">,
    closeSignal: AbortSignal,
    unallocated: () => number = () => 0,
  ) {
    this.#unallocated = unallocated;
    this.#controller = controller;
    this.#closeSignal = closeSignal;
  }

  async next(): Promise<number> {
    // A mirror has moved the ids past those of its source.
    if (this.#unallocated() - this.#block.first > producerIdMargin) this.#used = this.#block.count;
    while (this.#used === this.#block.count) {
      this.#refilling ??= this.#refill().finally(() => (this.#refilling = undefined));
      await this.#refilling;
    }
    this.#used += 1;
    return this.#block.first + this.#used - 1;
  }

  async #refill(): Promise<void> {
    this.#block = await this.#controller.allocateProducerIds(this.#closeSignal);
    this.#used = 0;
  }
}
