// Opens the listeners of the enabled protocol gateways: on one connection host, or as gRPC servers.

import type { Broker } from "@varve/broker";
import type { ProtocolContext } from "@varve/gateway";
import type { ConnectionHost } from "@varve/listener";
import { type MetadataImage, mirrorsOf } from "@varve/metadata";
import { enabledProtocols, extraListeners, invariant, type ProtocolName, protocols } from "@varve/model";
import type { MemoryPool } from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";
import { serveGrpcProtocol } from "@varve/transport-grpc";
import { watchConnectionLimit } from "./connection-limit-warning.ts";
import { connectionLimits } from "./connection-limits.ts";
import { loadProtocolModules } from "./protocol-modules.ts";
import type { ServerPorts } from "./server-ports.ts";
import { transportLimits } from "./settings.ts";

export type ProtocolAddresses = { readonly [Name in ProtocolName]?: string };

export interface ProtocolListeners {
  readonly host: ConnectionHost;
  readonly addresses: ProtocolAddresses;
  /** Finishes the requests in flight for at most `graceMs`, then closes. */
  drain(graceMs: number): Promise<void>;
}

interface Served {
  readonly pool: MemoryPool;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly redirects: Broker["redirects"];
  readonly image: () => MetadataImage;
}

/**
 * Opens the listeners of the enabled protocol gateways.
 * @throws if an address cannot be bound; nothing is left open then.
 */
export async function listenForProtocols(
  context: ProtocolContext,
  ports: ServerPorts,
  { pool, gatekeeper, image, redirects }: Served,
): Promise<ProtocolListeners> {
  const { config } = context;
  const names = enabledProtocols(config);
  const { ConnectionHost, gateways } = ports.protocols ?? (await loadProtocolModules(names, config));
  const connectionsMax = connectionLimits(config, ports).gateways;
  const unavailable = () => unavailableCause(image()) ?? redirects.rejectionOf("gateway");
  const tls = ports.security?.tls?.clients;
  const { memory } = context.gateway;
  const onAccept = watchConnectionLimit({
    ...ports,
    kind: "gateway",
    config,
    broker: { limits: context.gateway.limits, addHealthSource: context.broker.addHealthSource },
    connectionsMax,
    openCount: (): number => connectionsMax - host.freeConnections,
    holders: (): Iterable<{ readonly user: string | undefined }> => host.connections,
  });
  const host = new ConnectionHost({
    ...ports,
    pool,
    gatekeeper,
    tls,
    connectionsMax,
    onAccept,
    memory,
    unavailable,
  });
  redirects.onRejection("gateway", (reason) => host.disconnectAll(reason));
  const addresses: { [Name in ProtocolName]?: string } = {};
  const listeners: Pick<ProtocolListeners, "drain">[] = [host];
  const drain = async (graceMs: number) => {
    context.gateway.queueNode.isDraining = true;
    await Promise.all(listeners.map((one) => one.drain(graceMs)));
  };
  try {
    for (const name of names) {
      const gateway = gateways[name];
      invariant(gateway !== undefined, `ServerPorts.protocols lacks ${name}`);
      let address = config[`${name}.listener`];
      if ("start" in gateway) {
        const server = gateway.start(context);
        address = await host.listen(name, server, address);
        for (const extra of extraListeners(config).filter(({ protocol }) => protocol === name)) {
          const bound = await host.listen(name, server, extra.address, extra.name);
          ports.logger.info(`${protocols[name].title} listener ${extra.name} started`, { address: bound });
        }
      } else {
        const limits = { ...transportLimits(config), connectionsMax };
        const network = await ports.loadNetwork();
        const admit = host.admitGuest.bind(host);
        const options = { ...ports, address, network, pool, memory, gatekeeper, tls, limits, unavailable, admit };
        const { grpc, rest } = gateway.startGrpc(context, { post: ports.post, gatekeeper });
        const listener = await serveGrpcProtocol(grpc, { ...options, onHttp1: host.share(name, rest) });
        listeners.push(listener);
        redirects.onRejection("gateway", (reason) => listener.endStreams(reason));
        address = listener.address;
      }
      addresses[name] = address;
      const isTls = tls !== undefined && protocols[name].lacksTls !== true;
      ports.logger.info(`${protocols[name].title} listener started`, { address, tls: isTls, connectionsMax });
    }
  } catch (error) {
    await drain(0);
    throw error;
  }
  return { host, addresses, drain };
}

function unavailableCause(image: MetadataImage): string | undefined {
  const standby = mirrorsOf(image).find(({ isStandby }) => isStandby);
  return (
    standby && `this cluster is a standby, and its gateways are closed until \`varve mirror promote ${standby.name}\``
  );
}
