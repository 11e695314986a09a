// Times that are typed without a zone.

import { afterAll, expect, test, vi } from "vitest";
import { withZone } from "../src/page/ui/time.tsx";

const zone = vi.spyOn(Date.prototype, "getTimezoneOffset").mockReturnValue(-120);
afterAll(() => zone.mockRestore());

test.each(["2026-05-01 10:00", "2026-05-01t10:00", " 2026-05-01T10:00 "])("%j is a local time", (typed) =>
  expect(withZone(typed)).toBe("2026-05-01T10:00+02:00"),
);

test.each(["2026-05-01T10:00Z", "2026-05-01 10:00 UTC", "-2h", "42"])("%j stays as it is", (typed) =>
  expect(withZone(typed)).toBe(typed),
);
