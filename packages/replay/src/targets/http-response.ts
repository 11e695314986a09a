// Picks the part of an endpoint's error response that helps the user: where it redirects, or how its body starts.

import { decodeUtf8, hidePathTokens, printable, printableUrl, withoutBom } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** More is read than shown, so that a secret is recognized even if the shown text ends within it. */
const bodyBytesMax = 4_096;
const bodyMsMax = 1_000;
const shownLengthMax = 300;
/** Shorter values, such as "Bearer" or "1", would match ordinary text. */
const secretLengthMin = 8;

/** Lists the values of a request's query and headers that may be credentials, since a response may echo them. */
export function secretsOf(url: URL, headers: Headers): string[] {
  const words = [...headers].flatMap(([name, value]) => (name === "content-type" ? [] : value.split(" ")));
  const values = [...url.search.split(/[?&=]/), ...url.searchParams.values(), ...words];
  return [url.search, ...values.filter(({ length }) => length >= secretLengthMin)].filter(Boolean);
}

/** Says where a response redirects to, without the credentials and the query. Undefined if it names no valid URL. */
export function describeRedirect(response: Response, requested: URL): string | undefined {
  const header = response.headers.get("location");
  const location = header === null ? null : URL.parse(header, requested.href);
  if (location === null) return undefined;
  return `it redirects to ${excerpt(hidePathTokens(printableUrl(location.href), requested))}`;
}

/** Quotes the start of a response's body on one line, and discards the rest. Undefined if the body is empty. */
export async function describeBody(
  { body }: Response,
  clock: Clock,
  requested: URL,
  secrets: readonly string[],
): Promise<string | undefined> {
  if (body === null) return undefined;
  const text = secrets.reduce((rest, secret) => rest.replaceAll(secret, "…"), await readStart(body, clock));
  const line = hidePathTokens(text, requested).replaceAll(/\s+/g, " ").trim();
  return line === "" ? undefined : `the response says: ${excerpt(line)}`;
}

/** Shortens and escapes text that the endpoint has chosen. */
export function excerpt(text: string): string {
  return printable(text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text);
}

async function readStart(body: ReadableStream<Uint8Array>, clock: Clock): Promise<string> {
  const reader = body.getReader();
  const cancel = () => reader.cancel().catch(() => {});
  const timer = clock.setTimer(bodyMsMax, cancel);
  const bytes = new Uint8Array(bodyBytesMax);
  let length = 0;
  while (length < bodyBytesMax) {
    // The status decides what happens next, even if the body breaks off.
    const chunk = (await reader.read().catch(() => undefined))?.value?.subarray(0, bodyBytesMax - length);
    if (chunk === undefined) break;
    bytes.set(chunk, length);
    length += chunk.length;
  }
  timer.cancel();
  await cancel();
  return withoutBom(decodeUtf8(bytes.subarray(0, length)));
}
