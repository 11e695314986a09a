// The handle of a move task. Varve's form is QUEUE:ID. AWS's form, which `sqs.strict` hands out, is JSON in base64.

import { encodeJson, exactTextOf, toBase64 } from "@varve/model";
import type { Call } from "../call.ts";
import { tryFromBase64 } from "../wire/bytes.ts";
import { arnOf } from "./names.ts";

const awsForm = /^\{"taskId":"([^"]*)","sourceArn":"[^"]*:([^":]*)"\}$/;

export function taskHandleOf({ node, region }: Call, queueName: string, taskId: string): string {
  if (!node.isStrict) return `${queueName}:${taskId}`;
  return toBase64(encodeJson({ taskId, sourceArn: arnOf(region, queueName) }));
}

/**
 * Parses a move task's handle in its strict or its ordinary form, since a task can outlast a change of
 * `sqs.strict`.
 * @returns undefined for other text.
 */
export function parseTaskHandle(handle: string): { readonly queueName: string; readonly taskId: string } | undefined {
  const [name = "", id] = handle.split(":", 2);
  if (id !== undefined) return { queueName: name, taskId: id };
  const bytes = tryFromBase64(handle);
  const [, taskId, queueName] = awsForm.exec((bytes && exactTextOf(bytes)) ?? "") ?? [];
  return taskId === undefined || queueName === undefined ? undefined : { queueName, taskId };
}
