// What the programs of the manual print, by page and file. A program that is not listed only has to exit with 0.

import { expect } from "vitest";

interface Output {
  readonly lines: unknown;
  /** `lines` is sorted, since the program prints them in any order. */
  readonly isUnordered?: true;
  /** Otherwise standard error must be empty. */
  readonly mayWarn?: true;
}

const storedLine = expect.stringMatching(/^on disk: partition [0-2], offset 0$/);

export const expectedOutputs: Readonly<Record<string, Readonly<Record<string, Output>>>> = {
  "README.md": { "page.ts": { lines: [storedLine, "c42 9", "mailing ada@example.com"] } },
  "packages/client/README.md": { "page.ts": { lines: [storedLine, "c42 9"] } },
  "packages/replay/README.md": { "page.ts": { lines: ["true"] } },
  "docs/compaction.md": { "page.ts": { lines: ["Map(1) { 'ada' => 'Paris' }"] } },
  "docs/delivery.md": { "page.ts": { lines: [expect.stringMatching(/^charge 9 [\w-]+:\d+:0:[0-9a-f]{8}$/)] } },
  "docs/getting-started.md": {
    "service.test.ts": {
      lines: expect.arrayContaining([expect.stringMatching(/^(✔|ok 1 -) a mail that fails is sent again/)]),
      mayWarn: true,
    },
  },
  "docs/postgres.md": {
    "page.ts": {
      lines: ['[{"customer":"ada","amount":40}]', "{ backlog: 0, oldestAgeMs: 0, failed: 0, problem: undefined }"],
    },
    "outbox.test.ts": { lines: ["1"] },
  },
  "docs/groups.md": {
    "page.ts": {
      lines: [
        "billing 9",
        "billing oops",
        "billing 12",
        "mailed 9",
        "mailed 12",
        "dead letter oops from offset 1",
        "stored 9",
        "stored oops",
        "stored 12",
        "loaded 3",
        "audit 9",
        "lag 2",
      ],
      mayWarn: true,
    },
  },
  "docs/jobs.md": {
    "page.ts": {
      lines: [
        "{ pages: 12 }",
        "march.pdf",
        "dropped",
        "replaced draft 2.pdf",
        "april.pdf + may.pdf",
        "delayed",
        "HELLO",
      ],
    },
  },
  "docs/observability.md": { "page.ts": { lines: ["send mail", "process mail", "welcome"] } },
  "docs/queues.md": {
    "page.ts": {
      lines: [
        "mailing ada@example.com",
        "Error: status 500",
        "called https://example.com/hook",
        "inserting 18 and 21",
        "welcome accepted",
      ],
    },
  },
  "docs/reference/work.md": { "page.ts": { lines: ["auditing login code"] } },
  "docs/schedules.md": {
    "page.ts": {
      lines: ["building sales for reports:daily", expect.stringMatching(/^0 0 \d{4}-.*T0[45]:00:00.000Z$/)],
    },
  },
  "docs/schemas.md": { "page.ts": { lines: ["o-2 CHF"] } },
  "docs/sdk.md": { "page.ts": { lines: ["c42 { total: 9 } a"] } },
  "docs/sdk-tuning.md": { "page.ts": { lines: ["88890"] } },
  "docs/state.md": {
    "page.ts": {
      lines: ["ada 09:00 30", "ada has ordered 3 times", "ada in Paris", "ada in Paris", "ada in Paris", "Rome"],
    },
    "revenue.test.ts": { lines: expect.arrayContaining([expect.stringMatching(/^(✔|ok 1 -) a minute closes/)]) },
  },
  "docs/steps.md": { "page.ts": { lines: ["shipped with DHL", "charge done", "reserve done", "shipped done"] } },
  "docs/keys.md": { "page.ts": { lines: ["booked,declined", "30", "100 string"] } },
  "docs/transactions.md": { "page.ts": { lines: ["committed", "alert grace"] } },
  "docs/typed-topics.md": { "page.ts": { lines: ["9 EUR", "InvalidRecordError", "300", "plain text"] } },
  "docs/from-bullmq.md": { "page.ts": { lines: ["mailed ada"] } },
  "docs/from-kafkajs.md": { "table.ts": { lines: ["12", "12", "9", "9"], isUnordered: true } },
  "docs/amqp.md": { "page.ts": { lines: ["hello", "order 7"] } },
  "docs/amqp-1.0.md": { "page.ts": { lines: ["hello"] } },
  "docs/kafka.md": { "page.ts": { lines: ["c42 tea"], mayWarn: true } },
  "docs/mqtt.md": {
    "page.ts": {
      lines: [
        "service got plant/7/heat 21.5",
        "device got plant/7/valve close",
        "after reconnecting plant/8/valve open",
      ],
    },
  },
  "docs/nats.md": { "page.ts": { lines: ["9.50"] } },
  "docs/pubsub.md": { "page.ts": { lines: ['{"total":42}'] } },
  "docs/redis.md": { "page.ts": { lines: ["orders:eu tea"] } },
  "docs/schema-registry.md": { "page.ts": { lines: ["120"] } },
  "docs/sqs.md": { "page.ts": { lines: ["tea"] } },
  "docs/stomp.md": { "page.ts": { lines: ["tea"] } },
  "docs/zeromq.md": { "page.ts": { lines: ["resize 1.png"] } },
};
