// Flags of the `varve amqp` commands.

export const listFlags = {
  vhost: { kind: "text", value: "name", about: "Only this virtual host" },
  kind: { kind: "choice", choices: ["exchange", "queue", "binding"], about: "Only this kind" },
  search: { kind: "text", value: "text", about: "Only names and routing keys that contain this" },
  limit: {
    kind: "count",
    value: "n",
    min: 0,
    max: 200_000,
    default: 1_000,
    about: "List at most this many; 0 prints only the virtual hosts",
  },
  after: { kind: "text", value: "cursor", about: "Continue an earlier listing" },
} as const;

export const importFlags = {
  vhost: {
    kind: "text",
    value: "name",
    about: "Import only this virtual host. Entries that name none go into it, or else into /",
  },
  yes: { kind: "switch", short: "y", about: "Create what is missing; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;
