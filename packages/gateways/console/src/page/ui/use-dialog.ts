// Holds a list's open dialog outside its rows, so that a refresh cannot point it at another row.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

export type ShowDialog = (render: (close: () => void) => ComponentChildren) => void;

export function useDialog(): { dialog: ComponentChildren; show: ShowDialog } {
  const [{ render }, setState] = useState<{ render?: Parameters<ShowDialog>[0] }>({});
  return { dialog: render?.(() => setState({})), show: (next) => setState({ render: next }) };
}
