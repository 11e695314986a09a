// `connect`: builds a client and waits for a broker to respond.

import { ClusterError, type Failure } from "@varve/model";
import { loadGrpcNetwork } from "@varve/transport-grpc";
import { ConnectError } from "../base/errors/errors.ts";
import { localNodePorts } from "../base/node-ports.ts";
import type { Wait, WaitCause } from "../base/retries/wait-warnings.ts";
import { isBrokerUnavailable } from "../connection/brokers/hedged-request.ts";
import type { ClientPorts } from "../connection/client-context.ts";
import { defaultPort } from "./bootstrap.ts";
import { buildContext, logConnected, parseSetup } from "./client-setup.ts";
import type { ConnectOptions } from "./connect-options.ts";
import { Varve } from "./varve.ts";

/** After this long without a response, `connect` warns of what it is waiting for. */
const slowConnectMs = 3_000;

/**
 * Connects to a cluster, given the address of at least one broker.
 *
 * ```ts
 * await using varve = await connect("varve://localhost:7070");
 * const { offset } = await varve.send("orders", { key: "c42", value: "first" });
 * ```
 *
 * @param bootstrap `varve://host:port,host:port` (the scheme is optional), or an array of
 * addresses.
 * @throws {ClusterError} INVALID_CONFIG; {ConnectError} if no broker responds within
 * `requestTimeoutMs`; {TlsError}, {ConnectionQuotaError} or SASL_AUTHENTICATION_FAILED without
 * waiting that long; the signal's reason.
 */
export async function connect(bootstrap: string | readonly string[], options: ConnectOptions = {}): Promise<Varve> {
  const setup = parseSetup("connect", bootstrap, options);
  const { addresses } = setup;
  const { signal, ports: given } = options;
  signal?.throwIfAborted();
  const ports: ClientPorts = given ?? { ...localNodePorts(), network: await loadGrpcNetwork() };
  const context = buildContext(setup, ports);
  const { brokers, requestTimeoutMs, warn } = context;
  const varve = new Varve(context);
  let lastFailure: WaitCause | undefined;
  // Replaces the general warning, which needs a failed attempt and so would miss a silent address.
  const wait: Wait = {
    retrying(cause) {
      lastFailure = cause;
    },
    end() {},
  };
  const warnOfSilence = () => {
    const waiting = `connect: no response from ${addresses.join(", ")} yet; trying for up to ${requestTimeoutMs} ms. Is a broker running there?`;
    warn(lastFailure === undefined ? waiting : `${waiting} ${withPortHint(lastFailure)}`, { event: "waiting" });
  };
  // A caller with its own handler or ports reports outages itself.
  const slow =
    options.onUnreachable === undefined && given === undefined
      ? ports.clock.setTimer(slowConnectMs, warnOfSilence)
      : undefined;
  try {
    await brokers.describeCluster("connecting", signal, wait);
  } catch (error) {
    await varve.close();
    if (signal?.aborted || !(error instanceof ClusterError) || !isBrokerUnavailable(error)) throw error;
    throw new ConnectError(error.code, withPortHint(error), { cause: error.cause ?? error });
  } finally {
    slow?.cancel();
  }
  logConnected(setup);
  return varve;
}

/**
 * Returns a connection error's message. If the peer accepted the connection and then broke it, as a
 * listener of another protocol does with a gRPC client, a hint to check the port is added.
 */
function withPortHint({ message, details }: Pick<Failure, "message" | "details">): string {
  if (details?.reason !== "connection-broken") return message;
  return `${message.trimEnd()}\nIs this a port for HTTP, Kafka or another protocol? Varve's SDK and CLI connect to the gRPC listener, on port ${defaultPort} by default.`;
}
