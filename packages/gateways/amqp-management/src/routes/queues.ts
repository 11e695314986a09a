// The routes of queues.

import { argumentsJson, nodeNameOf, type QueueEntry } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { type Call, flagOf, found, type Route, type Routes, Status } from "../call.ts";
import type { Fields } from "../fields.ts";
import { lengthDetailsOf } from "../length-samples.ts";
import { listingParameters, listNamed } from "../listing.ts";
import { mapQueues } from "../queue-counts.ts";
import { messageStatsOf } from "../rates.ts";

const statsParameters = ["disable_stats", "enable_queue_totals", "lengths_age", "lengths_incr"];
const lengthFields = ["messages", "messages_ready", "messages_unacknowledged"];

const listQueues: Route = {
  query: [...listingParameters, ...statsParameters],
  async handle(call, virtualHost?: string) {
    const describe = (queues: readonly QueueEntry[]) =>
      mapQueues(queues, call.signal, (queue) => queueJson(call, queue));
    const numericFields = ["consumers", ...(wantsFigures(call) ? lengthFields : [])];
    return listNamed(call, await call.management.list("queue", virtualHost), describe, numericFields);
  },
};

export const queueRoutes: Routes = {
  "GET /queues": listQueues,
  "GET /queues/*": listQueues,
  "GET /queues/*/*": {
    query: statsParameters,
    handle: (call, virtualHost, name) => queueJson(call, found(call.management.queue(virtualHost, name))),
  },
  "PUT /queues/*/*": async (call: Call, virtualHost: string, name: string) =>
    new Status(await putQueue(call, virtualHost, name, call.body)),
  "DELETE /queues/*/*": {
    query: ["if-empty", "if-unused"],
    async handle(call, virtualHost, name) {
      const conditions = { ifEmpty: flagOf(call, "if-empty"), ifUnused: flagOf(call, "if-unused") };
      const queue = call.management.queue(virtualHost, name);
      await call.management.inHost(virtualHost, (session) => session.deleteQueue(name, conditions));
      found(queue);
      return new Status();
    },
  },
  "DELETE /queues/*/*/contents": async ({ management }: Call, virtualHost: string, name: string) => {
    await management.inHost(virtualHost, (session) => session.purgeQueue(name));
    return new Status();
  },
};

/**
 * Declares a queue.
 * @returns whether the queue is new.
 */
export async function putQueue(
  { management }: Call,
  virtualHost: string,
  name: string,
  fields: Fields,
): Promise<boolean> {
  const type = fields.only("durable", "auto_delete", "arguments", "type").text("type") || "classic";
  const given = fields.arguments;
  const isTyped = type === "classic" || given.some(([key]) => key === "x-queue-type");
  if (name === "") throw new RestError(400, "a queue needs a name");
  const spec = {
    name,
    isDurable: fields.flag("durable", true),
    isAutoDelete: fields.flag("auto_delete"),
    isExclusive: false,
    arguments: isTyped ? given : [...given, ["x-queue-type", type] as const],
  };
  const isNew = management.queue(virtualHost, name) === undefined;
  await management.inHost(virtualHost, (session) => session.declareQueue(spec));
  return isNew;
}

export function queueDefinitionOf({ management }: Call, queue: QueueEntry): object {
  const { name, virtualHost: vhost, isDurable: durable, isAutoDelete } = queue;
  const { type } = management.describeQueue(queue);
  return {
    name,
    vhost,
    durable,
    auto_delete: isAutoDelete,
    type,
    arguments: JSON.parse(argumentsJson(queue.arguments)),
  };
}

function wantsFigures(call: Call): boolean {
  return !flagOf(call, "disable_stats") || flagOf(call, "enable_queue_totals");
}

async function queueJson(call: Call, queue: QueueEntry): Promise<object> {
  const { management, context } = call;
  const { type, nodeId, replicas, appliedPolicy } = management.describeQueue(queue);
  const hasStats = !flagOf(call, "disable_stats");
  const figures = wantsFigures(call) ? await management.figuresOf(queue) : undefined;
  const node = nodeId === undefined ? undefined : nodeNameOf(nodeId);
  return {
    ...queueDefinitionOf(call, queue),
    exclusive: queue.isExclusive,
    state: node === undefined ? "down" : "running",
    node,
    leader: node,
    members: replicas.map(nodeNameOf),
    policy: appliedPolicy?.name,
    effective_policy_definition: appliedPolicy?.definition ?? {},
    delivery_limit: type === "quorum" ? (queue.rules.deliveryLimit ?? "unlimited") : undefined,
    consumers: figures?.consumers ?? management.consumersOf(queue),
    messages: figures && figures.ready + figures.unacked,
    messages_ready: figures?.ready,
    messages_unacknowledged: figures?.unacked,
    ...(figures && lengthDetailsOf(call, queue, figures)),
    message_stats:
      hasStats && figures?.totals
        ? messageStatsOf(queue, figures.totals, context.gateway.ports.clock.monotonicMs())
        : undefined,
  };
}
