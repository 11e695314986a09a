// The `varve backup` branch of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { changeFlags } from "../group/flags.ts";
import { createFlags, restoreFlags, sourceFlags, storeFlags, throttleFlags } from "./flags.ts";

const onCluster = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const onStore = { ...sourceFlags, ...storeFlags };
const shared = ["format", "bootstrap", "timeout"];
const backup = { usage: "[backup]", about: "Its id; defaults to the latest" };

export const backupCommands: readonly Command[] = [
  command({
    path: "backup create",
    about: "Copy a running cluster, with its credentials; only what earlier backups lack is uploaded",
    flags: { ...onCluster, ...createFlags, ...storeFlags, ...throttleFlags },
    shared,
    example: "backup create --to s3://backups/varve --keep 24",
    load: () => import("./backup-create.ts"),
  }),
  command({
    path: "backup list",
    alias: "ls",
    about: "List the backups in a store",
    flags: { ...formatFlags, ...onStore },
    shared: ["format"],
    example: "backup ls --from s3://backups/varve",
    load: () => import("./backup-list.ts"),
  }),
  command({
    path: "backup verify",
    about: "Read a whole backup, and compare it with its checksums",
    arguments: [backup],
    flags: { ...formatFlags, ...onStore, ...throttleFlags },
    shared: ["format"],
    example: "backup verify --from s3://backups/varve",
    load: () => import("./backup-verify.ts"),
  }),
  command({
    path: "backup restore",
    about: "Fill an empty cluster from a backup, or restore one topic; the same command resumes it",
    arguments: [backup],
    flags: { ...onCluster, ...onStore, ...restoreFlags, ...throttleFlags, ...changeFlags },
    shared,
    example: "backup restore --from s3://backups/varve --yes",
    load: () => import("./backup-restore.ts"),
  }),
  command({
    path: "backup remove",
    alias: "rm",
    about: "Delete backups, and the objects that no other backup needs",
    arguments: [{ usage: "<backup...>", about: "Their ids" }],
    flags: { ...formatFlags, ...onStore, ...changeFlags },
    shared: ["format"],
    example: "backup rm 20260301T020000000Z-5f3a --from s3://backups/varve --yes",
    load: () => import("./backup-remove.ts"),
  }),
];
