// Generates the read and write functions of one struct. V8 optimizes a property access only where it sees few object
// shapes, so a loop that all structs share is several times slower. The source is made from Varve's own schemas, and
// never from a client's input.

import type { Codec } from "./field-codecs.ts";
import { readTaggedFields, type StructLayout, type Values, writeTaggedFields } from "./struct-layout.ts";

/**
 * Generates code that reads and writes one struct layout.
 * @returns undefined if the runtime forbids that, as under `--disallow-code-generation-from-strings`.
 */
export function specializedCodec(layout: StructLayout): Pick<Codec<Values>, "read" | "write"> | undefined {
  const scope = { ...layout, readTaggedFields, writeTaggedFields };
  const codecs = layout.fields.map((_, at) => `const codec${at} = fields[${at}].codec;`);
  const source = `"use strict"; ${codecs.join("\n")} return { ${readSource(layout)}, ${writeSource(layout)} };`;
  try {
    return new Function(...Object.keys(scope), source)(...Object.values(scope));
  } catch (error) {
    if ((error as Error).name === "EvalError") return undefined;
    throw error;
  }
}

function readSource({ defaults, fields, tagged }: StructLayout): string {
  const properties = Object.keys(defaults).map((name) => {
    const at = fields.findIndex((field) => field.name === name);
    return at < 0 ? `${name}: defaults.${name}` : `${name}: codec${at}.read(reader)`;
  });
  return `read(reader) {
    const values = { ${properties.join(", ")} };
    ${tagged === undefined ? "" : "readTaggedFields(reader, tagged, values);"}
    return values;
  }`;
}

function writeSource({ fields, tagged }: StructLayout): string {
  const statements = fields.map(
    ({ name }, at) => `codec${at}.write(writer, values.${name} === undefined ? defaults.${name} : values.${name});`,
  );
  if (tagged !== undefined) {
    const hasTagged = [...tagged.values()].map(({ name }) => `values.${name} !== undefined`).join(" || ") || "false";
    statements.push(`if (${hasTagged}) writeTaggedFields(writer, tagged, values); else writer.unsignedVarint(0);`);
  }
  return `write(writer, values) { ${statements.join("\n")} }`;
}
