// Starts, lists and cancels the tasks that move messages out of a dead-letter queue.

import type { NamedAccess } from "@varve/gateway";
import { requesterOf } from "../access/policy-guard.ts";
import type { Action, Call } from "../call.ts";
import { invalidValue, SqsError } from "../errors.ts";
import { sqsListedMovesMax, sqsMoveRateMax } from "../limits.ts";
import { moveStep } from "../messages/mover.ts";
import type { Queue } from "../queues/definition.ts";
import { findQueue, sourceQueuesOf } from "../queues/lookup.ts";
import type { MoveTask } from "../queues/move-tasks.ts";
import { arnOf, isFifoName, nameOfArn } from "../queues/names.ts";
import { parseTaskHandle, taskHandleOf } from "../queues/task-handles.ts";
import { uuidOf } from "../wire/bytes.ts";

export const startMessageMoveTask: Action = async (call) => {
  const { node, caller, input, signal } = call;
  const perSecondMax = input.integer("MaxNumberOfMessagesPerSecond", 1, sqsMoveRateMax);
  const source = await queueOfArn(call, "SourceArn", "read");
  const target = input.text("DestinationArn") ? await queueOfArn(call, "DestinationArn", "write") : undefined;
  if (target !== undefined && (target.id === source.id || isFifoName(target.name) !== isFifoName(source.name)))
    throw invalidValue("the destination must be another queue of the same type as the source");
  if ((await sourceQueuesOf(call, source.name).next()).done)
    throw invalidValue("the source must be the dead-letter queue of another queue");
  const requester = requesterOf(call);
  for (const action of ["sqs:ReceiveMessage", "sqs:DeleteMessage"]) node.policies.require(requester, action, source);
  const { ready } = await node.queues.counts(caller, source, signal);
  const nowMs = Math.floor(node.ports.clock.wallMs());
  const task: MoveTask = {
    id: uuidOf(node.ports.entropy.bytes(16)),
    status: "RUNNING",
    destination: target?.name,
    perSecondMax,
    total: ready,
    moved: 0,
    startedMs: nowMs,
    reportedMs: nowMs,
  };
  // The task outlives the connection, but not the user or its ACLs.
  const { principal, quotasOf } = caller.session;
  const callerNow = () => ({ ...caller, session: { principal, quotasOf, permissions: node.permissionsOf(principal) } });
  await node.moves.start(source, task, moveStep(node, callerNow, requester, source, task), signal);
  return { TaskHandle: taskHandleOf(call, source.name, task.id) };
};

export const listMessageMoveTasks: Action = async (call) => {
  const { node, input, region, signal } = call;
  const limit = input.integer("MaxResults", 1, sqsListedMovesMax) ?? 1;
  const source = await queueOfArn(call, "SourceArn", "describe");
  const Results = (await node.moves.list(source, signal)).slice(0, limit).map((task) => ({
    TaskHandle: task.status === "RUNNING" ? taskHandleOf(call, source.name, task.id) : undefined,
    Status: task.status,
    SourceArn: arnOf(region, source.name),
    DestinationArn: task.destination && arnOf(region, task.destination),
    MaxNumberOfMessagesPerSecond: task.perSecondMax,
    ApproximateNumberOfMessagesMoved: task.moved,
    ApproximateNumberOfMessagesToMove: task.total,
    FailureReason: task.failure,
    StartedTimestamp: task.startedMs,
  }));
  return { Results };
};

export const cancelMessageMoveTask: Action = async (call) => {
  const handle = parseTaskHandle(call.input.requiredText("TaskHandle"));
  const source = handle && (await findQueue(call, handle.queueName, "read"));
  const task = source && (await call.node.moves.cancel(source, handle.taskId, call.signal));
  if (task === undefined) throw new SqsError("ResourceNotFoundException", "no running task has this handle");
  return { ApproximateNumberOfMessagesMoved: task.moved };
};

async function queueOfArn(call: Call, parameter: string, access: NamedAccess): Promise<Queue> {
  const queue = await findQueue(call, nameOfArn(call.input.requiredText(parameter), parameter), access);
  if (queue === undefined) throw new SqsError("ResourceNotFoundException", `the queue of ${parameter} does not exist`);
  return queue;
}
