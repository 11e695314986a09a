// Keeps private fields of Node's objects, V8's flags and node:ffi in the one directory that probes them.

import { sourceOf, type Token } from "./source.ts";
import { partOf, type Rule, sources } from "./tree.ts";

export const unsupportedDirectory = "packages/base/runtime/src/node/unsupported/";

/** The code that uses private members of a library, whose version its package pins or checks. */
const libraryInternals = [
  "packages/integrations/socket.io-adapter/src/",
  "packages/transports/grpc/src/node/grpc-js/connection.ts",
];

const forbiddenWords = /^(?:setFlagsFromString|getOwnPropertySymbols|internalBinding|_linkedBinding|dlopen)$/;
/** Node's private fields that are most often reached by destructuring or by a string. */
const privateFields = /^_(?:handle|parent|httpMessage|sharedCreds|(?:readable|writable|write)State)$/;

function isUnsupported(tokens: readonly Token[], at: number, usesLibraryInternals: boolean): boolean {
  const { kind, text } = tokens[at]!;
  if (privateFields.test(text)) return true;
  if (kind === "text") return text === "node:ffi";
  if (forbiddenWords.test(text)) return true;
  if (tokens[at - 1]?.text !== "." && tokens[at - 1]?.text !== "?.") return false;
  return (/^_[a-z]/.test(text) && !usesLibraryInternals) || (text === "binding" && tokens[at - 2]?.text === "process");
}

/** A file without any of these needs no tokens. */
const suspects = /[^\w$]_[a-z]|Flags|Symbols|[bB]inding|dlopen|node:ffi/;

export const internalsInOneDirectory: Rule = (tree) =>
  sources(tree)
    .filter((path) => partOf(path) === "src" && !path.startsWith(unsupportedDirectory) && !path.endsWith(".gen.ts"))
    .filter((path) => suspects.test(tree.read(path)))
    .flatMap((path) => {
      const { tokens } = sourceOf(tree.read(path));
      const usesLibraryInternals = libraryInternals.some((prefix) => path.startsWith(prefix));
      return tokens
        .filter((_, at) => isUnsupported(tokens, at, usesLibraryInternals))
        .map(({ line, text }) => `${path}:${line}: ${text} is unsupported; put its use in ${unsupportedDirectory}`);
    });
