// The `varve profile` branch of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags } from "../../definition/flag-tables.ts";
import { type AddFlags, addFlags, useFlags } from "./flags.ts";

/**
 * The connection flags as `varve profile add` takes them. They get environment variables of their own, so that an
 * exported VARVE_USER is not saved by accident.
 */
const savedFlags = Object.fromEntries(
  Object.entries(connectionFlags).flatMap(([name, flag]) =>
    name === "profile" ? [] : [[name, { ...flag, isConnection: false }]],
  ),
);
const shared = ["format"];
const name = { usage: "<name>", about: "The profile name" };

export const profileCommands: readonly Command[] = [
  command({
    path: "profile add",
    about: "Save connection flags under a name",
    arguments: [name],
    flags: { ...formatFlags, ...savedFlags, ...addFlags } as AddFlags,
    shared,
    example: "profile add prod --bootstrap varve-1.example.com:7070 --tls-ca ca.crt --user alice --use",
    load: () => import("./profile-add.ts"),
  }),
  command({
    path: "profile list",
    alias: "ls",
    about: "List the profiles",
    flags: formatFlags,
    shared,
    example: "profile ls",
    load: () => import("./profile-list.ts"),
  }),
  command({
    path: "profile use",
    about: "Choose the profile that commands use by default",
    arguments: [{ usage: "[name]", about: "The profile name; not with --none" }],
    flags: { ...formatFlags, ...useFlags },
    shared,
    example: "profile use prod",
    load: () => import("./profile-use.ts"),
  }),
  command({
    path: "profile show",
    about: "Show a profile, without its secrets",
    arguments: [{ usage: "[name]", about: "The profile name; the current one if omitted" }],
    flags: formatFlags,
    shared,
    example: "profile show prod",
    load: () => import("./profile-show.ts"),
  }),
  command({
    path: "profile remove",
    alias: "rm",
    about: "Delete a profile, but not the files that it names",
    arguments: [name],
    flags: formatFlags,
    shared,
    example: "profile rm prod",
    load: () => import("./profile-remove.ts"),
  }),
];
