// The `varve mirror` branch of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { changeFlags } from "../group/flags.ts";
import { createFlags, promoteFlags, removeFlags } from "./flags.ts";

const onCluster = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = ["format", "bootstrap", "timeout"];

export const mirrorCommands: readonly Command[] = [
  command({
    path: "mirror create",
    about: "Copy the topics of a Kafka or Varve cluster at the same offsets; repeat it to change a mirror",
    arguments: [{ usage: "<name>", about: "A name for the mirror" }],
    flags: { ...onCluster, ...createFlags },
    shared,
    example: "mirror create legacy --from kafka://kafka-1:9092 --topics 'orders*'",
    load: () => import("./mirror-create.ts"),
  }),
  command({
    path: "mirror status",
    about: "Show the lag and the problems of mirrors",
    arguments: [{ usage: "[name]", about: "Lists this mirror's topics too" }],
    flags: onCluster,
    shared,
    example: "mirror status legacy",
    load: () => import("./mirror-status.ts"),
  }),
  command({
    path: "mirror promote",
    about: "Wait until the source is copied and has stopped changing, make the topics writable, and remove the mirror",
    arguments: [{ usage: "<name>", about: "The mirror" }],
    flags: { ...onCluster, ...promoteFlags, ...changeFlags },
    shared,
    example: "mirror promote legacy --yes",
    load: () => import("./mirror-promote.ts"),
  }),
  command({
    path: "mirror pause",
    about: "Stop copying; the topics stay read-only",
    arguments: [{ usage: "<name>", about: "The mirror" }],
    flags: onCluster,
    shared,
    example: "mirror pause legacy",
    load: () => import("./mirror-pause.ts"),
  }),
  command({
    path: "mirror resume",
    about: "Go on copying after a pause",
    arguments: [{ usage: "<name>", about: "The mirror" }],
    flags: onCluster,
    shared,
    example: "mirror resume legacy",
    load: () => import("./mirror-resume.ts"),
  }),
  command({
    path: "mirror remove",
    about: "Remove a mirror, and delete its copies of the topics",
    arguments: [{ usage: "<name>", about: "The mirror" }],
    flags: { ...onCluster, ...changeFlags, ...removeFlags },
    shared,
    example: "mirror remove legacy --yes",
    load: () => import("./mirror-remove.ts"),
  }),
];
