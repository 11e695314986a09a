// Runs a command on given ports, as the simulator does, and collects what it prints.

import { Writable } from "node:stream";
import type { CommandPorts } from "../src/definition/command.ts";
import { run } from "../src/program.ts";
import { Output } from "../src/terminal/output.ts";

export type { CommandPorts };

export async function runOnPorts(
  words: readonly string[],
  environment: ReadonlyMap<string, string>,
  ports: CommandPorts,
): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
  let [out, err] = ["", ""];
  const stream = new Writable({
    write(chunk, _, done) {
      out += chunk;
      done();
    },
  });
  const ignore = () => {};
  const output = new Output(stream as NodeJS.WriteStream, ignore, ignore);
  const sayRaw = (text: string) => {
    err += text;
  };
  const code = await run(words, { output, sayRaw, environment, signal: new AbortController().signal, ports });
  await output.flush();
  return { code, out, err };
}
