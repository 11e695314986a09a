// Ends the start of a node whose id belongs to a running process. The evidence is a response from
// that process, so a restart, or a replacement for a node that is gone, is never rejected.

import type { ConnectPeer, NodeApi, PeerIdentity } from "@varve/api";
import { attempt } from "@varve/broker";
import type { MetadataImage } from "@varve/metadata";
import { failureOf, type NodeId } from "@varve/model";
import { anySignal, type Clock, type Timer } from "@varve/runtime";
import { ConfigError } from "../config/config-error.ts";
import type { Voter } from "../config/voters.ts";

/**
 * How long the first search for another process with this node's id may delay the start. The search goes on in the
 * background.
 */
const firstSearchMsMax = 1_000;
const callTimeoutMs = 5_000;
const searchIntervalMs = 1_000;

export interface DuplicateSearchOptions {
  readonly clock: Clock;
  readonly identity: PeerIdentity;
  readonly voters: readonly Voter[];
  readonly connect: ConnectPeer;
  /** The number of partition logs in this node's data directory. */
  readonly logCount: number;
}

/** Returns the cluster addresses that the metadata has for a node, as a controller and as a broker. */
export function addressesOf({ brokers, controllers }: MetadataImage, nodeId: NodeId): readonly string[] {
  const addresses = [controllers.find((one) => one.nodeId === nodeId)?.address, brokers.get(nodeId)?.clusterAddress];
  return [...new Set(addresses.flatMap((address) => address || []))];
}

export class DuplicateSearch {
  readonly #options: DuplicateSearchOptions;
  readonly #found = new AbortController();
  readonly #lifetime = new AbortController();
  #timer: Timer | undefined;
  #firstSearch: Promise<void> | undefined;

  constructor(options: DuplicateSearchOptions) {
    this.#options = options;
  }

  /** Aborts with a `ConfigError` once another process has responded under this node's id. */
  get found(): AbortSignal {
    return this.#found.signal;
  }

  /**
   * Starts searching for another process with this node's id, which goes on until `close`. Waits only for the
   * probe of this node's address in the voter list. Call it before contacting the controller quorum, which itself
   * rejects a duplicate from any other address.
   * @throws {ConfigError} if a duplicate responds at that address in time.
   */
  async start(): Promise<void> {
    const timeout = Promise.withResolvers<void>();
    const timer = this.#options.clock.setTimer(firstSearchMsMax, () => timeout.resolve());
    const { configured, all } = this.#search();
    this.#firstSearch = Promise.race([all, timeout.promise]).then(() => timer.cancel());
    await Promise.race([configured, timeout.promise]);
    this.found.throwIfAborted();
  }

  /**
   * Waits for the first search for another process with this node's id. Call it before registering.
   * @throws {ConfigError} if one was found in time.
   */
  async whenSearched(): Promise<void> {
    await this.#firstSearch;
    this.found.throwIfAborted();
  }

  close(): void {
    this.#timer?.cancel();
    this.#lifetime.abort();
  }

  /**
   * Probes the addresses at which another process with this node's id could run. `configured` resolves once the
   * address in the voter list is probed. `all` resolves once the addresses known to one controller are probed too,
   * or no controller knows any.
   */
  #search(): Record<"configured" | "all", Promise<void>> {
    const { clock, identity, voters } = this.#options;
    const probes = new Map<string, Promise<void>>();
    const probe = (address: string) => probes.get(address) ?? probes.set(address, this.#probe(address)).get(address)!;
    const own = voters.find(({ nodeId }) => nodeId === identity.nodeId);
    const answered = Promise.withResolvers<void>();
    const asked = voters
      .filter((voter) => voter !== own)
      .map(async (voter) => {
        const addresses = await this.#call(voter, (node, signal) => node.locateNode(identity.nodeId, signal));
        if (addresses === undefined || addresses.length === 0) return;
        await Promise.all(addresses.map(probe));
        answered.resolve();
      });
    const configured = own === undefined ? Promise.resolve() : probe(own.address);
    const all = Promise.all([configured, Promise.race([answered.promise, Promise.all(asked)])]).then(() => {
      if (!this.#lifetime.signal.aborted) this.#timer = clock.setTimer(searchIntervalMs, () => void this.#search());
    });
    return { configured, all };
  }

  async #probe(address: string): Promise<void> {
    const { nodeId, incarnation } = this.#options.identity;
    const other = await this.#call({ nodeId, address }, (node, signal) => node.describeNode(signal));
    if (other === undefined || other.incarnation === incarnation) return;
    // A successor may start while its predecessor shuts down. Its registration waits for that.
    if (other.phase === "waiting" || other.phase === "leaving") return;
    const { logCount } = this.#options;
    let advice = "give this node an id of its own, or stop the other one first";
    if (logCount > 0) {
      // The other process may have taken the id with an empty disk while this node was restarting.
      advice = `this node holds ${logCount} partition logs, so if it is the real one, stop the other one and start it again`;
      const report = { address: this.#options.identity.address ?? "", logCount };
      await this.#call({ nodeId, address }, (node, signal) => node.reportDuplicate(report, signal));
    }
    this.#found.abort(new ConfigError(`node.id: node ${nodeId} is already running at ${address}; ${advice}`));
  }

  /**
   * Calls another node with a timeout.
   * @returns undefined if the call fails.
   */
  async #call<Value>(
    { nodeId, address }: Voter,
    call: (node: NodeApi, signal: AbortSignal) => Promise<Value>,
  ): Promise<Value | undefined> {
    const { clock, connect } = this.#options;
    const closed = anySignal([this.#lifetime.signal]);
    if (closed.aborted) return undefined;
    const connection = connect(address, nodeId);
    try {
      return await attempt(clock, callTimeoutMs, closed, (signal) => call(connection.node, signal));
    } catch (error) {
      if (!closed.aborted) failureOf(error);
      return undefined;
    } finally {
      void connection.close();
    }
  }
}
