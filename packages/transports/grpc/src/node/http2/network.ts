// Implements `MessageNetwork` with gRPC directly on HTTP/2.

import {
  Allowance,
  type ConnectOptions,
  type IncomingStream,
  type ListenOptions,
  type MessageListener,
  type MessageNetwork,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import { defaultInputLimits, type InputLimits } from "../../limits.ts";
import { connectMsMaxDefault, dataWindowBytes, flushStallMsMaxDefault } from "../settings.ts";
import { Http2Connection } from "./connection.ts";
import { Http2Listener } from "./listener.ts";
import { PartialMessages } from "./partial-messages.ts";
import { PausedInput } from "./paused-input.ts";

export interface GrpcNetworkOptions extends Partial<InputLimits> {
  /** A listener's HTTP/2 receive window for a bulk stream. Raise it for links with a high bandwidth-delay product. */
  readonly receiveWindowBytes?: number;
  /** Connect timeout. */
  readonly connectMsMax?: number;
  /** How long a client may read nothing from a finished stream before it is reset. */
  readonly flushStallMsMax?: number;
}

export interface GrpcNetwork extends MessageNetwork {
  /** Inbound connections that acked the larger receive window. Zero under load means slow uploads. */
  readonly widenedConnections: number;
}

export function http2Network(options: GrpcNetworkOptions = {}): GrpcNetwork {
  const {
    receiveWindowBytes = dataWindowBytes,
    connectMsMax = connectMsMaxDefault,
    flushStallMsMax = flushStallMsMaxDefault,
    partialMessageBytesMax = defaultInputLimits.partialMessageBytesMax,
    pausedInputBytesMax = defaultInputLimits.pausedInputBytesMax,
  } = options;
  let widened = 0;
  const onWidened = () => {
    widened += 1;
  };
  return {
    get widenedConnections() {
      return widened;
    },
    listen(
      listening: ListenOptions,
      accept: (stream: IncomingStream) => StreamEvents | StreamStatus,
    ): Promise<MessageListener> {
      const partialMessages = new PartialMessages(listening.input?.partial ?? new Allowance(partialMessageBytesMax));
      const pausedInput = new PausedInput(listening.input?.paused ?? new Allowance(pausedInputBytesMax));
      return Http2Listener.bind(listening, accept, {
        receiveWindowBytes,
        onWidened,
        flushStallMsMax,
        partialMessages,
        pausedInput,
      });
    },
    connect: (address: string, connecting: ConnectOptions) => new Http2Connection(address, connecting, connectMsMax),
  };
}
