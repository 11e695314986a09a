// The console's wording of the advice about replays.

import { expect, test } from "vitest";
import { withControls } from "../src/page/text/advice.ts";

test.each([
  ["leave out newKeys (--new-keys)", "choose “Keep”"],
  ["fix the handler, and repeat the repair with restart (--restart).", "fix the handler, and repeat the repair."],
  [
    "wait for it, or run `varve replay cancel orders --to-group billing`",
    "wait for it, or cancel it under “Runs” if you started it here",
  ],
  ["cancel one, or use another node or `varve replay run`.", "cancel one, or use another node."],
  ["Count a shorter range, or use `varve replay plan --count`.", "Count a shorter range."],
  ["Compare a shorter range or fewer partitions, or use `varve replay diff`.", "Compare a shorter range."],
  ["deleted, by retention or deleteRecords", "deleted, by retention or “Delete records”"],
  ["Restart the replay to send all", "Start a new replay to send all"],
  ["A restart of the replay writes the whole range", "A new replay writes the whole range"],
])("the advice %j names only what the console has", (advice, shown) => {
  expect(withControls(advice)).toBe(shown);
});
