// A rolldown plugin that lets a CommonJS chunk call another chunk's functions directly.
//
// Rolldown exports through getters, so `require_shared.readInt32(…)` looks a property up and runs its getter on each
// call, and V8 cannot inline it. An export that never changes is read once instead, into a constant.

import { posix } from "node:path";

const requireLine = /^const (require_[\w$]+) = require\("(\.[^"]+)"\);$/gm;
const exportGetter =
  /^Object\.defineProperty\(exports, "([\w$]+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);/gm;
const constantDeclaration = /^(?:(?:async )?function\*? ([\w$]+)\(|const ([\w$]+) =|var ([\w$]+) = class\b)/gm;

export const directImports = {
  name: "direct-imports",
  generateBundle(_options, bundle) {
    const chunks = new Map(Object.entries(bundle).filter(([, { type }]) => type === "chunk"));
    const constants = new Map([...chunks].map(([file, { code }]) => [file, constantExports(code)]));
    for (const [file, chunk] of chunks) {
      let { code } = chunk;
      for (const [line, variable, path] of code.matchAll(requireLine)) {
        const source = posix.join(posix.dirname(file), path);
        // In a cycle, the other chunk may not have its exports yet.
        if (chunks.has(source) && !loads(chunks, source, file))
          code = hoist(code, line, variable, constants.get(source));
      }
      chunk.code = code;
    }
  },
};

function constantExports(code) {
  const declared = new Set(Array.from(code.matchAll(constantDeclaration), (names) => names[1] ?? names[2] ?? names[3]));
  return new Set(Array.from(code.matchAll(exportGetter), ([, name, local]) => declared.has(local) && name));
}

/** Whether loading the chunk `from` loads the chunk `file` too. */
function loads(chunks, from, file) {
  const loaded = new Set([from]);
  for (const next of loaded) for (const imported of chunks.get(next)?.imports ?? []) loaded.add(imported);
  return loaded.has(file);
}

/** Each use keeps its length, and the constants share the line of the `require`, so the source map stays right. */
function hoist(code, line, variable, constants) {
  const used = new Set();
  const uses = new RegExp(`(?<![\\w$])${variable.replaceAll("$", "\\$")}\\.([\\w$]+)`, "g");
  const direct = code.replaceAll(uses, (use, name) => {
    if (!constants.has(name)) return use;
    used.add(name);
    return `${variable}$${name}`;
  });
  const declarations = Array.from(used, (name) => ` const ${variable}$${name} = ${variable}.${name};`);
  return direct.replace(line, () => line + declarations.join(""));
}
