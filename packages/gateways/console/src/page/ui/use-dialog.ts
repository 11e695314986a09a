// Holds a list's open dialog outside its rows, so that a refresh cannot point it at another row.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

export type ShowDialog = (render: (close: () => void) => ComponentChildren) => void;

/** Holds a list's open dialog. `version` changes whenever a dialog closes, so that the list can load again. */
export function useDialog(): { dialog: ComponentChildren; show: ShowDialog; version: number } {
  const [{ render, version }, setState] = useState<{ render?: Parameters<ShowDialog>[0]; version: number }>({
    version: 0,
  });
  return {
    dialog: render?.(() => setState({ version: version + 1 })),
    show: (next) => setState({ render: next, version }),
    version,
  };
}
