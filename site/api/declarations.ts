// Emits each library's declarations with the generator of `npm run pack`, and compiles the examples against them.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { rolldown } from "rolldown";
import { dts } from "rolldown-plugin-dts";
import ts from "typescript";
import { inputOptions } from "../../scripts/packaging/build.mjs";
import { packagesByName } from "../../scripts/workspace.mjs";
import { root, typesDirectory, writeFile } from "../paths.ts";
import { type Examples, examplePrelude } from "./examples.ts";

const client = "@varve/client";

/** The entry points of each published library. */
const libraries: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  [client]: { index: "src/index.ts", state: "src/state/index.ts", tooling: "src/tooling.ts" },
  "@varve/testing": { index: "src/index.ts" },
  "@varve/replay": { index: "src/index.ts" },
  "@varve/postgres": { index: "src/index.ts" },
  "@varve/socket.io-adapter": { index: "src/index.ts" },
};

/** The declaration file of each specifier that an application can import. */
export const declarationFiles: ReadonlyMap<string, string> = new Map(
  Object.entries(libraries).flatMap(([name, entries]) =>
    Object.keys(entries).map(
      (entry) => [entry === "index" ? name : `${name}/${entry}`, join(typesDirectory, name, `${entry}.d.ts`)] as const,
    ),
  ),
);

async function writeDeclarations(name: string): Promise<void> {
  const { directory } = packagesByName(root).get(name)!;
  const cwd = join(root, directory);
  await using build = await rolldown({
    ...inputOptions({ directory, kind: "library", shares: name === client ? [] : [client] }),
    input: Object.fromEntries(Object.entries(libraries[name]!).map(([entry, path]) => [entry, join(cwd, path)])),
    checks: { bundlerTimings: false },
    plugins: [dts({ cwd, generator: "oxc", dtsOnly: true })],
  });
  // Each module keeps its path, which decides the chapter of its exports.
  await build.write({ format: "esm", preserveModules: true, dir: join(typesDirectory, name) });
}

/** @returns a program with all declarations, and the compiler's errors in the examples. */
export async function compileDeclarations(examples: Examples): Promise<{ program: ts.Program; errors: string[] }> {
  rmSync(typesDirectory, { recursive: true, force: true });
  for (const name of Object.keys(libraries)) await writeDeclarations(name);
  const fileOf = (name: string) => join(typesDirectory, "examples", `${name}.ts`);
  for (const [name, code] of examples) writeFile(fileOf(name), `${code}\nexport {};\n`);
  writeFile(fileOf("prelude.d"), examplePrelude);

  const program = ts.createProgram([...declarationFiles.values(), ...["prelude.d", ...examples.keys()].map(fileOf)], {
    strict: true,
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.Preserve,
    lib: ["lib.esnext.d.ts"],
    types: ["node"],
    typeRoots: [join(root, "node_modules/@types")],
    paths: Object.fromEntries([...declarationFiles].map(([specifier, file]) => [specifier, [file]])),
  });
  const errors = ["prelude.d", ...examples.keys()].flatMap((name) =>
    ts
      .getPreEmitDiagnostics(program, program.getSourceFile(fileOf(name)))
      .map(({ messageText }) => `site/api/examples.md: ${name}: ${ts.flattenDiagnosticMessageText(messageText, "\n")}`),
  );
  return { program, errors };
}
