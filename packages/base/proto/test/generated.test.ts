// Checks that the committed *.gen.ts files are current and run with type stripping alone.

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { generate } from "../generate.ts";

const source = fileURLToPath(new URL("../src/", import.meta.url));
const generated = generate();

test("the generated files match the .proto files", () => {
  for (const name of readdirSync(source).filter((name) => name.endsWith(".gen.ts")))
    expect([...generated.keys()]).toContain(source + name);
  for (const [path, text] of generated) expect(readFileSync(path, "utf8"), `run npm run generate: ${path}`).toBe(text);
});

test("the generated files have no enum and no permissive form that the encoders would not take", () => {
  for (const [name, text] of generated) {
    expect(text, name).not.toMatch(/^\s*(export )?(const )?enum /m);
    expect(text, name).not.toMatch(/\b(?:Buffer|Long)\b/);
  }
});
