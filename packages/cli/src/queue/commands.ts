// The `varve queue` commands.

import { type Argument, type Command, command } from "../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";
import { changeFlags } from "../group/flags.ts";
import {
  configFlags,
  createFlags,
  deadLetterFlags,
  letterFlags,
  peekFlags,
  pruneFlags,
  type QueueFlags,
  redriveFlags,
  scopeFlags,
  stateFlags,
  topicFlags,
} from "./flags.ts";

export const flags: QueueFlags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
export const shared: readonly string[] = Object.keys(flags);
export const group: Argument = { usage: "<group>", about: "The group id of the queue's workers" };

export const queueCommands: readonly Command[] = [
  command({
    path: "queue create",
    about: "Create a queue ahead of its workers, so that retention keeps its jobs",
    arguments: [group, { usage: "<topic...>", about: "The topics that hold its jobs" }],
    flags: { ...flags, ...createFlags },
    shared,
    example: "queue create mailer mail",
    load: () => import("../commands/queue-create.ts"),
  }),
  command({
    path: "queue list",
    alias: "ls",
    about: "List the queues with their depth and dead letters",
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
    about: "List a queue's unfinished jobs or dead letters, without taking them",
    arguments: [group],
    flags: { ...flags, ...peekFlags, ...stateFlags, ...scopeFlags, ...deadLetterFlags },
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
    path: "queue pause",
    about: "Deliver no jobs until the queue is resumed; running ones finish",
    arguments: [group],
    flags,
    shared,
    example: "queue pause mailer",
    load: async () => ({ run: (await import("../commands/queue-pause.ts")).pause }),
  }),
  command({
    path: "queue resume",
    about: "Deliver the jobs of a paused queue again",
    arguments: [group],
    flags,
    shared,
    example: "queue resume mailer",
    load: async () => ({ run: (await import("../commands/queue-pause.ts")).resume }),
  }),
  command({
    path: "queue redrive",
    about: "Put the dead letters of a queue, a `run` group or a pipeline back",
    arguments: [group],
    flags: { ...flags, ...redriveFlags, ...letterFlags, ...deadLetterFlags, ...changeFlags },
    shared,
    example: "queue redrive mailer --yes",
    load: () => import("../commands/queue-redrive.ts"),
  }),
  command({
    path: "queue discard",
    about: "Settle dead letters without running them again",
    arguments: [group],
    flags: { ...flags, ...letterFlags, ...deadLetterFlags, ...changeFlags },
    shared,
    example: "queue discard mailer --letter 0:42 --yes",
    load: () => import("../commands/queue-discard.ts"),
  }),
  command({
    path: "queue purge",
    about: "Drop a queue's unfinished jobs; their records stay in the topic",
    arguments: [group],
    flags: { ...flags, ...stateFlags, ...scopeFlags, ...changeFlags },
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
