// Typed and pasted positions.

import { afterAll, expect, test, vi } from "vitest";
import { withZone } from "../src/page/ui/time.tsx";

const zone = vi.spyOn(Date.prototype, "getTimezoneOffset").mockReturnValue(-120);
afterAll(() => zone.mockRestore());

test.each(["2026-05-01 10:00", "2026-05-01t10:00", " 2026-05-01T10:00 "])("%j is a local time", (typed) =>
  expect(withZone(typed)).toBe("2026-05-01T10:00+02:00"),
);

test.each(["2026-05-01T10:00Z", "2026-05-01 10:00 UTC", "-2h", "42", "0:17,2:40", "3:@30", "3:300"])(
  "%j stays as it is",
  (typed) => expect(withZone(typed)).toBe(typed),
);

test.each([
  [" -2h\n", "-2h"],
  ["1,234,567", "@1234567"],
  ["3:30", "3:30 UTC+02:00"],
])("%j is sent as %j", (typed, sent) => expect(withZone(typed)).toBe(sent));
