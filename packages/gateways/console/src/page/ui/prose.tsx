// Renders a message of the API, which marks commands with backticks.

import { screenOf, withControls } from "../text/advice.ts";
import { sentence } from "../text/format.ts";

/** Renders a message's text. Lines after the first, such as those that point into a filter, keep their layout. */
export function Prose({ text }: { text: string }) {
  const [first = "", ...rest] = text.split("\n");
  const parts = first === "" ? [] : sentence(withControls(first)).split(/`([^`]+)`/);
  return (
    <>
      {parts.map((part, at) => (at % 2 === 0 ? part : <Quoted key={at} text={part} />))}
      {rest.length > 0 && <code class="block">{rest.join("\n").replace(/^\n+/, "")}</code>}
    </>
  );
}

/** Shows a command as a link to its screen, if it has one. */
function Quoted({ text }: { text: string }) {
  const title = screenOf(text);
  if (title === undefined) return <code>{text}</code>;
  return <a href={`#/${title === "Overview" ? "" : title.toLowerCase()}`}>the {title} screen</a>;
}
