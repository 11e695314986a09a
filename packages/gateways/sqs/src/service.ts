// Serves one request: logs its caller in, decodes it, runs its action and encodes the result.

import type { HttpRequest, HttpResponse, HttpService } from "@varve/listener";
import type { Counter, Metrics } from "@varve/runtime";
import { logIn } from "./access/login.ts";
import { requirePolicy } from "./access/policy-guard.ts";
import { regionOf } from "./access/signature.ts";
import { type Apis, apiOf } from "./apis.ts";
import type { SqsNode } from "./call.ts";
import { quoted, SqsError, type SqsErrorType, snsErrorOf, sqsErrorOf } from "./errors.ts";
import { sqsRequestBytesMax } from "./limits.ts";
import type { OutboxSweeper } from "./sns/outbox-sweeper.ts";
import { uuidOf } from "./wire/bytes.ts";
import type { Codec } from "./wire/codec.ts";
import { jsonCodec } from "./wire/json-codec.ts";
import { QueryCodec } from "./wire/query-codec.ts";

export interface SqsServiceOptions {
  readonly node: SqsNode;
  readonly sweeper: OutboxSweeper;
  readonly apis: Apis;
  readonly metrics: Metrics;
  readonly allowedHosts: readonly string[];
  readonly isSecure: (request: HttpRequest) => boolean;
  /** Whether requests' signatures are verified. False while access control is off. */
  readonly checksSignatures: boolean;
}

const errorTypes: Readonly<Record<number, SqsErrorType>> = {
  401: "InvalidClientTokenId",
  403: "AccessDenied",
  408: "ServiceUnavailable",
  500: "InternalFailure",
  503: "ServiceUnavailable",
};

const codecOf = (headers: HttpRequest["headers"] | undefined, { isStrict }: SqsNode): Codec =>
  headers?.has("x-amz-target") ? jsonCodec : new QueryCodec(apiOf, { offersJson: isStrict });

/** AWS's response to a request without an action. */
const unknownOperation: HttpResponse = {
  status: 404,
  headers: { "content-type": "text/xml" },
  body: "<UnknownOperationException/>",
};

export class SqsService implements HttpService {
  readonly bodyBytesMax: number = sqsRequestBytesMax;
  readonly allowedHosts: readonly string[];
  readonly #options: SqsServiceOptions;
  readonly #requests: Counter<"action" | "result">;

  constructor(options: SqsServiceOptions) {
    this.#options = options;
    this.allowedHosts = options.allowedHosts;
    this.#requests = options.metrics.counter({
      name: "varve_sqs_requests_total",
      help: "SQS, SNS and STS requests, by action and by `ok` or error.",
      labels: ["action", "result"],
    });
  }

  async handle(request: HttpRequest): Promise<HttpResponse> {
    const { node, apis, checksSignatures } = this.#options;
    const { headers, connection, signal, draining } = request;
    const codec = codecOf(headers, node);
    let label = "unknown";
    try {
      const session = await logIn(request, node.ports, checksSignatures);
      const { action: name, input } = codec.decode(request);
      const action = apis[codec.api].get(name);
      if (action === undefined) throw new SqsError("InvalidAction", `${quoted(name)} is not an action of ${codec.api}`);
      label = name;
      const caller = { protocol: "sqs", session, clientId: "" } as const;
      // This only shapes URLs, so it needs no more trust than `Host`.
      const isTls = connection.isTls || headers.get("x-forwarded-proto") === "https";
      const origin = `${isTls ? "https" : "http"}://${headers.get("host") ?? "localhost"}`;
      const [region, traceHeader] = [regionOf(request), headers.get("x-amzn-trace-id")];
      const isSecure = this.#options.isSecure(request);
      const call = { node, caller, input, origin, isSecure, region, traceHeader, signal, draining };
      await requirePolicy(call, codec.api, name);
      const output = await action(call);
      for (const unread of input.unreadNames()) node.ignore(`parameter of ${name}`, unread);
      this.#requests.add(1, { action: label, result: "ok" });
      return codec.encode(name, output, this.#requestId());
    } catch (thrown) {
      const error = codec.api === "SNS" ? snsErrorOf(sqsErrorOf(thrown)) : sqsErrorOf(thrown);
      this.#requests.add(1, { action: label, result: error.type });
      if (node.isStrict && error.type === "MissingAction") return unknownOperation;
      return codec.encodeError(error, this.#requestId());
    }
  }

  reject(status: number, message: string, headers?: HttpRequest["headers"]): HttpResponse {
    const error = new SqsError(errorTypes[status] ?? "InvalidParameterValue", message);
    return codecOf(headers, this.#options.node).encodeError(error, this.#requestId());
  }

  close(): Promise<void> {
    this.#options.node.sequencer.close();
    this.#options.sweeper.close();
    return this.#options.node.moves.close();
  }

  #requestId(): string {
    return uuidOf(this.#options.node.ports.entropy.bytes(16));
  }
}
