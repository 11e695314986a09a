// Sends this broker's writes to the catalog, and retries each so that it is applied at most once.
//
// A write holds a numbered slot until it ends, and the shard stores a receipt for each slot, as in
// the sessions of NFS 4.1 (RFC 8881). The receipts need no expiry.

import type { CatalogChange, CatalogTable, CatalogWriteResult } from "@varve/api";
import { catalogShardOf, checkCatalogWrite } from "@varve/coordinators";
import type { TopicImage } from "@varve/metadata";
import { ClusterError, type ErrorCode, failureOf } from "@varve/model";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import type { CatalogRouter, Retry } from "./catalog-router.ts";

const creationTimeoutMs = 15_000;
/** The errors which prove that one attempt at a write to the catalog (the internal key-value store) was not applied. */
const unappliedCodes: readonly ErrorCode[] = ["COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE"];
/**
 * The errors which prove that no attempt at a write to the catalog (the internal key-value store) was or will be
 * applied.
 */
const verdictCodes: readonly ErrorCode[] = ["POLICY_VIOLATION", "STALE_BROKER_EPOCH"];

export class CatalogWriter {
  readonly #context: BrokerContext;
  readonly #router: CatalogRouter;
  readonly #ensureTopic: () => TopicImage | Promise<TopicImage>;
  readonly #freeSlots: number[] = [];
  #slotCount = 0;
  #sequence = 0;

  constructor(context: BrokerContext, router: CatalogRouter, ensureTopic: () => TopicImage | Promise<TopicImage>) {
    this.#context = context;
    this.#router = router;
    this.#ensureTopic = ensureTopic;
  }

  /**
   * Sends a write to the leader of the catalog partition that holds its keys, with retries. Implements
   * `CatalogApi.write`.
   */
  async write(
    table: CatalogTable,
    given: readonly CatalogChange[],
    callerSignal: AbortSignal,
  ): Promise<CatalogWriteResult> {
    checkCatalogWrite(table, given);
    // An attempt can outlive this call, and with it the caller's buffers.
    const changes = given.map((change) =>
      change.kind === "put" ? { ...change, value: new Uint8Array(change.value) } : change,
    );
    const signal = this.#router.signalFor(callerSignal);
    return this.#router.limited(table, signal, async (retry) => {
      const slot = this.#freeSlots.pop() ?? this.#slotCount++;
      try {
        return await this.#send(table, changes, slot, retry, signal);
      } catch (error) {
        // The caller knows why its own signal aborted.
        throw callerSignal.aborted ? callerSignal.reason : error;
      } finally {
        this.#freeSlots.push(slot);
      }
    });
  }

  async #send(
    table: CatalogTable,
    changes: readonly CatalogChange[],
    slot: number,
    retry: Retry,
    signal: AbortSignal,
  ): Promise<CatalogWriteResult> {
    const { clock, membership, nodeId } = this.#context;
    const writer = { nodeId, slot, brokerEpoch: membership.epoch };
    /** The sequence number of the first attempt at this catalog write whose outcome is unknown. */
    let doubtfulSequence: number | undefined;
    try {
      return await retry(async () => {
        const { topicId, partitions } =
          this.#router.topic ?? (await attempt(clock, creationTimeoutMs, signal, async () => this.#ensureTopic()));
        const id = { topicId, partition: catalogShardOf(table, changes[0]!.key, partitions.size) };
        const sequence = ++this.#sequence;
        const write = {
          id,
          table,
          changes,
          attempt: { ...writer, sequence, firstSequence: doubtfulSequence ?? sequence },
        };
        // `call` throws synchronously if it sends nothing.
        return this.#router
          .call(id, signal, (peer, within) => peer.writeCatalog(write, within))
          .catch((error) => {
            const code = error instanceof ClusterError && !signal.aborted ? error.code : undefined;
            if (code !== undefined && verdictCodes.includes(code)) doubtfulSequence = undefined;
            else if (code === undefined || !unappliedCodes.includes(code)) doubtfulSequence ??= sequence;
            throw error;
          });
      });
    } catch (error) {
      if (doubtfulSequence === undefined) throw error;
      throw new ClusterError("REQUEST_TIMED_OUT", `${failureOf(error).message}; the write may still take effect`);
    }
  }
}
