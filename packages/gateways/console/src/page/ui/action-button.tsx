// A button that sends a request without asking first.

import { problemOf } from "../api/request.ts";
import { useAction } from "../api/use-action.ts";
import { sentence } from "../text/format.ts";
import { showToast } from "./toast.tsx";

/** A button that runs `action`, and shows a failure in a toast. */
export function ActionButton(props: { label: string; class?: string; action(): Promise<unknown> }) {
  const { isBusy, run } = useAction();
  const report = (error: unknown) => {
    const { detail, advice } = problemOf(error);
    showToast(`${sentence(detail)} ${advice}`);
  };
  return (
    <button
      type="button"
      class={props.class}
      aria-busy={isBusy}
      onClick={() => run(() => props.action().catch(report))}
    >
      {props.label}
    </button>
  );
}
