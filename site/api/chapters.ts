// The pages of the API reference, and which exports each holds.

import { listedPages } from "../manual/navigation.ts";

export interface Chapter {
  /** The page's file name, without its extension. */
  readonly name: string;
  readonly title: string;
  /** The guide that the chapter belongs to, from docs/. The manual's index orders the guides, and so the chapters. */
  readonly guide?: string;
  readonly introduction?: string;
  /** Matches `SPECIFIER SOURCE-FILE` of the chapter's exports. */
  readonly holds?: RegExp;
}

const toolingChapter: Chapter = {
  name: "tooling",
  title: "Tooling",
  introduction: "The `varve` command and the gateways use these exports. Applications do not need them.",
  holds: /\/tooling |\/raw[/-]|client-context/,
};

/** An export goes to the last chapter that matches it, so general patterns come first. */
const guideChapters: readonly Chapter[] = [
  { name: "client", title: "The client", guide: "sdk.md", holds: /./ },
  { name: "records", title: "Producers and consumers", guide: "sdk.md", holds: /record|produce|consumer|routing/ },
  { name: "admin", title: "Topics and the cluster", guide: "operations.md", holds: /admin|base\/api|topic-setup/ },
  {
    name: "typed-topics",
    title: "Typed topics",
    guide: "typed-topics.md",
    holds: /\/typed\/(?!producer|client-producers)/,
  },
  { name: "groups", title: "Consumer groups", guide: "groups.md", holds: /group|\/run\// },
  { name: "queues", title: "Queues", guide: "queues.md", holds: /queue-object/ },
  { name: "workers", title: "Workers on any topic", guide: "queues.md", holds: /\/jobs\/(?!queue-object)|\/job-/ },
  {
    name: "queue-admin",
    title: "Queue administration",
    guide: "queues.md",
    holds: /jobs\/(admin|listing|dead-)|api\/.*queue/,
  },
  { name: "jobs", title: "Job handles and requests", guide: "jobs.md", holds: /jobs\/(handles|request-reply)/ },
  { name: "steps", title: "Durable steps", guide: "steps.md", holds: /jobs\/steps\// },
  { name: "schedules", title: "Schedules", guide: "schedules.md", holds: /schedule/ },
  { name: "transactions", title: "Transactions", guide: "transactions.md", holds: /transaction|pipeline/ },
  { name: "keys", title: "A log per key", guide: "keys.md", holds: /log\/keys\// },
  { name: "schemas", title: "Schemas", guide: "schemas.md", holds: /\/schemas|registry-codec/ },
  { name: "security", title: "Users, ACLs and quotas", guide: "security.md", holds: /security|acl|quota/ },
  { name: "copies", title: "Backups and mirrors", guide: "backup.md", holds: /backup|mirror|archive/ },
  { name: "amqp", title: "AMQP topology", guide: "amqp.md", holds: /amqp/ },
  {
    name: "errors",
    title: "Errors",
    guide: "troubleshooting.md",
    introduction: "See also [the error codes](/reference/errors.md) and [Troubleshooting](/troubleshooting.md).",
    holds: /error/,
  },
  { name: "state", title: "State, windows and joins", guide: "state.md", holds: /\/state |\/tables\// },
  { name: "testing", title: "Testing", guide: "testing.md", holds: /^@varve\/testing / },
  { name: "replay", title: "Replay", guide: "replay.md", holds: /^@varve\/replay / },
  { name: "postgres", title: "PostgreSQL", guide: "postgres.md", holds: /^@varve\/postgres / },
  { name: "socket-io", title: "Socket.IO", guide: "socket-io.md", holds: /^@varve\/socket/ },
];

export const chaptersApart: readonly Chapter[] = [toolingChapter];

export function chaptersByGuide(): readonly Chapter[] {
  const pages = listedPages();
  const positionOf = ({ guide }: Chapter) => pages.indexOf(`docs/${guide}`);
  return guideChapters.toSorted((one, other) => positionOf(one) - positionOf(other));
}

export function chapterOf(specifier: string, sourceFile: string): Chapter {
  return [...guideChapters, toolingChapter].findLast(({ holds }) => holds?.test(`${specifier} ${sourceFile}`))!;
}
