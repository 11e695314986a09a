// `createClient`: builds a client that connects on its first use.

import { ClusterError } from "@varve/model";
import type { MessageNetwork } from "@varve/runtime";
import { loadGrpcNetwork } from "@varve/transport-grpc";
import { localNodePorts } from "../base/node-ports.ts";
import type { ClientPorts } from "../connection/client-context.ts";
import { buildContext, logConnected, parseSetup } from "./client-setup.ts";
import type { ClientOptions } from "./connect-options.ts";
import { Varve } from "./varve.ts";

/**
 * Returns a client at once, which connects on its first use. Until then it has no socket and no timer, so a
 * module may create it while no broker runs, as during a build. If the cluster is down, the first call
 * waits and fails as any call does in an outage, and the next one tries again.
 *
 * ```ts
 * export const varve = createClient("varve://localhost:7070");
 * ```
 *
 * @param bootstrap as for `connect`.
 * @throws {ClusterError} INVALID_CONFIG for an invalid address, or an invalid or unknown option.
 */
export function createClient(bootstrap: string | readonly string[], options: ClientOptions = {}): Varve {
  const setup = parseSetup("createClient", bootstrap, options);
  const onConnected = () => logConnected(setup);
  if (options.ports !== undefined) return new Varve(buildContext(setup, options.ports, { onConnected }));
  const network = new UnloadedNetwork();
  const ports: ClientPorts = { ...localNodePorts(), network };
  return new Varve(buildContext(setup, ports, { prepare: () => network.load(), onConnected }));
}

/** Stands in for the gRPC network, which can only be loaded asynchronously. */
class UnloadedNetwork implements MessageNetwork {
  #network: MessageNetwork | undefined;

  async load(): Promise<void> {
    if (this.#network !== undefined) return;
    const loaded = await loadGrpcNetwork();
    // Concurrent first calls must end up with the same network.
    this.#network ??= loaded;
  }

  readonly listen: MessageNetwork["listen"] = (options, accept) => this.#loaded.listen(options, accept);
  readonly connect: MessageNetwork["connect"] = (address, options) => this.#loaded.connect(address, options);

  get #loaded(): MessageNetwork {
    if (this.#network !== undefined) return this.#network;
    throw new ClusterError("BROKER_NOT_AVAILABLE", "the client has not looked up the cluster yet");
  }
}
