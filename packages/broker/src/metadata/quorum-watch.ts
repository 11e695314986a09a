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

  /**
   * The error that says that the controllers have lost the metadata which this broker followed, if so. Never
   * cleared.
   */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** Whether a metadata image may be applied. An image from another quorum makes the broker read-only for good. */
  accepts({ quorumId }: MetadataImage): boolean {
    this.#quorumId ??= quorumId;
    if (quorumId !== undefined && quorumId !== this.#quorumId)
      this.#orphan(`quorum ${quorumId} has replaced ${this.#quorumId}`);
    return this.#failure === undefined;
  }

  /**
   * Makes the broker read-only if the active controller's log is shorter than what was committed. This check
   * covers controllers restored from a backup.
   * @param known an index that was committed before the active controller was asked for `reported`.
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
