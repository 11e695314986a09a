// Compares the budget's estimate for each kind of state with the growth of a real node's memory, and prints both.

import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { policyCost } from "../../../../packages/gateways/sqs/test/policy-cost.ts";
import { grpcConnections, grpcStreams, httpConnections, kafkaConnections } from "./client-kinds.ts";
import { groups, producers, transactionalIds } from "./coordinator-kinds.ts";
import { absentSessions, headerBindings, queueGroups, redisPatterns, topicBindings } from "./gateway-kinds.ts";
import { fill, type Kind, numbers } from "./kind.ts";
import { acls, partitions, schedules, segments, topicSettings, topics, users } from "./metadata-kinds.ts";
import { connections, retainedMessages, subscriptions } from "./mqtt-kinds.ts";
import {
  pulsarConnections,
  pulsarConsumers,
  pulsarProducers,
  pulsarReaders,
  stompConnections,
  stompQueueSubscriptions,
  stompTopicSubscriptions,
  zeromqConnections,
  zeromqSubscriptions,
} from "./protocol-kinds.ts";
import { jobs, queues } from "./queue-kinds.ts";
import { startSmallCluster } from "./small-cluster.ts";

/** Each kind with a number of additions that takes 5 to 25 MiB, when they are small and when they are large. */
const samples: [Kind, number, number?][] = [
  [groups, 9_000, 100],
  [transactionalIds, 10_000, 8_000],
  [producers, 1_000],
  [queues, 400, 20],
  [jobs, 60, 20],
  [schedules, 4_000],
  [retainedMessages, 100, 50],
  [partitions, 8],
  [topics, 400],
  [segments, 80],
  [topicSettings, 100],
  [users, 50, 40],
  [acls, 150, 80],
  [connections, 1_000],
  [subscriptions, 100, 100],
  [absentSessions, 2_000, 100],
  [queueGroups, 10, 4],
  [redisPatterns, 10, 2],
  [topicBindings, 60, 20],
  [headerBindings, 60, 6],
  [stompConnections, 600],
  [stompTopicSubscriptions, 12],
  [stompQueueSubscriptions, 16],
  [zeromqConnections, 600],
  [zeromqSubscriptions, 48, 16],
  [pulsarConnections, 600],
  [pulsarProducers, 16],
  [pulsarConsumers, 8],
  [pulsarReaders, 8],
  [grpcConnections, 500],
  [grpcStreams, 40],
  [kafkaConnections, 1_000],
  [httpConnections, 1_000],
];
const cases = samples.flatMap(([kind, small, large]) => [
  { kind, title: kind.name, count: small, isLarge: false },
  ...(large === undefined ? [] : [{ kind, title: `large ${kind.name}`, count: large, isLarge: true }]),
]);

test.for(cases)("the estimate covers the heap of $title", async ({ kind, title, count, isLarge }) => {
  // V8 would drop about 5 MB of the code that ran at the start, and so hide as much growth.
  await using cluster = await startSmallCluster({
    nodes: 1,
    protocols: kind.protocols,
    extraNodeFlags: ["--no-flush-bytecode"],
  });
  const state = await kind.open(cluster, isLarge);
  async function measureAfter(additions: number) {
    expect(await fill(cluster, state, [], additions)).toBeUndefined();
    // The budget hears of some state once a second.
    await delay(2_000 + (state.settleMs ?? 0));
    const { heapUsed, arrayBuffers } = await cluster.memory(1);
    const budget = await cluster.metric(1, "varve_memory_budget_bytes");
    return { heapUsed, arrayBuffers, budget, estimate: await cluster.metric(1, "varve_memory_state_bytes") };
  }
  // The first additions load and compile code.
  let before = await measureAfter(Math.ceil(count / 4));
  let after = await measureAfter(count);
  // The estimate has buffers only while the total is the fuller bound, so both readings must be of one bound.
  if (after.budget !== before.budget) [before, after] = [after, await measureAfter(count)];
  const [heap, buffers, estimate] = (["heapUsed", "arrayBuffers", "estimate"] as const).map((key) =>
    Math.round((after[key] - before[key]) / (count * state.entities)),
  );
  console.log(`${title}: ${heap} B of heap and ${buffers} B of buffers each; the estimate is ${estimate} B`);
  await state.free?.([]);
  expect(estimate).toBeGreaterThan(0.8 * heap);
});

const deny = { Effect: "Deny", Principal: "*", Action: "*" };
const sourceArns = (patterns: unknown[]) => ({ ...deny, Condition: { ArnLike: { "aws:SourceArn": patterns } } });

// A queue's policy may have 8,192 characters.
test.for([
  ["one usual statement", { ...sourceArns(["arn:aws:sns:eu-west-1:000000000000:orders"]), Action: "sqs:SendMessage" }],
  ["many statements", numbers(150).map(() => deny)],
  ["many resources", { ...deny, Resource: numbers(2_000).map(() => "*") }],
  ["many one-digit patterns", sourceArns(numbers(4_000).map((at) => at % 10))],
  ["many wildcards", sourceArns(["ab*".repeat(2_600)])],
] as const)("the estimate covers the heap of an SQS policy with %s", ([title, Statement]) => {
  const policy = JSON.stringify({ Statement });
  const { heap, estimate } = policyCost(policy);
  console.log(`an SQS policy with ${title}: ${heap.toFixed(1)} B of heap for each of ${policy.length} characters`);
  expect(estimate).toBeGreaterThan(0.8 * heap);
});
