// Checks a client's options and builds its shared state, without any I/O.

import { ClusterError, toFailure } from "@varve/model";
import { callerQuietMs, grpcCaller, secureNetwork, watchedNetwork } from "@varve/transport-grpc";
import { describeValue } from "../base/errors/describe-value.ts";
import { warnProcess } from "../base/node-ports.ts";
import { connectBounds, withDefaults } from "../base/options/options.ts";
import { WaitWarnings } from "../base/retries/wait-warnings.ts";
import { ClientLog } from "../base/telemetry/client-log.ts";
import { Tracing } from "../base/telemetry/tracing.ts";
import { Brokers, type FirstContact } from "../connection/brokers/brokers.ts";
import { CoordinatorCalls } from "../connection/brokers/coordinator-calls.ts";
import type { ClientContext, ClientPorts } from "../connection/client-context.ts";
import { MetadataCache } from "../connection/metadata/metadata-cache.ts";
import { resolveWildcardHosts } from "../connection/metadata/wildcard-hosts.ts";
import { StartHolds } from "../connection/start-holds.ts";
import { WaitReports } from "../connection/waits/wait-reports.ts";
import { parseBootstrap } from "./bootstrap.ts";
import type { ConnectOptions } from "./connect-options.ts";
import { parseAuth, parseTls } from "./connect-security.ts";
import { rejectUnknownOptions, UnknownOptions } from "./unknown-options.ts";

const rackLengthMax = 255;

/**
 * The validated arguments of `connect` or `createClient`, and the parts of a client that need no I/O, such as its
 * logger.
 */
export interface ClientSetup extends Pick<ClientContext, "log" | "rack" | "tracing" | "unknownOptions" | "warn"> {
  readonly addresses: readonly string[];
  readonly settings: Readonly<Record<keyof typeof connectBounds, number>>;
  readonly tls: ReturnType<typeof parseTls>;
  readonly credentials: ReturnType<typeof parseAuth>;
  readonly onUnreachable: ConnectOptions["onUnreachable"];
}

/**
 * Validates the arguments of `connect` or `createClient`.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function parseSetup(
  call: "connect" | "createClient",
  bootstrap: string | readonly string[],
  options: ConnectOptions,
): ClientSetup {
  const addresses = parseBootstrap(bootstrap);
  if (typeof options !== "object" || options === null)
    throw new ClusterError("INVALID_CONFIG", `the options of ${call} are an object, not ${describeValue(options)}`);
  rejectUnknownOptions(call, call, options);
  for (const place of ["tls", "auth"] as const) rejectUnknownOptions(place, place, options[place]);
  const { onUnreachable, onWarning, logger, tls: tlsOptions, auth, rack, ...rest } = options;
  const { tracing: tracingOption, signal: _signal, ports: _ports, ...numbers } = rest;
  const tracing = new Tracing(tracingOption, (error) =>
    warn(`tracing: OpenTelemetry threw, so spans may be missing: ${toFailure(error).message}`),
  );
  const log = new ClientLog({ logger, onWarning, warnProcess, tracing });
  const warn: ClientContext["warn"] = (message, fields) => log.warning(message, fields);
  const unknownOptions = new UnknownOptions((message) => warn(message, { event: "option.ignored" }));
  const settings = withDefaults(connectBounds, numbers);
  if (rack !== undefined && (typeof rack !== "string" || rack.length > rackLengthMax)) {
    const expected = `a broker.rack of at most ${rackLengthMax} characters, such as "eu-west-1a"`;
    throw new ClusterError("INVALID_CONFIG", `rack is ${describeValue(rack)}; expected ${expected}`);
  }
  const tls = parseTls(tlsOptions);
  const credentials = parseAuth(auth, tls !== undefined);
  return { addresses, settings, tls, credentials, rack, onUnreachable, log, tracing, unknownOptions, warn };
}

/**
 * Builds the state that a client's producers, consumers and admin calls share.
 * @param firstContact the connection steps to run at the first call, for a client that is returned before it has
 * connected.
 * @throws {ClusterError} INVALID_CONFIG if an option needs an I/O interface that `ports` lacks.
 */
export function buildContext(setup: ClientSetup, ports: ClientPorts, firstContact?: FirstContact): ClientContext {
  const { addresses, settings, tls, credentials, rack, onUnreachable, log, tracing, unknownOptions, warn } = setup;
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
    firstContact,
    onUnreachable: log.withOutages(onUnreachable),
    dial: (address, isData = false) =>
      resolveWildcardHosts(grpcCaller({ network, address, clock, callTimeoutMs: requestTimeoutMs, isData })),
  });
  const { metadataMaxAgeMs, unknownTopicMs } = settings;
  const metadata = new MetadataCache({ clock, entropy, brokers, requestTimeoutMs, metadataMaxAgeMs, unknownTopicMs });
  const coordinators = new CoordinatorCalls(clock, brokers);
  return {
    ports,
    brokers,
    coordinators,
    metadata,
    startHolds: new StartHolds(clock),
    unknownOptions,
    warn,
    log,
    tracing,
    waits,
    waitReports: new WaitReports(clock, entropy, brokers),
    rack: rack || undefined,
    requestTimeoutMs,
    unknownTopicMs,
    retryBackoffMs,
    retryBackoffMsMax,
  };
}

export function logConnected({ log, addresses }: ClientSetup): void {
  log.write("info", "connected", { event: "client.connected", bootstrap: addresses });
}
