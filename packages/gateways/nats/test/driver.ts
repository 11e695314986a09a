// A raw client of the NATS protocol.

import {
  type Driver,
  demand,
  type Login,
  RawClient,
  swapSeparator,
} from "../../../../test/support/protocols/raw-client.ts";

class NatsClient extends RawClient {
  #info: { tls_required?: boolean } | undefined;
  /** What each outstanding PING confirms. */
  readonly #pings: (() => void)[] = [];
  #lastSid = 0;

  publish(subject: string, payload: string): void {
    this.#sendConfirmed(`PUB ${swapSeparator(subject, ".")} ${payload.length}\r\n${payload}\r\n`, () => {
      if (this.errors.length === 0) this.acks += 1;
    });
  }

  async subscribe(filter: string, group?: string): Promise<void> {
    let isConfirmed = false;
    const words = [
      swapSeparator(filter, ".").replace(/#$/, ">"),
      ...(group === undefined ? [] : [group]),
      ++this.#lastSid,
    ];
    this.#sendConfirmed(`SUB ${words.join(" ")}\r\n`, () => {
      isConfirmed = true;
    });
    demand(await this.time.until(() => isConfirmed || this.isClosed), "no PONG after SUB");
  }

  protected async sendLogin({ user, password, token, clientId }: Login): Promise<void> {
    await this.time.until(() => this.#info !== undefined || this.isRejected);
    if (this.#info?.tls_required) this.wire.startTls?.();
    const options = {
      verbose: false,
      headers: true,
      protocol: 1,
      user,
      pass: password,
      auth_token: token,
      name: clientId,
    };
    this.#sendConfirmed(`CONNECT ${JSON.stringify(options)}\r\n`, () => {
      this.isLoggedIn = true;
    });
  }

  protected parse(input: string): number {
    const lineEnd = input.indexOf("\r\n");
    if (lineEnd < 0) return 0;
    const line = input.slice(0, lineEnd);
    demand(!/[\r\n]/.test(line), "a line break");
    if (/^H?MSG /.test(line)) return this.#parseMessage(line, input);
    if (line.startsWith("INFO ")) this.#info = JSON.parse(line.slice("INFO ".length));
    else if (/^-ERR '.*'$/s.test(line)) this.errors.push(line);
    else if (line === "PING") this.send("PONG\r\n");
    else if (line === "PONG") this.#pings.shift()?.();
    else demand(line === "+OK", "an unknown operation");
    return lineEnd + 2;
  }

  #parseMessage(line: string, input: string): number {
    const match =
      /^MSG ([^ \t]+) [^ \t]+(?: [^ \t]+)?() (\d+)$/.exec(line) ??
      /^HMSG ([^ \t]+) [^ \t]+(?: [^ \t]+)? (\d+) (\d+)$/.exec(line);
    demand(match, "a bad message line");
    const start = line.length + 2;
    const [payloadStart, end] = [start + Number(match[2]), start + Number(match[3])];
    if (input.length < end + 2) return 0;
    demand(input.startsWith("\r\n", end), "a payload of another length");
    const block = input.slice(start, payloadStart);
    demand(block === "" || /^NATS\/1\.0[^\r\n]*\r\n([!-9;-~]+:[^\r\n]*\r\n)*\r\n$/.test(block), "a bad header block");
    const headers = Array.from(
      block.matchAll(/\n([^:\r]+): ?([^\r]*)/g),
      ([, name, value]) => [name!, value!] as const,
    );
    this.messages.push({ subject: swapSeparator(match[1]!, "."), payload: input.slice(payloadStart, end), headers });
    return end + 2;
  }

  #sendConfirmed(frame: string, confirmed: () => void): void {
    this.#pings.push(confirmed);
    this.send(`${frame}PING\r\n`);
  }
}

export const nats: Driver = {
  name: "nats",
  protocol: "nats",
  separator: ".",
  features: ["acks", "errors", "groups", "headers", "tls", "tokens"],
  oversized: "PUB a 200000000\r\n",
  malformed: ["PUB a x\r\n", "PUB a 1\r\nabc\r\n", "HPUB a 9 3\r\nabc\r\n", "SUB\r\n"],
  unsupported: { frame: "RS+ $G a\r\n" },
  create: (time) => new NatsClient(time),
};
