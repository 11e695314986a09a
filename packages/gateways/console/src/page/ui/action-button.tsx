// Buttons that send a request without asking first.

import { problemOf } from "../api/request.ts";
import { type Action, useAction } from "../api/use-action.ts";
import { sentence } from "../text/format.ts";
import { showToast } from "./toast.tsx";

/** A button that runs `action`, and shows a failure in a toast. */
export function ActionButton(props: { label: string; class?: string; action(): Promise<unknown> }) {
  const action = useAction();
  const report = (error: unknown) => {
    const { detail, advice } = problemOf(error);
    showToast(`${sentence(detail)} ${advice}`);
  };
  return <WorkButton {...props} action={action} work={() => props.action().catch(report)} />;
}

/** A button that runs `work` as `action`. Several buttons may share the action, whose owner shows its problem. */
export function WorkButton(props: {
  label: string;
  class?: string;
  isDisabled?: boolean;
  action: Action;
  work(): Promise<unknown>;
}) {
  const { label, isDisabled, action, work } = props;
  return (
    <button
      type="button"
      class={props.class}
      disabled={isDisabled}
      aria-busy={action.isBusy}
      onClick={() => action.run(work)}
    >
      {label}
    </button>
  );
}
