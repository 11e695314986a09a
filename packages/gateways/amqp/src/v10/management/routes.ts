// The operations of `/management`, with RabbitMQ's paths, fields and statuses.

import {
  type BindingSpec,
  bindingDigestOf,
  ExchangeError,
  type ExchangeErrorKind,
  type HeaderTable,
  type HostSession,
  InequivalentError,
  nodeNameOf,
  type QueueCounts,
} from "@varve/gateway-exchanges";
import { parseTarget, RestError, RouteTable } from "@varve/listener";
import { ClusterError, exactTextOf } from "@varve/model";
import { type Entries, isKind, type Value } from "../codec/decoder.ts";
import { type Field, map, strings, typed } from "../codec/encoder.ts";
import { hasKind } from "../errors.ts";
import { tableOf } from "../mapping/incoming.ts";
import { fieldOf } from "../mapping/outgoing.ts";
import { lookUp } from "../mapping/sections.ts";
import type { Peer } from "../peer.ts";

export interface Response {
  readonly status: number;
  /** The response's body. For an error it is the cause. */
  readonly value?: Field;
}

interface Call {
  readonly peer: Peer;
  readonly host: HostSession;
  readonly body: Value;
  /** The request's path, exactly as the client sent it. */
  readonly path: string;
  readonly query: ReadonlyMap<string, string>;
}

const statuses: Readonly<Record<ExchangeErrorKind, number>> = {
  denied: 403,
  "not-found": 404,
  locked: 400,
  "in-use": 400,
  precondition: 400,
  invalid: 400,
  "too-large": 413,
  limit: 403,
  unavailable: 503,
};
const noContent: Response = { status: 204 };

export const routes: Readonly<Record<string, (call: Call, name: string) => Promise<Response>>> = {
  "GET /queues/*": async ({ host }, name) => ({ status: 200, value: queueField(host, await host.checkQueue(name)) }),
  "PUT /queues": (call) => declareQueue(call, ""),
  "PUT /queues/*": declareQueue,
  "DELETE /queues/*": async ({ host }, name) =>
    counted(await host.deleteQueue(name, { ifUnused: false, ifEmpty: false })),
  "DELETE /queues/*/messages": async ({ host }, name) => counted(await host.purgeQueue(name)),
  "PUT /exchanges/*": async ({ host, body }, name) => {
    const fields = new Body(body, ["type", "durable", "auto_delete", "internal", "arguments"]);
    const flags = {
      isDurable: fields.flag("durable", true),
      isAutoDelete: fields.flag("auto_delete"),
      isInternal: fields.flag("internal"),
    };
    await host.declareExchange({ name, type: fields.text("type") ?? "direct", ...flags, arguments: fields.arguments });
    return noContent;
  },
  "DELETE /exchanges/*": ({ host }, name) => host.deleteExchange(name, { ifUnused: false }).then(() => noContent),
  "POST /bindings": async ({ host, body }) => {
    const fields = new Body(body, ["source", "destination_queue", "destination_exchange", "binding_key", "arguments"]);
    const ends = endsOf(fields.text("source"), fields.text("destination_queue"), fields.text("destination_exchange"));
    await host.bind({ ...ends, routingKey: fields.text("binding_key") ?? "", arguments: fields.arguments });
    return noContent;
  },
  "GET /bindings": async ({ host, query }) => ({
    status: 200,
    value: (await findBindings(host, query)).map(bindingField),
  }),
  "DELETE /bindings/*": async ({ host, path }) => {
    // Its parts are decoded one by one, so each may hold a `;`.
    const { query } = parseTarget(
      `?${path
        .slice(path.lastIndexOf("/") + 1)
        .replace(/[&+]/g, encodeURIComponent)
        .replaceAll(";", "&")}`,
    );
    const digest = query.get("args") ?? "";
    const plain = {
      ...endsOf(query.get("src"), query.get("dstq"), query.get("dste")),
      routingKey: query.get("key") ?? "",
      arguments: [],
    };
    const binding =
      digest === "" ? plain : (await findBindings(host, query)).find((found) => bindingDigestOf(found) === digest);
    if (binding !== undefined) await host.unbind(binding);
    return noContent;
  },
  "PUT /auth/tokens": async ({ peer, body }) => {
    const token = body instanceof Uint8Array ? exactTextOf(body) : body;
    if (typeof token !== "string") throw new RestError(400, "the body must be a token");
    await peer.renewLogin(token);
    return noContent;
  },
};
const routeTable = new RouteTable(routes);

export async function respond(peer: Peer, method: string, path: string, body: Value): Promise<Response> {
  try {
    const { segments, query } = parseTarget(path);
    const { handler, wildcards } = routeTable.find(method, segments);
    return await handler({ peer, host: peer.host, body, path, query }, wildcards[0] ?? "");
  } catch (error) {
    return { status: statusOf(error), value: (error as Error).message };
  }
}

/**
 * Returns the HTTP-style status code for an error.
 * @throws the error, if it is unexpected.
 */
function statusOf(error: unknown): number {
  if (error instanceof RestError) return error.status;
  if (error instanceof InequivalentError) return 409;
  if (error instanceof ExchangeError) return statuses[error.kind];
  if (error instanceof ClusterError) return error.code === "SASL_AUTHENTICATION_FAILED" ? 401 : 503;
  throw error;
}

/** The map in the body of a management request. Each member throws a `RestError` for an invalid field. */
class Body {
  readonly #entries: Entries;

  constructor(body: Value, names: readonly string[]) {
    if (!isKind(body, "map")) throw new RestError(400, "the body must be a map");
    if (body.entries.some(([name]) => !names.includes(name as string)))
      throw new RestError(400, `the body's keys must be among ${names.join(", ")}`);
    this.#entries = body.entries;
  }

  get arguments(): HeaderTable {
    const value = lookUp(this.#entries, "arguments");
    if (value === null) return [];
    if (isKind(value, "map")) return tableOf(value.entries);
    throw new RestError(400, "arguments must be a map");
  }

  flag(name: string, absent = false): boolean {
    const value = lookUp(this.#entries, name) ?? absent;
    if (typeof value === "boolean") return value;
    throw new RestError(400, `${name} must be a boolean`);
  }

  text(name: string): string | undefined {
    const value = lookUp(this.#entries, name) ?? undefined;
    if (value === undefined || typeof value === "string") return value;
    throw new RestError(400, `${name} must be a string`);
  }
}

async function declareQueue({ host, body }: Call, name: string): Promise<Response> {
  const fields = new Body(body, ["durable", "exclusive", "auto_delete", "arguments"]);
  const flags = {
    isDurable: fields.flag("durable", true),
    isExclusive: fields.flag("exclusive"),
    isAutoDelete: fields.flag("auto_delete"),
  };
  const status = host.describeQueue(name) === undefined ? 201 : 200;
  return { status, value: queueField(host, await host.declareQueue({ name, ...flags, arguments: fields.arguments })) };
}

function queueField(host: HostSession, { name, messages, consumers }: QueueCounts): Field {
  const queue = host.describeQueue(name);
  if (queue === undefined) throw new RestError(404, `no queue '${name}' in vhost '${host.virtualHost}'`);
  return mapOf({
    name,
    vhost: host.virtualHost,
    durable: queue.isDurable,
    auto_delete: queue.isAutoDelete,
    exclusive: queue.isExclusive,
    type: queue.type,
    arguments: fieldOf({ kind: "table", entries: queue.arguments }),
    leader: queue.nodeId === undefined ? "" : nodeNameOf(queue.nodeId),
    replicas: strings(queue.replicas.map(nodeNameOf)),
    message_count: typed("ulong", messages),
    consumer_count: consumers,
  });
}

function counted(messages: number): Response {
  return { status: 200, value: mapOf({ message_count: typed("ulong", messages) }) };
}

function endsOf(
  source: string | undefined,
  queue: string | undefined,
  exchange: string | undefined,
): Pick<BindingSpec, "source" | "destination" | "destinationKind"> {
  if (source === undefined || (queue === undefined) === (exchange === undefined))
    throw new RestError(400, "a binding needs a source, and either a queue or an exchange as its destination");
  return { source, destination: queue ?? exchange!, destinationKind: queue === undefined ? "exchange" : "queue" };
}

async function findBindings(host: HostSession, query: ReadonlyMap<string, string>): Promise<BindingSpec[]> {
  const { source, destination, destinationKind } = endsOf(query.get("src"), query.get("dstq"), query.get("dste"));
  const bindings = await host.bindingsOf(destination, destinationKind).catch((error) => {
    if (hasKind(error, "not-found")) return [];
    throw error;
  });
  return bindings.filter((binding) => binding.source === source && binding.routingKey === (query.get("key") ?? ""));
}

function bindingField(binding: BindingSpec): Field {
  const { source, destination, destinationKind, routingKey } = binding;
  const parts = {
    src: source,
    [`dst${destinationKind[0]}`]: destination,
    key: routingKey,
    args: bindingDigestOf(binding),
  };
  const segment = Object.entries(parts).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  return mapOf({
    source,
    [`destination_${destinationKind}`]: destination,
    binding_key: routingKey,
    arguments: fieldOf({ kind: "table", entries: binding.arguments }),
    location: `/bindings/${segment.join(";")}`,
  });
}

function mapOf(fields: Readonly<Record<string, Field>>): Field {
  return map(Object.entries(fields).flat());
}
