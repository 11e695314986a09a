// Reports a process that holds data and could not start, because this broker has its id. Which of the two
// should run is the operator's decision: this broker may be a mistake, or the other one's replacement.

import type { DuplicateReport } from "@varve/api";
import type { NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";

const reportedMs = 86_400_000;
const addressLengthMax = 300;

export class DuplicateFindings {
  readonly #nodeId: NodeId;
  readonly #clock: Clock;
  #latest: (DuplicateReport & { readonly atMs: number }) | undefined;

  constructor(nodeId: NodeId, clock: Clock) {
    this.#nodeId = nodeId;
    this.#clock = clock;
  }

  add({ address, logCount }: DuplicateReport): void {
    this.#latest = { address: address.slice(0, addressLengthMax), logCount, atMs: this.#clock.monotonicMs() };
  }

  *findings(): Iterable<LocalFinding> {
    if (this.#latest === undefined || this.#clock.monotonicMs() - this.#latest.atMs >= reportedMs) return;
    const { address, logCount } = this.#latest;
    yield {
      kind: "duplicate-node-id",
      severity: "warning",
      what: `a second process with node.id=${this.#nodeId}, at ${address}, exited within the last day although it holds ${logCount} partition logs`,
      next: `if that one is the real broker ${this.#nodeId}, stop the running one, start the real one, and run \`varve partition elect --unclean\` for partitions that only it holds`,
      resources: [],
    };
  }
}
