// grpc-js options. They override its defaults: unlimited streams and session memory, no keepalive,
// proxies from the environment, and automatic retries.

import type { ChannelOptions, ServerOptions } from "@grpc/grpc-js";
import type { ConnectOptions, ListenOptions } from "@varve/runtime";

/** A silent peer is pinged after half this time and disconnected after all of it. */
export const silenceMsMaxDefault = 20_000;
/** Only a backstop: liveness.ts decides when a peer is dead. */
const pingAckMsMax = 600_000;
/** A connection without streams is closed after this time, as Kafka's are. */
export const idleConnectionMs = 600_000;
/** nghttp2 memory per session, for headers and queued frames. Above it, new streams are rejected. */
export const sessionMegabytesMax = 64;
/** Reconnect backoff. Kept short, because streams fail immediately during the backoff. */
const reconnectMs = 50;
const reconnectMsMax = 500;
/**
 * Connect timeout, which grpc-js lacks. Without it, the kernel's exponential SYN backoff delays
 * reconnecting to a machine that was powered off.
 */
export const connectMsMaxDefault = 5_000;
/** Minimum interval between DNS lookups of one name. */
const nameLookupMs = 1_000;

/**
 * Receive window per stream, and so the memory an unread stream can hold. It allows 1 GB/s at a 1
 * ms round trip and 100 MB/s at 10 ms. On loopback, 512 KiB to 4 MiB are equally fast; 16 MiB is a
 * third slower, as queued data leaves the CPU cache.
 */
export const receiveWindowBytesDefault = 1_048_576;
/** A connection's window for all its streams together, as a multiple of one stream's. */
export const streamsPerConnectionWindow = 4;

/** Unsent bytes per stream at which `write` returns false. It is writable again at half of this. */
export const unsentBytesMax = 2_097_152;

/** A finished stream is reset if its peer reads no whole message for this long. */
export const flushStallMsMaxDefault = 60_000;

/** Status messages are truncated to this, since they travel in headers limited to 64 KiB in total. */
export const statusMessageCharactersMax = 4_096;

export function serverOptions(options: ListenOptions): ServerOptions {
  return {
    "grpc.max_concurrent_streams": options.streamsPerConnectionMax,
    "grpc.max_receive_message_length": options.messageBytesMax,
    "grpc.max_send_message_length": -1,
    "grpc-node.max_session_memory": sessionMegabytesMax,
    "grpc.max_connection_idle_ms": idleConnectionMs,
    "grpc.keepalive_time_ms": silenceMsMaxDefault / 2,
    "grpc.keepalive_timeout_ms": pingAckMsMax,
    "grpc.enable_channelz": 0,
  };
}

/**
 * @param receiveWindowBytes applies to the connection and each stream; grpc-js has one option for
 * both.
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
    "grpc.dns_min_time_between_resolutions_ms": nameLookupMs,
    // Otherwise grpc-js shares a connection between channels with the same address and options.
    "grpc.use_local_subchannel_pool": 1,
    "grpc.service_config_disable_resolution": 1,
    "grpc.enable_retries": 0,
    "grpc.enable_http_proxy": 0,
    "grpc.enable_channelz": 0,
  };
}
