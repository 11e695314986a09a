// The names of checkpoint directories, on file systems that ignore case or reserve names.

import { expect, test } from "vitest";
import { onStage, orders } from "./stage.ts";

test("topics that differ only in case get directories that differ in more", () =>
  onStage(async ({ create, replay, ports }) => {
    for (const topic of ["orders", "Orders"]) {
      await create(topic, orders(3));
      await replay({ topic });
    }
    expect(new Set([...ports.directories].map((path) => path.toLowerCase())).size).toBe(2);
  }));

test.each([
  ["escaped", "state/_aux"],
  ["unescaped, as older versions left it", "state/aux"],
])("a replay of a topic named like a Windows device resumes from a directory that is %s", (_, prefix) =>
  onStage(async ({ create, read, replay, interrupt, ports }) => {
    const topic = "aux.events";
    await create(topic, orders(30));
    await interrupt({ topic });
    const [directory = ""] = ports.directories;
    expect(directory).toMatch(/^state\/_aux\.events-/);
    const moved = (path: string) => path.replace("state/_aux", prefix);
    ports.files = new Map([...ports.files].map(([path, inode]) => [moved(path), inode]));
    ports.directories.clear();
    ports.directories.add(moved(directory));
    await replay({ topic });
    expect(await read("copy")).toEqual(await read(topic));
    expect([...ports.directories]).toEqual([moved(directory)]);
  }),
);
