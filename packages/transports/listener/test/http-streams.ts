// Generates what a client might send on one HTTP/1.1 connection, as text with one character per byte.

/** Returns an integer from 0 to below `bound`. */
export type Random = (bound: number) => number;

const pick = <Item>(random: Random, items: readonly Item[]): Item => items[random(items.length)]!;
const several = <Item>(random: Random, countMax: number, make: () => Item): Item[] =>
  Array.from({ length: random(countMax + 1) }, make);

/** A body that is misread as a request shows as one. */
const bodyParts = ["a", "hello", "\r\n", "\n", "0\r\n\r\n", "\0\xff", "GET /inner HTTP/1.1\r\nHost: broker\r\n\r\n"];
const plainFields = ["Accept: */*", "X-Empty:", "x-a: \t1 ", "X-A:2", "X-Text: caf\xe9\xa0", "Connection: keep-alive"];
const extensions = ["", "", ";a", ";a=b", ';a="b; \\"c"', ";a=b;c"];

/** What parsers are known to disagree about. */
const fragments = [
  ...["\r", "\n", "\r\n", "\r\n\r\n", " ", "\t", "\0", "\v", "\f", "\x7f", "\x85", "\xa0"],
  ...[":", ";", ",", "=", '"', "\\", "+", "-", "0", "1", "f", "0x", "#", "?", "chunked", "ffffffffffffffff"],
];
const lines = [
  ...["0", "5", "05", "5, 5", "+5", "5 5", ""].map((value) => `Content-Length: ${value}`),
  ...["chunked", "identity", "chunked, chunked", "gzip, chunked", "chunked,", "chunked\t", '"chunked"', ""].map(
    (value) => `Transfer-Encoding: ${value}`,
  ),
  ...["close", "a, Close", "close\t", "keep-alive, close", "content-length"].map((value) => `Connection: ${value}`),
  ...["Content-Length : 5", "Content_Length: 5", " folded", "Host: other", "Expect: 100-continue", "0", ""],
  "Connection: Upgrade\r\nUpgrade: h2c",
];
const requestLines = ["CONNECT / HTTP/1.1", "POST / HTTP/1.0", "GET / HTTP/0.9", "GET /", "OPTIONS * HTTP/1.1"];

/** One to four pipelined requests that the server must accept. */
export function validStream(random: Random): { readonly text: string; readonly count: number } {
  const count = 1 + random(4);
  const requests = Array.from({ length: count }, (_, index) => validRequest(random, index, index === count - 1));
  return { text: requests.join(""), count };
}

function validRequest(random: Random, index: number, isLast: boolean): string {
  const framing = pick(random, ["none", "length", "chunked"]);
  const isOld = framing !== "chunked" && random(8) === 0;
  const parts = several(random, 3, () => pick(random, bodyParts));
  const fields = ["Host: broker", ...several(random, 2, () => pick(random, plainFields))];
  if (isLast && random(3) === 0) fields.push("Connection: close");
  else if (isOld) fields.push("Connection: Keep-Alive");
  if (!isOld && random(8) === 0) fields.push("Expect: 100-continue");
  const insert = (field: string) => fields.splice(random(fields.length + 1), 0, field);
  if (framing === "length") insert(`${pick(random, ["Content-Length: ", "content-length:0"])}${parts.join("").length}`);
  if (framing === "chunked") insert(pick(random, ["Transfer-Encoding: chunked", "transfer-encoding:Chunked "]));
  const method = pick(random, ["GET", "POST", "PUT", "DELETE", "HEAD"]);
  const target = `${pick(random, ["", "", "http://broker"])}/${index}${pick(random, ["", "?a=%20&b"])}`;
  const head = [`${method} ${target} HTTP/${isOld ? "1.0" : "1.1"}`, ...fields, "", ""].join("\r\n");
  const body = framing === "none" ? "" : framing === "length" ? parts.join("") : chunked(random, parts);
  return head + body + pick(random, ["", "", "", "\r\n"]);
}

function chunked(random: Random, parts: readonly string[]): string {
  const sizeLine = (size: number) =>
    `${pick(random, ["", "00"])}${pick(random, [size.toString(16), size.toString(16).toUpperCase()])}${pick(random, extensions)}\r\n`;
  const chunks = parts.map((part) => `${sizeLine(part.length)}${part}\r\n`);
  return `${chunks.join("")}${sizeLine(0)}${several(random, 1, () => "X-Sum: 1\r\n").join("")}\r\n`;
}

/** Makes one small change, most often at the end of a line or a field's name. */
export function mutate(random: Random, text: string): string {
  const near = (pattern: RegExp) => pick(random, [...text.matchAll(pattern)])?.index ?? 0;
  const at = random(3) === 0 ? random(text.length) : near(/[\r\n:;]/g) + random(2);
  const replace = (start: number, length: number, by: string) => text.slice(0, start) + by + text.slice(start + length);
  switch (random(9)) {
    case 0:
      return replace(at, 1 + random(2), "");
    case 1:
      return replace(at, 1, String.fromCharCode(random(256)));
    case 2:
    case 3:
      return replace(near(/\r\n/g) + 2, 0, `${pick(random, lines)}\r\n`);
    case 4: {
      const start = near(/[A-Z]+ \S+ HTTP/g);
      return replace(start, text.indexOf("\r", start) - start, pick(random, requestLines));
    }
    case 5:
      return replace(near(/(?<=(?:length|encoding):.*)\r/gi), 0, pick(random, fragments));
    default:
      return replace(at, random(2), pick(random, fragments));
  }
}

/** Cuts the text into reads: sometimes a few long ones, sometimes single bytes. */
export function split(random: Random, text: string): string[] {
  const lengthMax = pick(random, [1, 8, 60, 400]);
  const reads: string[] = [];
  for (let at = 0; at < text.length; at += reads.at(-1)!.length) reads.push(text.slice(at, at + 1 + random(lengthMax)));
  return reads;
}
