// grpc-js options. They override its defaults: unlimited session memory, no keepalive, proxies from
// the environment, and automatic retries.

import type { ChannelOptions } from "@grpc/grpc-js";
import type { ConnectOptions } from "@varve/runtime";
import { sessionMegabytesMax, silenceMsMaxDefault } from "../settings.ts";

/** How long grpc-js waits for a ping's ack. It is only a backstop: liveness.ts decides when a peer is dead. */
const pingAckMsMax = 600_000;
/** Reconnect backoff. Kept short, because streams fail immediately during the backoff. */
const reconnectMs = 50;
const reconnectMsMax = 500;
/**
 * The most bytes of a call's messages that grpc-js may retain. Even without retries it keeps them until the server
 * responds, which on a Raft stream is never, and each small message pins a block of Node's buffer pool.
 */
const retainedBytesMax = 1_024;

/**
 * Builds the options of a grpc-js channel.
 * @param receiveWindowBytes applies to the connection and each stream; grpc-js has one option for both.
 */
export function channelOptions(options: ConnectOptions, receiveWindowBytes: number): ChannelOptions {
  const { silenceMsMax = silenceMsMaxDefault } = options;
  return {
    "grpc.max_receive_message_length": options.messageBytesMax,
    "grpc.max_send_message_length": -1,
    "grpc-node.flow_control_window": receiveWindowBytes,
    "grpc-node.max_session_memory": sessionMegabytesMax,
    "grpc.keepalive_time_ms": silenceMsMax / 2,
    "grpc.keepalive_timeout_ms": Math.max(silenceMsMax, pingAckMsMax),
    "grpc.initial_reconnect_backoff_ms": reconnectMs,
    "grpc.max_reconnect_backoff_ms": reconnectMsMax,
    // Otherwise grpc-js shares a connection between channels with the same address and options.
    "grpc.use_local_subchannel_pool": 1,
    "grpc.service_config_disable_resolution": 1,
    "grpc.enable_retries": 0,
    "grpc.per_rpc_retry_buffer_size": retainedBytesMax,
    "grpc.enable_http_proxy": 0,
    "grpc.enable_channelz": 0,
  };
}
