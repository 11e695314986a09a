// Encodes the keys and values of the input with the schemas that --key-schema and --value-schema name.

import { ClusterError, type SchemaEncoder, type Varve } from "@varve/client";
import { createEncoder, parseSchemaSelector } from "@varve/client/tooling";
import { excerpt } from "@varve/record";
import type { ValueError } from "@varve/schemas";
import { UsageError } from "../../definition/command.ts";
import type { CellConverter } from "./cells.ts";
import { type Field, InputError, type InputRecord, type InputRecords } from "./input-record.ts";
import type { ProduceFlags } from "./reader.ts";
import type { Warnings } from "./warnings.ts";

type FieldName = "key" | "value";

interface Encoding {
  readonly encoder: SchemaEncoder;
  /** Converts cells to the schema's types. Set only for CSV input. */
  readonly converter: CellConverter | undefined;
}

/**
 * Loads the schemas of --key-schema and --value-schema, and returns a step that encodes input records with them. A
 * null key or value stays null.
 */
export async function loadSchemaEncoding(
  varve: Varve,
  flags: ProduceFlags,
  warnings: Warnings,
  signal: AbortSignal,
): Promise<(input: InputRecords) => InputRecords> {
  const encoders = {
    key: await loadEncoder(varve, "key", flags, warnings, signal),
    value: await loadEncoder(varve, "value", flags, warnings, signal),
  };
  if ((encoders.key ?? encoders.value) === undefined) return (input) => input;

  function encode(name: FieldName, field: Field, { line, row: valueRow }: InputRecord, isCell: boolean): Field {
    const encoding = encoders[name];
    if (field === null || encoding === undefined) return field;
    const converter = isCell ? encoding.converter : undefined;
    const row = name === "value" ? valueRow : undefined;
    const text = row
      ? converter?.row(row.header, row.cells, line)
      : converter?.whole(String(field), `the ${name}`, line);
    try {
      return encoding.encoder.encodeText(text ?? field);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const at = row && converter?.fieldNamesOf(row.header).indexOf((error.cause as ValueError).field ?? "");
      const cell = row ? row.cells[at ?? -1] : converter && String(field);
      throw new InputError(
        line,
        `the ${name} ${error.message}${cell === undefined ? "" : `; the cell is ${excerpt(cell)}`}`,
      );
    }
  }

  function* encodeAll(records: Iterable<InputRecord>): Iterable<InputRecord> {
    for (const record of records) {
      const { key = flags.key ?? null, value } = record;
      const encodedKey = encode("key", key, record, record.key !== undefined);
      yield { ...record, key: encodedKey, value: encode("value", value, record, true) };
    }
  }

  return async function* (input) {
    for await (const records of input) yield encodeAll(records);
  };
}

async function loadEncoder(
  { admin }: Varve,
  name: FieldName,
  flags: ProduceFlags,
  warnings: Warnings,
  signal: AbortSignal,
): Promise<Encoding | undefined> {
  const [selector, message] = [flags[`${name}-schema`], flags[`${name}-message`]];
  if (selector === undefined && message !== undefined)
    throw new UsageError([`--${name}-message needs --${name}-schema`]);
  if (selector === undefined) return undefined;
  const schema = await admin.schemas.get(parseSchemaSelector(selector), { signal });
  const encoder = await createEncoder(schema, { message });
  if (flags.input !== "csv") return { encoder, converter: undefined };
  const [{ cellTypeOf, parseSchema }, { CellConverter }] = await Promise.all([
    import("@varve/schemas"),
    import("./cells.ts"),
  ]);
  return {
    encoder,
    converter: new CellConverter(cellTypeOf(parseSchema(schema), message), warnings, flags["decimal-comma"]),
  };
}
