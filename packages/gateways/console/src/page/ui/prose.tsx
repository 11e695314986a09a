// Renders a message of the API, which marks commands with backticks.

import { sentence } from "../text/format.ts";

/** Renders a message's text. Lines after the first, such as those that point into a filter, keep their layout. */
export function Prose({ text }: { text: string }) {
  const [first = "", ...rest] = text.split("\n");
  const parts = first === "" ? [] : sentence(first).split(/`([^`]+)`/);
  return (
    <>
      {parts.map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}
      {rest.length > 0 && <code class="block">{rest.join("\n").replace(/^\n+/, "")}</code>}
    </>
  );
}
