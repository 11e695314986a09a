import { emptyImage, type MetadataImage } from "@varve/metadata";
import { expect, test } from "vitest";
import { FigureTracker } from "../src/budget/stored-figures.ts";
import { isUntouched, settingsFootprint } from "../src/controller-link/footprints.ts";

const figures = { budget: "1000 2000", segments: "0 0", producers: "0 0", "catalog schemas": "300 0" };
const bare: MetadataImage = { ...emptyImage, featureLevel: 8 };
const image: MetadataImage = {
  ...bare,
  settings: {
    ...bare.settings,
    "node-memory": bare.settings["node-memory"].set("1", new Map(Object.entries(figures))),
  },
};

/** Returns a report of node 1, whose copy of the table takes `heapBytes`. It has no copy if that is omitted. */
function reportOf(heapBytes?: number) {
  const copies = heapBytes === undefined ? [] : [{ owner: "catalog", name: "schemas", heapBytes, bufferBytes: 0 }];
  return { nodeId: 1, heapBudgetBytes: 1_000, totalBudgetBytes: 2_000, resident: [], led: [], copies };
}

test("a stored table is dropped only after a minute without its watch", () => {
  const tracker = new FigureTracker();
  expect(tracker.changedFigures(image, reportOf(), 0)).toBeUndefined();
  expect(tracker.changedFigures(image, reportOf(), 59_000)).toBeUndefined();
  expect([...tracker.changedFigures(image, reportOf(), 60_000)!.keys()]).toEqual(["budget", "segments", "producers"]);
});

test("a watch that keeps reconnecting stores nothing, unless its table grows", () => {
  const tracker = new FigureTracker();
  for (let second = 0; second < 200; second += 1)
    expect(tracker.changedFigures(image, reportOf([undefined, 0, 300][second % 3]), second * 1_000)).toBeUndefined();
  expect(tracker.changedFigures(image, reportOf(400), 200_000)?.get("catalog schemas")).toBe("400 0");
});

test("stored memory figures do not count as a change of settings", () => {
  expect(isUntouched(settingsFootprint, [bare, image])).toBe(true);
});
