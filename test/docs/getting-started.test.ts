// Runs the service of docs/getting-started.md, and feeds it with the page's own command.

import { exec, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { readPage } from "../support/examples.ts";
import { bareEnvironment, varve } from "../support/processes/server-process.ts";
import { environmentOf, startExampleNode } from "./example-node.ts";
import { compiledFilesOf, createDirectory, writeFiles } from "./programs.ts";

const page = "docs/getting-started.md";

test("the service exits cleanly on a signal, and its next start repeats no mail", async () => {
  await using node = await startExampleNode();
  const cwd = createDirectory();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFiles(cwd, compiledFilesOf(page));

  const command = /^varve produce .*$/m.exec(readPage(page))![0];
  const json = /`(\{.*\})` as `order\.json`/.exec(readPage(page))![1]!;
  const order = (item: string) => {
    writeFiles(cwd, { "order.json": json.replace("tea", item) });
    return promisify(exec)(command.replace("varve", `"${process.execPath}" "${varve}"`), {
      cwd,
      env: { ...bareEnvironment(), VARVE_BOOTSTRAP: node.bootstrap[0] },
    });
  };

  for (const [item, signal] of [
    ["tea", "SIGTERM"],
    ["cake", "SIGINT"],
  ] as const) {
    const service = spawn(process.execPath, ["main.ts"], {
      cwd,
      env: environmentOf(node),
      stdio: ["ignore", "pipe", 2],
    });
    onTestFinished(() => void service.kill("SIGKILL"));
    const exited = once(service, "exit");
    const lines: string[] = [];
    for await (const line of createInterface(service.stdout!)) {
      lines.push(line);
      if (line === "started") await order(item);
      if (line.includes(item)) service.kill(signal);
    }
    expect(lines).toEqual(["started", `ada@example.com: Your ${item} is on its way`, "stopped"]);
    expect(await exited).toEqual([0, null]);
  }
});
