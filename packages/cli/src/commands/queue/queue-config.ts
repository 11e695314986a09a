// `varve queue config`: shows or changes a queue's settings.

import { printValue, queueConfigTable } from "@varve/model";
import type { Invocation } from "../../definition/command.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { printable, table } from "../../terminal/table.ts";
import type { configFlags, QueueFlags } from "./flags.ts";
import { withQueue } from "./with-queue.ts";

type Flags = QueueFlags & typeof configFlags;

export function run(invocation: Invocation<Flags>): Promise<number> {
  return invocation.flags.set.length + invocation.flags.unset.length === 0 ? show(invocation) : change(invocation);
}

async function show(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, signal } = invocation;
  const config = await withQueue(invocation, async (queues, groupId) => {
    const stored = await queues.config(groupId, { signal });
    // Only describing tells a queue without settings from a mistyped id.
    return Object.keys(stored).length > 0 ? stored : (await queues.describe(groupId, { signal })).config;
  });
  const defaults = Object.fromEntries(
    Object.entries(queueConfigTable).map(([key, property]) => [key, printValue(property.default)]),
  );
  const entries = Object.entries({ ...defaults, ...config }).map(([key, value]) => ({
    key,
    value,
    isDefault: !Object.hasOwn(config, key),
  }));
  const rows = entries.map(({ key, value, isDefault }) => [key, value || "-", isDefault ? "default" : "set"]);
  if (flags.format === "json") output.json(entries);
  else output.print(table(["SETTING", "VALUE", "SOURCE"], rows));
  return 0;
}

async function change(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const set = parseTopicSettings("--set", flags.set, "share.order=key");
  const { unset, "dry-run": isDryRun } = flags;
  const isNew = await withQueue(invocation, async (queues, groupId) => {
    const listed = await queues.list({ signal });
    const hadSettings = Object.keys(await queues.config(groupId, { signal })).length > 0;
    await queues.configure(groupId, { set, unset }, { validateOnly: isDryRun, signal });
    return !hadSettings && !listed.some((queue) => queue.groupId === groupId);
  });
  const changes = [
    ...Object.entries(set).map(([key, value]) => `${key}=${value}`),
    ...unset.map((key) => `${key} at its default`),
  ];
  if (flags.format === "json") output.json({ groupId: args[0], changed: !isDryRun, isNew, set, unset });
  else
    output.print(
      printable(`${isNew ? "the new queue " : ""}${args[0]} ${isDryRun ? "could have" : "has"} ${changes.join(", ")}`),
    );
  return 0;
}
