// The `varve connection` commands.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { listFlags } from "./flags.ts";

const flags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };

export const connectionCommands: readonly Command[] = [
  command({
    path: "connection list",
    alias: "ls",
    about: "List the clients' connections to all nodes, and count them by protocol",
    flags: { ...flags, ...listFlags },
    shared: Object.keys(flags),
    example: "connection ls --protocol mqtt --client-id sensor-",
    load: () => import("./connection-list.ts"),
  }),
];
