// The actions with `sqs.strict`: AWS's further checks and its error codes, as wrappers around the default actions.
// Programs may rely on what the defaults accept and throw, so none of this applies without the setting.

import { entryNameOf, homeTopicOf, requireClaim } from "@varve/gateway";
import { entriesOf } from "../actions/batch.ts";
import { actions } from "../actions/index.ts";
import type { Action, Call } from "../call.ts";
import { invalidValue, SqsError, type SqsErrorType } from "../errors.ts";
import { unknownAttribute } from "../queues/attributes.ts";
import { queueNameOf, requireQueue, withQueue } from "../queues/lookup.ts";
import { isFifoName } from "../queues/names.ts";
import { parseTaskHandle } from "../queues/task-handles.ts";
import { isAllowedText } from "../wire/bytes.ts";
import type { Output } from "../wire/codec.ts";
import type { Input } from "../wire/input.ts";
import type { Cooldowns } from "./cooldowns.ts";

type Wrapper = (action: Action) => Action;

export function strictActions(cooldowns: Cooldowns): ReadonlyMap<string, Action> {
  // The first wrapper is the outermost.
  const wrappers: Readonly<Record<string, readonly Wrapper[]>> = {
    CancelMessageMoveTask: [checking(requireTaskHandle)],
    ChangeMessageVisibility: [notInflightAsInvalid],
    ChangeMessageVisibilityBatch: [notInflightAsInvalid],
    CreateQueue: [notAtQueueUrl("CreateQueue"), checking(checkNewQueueType), notAfterDelete(cooldowns)],
    DeleteQueue: [recordingDelete(cooldowns)],
    ListQueues: [notAtQueueUrl("ListQueues")],
    PurgeQueue: [oncePerMinute(cooldowns)],
    SendMessage: [badAttributeAsInvalid],
    SendMessageBatch: [checking(requireFifoIds), withoutEmptyFailed, badAttributeAsInvalid],
    SetQueueAttributes: [checking(checkUnchangedQueueType)],
    StartMessageMoveTask: [asInvalidValue("UnsupportedOperation", (message) => message)],
  };
  return new Map(
    Array.from(actions, ([name, action]) => [
      name,
      (wrappers[name] ?? []).reduceRight((next, wrap) => wrap(next), action),
    ]),
  );
}

function checking(check: (call: Call) => void | Promise<void>): Wrapper {
  return (action) => async (call) => {
    await check(call);
    return action(call);
  };
}

/**
 * Turns an error of a request, or of an entry of a batch, into InvalidParameterValue.
 * @param messageOf returns undefined to leave the error unchanged.
 */
function asInvalidValue(type: SqsErrorType, messageOf: (message: string, entry: Input) => string | undefined): Wrapper {
  const { code } = new SqsError(type, "");
  const translateEntry = ({ input }: Call, failed: Output): Output => {
    const entry = failed.Code === code ? entriesOf(input).find((one) => one.text("Id") === failed.Id) : undefined;
    const Message = entry && messageOf(String(failed.Message), entry);
    return Message === undefined ? failed : { ...failed, Code: "InvalidParameterValue", Message };
  };
  return (action) => async (call) => {
    try {
      const output = await action(call);
      if (!Array.isArray(output?.Failed)) return output;
      return { ...output, Failed: output.Failed.map((failed: Output) => translateEntry(call, failed)) };
    } catch (error) {
      const isMatch = error instanceof SqsError && error.type === type;
      const message = isMatch ? messageOf(error.message, call.input) : undefined;
      throw message === undefined ? error : invalidValue(message);
    }
  };
}

/**
 * Reports a message that is not in flight as InvalidParameterValue, in AWS's wording, by which programs recognize
 * this case.
 */
const notInflightAsInvalid = asInvalidValue("MessageNotInflight", (_, entry) => {
  const reason = "Message does not exist or is not available for visibility timeout change.";
  return `Value ${entry.text("ReceiptHandle")} for parameter ReceiptHandle is invalid. Reason: ${reason}`;
});

/** Reports an invalid attribute as InvalidParameterValue, since AWS keeps InvalidMessageContents for the body. */
const badAttributeAsInvalid = asInvalidValue("InvalidMessageContents", (message, entry) =>
  isAllowedText(entry.text("MessageBody") ?? "") ? message : undefined,
);

const withoutEmptyFailed: Wrapper = (action) => async (call) => {
  const output = await action(call);
  return Array.isArray(output?.Failed) && output.Failed.length === 0 ? { ...output, Failed: undefined } : output;
};

/**
 * Rejects an action that is sent to a queue's URL. The query codec passes the request's path as QueueUrl; another
 * path may be a proxy's prefix.
 */
function notAtQueueUrl(name: string): Wrapper {
  return checking(({ input }) => {
    if (/^\/\d{12}\/[^/]/.test(input.text("QueueUrl") ?? ""))
      throw new SqsError("InvalidAction", `The action ${name} is not valid for this endpoint.`);
  });
}

function requireTaskHandle({ input }: Call): void {
  if (parseTaskHandle(input.requiredText("TaskHandle")) === undefined)
    throw invalidValue("TaskHandle is not the handle of a move task");
}

function checkNewQueueType({ input }: Call): void {
  if (input.textMap("Attributes").get("FifoQueue")?.toLowerCase() === "false") throw unknownAttribute("FifoQueue");
}

async function checkUnchangedQueueType(call: Call): Promise<void> {
  const value = call.input.textMap("Attributes").get("FifoQueue");
  if (value === undefined) return;
  if (!isFifoName((await requireQueue(call, "alter")).name)) throw unknownAttribute("FifoQueue");
  if (value.toLowerCase() !== "true") throw new SqsError("InvalidAttributeValue", "FifoQueue cannot be changed");
}

/** Fails a whole FIFO batch, before any entry is stored, if an entry lacks a required id. */
function requireFifoIds(call: Call): Promise<void> {
  const entries = entriesOf(call.input);
  const isMissing = (name: string) => entries.some((entry) => entry.text(name) === undefined);
  return withQueue(call, "write", async ({ name, attributes: { attributes } }) => {
    if (!isFifoName(name)) return;
    if (isMissing("MessageGroupId")) throw invalidValue("every entry needs a MessageGroupId");
    if (attributes.ContentBasedDeduplication !== "true" && isMissing("MessageDeduplicationId"))
      throw invalidValue("every entry needs a MessageDeduplicationId, or the queue ContentBasedDeduplication");
  });
}

function oncePerMinute(cooldowns: Cooldowns): Wrapper {
  return (purge) => async (call) => {
    const { id, name } = await requireQueue(call, "read");
    if (await cooldowns.isActive(["purge", id], call.signal))
      throw new SqsError(
        "PurgeQueueInProgress",
        `Only one PurgeQueue operation on ${name} is allowed every 60 seconds.`,
      );
    await purge(call);
    await cooldowns.start(["purge", id], call.signal);
    return undefined;
  };
}

function recordingDelete(cooldowns: Cooldowns): Wrapper {
  return (remove) => async (call) => {
    await remove(call);
    await cooldowns.start(["delete", queueNameOf(call)], call.signal);
    return undefined;
  };
}

function notAfterDelete(cooldowns: Cooldowns): Wrapper {
  return checking(async ({ caller, input, signal }) => {
    const name = input.requiredText("QueueName");
    if (!(await cooldowns.isActive(["delete", name], signal))) return;
    // The error below tells that the queue existed.
    const clientName = entryNameOf("sqs", name, name);
    requireClaim(caller, clientName, homeTopicOf(clientName));
    const message = "You must wait 60 seconds after deleting a queue before you can create another with the same name.";
    throw new SqsError("QueueDeletedRecently", message);
  });
}
