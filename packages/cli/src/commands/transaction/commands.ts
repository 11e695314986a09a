// The `varve txn` commands.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { abortFlags, listFlags, type TransactionFlags } from "./flags.ts";

const flags: TransactionFlags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = Object.keys(flags);
const id = { usage: "<id>", about: "The transactional id" };

export const transactionCommands: readonly Command[] = [
  command({
    path: "txn list",
    alias: "ls",
    about: "List the transactional ids and the state of their latest transactions",
    flags: { ...flags, ...listFlags },
    shared,
    example: "txn ls --older-than 30s",
    load: () => import("./txn-list.ts"),
  }),
  command({
    path: "txn describe",
    alias: "desc",
    about: "Show a transaction's producer, age and partitions",
    arguments: [id],
    flags,
    shared,
    example: "txn desc payments-1",
    load: () => import("./txn-describe.ts"),
  }),
  command({
    path: "txn abort",
    about: "Abort an open transaction without waiting for its timeout",
    arguments: [id],
    flags: { ...flags, ...abortFlags },
    shared,
    example: "txn abort payments-1 --yes",
    load: () => import("./txn-abort.ts"),
  }),
];
