// Decodes a request, runs its handler and encodes the response.

import { runAtOnce, type Steps } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import type { ClientServices, Session } from "@varve/security";
import type { RequestContext } from "./handler.ts";
import { unsupportedVersionResponse } from "./handlers/cluster/api-versions.ts";
import { handlers } from "./handlers/index.ts";
import { concurrentElementsMax } from "./limits.ts";
import type { ConnectionLogin } from "./login.ts";
import { ApiVersions } from "./schemas/index.ts";
import { runInTurns } from "./steps.ts";
import { encodeResponse, type RequestHeader, readRequest } from "./wire/frames.ts";
import { ProtocolError } from "./wire/protocol-error.ts";
import type { Reader } from "./wire/reader.ts";

/** Decodes each request of a listener, runs its handler, and encodes the response. */
export class Dispatcher {
  readonly #clock: Clock;
  /** Settles when the large requests that have begun so far are decoded. */
  #largeRequests: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Serves one request. The handler starts synchronously, unless decoding takes more than one step.
   * @returns the response frame, or no chunks if the request has no response.
   */
  async dispatch(
    { apiKey, version, correlationId }: RequestHeader,
    reader: Reader,
    login: ConnectionLogin,
    contextOf: (session: Session<ClientServices>) => RequestContext,
  ): Promise<readonly Uint8Array[]> {
    const handler = handlers.get(apiKey);
    if (handler === undefined) throw new ProtocolError(`API key ${apiKey} is not supported`);
    if (apiKey === ApiVersions.key) login.requireUnexpired();
    const { schema, versions = schema.versions } = handler;
    const min = Math.max(versions.min, schema.versions.min);
    if (version < min || version > versions.max) {
      if (apiKey === ApiVersions.key)
        return runAtOnce(encodeResponse(ApiVersions, 0, correlationId, unsupportedVersionResponse));
      throw new ProtocolError(`version ${version} is not supported; use ${min} to ${versions.max}`);
    }
    const decoding = readRequest(reader, schema, version);
    if ("needsSession" in handler) {
      return runAtOnce(
        encodeResponse(schema, version, correlationId, await handler.handle(runAtOnce(decoding), { version, login })),
      );
    }
    // Without a session, the request is not even decoded.
    const context = contextOf(login.session());
    const first = decoding.next();
    const response = await handler.handle(first.done ? first.value : await this.#decodeRest(decoding, reader), context);
    if (response === undefined) return [];
    const encoding = encodeResponse(schema, version, correlationId, response);
    const encoded = encoding.next();
    if (encoded.done) return encoded.value;
    await turn(this.#clock);
    return runInTurns(this.#clock, encoding);
  }

  async #decodeRest<Request>(decoding: Steps<Request>, reader: Reader): Promise<Request> {
    for (;;) {
      await turn(this.#clock);
      if (reader.elementCount > concurrentElementsMax) break;
      const step = decoding.next();
      if (step.done) return step.value;
    }
    const decoded = this.#largeRequests.then(() => runInTurns(this.#clock, decoding));
    this.#largeRequests = Promise.allSettled([decoded]).then(() => {});
    return decoded;
  }
}

/** An API's name for logs and metric labels, from a bounded set of values. */
export function apiName(apiKey: number): string {
  return handlers.get(apiKey)?.schema.name ?? "unknown";
}
