// Detects that the controllers lost the metadata log that this broker has been following. The
// broker is then orphaned until it restarts: it serves reads, and rejects writes to topics that
// the cluster no longer knows.

import type { MetadataImage } from "@varve/metadata";
import type { Failure, NodeId } from "@varve/model";
import type { Logger } from "@varve/runtime";

export class QuorumWatch {
  readonly #nodeId: NodeId;
  readonly #logger: Logger;
  #quorumId: string | undefined;
  #failure: Failure | undefined;

  constructor(nodeId: NodeId, logger: Logger) {
    this.#nodeId = nodeId;
    this.#logger = logger;
  }

  /** Why this broker is orphaned. Never cleared. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** @returns whether the image may be applied. */
  accepts({ quorumId }: MetadataImage): boolean {
    this.#quorumId ??= quorumId;
    if (quorumId !== undefined && quorumId !== this.#quorumId)
      this.#orphan(`quorum ${quorumId} has replaced ${this.#quorumId}`);
    return this.#failure === undefined;
  }

  /**
   * Covers feature level 1, which has no quorum id, and controllers restored from a backup.
   * @param known committed before the active controller was asked for `reported`.
   */
  checkIndex(known: number, reported: number): void {
    if (reported < known) this.#orphan(`their log ends at index ${reported}, but ${known} was committed`);
  }

  #orphan(evidence: string): void {
    if (this.#failure !== undefined) return;
    const message =
      `broker ${this.#nodeId} is read-only because the controllers have lost the cluster metadata (${evidence}); ` +
      "restore all nodes from a backup, or copy the records out and restart this broker to join the new quorum";
    this.#failure = { code: "INCONSISTENT_CLUSTER_ID", message };
    this.#logger.error(message);
  }
}
