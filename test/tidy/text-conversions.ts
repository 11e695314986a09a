// Keeps the conversions between bytes and text in one module, where a key keeps its byte order mark.

import { sourceOf } from "./source.ts";
import { partOf, type Rule, sources } from "./tree.ts";

const home = "packages/base/model/src/text.ts";

const exemptFiles = [
  home,
  // Decodes a stream, in any encoding that the user names.
  "packages/cli/src/commands/produce/decode.ts",
  // The console's page does not import that module.
  "packages/gateways/console/src/page/messages/draft.ts",
  "packages/gateways/console/src/page/text/fields.ts",
];

export const textIsConvertedInOnePlace: Rule = (tree) =>
  sources(tree)
    .filter((path) => path.startsWith("packages/") && partOf(path) === "src")
    .filter((path) => !path.endsWith(".gen.ts") && !path.endsWith(".d.ts") && !exemptFiles.includes(path))
    .flatMap((path) =>
      sourceOf(tree.read(path))
        .tokens.filter(({ kind, text }) => kind === "word" && /^(TextDecoder|atob|btoa)$/.test(text))
        .map(({ line, text }) => `${path}:${line}: replace ${text} with a function of ${home}`),
    );
