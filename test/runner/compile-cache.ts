// Runs before each test file: its process shares stripped and compiled modules with the others.

import { enableCompileCache, flushCompileCache } from "node:module";
import { join } from "node:path";
import { afterAll } from "vitest";

enableCompileCache(join(import.meta.dirname, "../../node_modules/.cache/varve-test/compiled"));
// Vitest ends the process with a signal, which would skip the flush at exit.
afterAll(() => flushCompileCache());
