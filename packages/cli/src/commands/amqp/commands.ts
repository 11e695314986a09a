// The `varve amqp` commands.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { importFlags, listFlags } from "./flags.ts";

const flags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = Object.keys(flags);

export const amqpCommands: readonly Command[] = [
  command({
    path: "amqp list",
    alias: "ls",
    about: "List the virtual hosts, exchanges, queues and bindings of AMQP and STOMP",
    flags: { ...flags, ...listFlags },
    shared,
    example: "amqp ls --vhost shop --kind binding",
    load: () => import("./amqp-list.ts"),
  }),
  command({
    path: "amqp import",
    about: "Create the exchanges, queues and bindings of a RabbitMQ export, and list what cannot be carried over",
    arguments: [{ usage: "<file>", isPath: true, about: "From rabbitmqctl export_definitions; - is standard input" }],
    flags: { ...flags, ...importFlags },
    shared,
    example: "amqp import definitions.json --yes",
    load: () => import("./amqp-import.ts"),
  }),
];
