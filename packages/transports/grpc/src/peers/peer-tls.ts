// Mutual TLS between nodes: binds node ids to certificates, on the listener and on the dialler.

import type { PeerIdentity } from "@varve/api";
import { ClusterError, certifiedNodeIds, certifiesNode, type NodeId, nodeUri } from "@varve/model";
import type {
  ClientTls,
  Clock,
  IncomingConnection,
  Logger,
  MessageConnection,
  PeerCertificate,
  ServerTls,
  StreamStatus,
} from "@varve/runtime";

/** The interval in which a repeated TLS failure is logged only once. */
const repeatMs = 30_000;
/** The most distinct TLS failures that are logged per interval. */
const failuresMax = 100;

/**
 * Returns the cluster listener's TLS settings, which require every TLS caller to have the certificate of a node of
 * this cluster.
 */
export function listenerTls(tls: ServerTls, clusterId: string): ServerTls {
  return {
    material: () => tls.material(),
    clientCertificate: "required",
    checkIdentity: (certificate) =>
      certifiedNodeIds(certificate.uris).some((nodeId) => certifiesNode(certificate.uris, nodeId, clusterId))
        ? undefined
        : `the cluster listener accepts only nodes of its cluster, but the caller's certificate ${describe(certificate, clusterId)}`,
    allowPlaintext: tls.allowPlaintext,
    rejected: (address, cause) => tls.rejected(address, cause),
  };
}

/** Returns the TLS settings for dialling a node. They require the certificate of `nodeId`, whatever its host name. */
export function diallerTls(
  tls: Pick<ClientTls, "material" | "allowPlaintext">,
  nodeId: NodeId,
  clusterId: string,
): ClientTls {
  return {
    material: () => tls.material(),
    allowPlaintext: tls.allowPlaintext,
    checkIdentity: (certificate) =>
      certifiesNode(certificate.uris, nodeId, clusterId)
        ? undefined
        : `expected node ${nodeId}, but the server's certificate ${describe(certificate, clusterId)}`,
  };
}

/**
 * Explains why a caller's TLS certificate does not let it act as the node that its handshake names; undefined if
 * it does.
 */
export function checkCaller(
  { isTls, certificate }: IncomingConnection,
  { nodeId, clusterId }: PeerIdentity,
): ClusterError | undefined {
  if (!isTls || certifiesNode(certificate?.uris ?? [], nodeId, clusterId)) return undefined;
  const actual = certificate === undefined ? "is missing" : describe(certificate, clusterId);
  return new ClusterError(
    "CLUSTER_AUTHORIZATION_FAILED",
    `the caller claims to be node ${nodeId}, but its certificate ${actual}`,
  );
}

function describe({ uris }: PeerCertificate, clusterId: string): string {
  const nodeIds = certifiedNodeIds(uris);
  if (nodeIds.length === 0) return `names no node; a node's certificate has a URI such as ${nodeUri(1)}`;
  const own = nodeIds.filter((nodeId) => certifiesNode(uris, nodeId, clusterId));
  return own.length === 0 ? `is for node ${nodeIds.join(", ")} of another cluster` : `is for node ${own.join(", ")}`;
}

/**
 * Reports a rejected certificate or caller as UNAVAILABLE. A node then retries until the certificate is
 * fixed, and does not pass the error on to a client as if that client's login had failed.
 */
export function retryingTlsFailures(
  connection: MessageConnection,
  onFailure: (cause: string) => void,
): MessageConnection {
  const convert = (status: StreamStatus): StreamStatus => {
    if (status.isTlsFailure !== true && status.error !== "CLUSTER_AUTHORIZATION_FAILED") return status;
    onFailure(status.message);
    return { status: "UNAVAILABLE", message: status.message };
  };
  return {
    address: connection.address,
    open: (method, events) =>
      connection.open(method, {
        message: (bytes) => events.message(bytes),
        room: () => events.room(),
        ended: () => events.ended(),
        borrowsMessages: events.borrowsMessages,
        closed: (status) => events.closed(convert(status)),
      }),
    close: () => connection.close(),
  };
}

/** Logs each distinct failure once per interval, because peers retry several times a second. */
export class TlsFailureLog {
  readonly #logger: Logger | undefined;
  readonly #clock: Clock;
  readonly #logged = new Set<string>();
  #sinceMs = Number.NEGATIVE_INFINITY;

  constructor(logger: Logger | undefined, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  warn(message: string, peer: NodeId, address: string, cause: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sinceMs >= repeatMs) {
      this.#logged.clear();
      this.#sinceMs = nowMs;
    }
    const key = `${peer} ${cause}`;
    if (this.#logged.has(key) || this.#logged.size === failuresMax) return;
    this.#logged.add(key);
    this.#logger?.warn(message, { peer, address, cause });
  }
}
