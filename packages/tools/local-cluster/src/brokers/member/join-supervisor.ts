// Makes this process one of the brokers of a supervised node.

import process from "node:process";
import { nodeOfBroker, type ServerConfig } from "@varve/model";
import { anySignal } from "@varve/runtime";
import type { Observed, ServingBroker, Siblings } from "@varve/server";
import { shutdownMessage } from "../../supervisor/child-shutdown.ts";
import { Channel } from "../channel.ts";
import type { Assignment, BrokerCalls, Probe, ProbeResults, SupervisorCalls } from "../protocol.ts";
import { observeNode } from "./node-probes.ts";
import { retireIfSurplus } from "./retirement.ts";

export interface SupervisedBroker {
  readonly config: ServerConfig;
  readonly pretty: boolean;
  readonly siblings: Siblings;
  /** Aborts when the broker is to shut down. */
  readonly signal: AbortSignal;
}

/**
 * Makes this process one of a supervised node's brokers, and takes over its signals.
 * @param interrupted has aborted if a signal arrived earlier.
 */
export async function joinSupervisor(interrupted: AbortSignal): Promise<SupervisedBroker> {
  const signal = anySignal([interrupted, followSupervisor()]);
  const probes: { observed?: Observed } = {};
  const calls: BrokerCalls = { probe: async (name) => probes.observed && probe(probes.observed, name) };
  const channel = new Channel<SupervisorCalls>(calls, (message) => void process.send!(message, () => {}));
  process.on("message", (message) => {
    // The caller turns a shutdown message into `interrupted`.
    if (message !== shutdownMessage) channel.receive(message);
  });
  const assignment = await channel.remote.join();
  const { config, pretty } = assignment;
  return { config, pretty, signal, siblings: siblingsOf(assignment, channel.remote, probes, signal) };
}

function followSupervisor(): AbortSignal {
  // A killed node ends at once, as a whole, so that its successor finds no lock or port taken.
  const die = () => process.kill(process.pid, "SIGKILL");
  process.on("disconnect", die);
  if (!process.connected) die();
  const stopping = new AbortController();
  // A service manager may signal every process, and the supervisor then does too. That is one request.
  for (const name of ["SIGINT", "SIGTERM"] as const) {
    const others = process.listeners(name);
    process.on(name, () => stopping.abort(new Error(`interrupted by ${name}`)));
    for (const listener of others) process.off(name, listener);
  }
  return stopping.signal;
}

function probe<Name extends Probe>(observed: Observed, name: Name): Promise<ProbeResults[Name]> {
  const probes: { [Key in Probe]: () => Promise<ProbeResults[Key]> } = {
    liveness: async () => true,
    readiness: async () => observed.readiness(),
    stop: () => observed.stopChecks(),
    metrics: async () => (await observed.exposeMetrics()).text,
  };
  return probes[name]();
}

function siblingsOf(
  assignment: Assignment,
  supervisor: SupervisorCalls,
  probes: { observed?: Observed },
  signal: AbortSignal,
): Siblings {
  const brokerId = assignment.config["node.id"];
  const isFirst = nodeOfBroker(brokerId) === brokerId;
  const sharing = (address: string) => ({ reusePort: assignment.sharedAddresses.includes(address) });
  async function watch(serving: ServingBroker): Promise<void> {
    if (!isFirst && (await retireIfSurplus(assignment, serving, signal))) await supervisor.reportRetired();
  }
  return {
    brokerCount: assignment.brokerCount,
    sharePorts: ({ tcp, loadNetwork }) => ({
      tcp: {
        ...tcp,
        listen: (address, accept, tls, reject) => tcp.listen(address, accept, tls, reject, sharing(address)),
      },
      async loadNetwork() {
        const network = await loadNetwork();
        return {
          ...network,
          listen: (options, accept) => network.listen({ ...options, ...sharing(options.address) }, accept),
        };
      },
    }),
    async serveHttp(address, observed, serve) {
      if (isFirst) return serve(address, observeNode(brokerId, observed, supervisor));
      probes.observed = observed;
      return { address, close: async () => {} };
    },
    onServing(serving) {
      void watch(serving).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
    },
    whenGatewaysDrained: () => supervisor.whenGatewaysDrained(),
    whenDependentsStopped: () => supervisor.whenDependentsStopped(),
  };
}
