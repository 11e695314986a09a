// A raw RESP2 client.

import {
  type Driver,
  demand,
  type Login,
  RawClient,
  swapSeparator,
} from "../../../../test/support/protocols/raw-client.ts";

type Value = string | number | null | Error | Value[];

const command = (...words: string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;

/** @returns the value and its end, or undefined if it is incomplete. */
function readValue(input: string, start: number): [Value, number] | undefined {
  const lineEnd = input.indexOf("\r\n", start);
  if (lineEnd < 0) return undefined;
  const [type, line] = [input[start], input.slice(start + 1, lineEnd)];
  let end = lineEnd + 2;
  demand(!/[\r\n]/.test(line), "a line break");
  if (type === "+") return [line, end];
  if (type === "-") return [new Error(line), end];
  demand(":$*".includes(type!) && /^-?\d+$/.test(line), "an unknown type or a bad number");
  const count = Number(line);
  if (type === ":") return [count, end];
  if (count < 0) return [null, end];
  if (type === "$") {
    if (input.length < end + count + 2) return undefined;
    demand(input.startsWith("\r\n", end + count), "a bulk string of another length");
    return [input.slice(end, end + count), end + count + 2];
  }
  const items: Value[] = [];
  while (items.length < count) {
    const item = readValue(input, end);
    if (item === undefined) return undefined;
    items.push(item[0]);
    end = item[1];
  }
  return [items, end];
}

class RedisClient extends RawClient {
  #confirmations = 0;

  publish(subject: string, payload: string): void {
    this.send(command("PUBLISH", swapSeparator(subject, ":"), payload));
  }

  async subscribe(filter: string): Promise<void> {
    const responses = () => this.#confirmations + this.errors.length;
    const before = responses();
    this.send(
      command(filter.endsWith("#") ? "PSUBSCRIBE" : "SUBSCRIBE", swapSeparator(filter, ":").replace(/#$/, "*")),
    );
    demand(await this.time.until(() => responses() > before || this.isClosed), "no response to SUBSCRIBE");
  }

  protected sendLogin({ user, password = "" }: Login): void {
    this.send(user === undefined ? command("PING") : command("AUTH", user, password));
  }

  protected parse(input: string): number {
    const [value, end = 0] = readValue(input, 0) ?? [];
    if (value instanceof Error) this.errors.push(value.message);
    else if (typeof value === "number") this.acks += 1;
    else if (value === "OK" || value === "PONG") this.isLoggedIn = true;
    else if (Array.isArray(value) && /^p?subscribe$/.test(String(value[0]))) this.#confirmations += 1;
    else if (Array.isArray(value) && /^p?message$/.test(String(value[0]))) {
      const [channel, payload] = value.slice(-2) as [string, string];
      this.messages.push({ subject: swapSeparator(channel, ":"), payload });
    }
    return end;
  }
}

export const redis: Driver = {
  name: "redis",
  protocol: "redis",
  separator: ":",
  features: ["acks", "errors", "tls"],
  oversized: "*3\r\n$7\r\nPUBLISH\r\n$1\r\na\r\n$200000000\r\n",
  malformed: ["*x\r\n", "*1\r\n:1\r\n", "*1\r\n$-5\r\n", 'PUBLISH "a\r\n'],
  unsupported: { frame: command("SET", "key", "value") },
  create: (time) => new RedisClient(time),
};
