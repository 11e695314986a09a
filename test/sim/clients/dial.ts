// Connects to one broker without the SDK, and so without its retries and routing.

import { type GrpcCaller, grpcCaller, secureNetwork } from "@varve/transport-grpc";
import { type Login, simulatedHashing } from "../security/plan.ts";
import type { ClientContext } from "./client.ts";

/** Logs in as the workload's user, if the seed has one. */
export function dial(context: ClientContext, address: string, callTimeoutMs: number): GrpcCaller {
  return dialAs(context, context.shared.configuration.security?.login, address, callTimeoutMs);
}

/** @param login undefined connects anonymously. */
export function dialAs(
  { ports }: ClientContext,
  login: Login | undefined,
  address: string,
  callTimeoutMs: number,
): GrpcCaller {
  const { clock, entropy, network } = ports;
  if (login === undefined) return grpcCaller({ network, clock, address, callTimeoutMs });
  const credentials = () => ({ mechanism: "SCRAM-SHA-512", ...login }) as const;
  const secure = secureNetwork(network, {
    clock,
    tls: undefined,
    login: { clock, entropy, hashing: simulatedHashing, credentials },
  });
  return grpcCaller({ network: secure, clock, address, callTimeoutMs });
}
