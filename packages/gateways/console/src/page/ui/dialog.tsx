// Modal dialogs. The browser traps the focus in them, and closes them on Escape.

import { type ComponentChildren, createContext } from "preact";
import { useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../api/use-action.ts";
import type { Command } from "../text/cli.ts";
import { Form, TextField } from "./controls.tsx";
import { CopyCli } from "./copy-cli.tsx";
import { ProblemNotice } from "./states.tsx";

/** Closes the dialog that `useDialog` or a `DialogButton` shows. */
const Close = createContext(() => {});

interface DialogProps {
  readonly title: string;
  readonly children: ComponentChildren;
}

export function Dialog({ title, children }: DialogProps) {
  const onClose = useContext(Close);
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
  /** The field that the user must fill with `text` first. */
  readonly confirmation?: { readonly noun: string; readonly text: string } | false;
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
  submitLabel,
  closeLabel = "Cancel",
  isDestructive,
  isDisabled,
  confirmation,
  command,
  onSubmit,
}: FormDialogProps) {
  const onClose = useContext(Close);
  const [typed, setTyped] = useState("");
  const action = useAction();
  const submit = async () => {
    if ((await onSubmit()) !== "stay") onClose();
  };
  return (
    <Dialog title={title}>
      <Form class="stack" onSubmit={() => action.run(submit)}>
        {children}
        {confirmation && (
          <TextField label={`Type the ${confirmation.noun} to confirm`} value={typed} onChange={setTyped} />
        )}
        <ProblemNotice problem={action.problem} />
        <div class="row actions">
          <button type="button" onClick={onClose}>
            {closeLabel}
          </button>
          <button
            type="submit"
            class={isDestructive ? "danger" : "primary"}
            disabled={isDisabled || (!!confirmation && typed.trim() !== confirmation.text.trim())}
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

export type ShowDialog = (dialog: ComponentChildren) => void;

/** Holds an open dialog. A list holds it outside its rows, so that a refresh cannot point it at another row. */
export function useDialog(): { dialog: ComponentChildren; show: ShowDialog } {
  const [shown, show] = useState<ComponentChildren>();
  return { dialog: shown && <Close.Provider value={() => show(undefined)}>{shown}</Close.Provider>, show };
}

/** A button, and the dialog that it opens. */
export function DialogButton(props: {
  label: string;
  class?: string;
  isDisabled?: boolean;
  children: ComponentChildren;
}) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class={props.class} disabled={props.isDisabled} onClick={() => setOpen(true)}>
        {props.label}
      </button>
      {isOpen && <Close.Provider value={() => setOpen(false)}>{props.children}</Close.Provider>}
    </>
  );
}
