// The `varve cert` branch of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { formatFlags } from "../../definition/flag-tables.ts";
import { directoryFlags, initFlags, issueFlags, nodeFlags, statusFlags } from "./flags.ts";

const issue = { ...formatFlags, ...directoryFlags, ...issueFlags };
const shared = ["format"];

export const certCommands: readonly Command[] = [
  command({
    path: "cert init",
    about: "Create a certificate authority (CA)",
    flags: { ...formatFlags, ...directoryFlags, ...initFlags },
    shared,
    example: "cert init --dir certs",
    load: () => import("./cert-init.ts"),
  }),
  command({
    path: "cert node",
    about: "Issue or renew a node's certificate",
    arguments: [{ usage: "<node>", about: "The node id" }],
    flags: { ...issue, ...nodeFlags },
    shared,
    example: "cert node 1 --host varve-1.example.com --host 10.0.0.1",
    load: () => import("./cert-node.ts"),
  }),
  command({
    path: "cert client",
    about: "Issue or renew a certificate that logs a client in as a user",
    arguments: [{ usage: "<user>", about: "The user name" }],
    flags: issue,
    shared,
    example: "cert client billing --days 90",
    load: () => import("./cert-client.ts"),
  }),
  command({
    path: "cert status",
    about: "List certificates with their names and expiry",
    arguments: [{ usage: "[file...]", isPath: true, about: "PEM files; all certificates in --dir if omitted" }],
    flags: { ...formatFlags, ...directoryFlags, ...statusFlags },
    shared,
    example: "cert status --within 60d",
    load: () => import("./cert-status.ts"),
  }),
];
