// Checks a request against the `Policy` of the queue or topic that it names, before its action runs.

import type { NamedRegistry } from "@varve/gateway";
import { clusterResource } from "@varve/model";
import type { Call } from "../call.ts";
import { orError } from "../errors.ts";
import { queueNameOf } from "../queues/lookup.ts";
import { nameOfArn } from "../queues/names.ts";
import { parseTaskHandle } from "../queues/task-handles.ts";
import { publishedTopicNameOf, topicNameOf } from "../sns/lookup.ts";
import { subscriptionKeyOfArn, topicNameOfKey } from "../sns/names.ts";
import type { ApiName } from "../wire/codec.ts";
import type { Requester, Resource } from "./policies.ts";

const accesses = ["describe", "write", "read", "alter", "delete"] as const;

export function requesterOf({ caller, isSecure }: Call): Requester {
  return { user: caller.session.principal.user, isSecure };
}

/**
 * Checks a request against its queue's or topic's policy. Bad names, missing resources and ACLs are left to the
 * action.
 * @throws {SqsError} AccessDenied
 */
export async function requirePolicy(call: Call, api: ApiName, action: string): Promise<void> {
  const { node, caller, signal } = call;
  if (!node.policies.areEnforced || api === "STS") return;
  // Otherwise a deny of every action could never be lifted.
  if (/^[GS]et(Queue|Topic)Attributes$/.test(action) && caller.session.permissions.allows("alter", clusterResource))
    return;
  const name = orError(() => (api === "SQS" ? queueOf(call, action) : topicOf(call, action)));
  if (typeof name !== "string") return;
  const registry: Pick<NamedRegistry<Resource["attributes"]>, "cached" | "hasTopic" | "allows"> = api === "SQS"
    ? node.queues
    : node.sns().topics;
  const resource = await registry.cached(name, signal);
  if (!resource?.attributes.attributes.Policy || !registry.hasTopic(resource)) return;
  // A caller without any right must not learn from the error that the resource exists.
  if (!accesses.some((access) => registry.allows(caller, access, resource))) return;
  node.policies.require(requesterOf(call), `${api.toLowerCase()}:${action.replace(/Batch$/, "")}`, resource);
}

function queueOf(call: Call, action: string): string | undefined {
  const { input } = call;
  switch (action) {
    case "CreateQueue":
    case "ListQueues":
      return undefined;
    case "GetQueueUrl":
      return input.text("QueueName");
    case "StartMessageMoveTask":
    case "ListMessageMoveTasks":
      return nameOfArn(input.text("SourceArn"), "SourceArn");
    case "CancelMessageMoveTask":
      return parseTaskHandle(input.requiredText("TaskHandle"))?.queueName;
    default:
      return queueNameOf(call);
  }
}

function topicOf(call: Call, action: string): string | undefined {
  switch (action) {
    case "CreateTopic":
    case "ListTopics":
    case "ListSubscriptions":
      return undefined;
    case "Publish":
      return publishedTopicNameOf(call);
    case "TagResource":
    case "UntagResource":
    case "ListTagsForResource":
      return topicNameOf(call, "ResourceArn");
    case "Unsubscribe":
    case "GetSubscriptionAttributes":
    case "SetSubscriptionAttributes":
      return topicNameOfKey(subscriptionKeyOfArn(call.input.requiredText("SubscriptionArn")));
    default:
      return topicNameOf(call);
  }
}
