// What the programs of the manual print, by page and file. A program that is not listed only has to exit with 0.

interface Output {
  readonly lines: unknown;
  /** `lines` is sorted, since the program prints them in any order. */
  readonly isUnordered?: true;
  /** Otherwise standard error must be empty. */
  readonly mayWarn?: true;
}

export const expectedOutputs: Readonly<Record<string, Readonly<Record<string, Output>>>> = {
  "docs/from-bullmq.md": {
    "table.ts": {
      lines: ["50", "later", "once", "ping", "report", "sent", "urgent", '{"to":"ada"}'],
      isUnordered: true,
    },
  },
  "docs/from-kafkajs.md": { "table.ts": { lines: ["12", "12", "9", "9"], isUnordered: true } },
};
