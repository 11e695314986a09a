// Makes a registry store imports in the form of feature level 6, for the tests of mirrors.

import { vi } from "vitest";
import { CallerApi } from "../src/api.ts";

/** Has imports stored without their source, as they were at feature level 6. */
export function importWithoutSources(): Disposable {
  const { importVersion } = CallerApi.prototype;
  const spies = new DisposableStack();
  spies.use(vi.spyOn(CallerApi.prototype, "markImported").mockResolvedValue());
  spies.use(vi.spyOn(CallerApi.prototype, "importVersion")).mockImplementation(function (schema, _, signal) {
    return importVersion.call(this, schema, undefined, signal);
  });
  return spies;
}
