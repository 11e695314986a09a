// Lists the client connections of all brokers, by asking each for its own.

import {
  type BrokerConnections,
  type BrokerHealth,
  type ConnectionDescription,
  type ConnectionProtocol,
  type ConnectionQuery,
  connectionProtocols,
  listedConnectionsMax,
} from "@varve/api";
import { ClusterError, type ErrorCode, type NodeId } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";

export interface ConnectionListOptions extends CallOptions {
  readonly protocol?: ConnectionProtocol | undefined;
  readonly user?: string | undefined;
  readonly nodeId?: NodeId | undefined;
  /** Lists only the connections whose client id starts with this text. */
  readonly clientId?: string | undefined;
  /** The cursor at which to continue: the `next` of the previous page. */
  readonly after?: string | undefined;
  /** The most connections in the page. Default 100, at most 1,000. 0 returns only the counts. */
  readonly limit?: number | undefined;
}

export interface ListedConnection extends ConnectionDescription {
  readonly nodeId: NodeId;
}

export interface UnreachableNode {
  readonly nodeId: NodeId;
  readonly code: ErrorCode;
  readonly message: string;
}

export interface ConnectionPage {
  /** The page's connections, ordered by node, and then oldest first. */
  readonly connections: readonly ListedConnection[];
  /**
   * The number of selected connections per protocol, over all pages. Omits protocols without any.
   */
  readonly counts: Readonly<Record<string, number>>;
  /** The brokers whose connections are missing from the page and the counts. */
  readonly unreachable: readonly UnreachableNode[];
  /** The cursor to pass as `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
}

const defaultLimit = 100;
/** How long a broker may take to list its connections before it is reported as unreachable. */
const responseMsMax = 3_000;

export async function listConnections(context: ClientContext, options: ConnectionListOptions): Promise<ConnectionPage> {
  const { protocol, user = "", clientId: clientIdPrefix = "", limit = defaultLimit, signal } = options;
  if (protocol !== undefined && !connectionProtocols.includes(protocol))
    throw invalid(`protocol must be one of ${connectionProtocols.join(", ")}, not ${JSON.stringify(protocol)}`);
  if (!Number.isInteger(limit) || limit < 0 || limit > listedConnectionsMax)
    throw invalid(`limit must be a whole number from 0 to ${listedConnectionsMax}, not ${limit}`);
  const after = parseCursor(options.after);
  const brokers = await selectBrokers(context, options);
  const responses = await Promise.all(
    brokers.map((broker) => {
      const page = { afterId: broker.id === after.nodeId ? after.id : 0, limit: broker.id < after.nodeId ? 0 : limit };
      const query = { brokerId: broker.id, protocol: protocol ?? "", user, clientIdPrefix, ...page };
      return askBroker(context, broker, query, signal);
    }),
  );

  const found: ListedConnection[] = [];
  const counts = new Map<string, number>();
  const unreachable: UnreachableNode[] = [];
  let more = false;
  for (const [at, response] of responses.entries()) {
    const nodeId = brokers[at]!.id;
    if (response instanceof ClusterError) {
      unreachable.push({ nodeId, code: response.code, message: response.message });
      continue;
    }
    for (const { protocol: name, count } of response.counts) counts.set(name, (counts.get(name) ?? 0) + count);
    for (const connection of response.connections) found.push({ nodeId, ...connection });
    more ||= response.more && nodeId >= after.nodeId;
  }
  const connections = found.slice(0, limit);
  const last = more || found.length > limit ? connections.at(-1) : undefined;
  return { connections, counts: Object.fromEntries(counts), unreachable, next: last && `${last.nodeId}.${last.id}` };
}

function parseCursor(text: string | undefined): { readonly nodeId: NodeId; readonly id: number } {
  if (text === undefined || text === "") return { nodeId: -1, id: 0 };
  const [, nodeId, id] = /^(\d{1,10})\.(\d{1,15})$/.exec(text) ?? [];
  if (id === undefined) throw invalid("after must be the `next` of a page of connections");
  return { nodeId: Number(nodeId), id: Number(id) };
}

/**
 * Returns the brokers to ask for their connections. It includes fenced ones, which only the health report has, and
 * describes the cluster to update their addresses.
 */
async function selectBrokers(
  { brokers }: ClientContext,
  { nodeId, signal }: ConnectionListOptions,
): Promise<readonly BrokerHealth[]> {
  const what = "listing connections";
  const [health] = await Promise.all([
    brokers.lookUp(what, ({ admin }, within) => admin.describeHealth(within), signal),
    brokers.describeCluster(what, signal),
  ]);
  const selected = health.brokers.filter(({ id }) => nodeId === undefined || id === nodeId);
  if (nodeId !== undefined && selected.length === 0)
    throw new ClusterError("BROKER_ID_NOT_REGISTERED", `the cluster has no broker ${nodeId}`);
  return selected.sort((one, other) => one.id - other.id);
}

/**
 * Asks one broker for its client connections. If the broker is down, slow or fails, the error is returned instead.
 * @throws an authorization error, since that is the caller's problem and not the broker's; the signal's reason.
 */
async function askBroker(
  { brokers, ports, requestTimeoutMs }: ClientContext,
  { id, isFenced }: BrokerHealth,
  query: ConnectionQuery,
  signal: AbortSignal | undefined,
): Promise<BrokerConnections | ClusterError> {
  const address = isFenced ? undefined : brokers.addressOf(id);
  if (address === undefined) return new ClusterError("BROKER_NOT_AVAILABLE", `broker ${id} is down`);
  const timeoutMs = Math.min(responseMsMax, requestTimeoutMs);
  try {
    return await withDeadline(ports.clock, timeoutMs, `calling broker ${id}`, signal, (within) =>
      brokers.call(address, ({ connections }) => connections.listConnections(query, within)),
    );
  } catch (error) {
    if (signal?.aborted || !(error instanceof ClusterError) || error.code === "CLUSTER_AUTHORIZATION_FAILED")
      throw error;
    return error;
  }
}

function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", problem);
}
