// Makes a Java client fail when it connects to a TLS listener without TLS. Other clients report a closed
// connection, but Java retries in silence until its timeout, unless the broker seems to lack an API.

import { runAtOnce } from "@varve/model";
import type { TcpEvents, TcpSocket } from "@varve/runtime";
import { unsupportedVersionResponse } from "./handlers/cluster/api-versions.ts";
import { errorNumber } from "./handlers/values.ts";
import { ApiVersions, SaslHandshake } from "./schemas/index.ts";
import { FrameBuffer } from "./wire/frame-buffer.ts";
import { encodeResponse, readRequest, readRequestHeader } from "./wire/frames.ts";
import { ProtocolError } from "./wire/protocol-error.ts";
import { Reader } from "./wire/reader.ts";

/** The most input that is read from a plaintext client of a TLS listener. Its requests are far smaller. */
const inputBytesMax = 2_048;
const apiKeys = [ApiVersions, SaslHandshake].map(({ key, versions }) => ({
  apiKey: key,
  minVersion: versions.min,
  maxVersion: versions.max,
}));
/**
 * The SASL mechanisms offered to a plaintext client, which carry the explanation because Java quotes this list in
 * its error.
 */
const mechanisms = ["none, because this listener requires TLS"];

/**
 * Tells a plaintext client that the listener requires TLS. The socket has no login, and the TLS handshake's
 * deadline closes it.
 */
export function rejectPlaintext(socket: TcpSocket): TcpEvents {
  const input = new FrameBuffer();
  let receivedBytes = 0;
  return {
    data(chunk) {
      receivedBytes += chunk.length;
      input.push(chunk);
      const size = input.size();
      if (receivedBytes > inputBytesMax || (size !== undefined && (size < 1 || size > inputBytesMax)))
        return socket.destroy();
      const frame = size === undefined ? undefined : input.frame();
      if (frame === undefined) return;
      const response = respond(frame);
      if (response === undefined) socket.destroy();
      else socket.write(response, () => {});
    },
    closed() {},
  };
}

function respond(frame: Uint8Array): readonly Uint8Array[] | undefined {
  try {
    const reader = new Reader(frame);
    const { apiKey, version, correlationId } = readRequestHeader(reader);
    if (apiKey === ApiVersions.key && version > ApiVersions.versions.max)
      return runAtOnce(encodeResponse(ApiVersions, 0, correlationId, unsupportedVersionResponse));
    const api = [ApiVersions, SaslHandshake].find(
      ({ key, versions }) => key === apiKey && version >= versions.min && version <= versions.max,
    );
    if (api === SaslHandshake)
      return runAtOnce(
        encodeResponse(SaslHandshake, version, correlationId, {
          errorCode: errorNumber("UNSUPPORTED_SASL_MECHANISM"),
          mechanisms,
        }),
      );
    // Java's SASL client starts with version 0, which names no software.
    const isJava =
      api !== undefined &&
      (version === 0 ||
        runAtOnce(readRequest(reader, ApiVersions, version)).clientSoftwareName === "apache-kafka-java");
    return isJava ? runAtOnce(encodeResponse(ApiVersions, version, correlationId, { apiKeys })) : undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}
