// A raw client of STOMP 1.2, on topics and queues.

import {
  type Driver,
  demand,
  type Login,
  RawClient,
  swapSeparator,
} from "../../../../test/support/protocols/raw-client.ts";

const standardHeaders = ["content-length", "subscription", "destination", "message-id", "redelivered", "persistent"];
const escapes: Record<string, string> = { n: "\n", r: "\r", c: ":", "\\": "\\" };

const escaped = (text: string) => text.replaceAll("\\", "\\\\").replaceAll(":", "\\c").replaceAll("\n", "\\n");
const unescaped = (text: string) =>
  text.replace(/\\(.?)/gs, (_, char) => {
    demand(escapes[char], "an undefined escape");
    return escapes[char];
  });

class StompClient extends RawClient {
  /** What each outstanding receipt confirms. */
  readonly #receipts: { readonly id: string; readonly confirmed: () => void }[] = [];
  #lastId = 0;

  publish(subject: string, payload: string): void {
    const head = `SEND\ndestination:/topic/${escaped(swapSeparator(subject, "."))}\ncontent-length:${payload.length}`;
    this.#sendConfirmed(head, payload, () => {
      this.acks += 1;
    });
  }

  subscribe(filter: string): Promise<void> {
    return this.#subscribe(`/topic/${escaped(swapSeparator(filter, "."))}`);
  }

  override consumeQueue(name: string): Promise<void> {
    return this.#subscribe(`/queue/${name}`);
  }

  async #subscribe(destination: string): Promise<void> {
    let isConfirmed = false;
    const head = `SUBSCRIBE\nid:${++this.#lastId}\ndestination:${destination}`;
    this.#sendConfirmed(head, "", () => {
      isConfirmed = true;
    });
    demand(await this.time.until(() => isConfirmed || this.isRejected), "no RECEIPT after SUBSCRIBE");
  }

  protected sendLogin({ user, password, token, clientId }: Login): void {
    const headers = { "accept-version": "1.2", host: "localhost", login: user, passcode: password ?? token };
    const given = Object.entries({ ...headers, "client-id": clientId }).filter(([, value]) => value !== undefined);
    this.send(`CONNECT\n${given.map(([name, value]) => `${name}:${value}\n`).join("")}\n\0`);
  }

  protected parse(input: string): number {
    if (input.startsWith("\n")) return 1;
    const headEnd = input.indexOf("\n\n");
    if (headEnd < 0) return 0;
    const [command, ...lines] = input.slice(0, headEnd).split("\n");
    const pairs = lines.map((line) => {
      demand(/^[^:\0\r]+:[^\0\r]*$/.test(line), "a bad header line");
      const colon = line.indexOf(":");
      return [unescaped(line.slice(0, colon)), unescaped(line.slice(colon + 1))] as const;
    });
    const headers = new Map(pairs);
    demand(headers.size === pairs.length, "a repeated header");
    const end = headEnd + 2 + Number(headers.get("content-length") ?? 0);
    if (input.length <= end) return 0;
    demand(input[end] === "\0", "a body of another length");
    const payload = input.slice(headEnd + 2, end);
    if (command === "CONNECTED") this.isLoggedIn = true;
    else if (command === "ERROR") this.errors.push(`${headers.get("message")}: ${payload}`);
    else if (command === "RECEIPT") {
      const next = this.#receipts.shift();
      demand(next === undefined || next.id === headers.get("receipt-id"), "a receipt out of order");
      next?.confirmed();
    } else {
      const destination = /^\/(?:topic|queue)\/(.*)$/s.exec(headers.get("destination") ?? "");
      demand(command === "MESSAGE" && destination, "an unknown frame");
      const subject = swapSeparator(destination[1]!, ".");
      this.messages.push({ subject, payload, headers: pairs.filter(([name]) => !standardHeaders.includes(name)) });
    }
    return end + 1;
  }

  #sendConfirmed(head: string, body: string, confirmed: () => void): void {
    const id = String(++this.#lastId);
    this.#receipts.push({ id, confirmed });
    this.send(`${head}\nreceipt:${id}\n\n${body}\0`);
  }
}

export const stomp: Driver = {
  name: "stomp",
  protocol: "stomp",
  separator: ".",
  features: ["acks", "errors", "exchanges", "headers", "tls", "tokens"],
  oversized: "SEND\ndestination:/topic/a\ncontent-length:200000000\n\n",
  malformed: [
    "PUBLISH\n\n\0",
    "SEND\ndestination:/topic/a\ncontent-length:1\n\nabc\0",
    "SEND\ndestination:/topic/a\nname:\\t\n\n\0",
    "SEND\n\n\0",
  ],
  unsupported: { frame: "SUBSCRIBE\nid:1\ndestination:/temp-topic/a\n\n\0" },
  create: (time) => new StompClient(time),
};
