import { expect, test } from "vitest";
import { printableUrl } from "../src/index.ts";

test.each([
  ["https://hooks.test/services/T0/Zx81aaaaaaaaaaaaaaaaaaaa?key=secret#secret", "https://hooks.test/services/T0/Zx81…"],
  ["https://ada:secret@hooks.test:8443/orders", "https://hooks.test:8443/orders"],
  ["ada:secret@hooks.test/orders?key=secret", "…@hooks.test/orders"],
  ["https://ada:secret@hooks.test:99999/", "…@hooks.test:99999/"],
])("%s is shown as %s", (url, shown) => {
  expect(printableUrl(url)).toBe(shown);
});
