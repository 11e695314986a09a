// The `varve schema` commands.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { changeFlags } from "../group/flags.ts";
import { deletedFlags, fileFlags, levelFlags, mapEntriesFlags, removeFlags } from "./flags.ts";

const flags = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = Object.keys(flags);
const file = { usage: "<file>", isPath: true, about: "An Avro, Protobuf or JSON schema; - is standard input" };

export const schemaCommands: readonly Command[] = [
  command({
    path: "schema list",
    alias: "ls",
    about: "List the registry's subjects, or the versions of one",
    arguments: [{ usage: "[subject]", about: "List its versions" }],
    flags: { ...flags, ...deletedFlags },
    shared,
    example: "schema ls orders-value",
    load: () => import("./schema-list.ts"),
  }),
  command({
    path: "schema get",
    about: "Print a schema",
    arguments: [{ usage: "<schema>", about: "A subject for its latest version, subject@version, or id:7" }],
    flags: { ...flags, ...deletedFlags },
    shared,
    example: "schema get orders-value@2",
    load: () => import("./schema-get.ts"),
  }),
  command({
    path: "schema add",
    about: "Register a schema as a subject's next version; exits with 7 if it is incompatible",
    arguments: [{ usage: "<subject>", about: "By convention, the topic's name and -value or -key" }, file],
    flags: { ...flags, ...fileFlags },
    shared,
    example: "schema add orders-value order.avsc",
    load: () => import("./schema-add.ts"),
  }),
  command({
    path: "schema check",
    about: "Check a schema without registering it; exits with 7 if it is incompatible",
    arguments: [{ usage: "<subject>", about: "With @version, compare with only that version" }, file],
    flags: { ...flags, ...fileFlags },
    shared,
    example: "schema check orders-value order.avsc",
    load: () => import("./schema-check.ts"),
  }),
  command({
    path: "schema level",
    about: "Show or change the compatibility level that new versions must meet",
    arguments: [{ usage: "[subject]", about: "Without it, the global level" }],
    flags: { ...flags, ...levelFlags },
    shared,
    example: "schema level orders-value --set FULL_TRANSITIVE",
    load: () => import("./schema-level.ts"),
  }),
  command({
    path: "schema indexes",
    about: "Show or change whether Protobuf message indexes count the entries of maps",
    arguments: [{ usage: "[subject]", about: "Without it, the global choice" }],
    flags: { ...flags, ...mapEntriesFlags },
    shared,
    example: "schema indexes orders-value --set SKIPPED",
    load: () => import("./schema-indexes.ts"),
  }),
  command({
    path: "schema remove",
    alias: "rm",
    about: "Soft-delete a subject or one version; its records stay readable",
    arguments: [{ usage: "<subject>", about: "With @version, only that version" }],
    flags: { ...flags, ...removeFlags, ...changeFlags },
    shared,
    example: "schema rm orders-value@2 --yes",
    load: () => import("./schema-remove.ts"),
  }),
];
