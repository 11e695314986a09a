// Counts input that was accepted but may not mean what its author intended.

import { counted } from "../../terminal/table.ts";

const messages = {
  jsonAsText:
    "the input looks like JSON, but each line is stored as text; -i json reads JSON, and -i text confirms lines",
  csvAsText:
    "the input looks like CSV, but each line is stored as text, even a header; -i csv reads CSV, and -i text confirms lines",
  noSeparator: "no key separator, so the whole line is the value",
  quoted: "--key-separator does not interpret quotes; -i csv does",
  notUtf8: "not UTF-8, stored unchanged; --encoding converts text",
  carriageReturn: "a carriage return inside the line is stored as part of it",
  emptyLine: "an empty line is stored as an empty record",
  emptyKey: "the key column is empty, so the record has no key of its own",
  paddedCell: "a cell starts or ends with white space, which is kept",
  notData: "stored as a record, although it looks like a row of units or totals",
  numericHeader:
    "taken as the header and not stored, although it holds a number; --columns reads a file without a header",
  titleHeader: "taken as the header although it looks like a title or a comment; --skip-lines skips those",
  swallowedRows:
    "a quoted cell spans lines that look like rows, and they are stored as one record; --literal-quotes reads quotes as text",
  repeatedHeader: "a repetition of the header is skipped",
  thousandsPoint:
    "a number such as 1.200 is read with a decimal point; if the point separates thousands, --decimal-comma reads it so",
  numericDate:
    "a number in a date column is stored as days since 1970, but spreadsheets count from 1900; write dates as 2026-05-01",
  numericTime: "a number in a time column is stored in the field's unit since midnight; write times as 12:00:00",
  timestampUnit:
    "a number in a timestamp column gives a time before 1973 or after 2286, so it may not be in the field's unit; write times as 2026-05-01T12:00:00Z",
  notEnvelope:
    'stored whole despite its "key" or "value", because the first record is not an envelope; -i json-value confirms that',
  jobFields:
    'stored whole, because a field such as "priority" or "jobId" may be data; -i json-envelope reads job options, and -i json-value confirms whole objects',
  delayField:
    '"delayMs" delays the record and is not stored in its value; -i json-envelope confirms that, and -i json-value stores whole objects',
  droppedField:
    'the envelope\'s "topic" or "offset" is not stored, and it does not look like an export; -i json-value stores whole objects',
  noValue: 'the envelope has no "value", so null is stored; -i json-value stores whole objects',
  seconds: "the timestamp is in 1970; timestamps are milliseconds, not seconds",
} as const;

type Kind = keyof typeof messages;

/** The warnings that --quiet hides, since they are common in correct input. */
const hiddenByQuiet: readonly Kind[] = ["emptyLine"];

export class Warnings {
  readonly #seen = new Map<Kind, { readonly firstLine: number; count: number }>();

  add(kind: Kind, line: number): void {
    const seen = this.#seen.get(kind);
    if (seen === undefined) this.#seen.set(kind, { firstLine: line, count: 1 });
    else seen.count += 1;
  }

  /** Drops a warning, because later input has shown it to be unfounded. */
  withdraw(kind: Kind): void {
    this.#seen.delete(kind);
  }

  /** Whether any warning so far suggests other flags, and so invites the user to run the command again. */
  get suggestsFlags(): boolean {
    return [...this.#seen.keys()].some((kind) => / --?[a-z]/.test(messages[kind]));
  }

  describe(isQuiet: boolean): readonly string[] {
    return [...this.#seen]
      .filter(([kind]) => !(isQuiet && hiddenByQuiet.includes(kind)))
      .map(([kind, { firstLine, count }]) => `${counted(count, "line")} (first: line ${firstLine}): ${messages[kind]}`);
  }
}
