// Modal dialogs. The browser traps the focus in them, and closes them on Escape.

import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../api/use-action.ts";
import type { Command } from "../text/cli.ts";
import { Form } from "./controls.tsx";
import { CopyCli } from "./copy-cli.tsx";
import { ProblemNotice } from "./states.tsx";

interface DialogProps {
  readonly title: string;
  readonly children: ComponentChildren;
  onClose(): void;
}

export function Dialog({ title, children, onClose }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const element = dialog.current!;
    element.showModal();
    // Closing returns the focus to the button that opened the dialog.
    return () => element.close();
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={onClose}>
      <h2 id={titleId}>{title}</h2>
      {children}
      <button type="button" class="close" aria-label="Close" onClick={onClose}>
        ×
      </button>
    </dialog>
  );
}

interface FormDialogProps extends DialogProps {
  readonly submitLabel: string;
  /** The label of the close button, for a dialog in which "Cancel" would be ambiguous. */
  readonly closeLabel?: string;
  readonly isDestructive?: boolean;
  readonly isDisabled?: boolean;
  /** The same change on the command line, if there is a command for it. */
  readonly command?: (() => Command | readonly Command[]) | undefined;
  /**
   * Submits the form. The dialog closes when this resolves, unless the result is "stay", and shows the error if it
   * rejects.
   */
  onSubmit(): Promise<unknown>;
}

export function FormDialog({
  title,
  children,
  onClose,
  submitLabel,
  closeLabel = "Cancel",
  isDestructive,
  isDisabled,
  command,
  onSubmit,
}: FormDialogProps) {
  const action = useAction();
  const submit = async () => {
    if ((await onSubmit()) !== "stay") onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <Form class="stack" onSubmit={() => action.run(submit)}>
        {children}
        <ProblemNotice problem={action.problem} />
        <div class="row actions">
          <button type="button" onClick={onClose}>
            {closeLabel}
          </button>
          <button
            type="submit"
            class={isDestructive ? "danger" : "primary"}
            disabled={isDisabled}
            aria-busy={action.isBusy}
          >
            {submitLabel}
          </button>
          {command && <CopyCli command={command} />}
        </div>
      </Form>
    </Dialog>
  );
}

/** A button, and the dialog that it opens. */
export function DialogButton(props: {
  label: string;
  class?: string;
  isDisabled?: boolean;
  children(close: () => void): ComponentChildren;
}) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class={props.class} disabled={props.isDisabled} onClick={() => setOpen(true)}>
        {props.label}
      </button>
      {isOpen && props.children(() => setOpen(false))}
    </>
  );
}
