// `connect`: parses bootstrap addresses, builds the client and waits for a broker to respond.

import { ClusterError, type Failure, toFailure } from "@varve/model";
import { callerQuietMs, grpcCaller, loadGrpcNetwork, secureNetwork, watchedNetwork } from "@varve/transport-grpc";
import { describeValue } from "../base/errors/describe-value.ts";
import { ConnectError } from "../base/errors/errors.ts";
import { localNodePorts, warnProcess } from "../base/node-ports.ts";
import { connectBounds, withDefaults } from "../base/options/options.ts";
import { type Wait, type WaitCause, WaitWarnings } from "../base/retries/wait-warnings.ts";
import { ClientLog } from "../base/telemetry/client-log.ts";
import { Tracing } from "../base/telemetry/tracing.ts";
import { Brokers } from "../connection/brokers/brokers.ts";
import { CoordinatorCalls } from "../connection/brokers/coordinator-calls.ts";
import { isBrokerUnavailable } from "../connection/brokers/hedged-request.ts";
import type { ClientContext } from "../connection/client-context.ts";
import { MetadataCache } from "../connection/metadata/metadata-cache.ts";
import { resolveWildcardHosts } from "../connection/metadata/wildcard-hosts.ts";
import type { ConnectOptions } from "./connect-options.ts";
import { parseAuth, parseTls } from "./connect-security.ts";
import { UnknownOptions } from "./unknown-options.ts";
import { Varve } from "./varve.ts";

/** The broker port that `connect` uses for an address without a port. */
export const defaultPort = 7_070;
const bootstrapMax = 100;
const rackLengthMax = 255;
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
  const addresses = parseBootstrap(bootstrap);
  const { signal, ports: given, onUnreachable, onWarning, logger, tls: tlsOptions, auth, rack, ...rest } = options;
  const { tracing: tracingOption, ...numbers } = rest;
  const tracing = new Tracing(tracingOption, (error) =>
    warn(`tracing: OpenTelemetry threw, so spans may be missing: ${toFailure(error).message}`),
  );
  const log = new ClientLog({ logger, onWarning, warnProcess, tracing });
  const warn: ClientContext["warn"] = (message, fields) => log.warning(message, fields);
  const unknownOptions = new UnknownOptions((message) => warn(message, { event: "option.ignored" }));
  unknownOptions.check("connect", options);
  const settings = withDefaults(connectBounds, numbers);
  if (rack !== undefined && (typeof rack !== "string" || rack.length > rackLengthMax)) {
    const expected = `a broker.rack of at most ${rackLengthMax} characters, such as "eu-west-1a"`;
    throw new ClusterError("INVALID_CONFIG", `rack is ${describeValue(rack)}; expected ${expected}`);
  }
  const tls = parseTls(tlsOptions);
  const credentials = parseAuth(auth, tls !== undefined);
  if (typeof tlsOptions === "object") unknownOptions.check("tls", tlsOptions);
  unknownOptions.check("auth", auth);
  signal?.throwIfAborted();
  const ports = given ?? { ...localNodePorts(), network: await loadGrpcNetwork() };
  const { clock, entropy, hashing } = ports;
  if (credentials !== undefined && hashing === undefined)
    throw new ClusterError("INVALID_CONFIG", "auth: the ports given to connect() lack hashing");
  tracing.start(ports.openTelemetry);
  const login = credentials && hashing && { clock, entropy, hashing, credentials };
  const watched = watchedNetwork(ports.network, clock, callerQuietMs);
  const network = tls === undefined && login === undefined ? watched : secureNetwork(watched, { clock, tls, login });
  const { requestTimeoutMs, retryBackoffMs, retryBackoffMsMax } = settings;
  const waits = new WaitWarnings(clock, (message, code) => warn(message, { event: "waiting", code }));
  const brokers = new Brokers({
    clock,
    entropy,
    bootstrap: addresses,
    requestTimeoutMs,
    retryBackoffMs,
    retryBackoffMsMax,
    waits,
    localCalls: ports.localCalls,
    onUnreachable: log.withOutages(onUnreachable),
    dial: (address, isData = false) =>
      resolveWildcardHosts(grpcCaller({ network, address, clock, callTimeoutMs: requestTimeoutMs, isData })),
  });
  const { metadataMaxAgeMs, unknownTopicMs } = settings;
  const metadata = new MetadataCache({ clock, entropy, brokers, requestTimeoutMs, metadataMaxAgeMs, unknownTopicMs });
  const coordinators = new CoordinatorCalls(clock, brokers);
  const varve = new Varve({
    ports,
    brokers,
    coordinators,
    metadata,
    unknownOptions,
    warn,
    log,
    tracing,
    waits,
    rack: rack || undefined,
    requestTimeoutMs,
    unknownTopicMs,
    retryBackoffMs,
    retryBackoffMsMax,
  });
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
    onUnreachable === undefined && given === undefined ? clock.setTimer(slowConnectMs, warnOfSilence) : undefined;
  try {
    await brokers.describeCluster("connecting", signal, wait);
  } catch (error) {
    await varve.close();
    if (signal?.aborted || !(error instanceof ClusterError) || !isBrokerUnavailable(error)) throw error;
    throw new ConnectError(error.code, withPortHint(error), { cause: error.cause ?? error });
  } finally {
    slow?.cancel();
  }
  log.write("info", "connected", { event: "client.connected", bootstrap: addresses });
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

const scheme = "varve://";
const hostAndPort = /^(\[[0-9a-fA-F:.]+\]|[^\s:/[\]@]+)(?::(\d{1,5}))?$/;

/**
 * Parses the broker addresses that were given to `connect` into `host:port` strings.
 * @throws {ClusterError} INVALID_CONFIG.
 */
export function parseBootstrap(bootstrap: string | readonly string[]): readonly string[] {
  const texts = typeof bootstrap === "string" ? [bootstrap] : bootstrap;
  if (!Array.isArray(texts) || !texts.every((text) => typeof text === "string")) {
    const example = `connect("localhost:${defaultPort}", options) or connect(["host-1:${defaultPort}", "host-2:${defaultPort}"], options)`;
    const hint =
      (bootstrap as { readonly brokers?: unknown } | null)?.brokers === undefined
        ? ""
        : "; pass the value of `brokers` itself";
    throw new ClusterError(
      "INVALID_CONFIG",
      `the first argument must be the brokers' addresses, as in ${example}${hint}`,
    );
  }
  // Checked before the split, since a password may contain commas. The message must not quote it.
  if (texts.some((text) => /[@?]/.test(text))) {
    throw new ClusterError(
      "INVALID_CONFIG",
      "a broker address takes no user, password or parameters; log in with the option auth: { username, password }, or with --user in the CLI",
    );
  }
  const addresses = texts
    .flatMap((text) => (text.startsWith(scheme) ? text.slice(scheme.length) : text).split(","))
    .map(parseAddress);
  if (addresses.length === 0)
    throw new ClusterError("INVALID_CONFIG", "no bootstrap address given; expected varve://host:port,host:port");
  if (addresses.length > bootstrapMax)
    throw new ClusterError(
      "INVALID_CONFIG",
      `${addresses.length} bootstrap addresses given; the limit is ${bootstrapMax}`,
    );
  return addresses;
}

function parseAddress(text: string): string {
  const [, host, portText] = hostAndPort.exec(text.trim().replace(/\/$/, "")) ?? [];
  const port = portText === undefined ? defaultPort : Number(portText);
  if (host === undefined || port < 1 || port > 65_535) {
    throw new ClusterError(
      "INVALID_CONFIG",
      `"${text}" is not a broker address; expected host:port, as in varve://localhost:${defaultPort}`,
    );
  }
  return `${host}:${port}`;
}
