// The `varve queue` commands.

import { type Command, command } from "../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";
import { changeFlags } from "../group/flags.ts";
import { configFlags, peekFlags, pruneFlags, type QueueFlags, redriveFlags, scopeFlags, topicFlags } from "./flags.ts";

const flags: QueueFlags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = Object.keys(flags);
const group = { usage: "<group>", about: "The group id of the queue's workers" };

export const queueCommands: readonly Command[] = [
  command({
    path: "queue list",
    alias: "ls",
    about: "List the queues",
    flags,
    shared,
    example: "queue ls",
    load: () => import("../commands/queue-list.ts"),
  }),
  command({
    path: "queue describe",
    alias: "desc",
    about: "Show a queue's depth, oldest job and workers",
    arguments: [group],
    flags,
    shared,
    example: "queue desc mailer",
    load: () => import("../commands/queue-describe.ts"),
  }),
  command({
    path: "queue peek",
    about: "Show a queue's first unfinished jobs or dead letters, without taking them",
    arguments: [group],
    flags: { ...flags, ...peekFlags, ...scopeFlags },
    shared,
    example: "queue peek mailer --dead -n 5",
    load: () => import("../commands/queue-peek.ts"),
  }),
  command({
    path: "queue config",
    about: "Show or change a queue's settings",
    arguments: [group],
    flags: { ...flags, ...configFlags },
    shared,
    example: "queue config mailer --set share.delivery.count.limit=10",
    load: () => import("../commands/queue-config.ts"),
  }),
  command({
    path: "queue redrive",
    about: "Put a queue's dead letters back as new jobs",
    arguments: [group],
    flags: { ...flags, ...redriveFlags, ...changeFlags },
    shared,
    example: "queue redrive mailer --yes",
    load: () => import("../commands/queue-redrive.ts"),
  }),
  command({
    path: "queue purge",
    about: "Drop a queue's unfinished jobs; their records stay in the topic",
    arguments: [group],
    flags: { ...flags, ...scopeFlags, ...changeFlags },
    shared,
    example: "queue purge mailer --yes",
    load: () => import("../commands/queue-purge.ts"),
  }),
  command({
    path: "queue remove",
    alias: "rm",
    about: "Delete a queue that has no workers, or only its progress in some topics",
    arguments: [group],
    flags: { ...flags, ...topicFlags, ...changeFlags },
    shared,
    example: "queue rm mailer --yes",
    load: () => import("../commands/queue-remove.ts"),
  }),
  command({
    path: "queue prune",
    about: "Delete unused queues, with their empty dead-letter topics",
    flags: { ...flags, ...pruneFlags, ...changeFlags },
    shared,
    example: "queue prune --prefix test- --idle 1h --yes",
    load: () => import("../commands/queue-prune.ts"),
  }),
];
