// Sends clients to a partition's leader. Nodes ask each other for their addresses, since a node binds
// its Pulsar listener only after it has registered.

import type { ProtocolContext } from "@varve/gateway";
import { decodeUtf8, encodeUtf8, replaceWildcard } from "@varve/model";
import { PulsarError } from "./errors.ts";
import type { Place } from "./topics.ts";

export interface Owner {
  readonly address: string;
  /**
   * Whether the client must keep using the service URL that it was configured with, instead of connecting to this
   * node's address.
   */
  readonly usesServiceUrl: boolean;
}

/**
 * The key of a listener's setting, which also names the node-to-node service that responds with its advertised
 * address.
 */
const keyOf = (isExternal: boolean) => (isExternal ? "pulsar.external.listener" : "pulsar.listener");

export class Lookup {
  readonly #context: ProtocolContext;
  /** The cached addresses, by node and listener. Each is valid for one incarnation of its node. */
  readonly #known = new Map<string, { readonly incarnation: string | undefined; readonly address: string }>();
  readonly #serving: Disposable[] = [];

  constructor(context: ProtocolContext) {
    this.#context = context;
  }

  /**
   * Makes a listener's advertised address known to the other nodes.
   * @param bound the listener's address.
   */
  advertise(bound: string, isExternal: boolean): void {
    const { config, broker, gateway } = this.#context;
    const key = keyOf(isExternal);
    const address = config[`advertised.${key}`] || bound;
    const advertised = replaceWildcard(address, broker.addressOf(gateway.nodeId) ?? address);
    this.#serving.push(gateway.links.serve(key, () => encodeUtf8(advertised)));
  }

  /**
   * Finds the node that a client must connect to for a partition.
   * @param place without one, this node is the owner.
   * @throws {PulsarError} ServiceNotReady
   * @throws {ClusterError} if the leader does not respond.
   */
  async ownerOf(place: Place | undefined, isExternal: boolean, signal: AbortSignal): Promise<Owner> {
    const { config, broker, gateway } = this.#context;
    const { links } = gateway;
    const { topic, partition = 0 } = place ?? {};
    const nodeId =
      place === undefined ? gateway.nodeId : broker.leaderOf({ topicId: place.topicId, partition })?.nodeId;
    if (nodeId === undefined) throw new PulsarError("ServiceNotReady", `${topic}-${partition} has no leader`);
    const incarnation = links.incarnationOf(nodeId);
    const key = keyOf(isExternal);
    let known = this.#known.get(`${nodeId} ${key}`);
    if (known === undefined || known.incarnation !== incarnation) {
      const response = await links.call(nodeId, key, new Uint8Array(0), signal);
      if (response === undefined)
        throw new PulsarError("ServiceNotReady", `node ${nodeId} leads ${topic}-${partition}, but has no ${key}`);
      known = { incarnation, address: decodeUtf8(response) };
      this.#known.set(`${nodeId} ${key}`, known);
    }
    // A single node then works behind any port mapping.
    const isAlone = config["controller.quorum.voters"].length === 0;
    return { address: known.address, usesServiceUrl: isAlone && config[`advertised.${key}`] === "" };
  }

  close(): void {
    for (const service of this.#serving) service[Symbol.dispose]();
  }
}
