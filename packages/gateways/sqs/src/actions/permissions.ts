// AddPermission and RemovePermission. They edit the attribute `Policy`, which is stored and permits nothing.

import type { Action, Call } from "../call.ts";
import { invalidValue, noSuchQueue, quoted } from "../errors.ts";
import { mergeAttributes, parseAttributes } from "../queues/attributes.ts";
import type { Queue } from "../queues/definition.ts";
import { queueNameOf } from "../queues/lookup.ts";
import { arnOf } from "../queues/names.ts";
import { type Input, missing } from "../wire/input.ts";

/** One statement of a queue's policy. A client's own policy can have any JSON value in its place. */
type Statement = { readonly Sid?: unknown } | null;

export const addPermission: Action = async (call) => {
  const { input, node, region } = call;
  const label = input.requiredText("Label");
  if (!/^[\w-]{1,80}$/.test(label)) throw invalidValue("a Label has 1 to 80 letters, digits, hyphens and underscores");
  const accounts = requiredTexts(input, "AWSAccountIds", /^\d{12}$/);
  const actions = requiredTexts(input, "Actions", /^(?:\*|[A-Za-z]{1,80})$/);
  const added = {
    Sid: label,
    Effect: "Allow",
    Principal: { AWS: oneOrMany(accounts.map((account) => `arn:aws:iam::${account}:root`)) },
    Action: oneOrMany(actions.map((action) => `SQS:${action}`)),
    Resource: arnOf(region, queueNameOf(call)),
  };
  await changeStatements(call, (statements) => {
    if (statements.some((statement) => statement?.Sid === label))
      throw invalidValue(`the policy already has the label ${quoted(label)}`);
    return [...statements, added];
  });
  node.ignore("queue attribute", "Policy");
  return undefined;
};

export const removePermission: Action = async (call) => {
  const label = call.input.requiredText("Label");
  await changeStatements(call, (statements) => {
    const kept = statements.filter((statement) => statement?.Sid !== label);
    if (kept.length === statements.length) throw invalidValue(`the policy has no label ${quoted(label)}`);
    return kept;
  });
  return undefined;
};

const oneOrMany = (items: readonly string[]) => (items.length === 1 ? items[0] : items);

function requiredTexts(input: Input, name: string, form: RegExp): string[] {
  const items = input.texts(name);
  if (items.length === 0) throw missing(name);
  for (const item of items) if (!form.test(item)) throw invalidValue(`${quoted(item)} is not valid in ${name}`);
  return items;
}

/** Changes the statements of a queue's policy. A policy without statements is removed. */
async function changeStatements(call: Call, next: (statements: Statement[]) => Statement[]): Promise<void> {
  const { node, caller, region, signal } = call;
  const change = ({ name, attributes: definition }: Queue) => {
    const { Policy } = definition.attributes;
    const policy: { readonly Statement?: Statement | Statement[]; readonly [name: string]: unknown } = Policy
      ? JSON.parse(Policy)
      : { Version: "2008-10-17", Id: `${arnOf(region, name)}/SQSDefaultPolicy` };
    const statements = next([policy.Statement ?? []].flat());
    const text = statements.length === 0 ? "" : JSON.stringify({ ...policy, Statement: statements });
    const changes = parseAttributes(name, new Map([["Policy", text]]));
    return { attributes: { ...definition, attributes: mergeAttributes(definition.attributes, changes) } };
  };
  if ((await node.queues.update(caller, queueNameOf(call), change, signal)) === undefined) throw noSuchQueue();
}
