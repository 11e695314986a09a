// Commands in advice, with names that clients choose.

import { expect, test } from "vitest";
import { commandAdvice } from "../src/index.ts";

test.each([
  ["mailer", "mailer --dead"],
  ["my queue; ls", "'my queue; ls' --dead"],
  ["it's $HOME", String.raw`'it'\''s $HOME' --dead`],
  ["a`b'\n", String.raw`$'a\x60b\x27\x0a' --dead`],
  ["", "'' --dead"],
  ["--yes", "--dead -- --yes"],
])("the name %j stays one argument", (name, words) => {
  expect(commandAdvice("queue peek", name, "--dead")).toBe(`\`varve queue peek ${words}\``);
});
