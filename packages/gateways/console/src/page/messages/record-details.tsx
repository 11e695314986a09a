// One record in full, as JSON, text or hex.

import type { Field, LogRecord } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { url } from "../api/url.ts";
import { bytesOf, hexDump, integerOf, isBinary, textOf, visible } from "../text/fields.ts";
import { bytes } from "../text/format.ts";
import { indentJson } from "../text/json-tokens.ts";
import { Segmented } from "../ui/controls.tsx";
import { CopyButton } from "../ui/copy-cli.tsx";
import { Preview } from "./record-table.tsx";

const formats = ["JSON", "Text", "Hex"] as const;
type Format = (typeof formats)[number];

/** The most bytes of a key or value that are shown at once. Rendering more would stall the page. */
const shownBytesMax = 65_536;

/** A link that opens the record. */
export function recordHref({ topic, partition, offset }: Pick<LogRecord, "topic" | "partition" | "offset">): string {
  return url`#/topics/${topic}?partition=${partition}&from=@${offset}&record=${partition}:${offset}`;
}

interface DetailsProps {
  readonly title: string;
  readonly record: LogRecord;
  /** Extra elements to show above the record's content. */
  readonly children: ComponentChildren;
  readonly onClose?: (() => void) | undefined;
}

export function RecordDetails({ title, record, children, onClose }: DetailsProps) {
  const { key, value, headers, decoded = {} } = record;
  const [format, setFormat] = useState<Format>("JSON");
  return (
    <aside class="card details" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {onClose && (
          <button type="button" class="close" aria-label="Close record" onClick={onClose}>
            ×
          </button>
        )}
      </header>
      <div class="padded stack">
        {children}
        <div class="row formats">
          <Segmented label="Format" options={formats} value={format} onChange={setFormat} />
          <CopyButton class="link" label="Copy link" text={() => new URL(recordHref(record), location.href).href} />
          {value !== null && (
            <CopyButton
              class="link"
              label="Copy value"
              text={() =>
                (format === "JSON" ? decoded.value : undefined) ?? (typeof value === "string" ? value : value.b64)
              }
            />
          )}
        </div>
        <FieldView
          title="Key"
          field={key}
          format={format}
          schema={[decoded.keySchemaId, decoded.key, decoded.keyError]}
        />
        <FieldView
          title="Value"
          field={value}
          format={format}
          schema={[decoded.valueSchemaId, decoded.value, decoded.valueError]}
        />
        {headers.length > 0 && (
          <div>
            <h3>Headers</h3>
            <dl class="headers">
              {headers.map(([name, field], at) => (
                <div key={at}>
                  <dt>{visible(name)}</dt>
                  <dd>
                    {field === null ? "null" : render(field, format === "Hex" || isBinary(field) ? "Hex" : "Text")}
                  </dd>
                </div>
              ))}
            </dl>
          </div>
        )}
      </div>
    </aside>
  );
}

interface FieldProps {
  readonly title: string;
  readonly field: Field;
  readonly format?: Format;
  /** The decoded form of a key or value that has a registered schema. The other formats show its bytes. */
  readonly schema?: readonly [id?: number | undefined, json?: string | undefined, error?: string | undefined];
}

export function FieldView({ title, field, format = "JSON", schema = [] }: FieldProps) {
  const [schemaId, json, error] = schema;
  const decoded = format === "JSON" ? json : undefined;
  const size = useMemo(() => (field === null ? 0 : bytesOf(field).length), [field]);
  const content = useMemo(
    () => (field === null ? <Preview field={null} isValue={title === "Value"} /> : render(decoded ?? field, format)),
    [field, decoded, format],
  );
  return (
    <section aria-label={title}>
      <h3>
        {title}{" "}
        {field !== null && <span class="muted">{[bytes(size), integerOf(field)].filter(Boolean).join(" · ")}</span>}
        {(decoded?.length ?? size) > shownBytesMax && <span class="muted">, of which the start is shown</span>}{" "}
        {schemaId !== undefined && <a href={`#/schemas?id=${schemaId}`}>schema {schemaId}</a>}
      </h3>
      {error !== undefined && <p class="muted any-text">Not decoded: {visible(error)}</p>}
      <pre>{content}</pre>
    </section>
  );
}

/** Renders a key or value in the chosen format. JSON falls back to text, or to hex for binary data. */
function render(field: NonNullable<Field>, format: Format) {
  if (format === "Hex" || (format === "JSON" && isBinary(field))) {
    return <span class="hex">{hexDump(bytesOf(field).subarray(0, shownBytesMax))}</span>;
  }
  const text = textOf(field).slice(0, shownBytesMax);
  const tokens = format === "JSON" ? indentJson(text) : undefined;
  if (tokens === undefined) return visible(text);
  return tokens.map((token, at) => (
    <span key={at} class={`json-${token.kind}`}>
      {visible(token.text)}
    </span>
  ));
}
