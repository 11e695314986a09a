// Only one directory uses unsupported parts of Node, and the image has the Node that they are tested on.

import { expect, test } from "vitest";
import { internalsInOneDirectory, unsupportedDirectory } from "./node-internals.ts";
import { planted, repository } from "./tree.ts";

const tree = repository();
const problemsOf = (path: string, code: string) => internalsInOneDirectory(planted({ [path]: code }));

test("the repository keeps Node's internals in one directory", () => {
  expect(internalsInOneDirectory(tree)).toEqual([]);
});

test.each([
  "socket._handle?.fd;",
  "response?._header;",
  "const { _writableState: state } = stream;",
  'socket["_parent"];',
  'process.binding("tcp_wrap");',
  "Object.getOwnPropertySymbols(socket);",
  'v8.setFlagsFromString("--expose-gc");',
  'process.getBuiltinModule("node:ffi");',
])("only that directory may contain: %s", (code) => {
  expect(problemsOf("packages/server/src/a.ts", code)).toHaveLength(1);
  expect(problemsOf(`${unsupportedDirectory}a.ts`, code)).toEqual([]);
});

test("unused parameters and comments are no private fields", () => {
  expect(problemsOf("packages/server/src/a.ts", "const f = (_error) => queue.binding; // socket._handle")).toEqual([]);
});

test("the image has the pinned version of Node", () => {
  const [, pinned] = /^ {2}node: (\S+)$/m.exec(tree.read("pnpm-workspace.yaml"))!;
  expect(tree.read("deploy/Dockerfile")).toContain(`ARG NODE_IMAGE=node:${pinned}-slim\n`);
});
