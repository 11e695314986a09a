// The global keyboard shortcuts, and the dialog that lists them.

import { useEffect } from "preact/hooks";
import { Dialog, useDialog } from "../ui/dialog.tsx";
import { navigate } from "./router.ts";
import { sections } from "./sections.tsx";

const shortcuts = [
  ...sections.map(({ name, key }) => ({ keys: ["g", key], effect: `Go to ${name}` })),
  { keys: ["/"], effect: "Search or filter" },
  { keys: ["↑", "↓"], effect: "Move between records" },
  { keys: ["Esc"], effect: "Close a dialog or a record" },
  { keys: ["?"], effect: "Show this list" },
];

const list = (
  <Dialog title="Keyboard shortcuts">
    <div class="stack tight">
      {shortcuts.map(({ keys, effect }) => (
        <div key={effect} class="row">
          <span class="grow">{effect}</span>
          {keys.map((key, at) => (
            <kbd key={at}>{key}</kbd>
          ))}
        </div>
      ))}
    </div>
  </Dialog>
);

export function Shortcuts() {
  const { dialog, show } = useDialog();
  useEffect(() => {
    let follows = "";
    const onKey = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest("input, textarea, select, dialog") !== null;
      if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      const section = follows === "g" ? sections.find(({ key }) => key === event.key) : undefined;
      follows = section === undefined ? event.key : "";
      if (section !== undefined) navigate(`#/${section.path}`);
      else if (event.key === "?") show(list);
      else if (event.key === "/") document.querySelector<HTMLElement>("input[type=search]")?.focus();
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <>
      <button type="button" class="link" onClick={() => show(list)}>
        Shortcuts
      </button>
      {dialog}
    </>
  );
}
