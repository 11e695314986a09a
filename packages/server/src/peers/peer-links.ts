// Carries calls between gateways over the cluster listeners. It exists before the gateway loads, so
// that a call for a service that nothing serves loads nothing.

import { type LinkPeerApi, linkPayloadBytesMax, unreadOffsetService } from "@varve/api";
import { attempt } from "@varve/broker";
import type { LinkHandler, NodeLinks } from "@varve/gateway";
import { bytesOfSubject, ClusterError, invariant, type NodeId, type ServerConfig, subjectOfBytes } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { type ConnectionSources, NodeConnections } from "./node-connections.ts";

/** The time limit for a call between gateways of the same node, which equals that between nodes. */
const localCallMsMax = 30_000;
/**
 * The largest request that a call between gateways carries itself. The callee fetches a larger one with a call of
 * its own, so that bulk data flows one way on each connection. Node 20's HTTP/2 reads nothing while a write is
 * blocked, and could otherwise deadlock.
 */
const directRequestBytesMax = 16_384;
/**
 * The service that tells the called node to fetch a large request from the caller. The announcement is a ticket: a
 * unique word, a space and the name of the real service.
 */
const indirectService = "links.indirect";
/** The service by which the called node fetches a large request, giving the ticket that announced it. */
const fetchService = "links.fetch";

export class PeerLinks implements NodeLinks, LinkPeerApi {
  readonly #nodeId: NodeId;
  readonly #clock: Clock;
  readonly #broker: ConnectionSources["broker"];
  readonly #connections: NodeConnections;
  readonly #handlers = new Map<string, LinkHandler>();
  /** The large requests of pending calls, kept until the called nodes fetch them, by the ticket that announced each. */
  readonly #offered = new Map<string, Uint8Array>();
  /**
   * The handlers that respond while a configured gateway does not serve a service, since the node is starting or
   * stopping.
   */
  readonly #fallbacks = new Map<string, LinkHandler>();
  #tickets = 0;

  constructor(config: ServerConfig, clock: Clock, sources: ConnectionSources) {
    this.#nodeId = config["node.id"];
    this.#clock = clock;
    this.#broker = sources.broker;
    this.#connections = new NodeConnections(config, sources);
    // Retention must keep every record while this node cannot tell which ones its MQTT sessions need.
    if (config["mqtt.listener"]) this.#fallbacks.set(unreadOffsetService, async () => bytesOfSubject("0"));
  }

  liveNodes(): readonly NodeId[] {
    return this.#connections.liveBrokers();
  }

  incarnationOf(nodeId: NodeId): string | undefined {
    return this.#broker.image.brokers.get(nodeId)?.incarnation;
  }

  async call(
    nodeId: NodeId,
    service: string,
    request: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array | undefined> {
    checkSize(request, "request", service);
    if (nodeId === this.#nodeId)
      return attempt(this.#clock, localCallMsMax, signal, (own) => this.callGateway(nodeId, service, request, own));
    if (request.length <= directRequestBytesMax) return this.#send(nodeId, service, request, signal);
    this.#tickets += 1;
    // The time tells this process's tickets from those of an earlier one.
    const ticket = `${this.#clock.wallMs()}-${this.#tickets} ${service}`;
    this.#offered.set(ticket, request);
    try {
      return await this.#send(nodeId, indirectService, bytesOfSubject(ticket), signal);
    } finally {
      this.#offered.delete(ticket);
    }
  }

  serve(service: string, handler: LinkHandler): Disposable {
    invariant(!this.#handlers.has(service), `the link service ${service} already has a handler`);
    this.#handlers.set(service, handler);
    return {
      [Symbol.dispose]: () => {
        if (this.#handlers.get(service) === handler) this.#handlers.delete(service);
      },
    };
  }

  async callGateway(
    from: NodeId,
    service: string,
    request: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array | undefined> {
    if (service === fetchService) return this.#offered.get(subjectOfBytes(request));
    if (service === indirectService) return this.#callIndirectly(from, request, signal);
    const handler = this.#handlers.get(service) ?? this.#fallbacks.get(service);
    if (handler === undefined) return undefined;
    const response = await handler(from, request, signal);
    checkSize(response, "response", service);
    return response;
  }

  async #callIndirectly(from: NodeId, ticket: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const service = subjectOfBytes(ticket.subarray(ticket.indexOf(0x20) + 1));
    if (!this.#handlers.has(service)) return undefined;
    const request = await this.#send(from, fetchService, ticket, signal);
    if (request === undefined) throw new ClusterError("REQUEST_TIMED_OUT", `node ${from} has given up its call`);
    return this.callGateway(from, service, request, signal);
  }

  #send(nodeId: NodeId, service: string, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array | undefined> {
    return this.#connections.apiOf(nodeId).links.callGateway(this.#nodeId, service, request, signal);
  }
}

function checkSize({ length }: Uint8Array, kind: "request" | "response", service: string): void {
  if (length <= linkPayloadBytesMax) return;
  const problem = `a ${kind} of ${service} has ${length} bytes, but the limit is ${linkPayloadBytesMax}`;
  throw new ClusterError("MESSAGE_TOO_LARGE", problem);
}
