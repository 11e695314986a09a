// Finds a channel's HTTP/2 session, since grpc-js has no call that sends a ping.

import type { ClientHttp2Session } from "node:http2";
import type { ChannelInterface } from "@grpc/grpc-js";

interface PoolEntry {
  readonly subchannel?: { readonly transport?: { readonly session?: ClientHttp2Session } | null };
}

interface ChannelInternals {
  readonly internalChannel?: { readonly subchannelPool?: { readonly pool?: Record<string, readonly PoolEntry[]> } };
}

/**
 * Returns a grpc-js channel's HTTP/2 session. Undefined while it connects, and after a GOAWAY. The channel must
 * have its own subchannel pool.
 */
export function sessionOf(channel: ChannelInterface): ClientHttp2Session | undefined {
  const entries = Object.values((channel as ChannelInternals).internalChannel?.subchannelPool?.pool ?? {}).flat();
  return entries
    .map(({ subchannel }) => subchannel?.transport?.session)
    .find((session) => session !== undefined && !session.closed && !session.destroyed);
}
