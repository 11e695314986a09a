// A short confirmation in the corner of the page, and the alerts that stay until they are dismissed.

import { useLayoutEffect, useRef } from "preact/hooks";
import { alerts } from "../api/request.ts";
import { Store, useStore } from "../store.ts";
import { Notes } from "./states.tsx";

const shownMs = 5_000;
const toast = new Store<{ text: string; code: string | undefined } | undefined>(undefined);

export function showToast(text: string, code?: string): void {
  toast.set({ text, code });
}

export function Toast() {
  const current = useStore(toast);
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (current === undefined) return;
    // A popover appears above an open dialog.
    const element = box.current!;
    element.showPopover();
    const timer = setTimeout(() => toast.set(undefined), shownMs);
    return () => {
      clearTimeout(timer);
      element.hidePopover();
    };
  }, [current]);
  const texts = useStore(alerts);
  return (
    <>
      <div ref={box} class="toast" popover="manual" role="status">
        {current?.text}
        {current?.code && <code>{current.code}</code>}
      </div>
      {texts.length > 0 && (
        <div class="alerts stack" role="alert">
          <Notes notes={texts} tone="warn" />
          <button type="button" onClick={() => alerts.set([])}>
            Dismiss
          </button>
        </div>
      )}
    </>
  );
}
